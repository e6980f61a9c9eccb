use wheelhouse_access::token::SigningKey;
use wheelhouse_kinds::reconciler::testing::{NOW, World, context};
use wheelhouse_pki::EcKey;

use super::*;

fn controller() -> TokenController {
    let signing = SigningKey::from_pem(EcKey::generate().unwrap().to_pem().as_bytes()).unwrap();
    TokenController { ca: "ca".into(), issuer: Issuer { url: "https://issuer".into(), audiences: Vec::new(), signing, retired: Vec::new() } }
}

fn secret() -> Value {
    let metadata = json!({"namespace": "web", "name": "token", "uid": "s", "annotations": {NAME_ANNOTATION: "robot"}});
    json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "type": "kubernetes.io/service-account-token"})
}

/// `uid` is that of the account, if it exists.
fn plan(controller: &TokenController, secret: &Value, uid: Option<&str>) -> Plan {
    let mut world = World::new();
    world.put(secret.clone());
    if let Some(uid) = uid {
        world.put(json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"namespace": "web", "name": "robot", "uid": uid}}));
    }
    controller.reconcile(&Key::new("web", "token"), world.view(), &context(), &mut ())
}

fn updated(controller: &TokenController, secret: &Value) -> Value {
    let operations = plan(controller, secret, Some("a")).operations;
    let [Operation::Update { object, .. }] = &operations[..] else { panic!("{operations:?}") };
    object.clone()
}

#[test]
fn empty_secret_is_filled_once() {
    let controller = controller();
    let filled = updated(&controller, &secret());
    assert_eq!([data(&filled, "ca.crt"), data(&filled, "namespace")], ["ca", "web"]);
    assert_eq!(account_uid(&filled), Some("a"));
    assert_eq!(controller.issuer.verify(&data(&filled, "token")).unwrap().sub, "system:serviceaccount:web:robot");
    assert!(plan(&controller, &filled, Some("a")).is_empty());
}

#[test]
fn rotation_updates_the_ca_and_keeps_the_token_until_its_key_is_retired() {
    let old = controller();
    let filled = updated(&old, &secret());
    let mut new = TokenController { ca: "both".into(), ..controller() };
    new.issuer.retired.push(old.issuer.signing.public().clone());
    let rotated = updated(&new, &filled);
    assert_eq!(data(&rotated, "ca.crt"), "both");
    assert_eq!(data(&rotated, "token"), data(&filled, "token"));

    new.issuer.retired.clear();
    assert!(new.issuer.verify(&data(&updated(&new, &rotated), "token")).is_ok());
}

#[test]
fn orphan_is_deleted_unless_it_is_new_and_was_never_filled() {
    let controller = controller();
    let mut new = secret();
    new["metadata"]["creationTimestamp"] = "2026-01-01T00:10:00Z".into();
    assert_eq!(plan(&controller, &new, None), Plan { requeue_at: Some(NOW.plus(ACCOUNT_GRACE)), ..Plan::default() });

    let mut old = secret();
    old["metadata"]["creationTimestamp"] = "2026-01-01T00:09:55Z".into();
    let filled = updated(&controller, &new);
    for (orphan, uid) in [(&old, None), (&filled, None), (&filled, Some("another"))] {
        assert!(matches!(&plan(&controller, orphan, uid).operations[..], [Operation::Delete { .. }]), "{orphan} {uid:?}");
    }
}

#[test]
fn immutable_and_opaque_secrets_are_not_written() {
    let mut immutable = secret();
    immutable["immutable"] = true.into();
    assert!(plan(&controller(), &immutable, Some("a")).is_empty());
    let mut opaque = secret();
    opaque["type"] = "Opaque".into();
    assert!(plan(&controller(), &opaque, Some("a")).is_empty());
    assert!(plan(&controller(), &opaque, None).is_empty());
}
