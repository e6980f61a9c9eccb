//! The small valid objects that the generator starts from.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::LazyLock;

use anyhow::Result;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_controllers::catalog;
use wheelhouse_kinds::reconciler::{ANY, group_of};
use wheelhouse_kinds::registry::{Entry, Registry};
use wheelhouse_kinds::view::ResourceName;
use wheelhouse_pki::{Authority, CertificateRequest, EcKey, SERVING_LIFE, Subject, Validity, pem_blocks};
use wheelhouse_schema::Minor;

use super::fields::address;

/// The comparison with kube-apiserver starts from these too, so both servers accept them.
const BASES: [&str; 8] = [
    include_str!("../../compare/bases/access.json"),
    include_str!("../../compare/bases/core.json"),
    include_str!("../../compare/bases/devices.json"),
    include_str!("../../compare/bases/extensions.json"),
    include_str!("../../compare/bases/networking.json"),
    include_str!("../../compare/bases/scheduling.json"),
    include_str!("../../compare/bases/storage.json"),
    include_str!("../../compare/bases/workloads.json"),
];

/// The resources whose changes wake a controller. The garbage collector, which watches all of them, does not count.
pub fn controlled_resources() -> BTreeSet<ResourceName> {
    let triggers = catalog::all(Minor::NEWEST, "").into_iter().flat_map(|controller| controller.triggers());
    triggers.map(|trigger| trigger.resource).filter(|resource| *resource != ANY).collect()
}

/// The starting objects of the [`controlled_resources`].
pub fn starts() -> &'static [Value] {
    static STARTS: LazyLock<Vec<Value>> = LazyLock::new(|| {
        let controlled = controlled_resources();
        let is_controlled = |entry: &Entry| controlled.contains(&ResourceName::new(entry.group, entry.info().plural));
        let bases = BASES.iter().flat_map(|text| serde_json::from_str::<Vec<Value>>(text).expect("a list of objects"));
        let all = bases.chain(of_newest_minor().expect("keys are generated"));
        all.filter(|object| entry_of(object).is_some_and(is_controlled)).map(without_allocations).collect()
    });
    &STARTS
}

/// `None` for a custom resource.
pub fn entry_of(object: &Value) -> Option<&'static Entry> {
    let api_version = object["apiVersion"].as_str()?;
    Registry::builtin(Minor::NEWEST).kind(group_of(api_version), api_version.rsplit('/').next()?, object["kind"].as_str()?)
}

/// A copy under another name. Number 0 keeps its name, by which the other starting objects refer to it.
pub fn copy(object: &Value, number: usize) -> Value {
    let mut copy = object.clone();
    let name = object["metadata"]["name"].as_str().unwrap_or_default();
    if number == 0 {
        return copy;
    }
    copy["metadata"]["name"] = if let Some(group) = object["spec"]["group"].as_str() {
        // Definitions and APIServices are named after their group.
        let own = format!("g{number}.{group}");
        copy["spec"]["group"] = json!(own);
        json!(name.replace(group, &own))
    } else if name.parse::<Ipv4Addr>().is_ok() {
        json!(address(number))
    } else {
        json!(format!("{name}-{number}"))
    };
    copy
}

fn of_newest_minor() -> Result<[Value; 4]> {
    let object =
        |group: &str, kind: &str, spec: Value| json!({"apiVersion": format!("{group}/v1"), "kind": kind, "metadata": {"name": "a"}, "spec": spec});
    let authority = Authority::create("a", Validity::lasting(SystemClock.now(), SERVING_LIFE))?;
    let stub = CertificateRequest::create(&Subject::new("a", &[]), &[], &EcKey::generate()?)?;
    let request = json!({
        "signerName": "example.test/a", "podName": "a", "podUID": "a", "serviceAccountName": "default", "serviceAccountUID": "a",
        "nodeName": "a", "nodeUID": "a", "stubPKCS10Request": STANDARD.encode(&pem_blocks(&stub)[0].der),
    });
    Ok([
        object("certificates.k8s.io", "ClusterTrustBundle", json!({"trustBundle": authority.certificate_pem()})),
        object("certificates.k8s.io", "PodCertificateRequest", request),
        object("resource.k8s.io", "DeviceTaintRule", json!({"deviceSelector": {}, "taint": {"key": "example.test/a", "effect": "NoExecute"}})),
        object("storagemigration.k8s.io", "StorageVersionMigration", json!({"resource": {"group": "", "resource": "pods"}})),
    ])
}

/// Two Services cannot have the same address or node port.
fn without_allocations(mut object: Value) -> Value {
    for (parent, field) in [("/spec", "clusterIP"), ("/spec", "healthCheckNodePort"), ("/spec/ports/0", "nodePort")] {
        if let Some(fields) = object.pointer_mut(parent).and_then(Value::as_object_mut) {
            fields.retain(|name, value| name != field || value == "None");
        }
    }
    object
}
