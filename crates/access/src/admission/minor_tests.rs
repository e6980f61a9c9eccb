//! The plugins that differ between minors. Each expectation lists 1.35, 1.36 and 1.37.

use serde_json::json;
use wheelhouse_schema::Minor;

use super::server::{Alone, Matched, Place};
use super::*;
use crate::{Decision, MemoryLookups, User, claim_status};

/// [`Alone`] in a minor.
struct Of(Minor);

impl Server for Of {
    fn minor(&self) -> Minor {
        self.0
    }

    fn authorize(&self, attributes: &Attributes<'_>) -> Decision {
        Alone.authorize(attributes)
    }

    fn others(&self) -> &[Place] {
        &[]
    }

    fn object_at(&self, object: &Value, _: Matched) -> Value {
        object.clone()
    }

    fn object_from(&self, object: Value, _: Matched) -> Value {
        object
    }

    fn options(&self) -> Value {
        Value::Null
    }
}

/// Asks about a write in each minor. It is an update if `old` is set.
fn by_minor(group: &str, path: &str, old: Option<&Value>, ask: impl Fn(&Request<'_>) -> bool) -> [bool; 3] {
    let (resource, subresource) = path.split_once('/').unwrap_or((path, ""));
    let user = User::default();
    let attributes = Attributes::new(&user, "update", Target::Resource { group, version: "v1", resource, subresource, namespace: "ns", name: "x" });
    let operation = if old.is_some() { Operation::Update } else { Operation::Create };
    [35, 36, 37].map(|number| {
        let server = Of(Minor::from_number(number).unwrap());
        ask(&Request { attributes: &attributes, operation, old, dry_run: false, now: Timestamp::default(), seed: 0, server: &server })
    })
}

#[test]
fn a_resize_is_checked_against_its_node_from_1_36() {
    let world = MemoryLookups::default().with("", "nodes", json!({"metadata": {"name": "n"}, "status": {"allocatable": {"cpu": "2"}}}));
    let [old, new] = ["1", "8"].map(|cpu| {
        let resources = json!({"requests": {"cpu": cpu}});
        json!({"spec": {"nodeName": "n", "resources": resources, "containers": [{"name": "c", "resources": resources}]}})
    });
    assert_eq!(by_minor("", "pods/resize", Some(&old), |request| pod_resize::validate(request, &new, &world).is_ok()), [true, false, false]);
    assert_eq!(by_minor("", "pods/resize", Some(&old), |request| declared_features::validate(request, &new, &world).is_ok()), [true, false, false]);
}

#[test]
fn reserving_a_claim_needs_its_own_permission_from_1_36() {
    let new = json!({"status": {"reservedFor": [{"resource": "pods", "name": "p", "uid": "u"}]}});
    let is_allowed = |request: &Request<'_>| claim_status::check(request, &new, &|asked| Alone.authorize(asked)).is_ok();
    assert_eq!(by_minor("resource.k8s.io", "resourceclaims/status", Some(&json!({"status": {}})), is_allowed), [true, false, false]);
}

#[test]
fn webhooks_are_not_asked_about_reviews_from_1_37() {
    let rule = json!({"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"]});
    let hook = webhooks::hooks(&json!({"webhooks": [{"name": "all", "rules": [rule]}]}), false).remove(0);
    let is_asked =
        |group, resource| by_minor(group, resource, None, |request| hook.matches(request, Some(&json!({})), &MemoryLookups::default()).is_some());
    assert_eq!(is_asked("authentication.k8s.io", "tokenreviews"), [true, true, false]);
    assert_eq!(is_asked("authorization.k8s.io", "subjectaccessreviews"), [true, true, false]);
    assert_eq!(is_asked("", "configmaps"), [true; 3]);
}

#[test]
fn pod_security_knows_no_rules_newer_than_the_cluster() {
    let pod = json!({"metadata": {"name": "x"}, "spec": {"securityContext": {"sysctls": [{"name": "net.ipv4.tcp_notsent_lowat", "value": "1"}]}}});
    for (version, expected) in [("latest", [false, false, true]), ("v1.37", [false, false, true]), ("v1.36", [false; 3])] {
        let labels = json!({"pod-security.kubernetes.io/enforce": "baseline", "pod-security.kubernetes.io/enforce-version": version});
        let world = MemoryLookups::default().with("", "namespaces", json!({"metadata": {"name": "ns", "labels": labels}}));
        let is_allowed = |request: &Request<'_>| pod_security::validate(request, &pod, &world, &mut Notes::default()).is_ok();
        assert_eq!(by_minor("", "pods", None, is_allowed), expected, "{version}");
    }
}

#[test]
fn a_custom_resource_named_like_a_trust_bundle_needs_no_attestation() {
    let object = json!({"spec": {"signerName": "example.com/signer"}});
    let is_allowed = |request: &Request<'_>| certificates::check(request, &object, &|asked| Alone.authorize(asked)).is_ok();
    assert_eq!(by_minor("certificates.k8s.io", "clustertrustbundles", None, is_allowed), [true, true, false]);
}
