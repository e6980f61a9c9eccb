//! Rules that the kinds of this group share with each other and with the volumes of pods: signers, bundle names and user annotations.

use std::collections::BTreeMap;

use wheelhouse_meta::validation as names;

use crate::prelude::*;

const DAY_SECONDS: i32 = 24 * 60 * 60;

/// The shortest lifetime of a pod's certificate.
pub const MIN_EXPIRATION_SECONDS: i32 = 60 * 60;

/// The lifetime that a request gets if it names none.
pub const DEFAULT_EXPIRATION_SECONDS: i32 = DAY_SECONDS;

/// The longest lifetime that a pod may request: a day from Kubernetes' own signers, 91 days from others.
pub fn max_expiration_seconds(signer: &str) -> i32 {
    let domain = signer.split('/').next().unwrap_or_default();
    if domain == "kubernetes.io" || domain.ends_with(".kubernetes.io") { DAY_SECONDS } else { 91 * DAY_SECONDS }
}

/// `domain/path`, where each step of the path is like a label: `kubernetes.io/kube-apiserver-client`.
pub fn signer_name(name: &str, path: &Path<'_>, errors: &mut ErrorList) {
    /// In bytes: a domain, a slash, and a namespace and a name in it.
    const MAX: usize = 253 + 1 + 63 + 1 + 253;
    if name.is_empty() {
        errors.push(FieldError::required(path, ""));
        return;
    }
    let Some((domain, rest)) = name.split_once('/').filter(|(_, rest)| !rest.contains('/')) else {
        errors.push(FieldError::invalid(path, name, "must be a fully qualified domain and path of the form 'example.com/signer-name'"));
        return;
    };
    if domain.len() > names::DNS_SUBDOMAIN_MAX {
        errors.push(FieldError::too_long(path, names::DNS_SUBDOMAIN_MAX));
    }
    first_bad_label(domain, names::dns1123_label, path, errors);
    if !domain.contains('.') {
        errors.push(FieldError::invalid(path, domain, "should be a domain with at least two segments separated by dots"));
    }
    first_bad_label(rest, names::dns1123_subdomain, path, errors);
    if name.len() > MAX {
        errors.push(FieldError::too_long(path, MAX));
    }
}

fn first_bad_label(value: &str, check: fn(&str) -> Vec<String>, path: &Path<'_>, errors: &mut ErrorList) {
    if let Some(label) = value.split('.').find(|label| !check(label).is_empty()) {
        errors.extend(check(label).iter().map(|problem| FieldError::invalid(path, value, format!("validating label {label:?}: {problem}"))));
    }
}

/// What the name of each of a signer's trust bundles starts with: `example.com:signer:`.
pub fn trust_bundle_prefix(signer: &str) -> String {
    format!("{}:", signer.replace('/', ":"))
}

/// The problems of a ClusterTrustBundle's name. `signer` is empty for a bundle without one, and `is_prefix` is true for a `generateName`.
pub fn trust_bundle_name(signer: &str, name: &str, is_prefix: bool) -> Vec<String> {
    let prefix = if signer.is_empty() { String::new() } else { trust_bundle_prefix(signer) };
    if signer.is_empty() && name.contains(':') {
        return vec![r#"ClusterTrustBundle without signer name must not have ":" in its name"#.to_owned()];
    }
    match name.strip_prefix(&prefix) {
        Some(rest) => names::NameFormat::Dns1123Subdomain.check(rest, is_prefix),
        None => vec![format!("ClusterTrustBundle for signerName {signer} must be named with prefix {prefix}")],
    }
}

/// Like annotations, but each key needs a domain.
pub fn user_annotations(annotations: &BTreeMap<String, String>, path: &Path<'_>, errors: &mut ErrorList) {
    for key in annotations.keys().map(|key| key.to_lowercase()) {
        let problems = names::qualified_name(&key);
        if key.is_empty() {
            errors.push(FieldError::required(path, ""));
        } else if !problems.is_empty() {
            validation::texts(problems, &key, path, errors);
        } else if !key.contains('/') {
            errors.push(FieldError::invalid(path, &key, r#"must be a domain-prefixed key (such as "acme.io/foo")"#));
        }
    }
    if annotations.iter().map(|(key, value)| key.len() + value.len()).sum::<usize>() > names::TOTAL_ANNOTATION_SIZE_MAX {
        errors.push(FieldError::too_long(path, names::TOTAL_ANNOTATION_SIZE_MAX));
    }
}
