//! The `Warning` headers that Kubernetes sends for valid built-in objects (KEP-1693).
//!
//! Most warnings are one of a few checks (deprecated node label, non-canonical IP, fractional bytes) at some field path. The checks work on
//! JSON, so that kinds share them, and run on the object as it will be stored. A kind selects its check with `Strategy::warnings`.

pub mod network;
pub mod node_labels;
mod pod;
pub mod storage;
pub mod workload;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use wheelhouse_meta::gotext::quote;
use wheelhouse_schema::Gate;

use crate::framework::warnings::{Field, Warnings};

pub fn node(object: &Field<'_>, _: Option<&Value>, out: &mut Warnings) {
    out.if_set(&object.get("spec.configSource"), "the feature is removed");
    out.if_set(&object.get("spec.externalID"), "this field is deprecated, and is unused by Kubernetes");
    network::cidrs(object, "spec.podCIDRs[]", out);
}

pub fn secret(object: &Field<'_>, _: Option<&Value>, out: &mut Warnings) {
    let object = object.value;
    let data = |key: &str| object["data"][key].as_str().and_then(|encoded| STANDARD.decode(encoded).ok()).unwrap_or_default();
    if object["type"] == "kubernetes.io/tls"
        && let Err(error) = wheelhouse_pki::check_key_pair(&data("tls.crt"), &data("tls.key"))
    {
        out.push(error);
    }
}

pub fn service_account(object: &Field<'_>, old: Option<&Value>, out: &mut Warnings) {
    const ANNOTATION: &str = "kubernetes.io/enforce-mountable-secrets";
    if !old.is_some_and(|old| Field::root(old).annotation(ANNOTATION).is_set()) {
        out.if_set(&object.annotation(ANNOTATION), "deprecated in v1.32+; prefer separate namespaces to isolate access to mounted secrets");
    }
}

pub fn resource_quota(object: &Field<'_>, old: Option<&Value>, out: &mut Warnings) {
    if old.is_some() {
        return;
    }
    let hard = object.get("spec.hard");
    for resource in ["cpu", "memory", "storage", "ephemeral-storage"] {
        let mut request_name = format!("requests.{resource}");
        if !hard.key(&request_name).is_set() && matches!(resource, "cpu" | "memory") {
            request_name = resource.to_owned();
        }
        let request = hard.key(&request_name);
        let limit = hard.key(&format!("limits.{resource}"));
        if limit.is_set() && request.quantity() > limit.quantity() {
            out.push(format_args!("ResourceQuota {request_name} ({}) should be less than limits.{resource} ({})", request.text(), limit.text()));
        }
    }
}

pub fn resource_slice(object: &Field<'_>, _: Option<&Value>, out: &mut Warnings) {
    let driver = object.get("spec.driver");
    if driver.text().contains(char::is_uppercase) {
        out.if_set(&driver, format_args!("driver names should be lowercase; {} contains uppercase characters", quote(driver.text())));
    }
}

pub fn reserved_suffix(object: &Field<'_>, _: Option<&Value>, out: &mut Warnings) {
    if out.minor().has(Gate::StaticSuffixWarning)
        && let Some(error) = crate::admissionregistration::reserved_name(object.value)
    {
        out.push(format_args!("{}: {}", error.field, error.detail));
    }
}
