//! A cluster's public issuer: puts its keys into the status, and drives the rotation that its tenant asks for.
//!
//! Only the rotation's driver can open a bundle, so this works through the annotations of the bundle's Secret. A tenant cannot retire a key: the
//! old one goes a day after the new one began to sign, or on the first later day on which nothing depends on it.

use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::cluster::ClusterStatus;
use wheelhouse_kinds::fleet::{SYSTEM_NAMESPACE, annotations};
use wheelhouse_kinds::plan::{Operation, PatchStrategy, Plan};
use wheelhouse_kinds::time::api_time;
use wheelhouse_kinds::view::Key;

use super::Subject;
use crate::names::{SECRETS, bundle_name};
use crate::rotation::published::Published;
use crate::rotation::{Action, KeyKind, KeyStatus, Phase, Request, Status};

/// Between attempts to retire a key. Each reads the cluster, which loads an idle one.
const RETIRE_RETRY: Duration = Duration::from_secs(24 * 3600);

/// How many dependents of the old key the status names.
const NAMED: usize = 3;

#[derive(Debug, Default)]
struct Step {
    /// For the tenant; empty if no rotation is under way.
    progress: String,
    request: Option<Request>,
    look_again: Option<Timestamp>,
}

pub(super) fn report(subject: &Subject<'_>, status: &mut ClusterStatus, plan: &mut Plan) {
    let name = bundle_name(&subject.id);
    let Some(secret) = subject.view.get::<Secret>(SYSTEM_NAMESPACE, &name) else { return };
    let patch = if subject.cluster.public_issuer().is_some() {
        publish(subject, &json!(*secret), status, plan)
    } else {
        status.issuer_keys.clear();
        status.issuer_rotation.clear();
        Published::of(&secret.metadata).map(|_| Published::withdrawal())
    };
    if let Some(mut patch) = patch {
        patch["metadata"]["resourceVersion"] = json!(secret.metadata.resource_version);
        let key = Key::new(SYSTEM_NAMESPACE, name);
        plan.operations.push(Operation::Patch { resource: SECRETS, key, subresource: "", strategy: PatchStrategy::Merge, patch });
    }
}

/// Returns a merge patch for the Secret. The status keeps its keys until there are newer ones.
fn publish(subject: &Subject<'_>, secret: &Value, status: &mut ClusterStatus, plan: &mut Plan) -> Option<Value> {
    let Some(published) = Published::of(secret).filter(|_| !Published::is_outdated(secret)) else { return Published::request(secret) };
    let step = next(&published, secret, annotations::ROTATE_ISSUER_KEY.text(&subject.cluster.metadata), subject.now);
    status.issuer_keys = published.keys;
    status.issuer_rotation = step.progress;
    if let Some(at) = step.look_again {
        plan.requeue_no_later_than(at);
    }
    // A request would replace an operator's that has not been handled.
    step.request.filter(|_| Request::pending(secret).is_none()).as_ref().map(submission)
}

/// The merge patch that submits a request and remembers it.
fn submission(request: &Request) -> Value {
    annotations::ISSUER_REQUEST.set_in(request.patch(), request.id.as_str())
}

/// `unwanted` is the id of the key that the tenant last asked to replace.
fn next(published: &Published, secret: &Value, unwanted: Option<&str>, now: Timestamp) -> Step {
    let rotation = Status::of(secret);
    let say = |progress: String| Step { progress, ..Step::default() };
    let Some(key) = rotation.keys.get(&KeyKind::ServiceAccount) else {
        let signing = published.keys.first().map(|key| key.kid.as_str());
        if !published.signs_with_ecdsa && (unwanted.is_none() || unwanted != signing) {
            return Step::default();
        }
        // No verifier knows the issuer of an ECDSA key yet, so its successor need not wait.
        let request = request(format!("issuer-rotate-{}", signing.unwrap_or_default()), Action::Rotate, published.signs_with_ecdsa);
        return Step { request: Some(request), ..say("a new key is being created".to_owned()) };
    };
    match key.phase {
        Phase::Staging if !key.forced => say(format!("the new key is published, and signs from {}", api_time(published.signs_from()).0)),
        Phase::Staging | Phase::Activating => say("the replicas are switching to the new key".to_owned()),
        Phase::Active => retire(key, secret, now),
        Phase::Retiring => say("the replicas are dropping the old key".to_owned()),
    }
}

fn retire(key: &KeyStatus, secret: &Value, now: Timestamp) -> Step {
    let due = Published::retires_from(key);
    if now < due {
        return Step { progress: format!("the new key signs; the old one is valid until {}", api_time(due).0), request: None, look_again: Some(due) };
    }
    let attempt = now.since(due).as_secs() / RETIRE_RETRY.as_secs();
    let id = format!("issuer-retire-{}-{attempt}", key.active_since);
    let is_asked = annotations::ISSUER_REQUEST.text(secret) == Some(id.as_str());
    let is_refused = is_asked && Request::pending(secret).is_none_or(|pending| pending.id != id);
    let progress = if is_refused {
        let named: Vec<&str> = key.dependents.iter().take(NAMED).map(String::as_str).collect();
        format!("the new key signs; the old one is kept, and checked daily, for {}", named.join("; "))
    } else {
        "the new key signs; the old one is being retired".to_owned()
    };
    let look_again = Some(due.plus(Duration::from_secs((attempt + 1) * RETIRE_RETRY.as_secs())));
    Step { progress, request: (!is_asked).then(|| request(id, Action::Retire, false)), look_again }
}

fn request(id: String, action: Action, force: bool) -> Request {
    Request { id, action, keys: vec![KeyKind::ServiceAccount], force }
}

#[cfg(test)]
mod tests {
    use wheelhouse_meta::patch::merge_value;

    use super::*;

    const DAY: i64 = 86_400;

    fn published(kid: &str) -> Published {
        serde_json::from_value(json!({"keys": [{"kid": kid, "n": "n", "e": "e"}]})).unwrap()
    }

    fn asked(step: &Step) -> Option<(Action, bool)> {
        step.request.as_ref().map(|request| (request.action, request.force))
    }

    #[test]
    fn key_is_rotated_only_while_the_tenant_names_it_or_it_is_ecdsa() {
        let step = |published: &Published, unwanted| asked(&next(published, &Value::Null, unwanted, Timestamp::from_secs(0)));
        assert_eq!(step(&published("a"), Some("a")), Some((Action::Rotate, false)));
        assert_eq!([step(&published("b"), Some("a")), step(&published("b"), None)], [None, None]);
        assert_eq!(step(&serde_json::from_value(json!({"signsWithEcdsa": true})).unwrap(), None), Some((Action::Rotate, true)));
    }

    #[test]
    fn old_key_is_retired_after_a_day_and_a_refusal_is_retried_daily() {
        let key = KeyStatus { phase: Phase::Active, dependents: vec!["token Secret shop/ci".into()], ..KeyStatus::default() };
        let mut rotation = Status { keys: [(KeyKind::ServiceAccount, key)].into(), ..Status::default() };
        let mut handle = |secret: &mut Value, id: &str| {
            id.clone_into(&mut rotation.request);
            secret["metadata"]["annotations"]["fleet.wheelhouse.dev/key-status"] = json!(rotation).to_string().into();
        };
        let step = |secret: &Value, now| next(&published("b"), secret, Some("a"), Timestamp::from_secs(now));
        let mut secret = Value::Null;
        handle(&mut secret, "issuer-rotate-a");
        let early = step(&secret, DAY - 1);
        assert_eq!((asked(&early), early.look_again), (None, Some(Timestamp::from_secs(DAY))));

        let due = step(&secret, DAY);
        assert_eq!(asked(&due), Some((Action::Retire, false)));
        let retirement = due.request.unwrap();
        merge_value(&mut secret, submission(&retirement));
        assert!(step(&secret, DAY).progress.ends_with("is being retired"));
        handle(&mut secret, &retirement.id);
        let refused = step(&secret, DAY + 1);
        assert_eq!((asked(&refused), refused.look_again), (None, Some(Timestamp::from_secs(2 * DAY))));
        assert!(refused.progress.ends_with("token Secret shop/ci"), "{}", refused.progress);

        merge_value(&mut secret, request("operator".into(), Action::Inspect, false).patch());
        handle(&mut secret, "operator");
        assert_eq!(asked(&step(&secret, DAY + 2)), None, "`wheelhouse key status` waits for the status to name its request");
        assert_eq!(asked(&step(&secret, 2 * DAY)), Some((Action::Retire, false)));
    }
}
