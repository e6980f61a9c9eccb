//! `legacy-serviceaccount-token-cleaner-controller`: marks an auto-generated token invalid after a year without use, and deletes its Secret
//! after another (KEP-2799).
//!
//! Each Secret is checked once a day, and not when it changes: a user who removes the mark needs time to use the token. Only a Secret that its
//! account lists has a timer, so other clusters still unload.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::json;
use wheelhouse_access::authorizer::node::uses_secret;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::secret::account_token::{INVALID_SINCE_LABEL, LAST_USED_LABEL, date, is_listed, parse_date};
use wheelhouse_kinds::plan::{DeleteOptions, Operation, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::time::timestamp;
use wheelhouse_kinds::view::{Key, ObjectChange, Record, ResourceName, View};

use super::tracking::tracked_since;
use super::{ACCOUNTS, SECRETS, account_of, annotated_account};

const PODS: ResourceName = ResourceName::new("", "pods");

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// The default of kube-controller-manager's `--legacy-service-account-token-clean-up-period`.
const PERIOD: Duration = Duration::from_secs(365 * DAY.as_secs());

/// Keyed by the Secret.
pub struct LegacyTokenCleaner;

impl Reconciler for LegacyTokenCleaner {
    /// When each Secret is checked next. A new leader checks all at once.
    type Memory = BTreeMap<Key, Timestamp>;

    fn name(&self) -> &'static str {
        "legacy-serviceaccount-token-cleaner-controller"
    }

    fn service_account(&self) -> &'static str {
        "legacy-service-account-token-cleaner"
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![Trigger { resource: SECRETS, keys: secret_changed }, Trigger { resource: ACCOUNTS, keys: account_changed }]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, next_checks: &mut Self::Memory) -> Plan {
        let is_generated = |secret: &Record| account_of(view, key, &secret.value()).is_some_and(|account| is_listed(&account.value(), &key.name));
        let Some(secret) = view.record(&SECRETS, key).filter(|secret| !secret.deleting() && is_generated(secret)) else {
            next_checks.remove(key);
            return Plan::default();
        };
        let mut plan = Plan::default();
        let next_check = next_checks.entry(key.clone()).or_insert(cx.now);
        if *next_check <= cx.now {
            *next_check = cx.now.plus(DAY);
            plan.operations.extend(clean(secret, view, cx.now));
        }
        plan.requeue_at = Some(*next_check);
        plan
    }
}

fn clean(secret: &Record, view: &View, now: Timestamp) -> Option<Operation> {
    // A date stands for its whole day.
    let has_passed = |day: Timestamp| day.plus(DAY).plus(PERIOD) <= now;
    let is_unused = has_passed(tracked_since(view)?)
        && timestamp(secret.meta.creation_timestamp.as_ref()?).plus(PERIOD) < now
        && secret.label(LAST_USED_LABEL).is_none_or(|day| parse_date(day).is_some_and(has_passed))
        && !view.records(&PODS, Some(&secret.key.namespace)).any(|pod| uses_secret(&pod.value(), &secret.key.name));
    if !is_unused {
        return None;
    }
    let Some(invalid_since) = secret.label(INVALID_SINCE_LABEL).and_then(parse_date) else {
        let patch = json!({"metadata": {"labels": {INVALID_SINCE_LABEL: date(now)}}});
        return Some(Operation::patch::<k8s_openapi::api::core::v1::Secret>(&secret.meta, patch));
    };
    let options = DeleteOptions { resource_version: secret.meta.resource_version.clone(), ..DeleteOptions::default() };
    has_passed(invalid_since).then(|| Operation::Delete { resource: SECRETS, key: secret.key.clone(), options })
}

fn secret_changed(_: &View, change: &ObjectChange) -> Vec<Key> {
    let latest = change.new.as_deref().or(change.old.as_deref());
    Vec::from_iter(latest.and_then(annotated_account).map(|_| change.reference.key.clone()))
}

/// A new account triggers nothing: its Secrets change when they are filled.
fn account_changed(view: &View, change: &ObjectChange) -> Vec<Key> {
    let Some(account) = &change.old else { return Vec::new() };
    let secrets = view.records(&SECRETS, Some(&account.key.namespace));
    secrets.filter(|secret| annotated_account(secret) == Some(&*account.key.name)).map(|secret| secret.key.clone()).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::Value;
    use wheelhouse_kinds::core::secret::account_token::{NAME_ANNOTATION, TRACKING_CONFIG_MAP};
    use wheelhouse_kinds::reconciler::testing::{World, context};

    use super::*;

    const TODAY: &str = "2030-06-01";
    /// The latest day that lies a whole period before [`TODAY`], and the day after it.
    const OLD: &str = "2029-05-31";
    const RECENT: &str = "2029-06-01";

    fn world(tracked: &str, created: &str, labels: Value) -> World {
        let mut world = World::new();
        let metadata = json!({"namespace": "kube-system", "name": TRACKING_CONFIG_MAP, "uid": "c"});
        world.put(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"since": tracked}}));
        world.put(account(json!([{"name": "token"}])));
        let metadata = json!({
            "namespace": "web", "name": "token", "uid": "s", "creationTimestamp": format!("{created}T00:00:00Z"),
            "annotations": {NAME_ANNOTATION: "robot"}, "labels": labels,
        });
        world.put(json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "type": "kubernetes.io/service-account-token"}));
        world
    }

    fn account(secrets: Value) -> Value {
        json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"namespace": "web", "name": "robot", "uid": "a"}, "secrets": secrets})
    }

    fn plan(world: &World, today: &str, memory: &mut BTreeMap<Key, Timestamp>) -> Plan {
        LegacyTokenCleaner.reconcile(&Key::new("web", "token"), world.view(), &Context { now: parse_date(today).unwrap(), ..context() }, memory)
    }

    fn outcome(world: &World) -> &'static str {
        match &plan(world, TODAY, &mut BTreeMap::new()).operations[..] {
            [] => "kept",
            [Operation::Patch { patch, .. }] if patch["metadata"]["labels"] == json!({INVALID_SINCE_LABEL: TODAY}) => "marked",
            [Operation::Delete { options, .. }] if options.resource_version.is_some() => "deleted",
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn token_is_marked_after_a_year_without_use_and_deleted_after_another() {
        for (tracked, created, labels, expected) in [
            (OLD, OLD, json!({}), "marked"),
            (RECENT, OLD, json!({}), "kept"),
            (OLD, RECENT, json!({}), "kept"),
            (OLD, OLD, json!({LAST_USED_LABEL: OLD}), "marked"),
            (OLD, OLD, json!({LAST_USED_LABEL: RECENT}), "kept"),
            (OLD, OLD, json!({LAST_USED_LABEL: "never"}), "kept"),
            (OLD, OLD, json!({INVALID_SINCE_LABEL: "yes"}), "marked"),
            (OLD, OLD, json!({INVALID_SINCE_LABEL: RECENT}), "kept"),
            (OLD, OLD, json!({INVALID_SINCE_LABEL: OLD}), "deleted"),
            (OLD, OLD, json!({INVALID_SINCE_LABEL: OLD, LAST_USED_LABEL: RECENT}), "kept"),
        ] {
            assert_eq!(outcome(&world(tracked, created, labels.clone())), expected, "{tracked} {created} {labels}");
        }
    }

    #[test]
    fn token_that_a_pod_mounts_is_kept() {
        let mut world = world(OLD, OLD, json!({}));
        let spec = json!({"containers": [], "volumes": [{"name": "v", "secret": {"secretName": "token"}}]});
        world.put(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": "web", "name": "p", "uid": "p"}, "spec": spec}));
        assert_eq!(outcome(&world), "kept");
    }

    #[test]
    fn manual_token_is_kept_and_has_no_timer() {
        let mut world = world(OLD, OLD, json!({}));
        world.put(account(json!([])));
        assert!(plan(&world, TODAY, &mut BTreeMap::new()).is_empty());
    }

    #[test]
    fn removed_mark_returns_only_with_the_next_daily_check() {
        let (world, mut memory) = (world(OLD, OLD, json!({})), BTreeMap::new());
        let plans = [TODAY, TODAY, "2030-06-02"].map(|today| plan(&world, today, &mut memory));
        assert_eq!(plans[1].requeue_at, parse_date("2030-06-02"));
        assert_eq!(plans.map(|plan| plan.operations.len()), [1, 0, 1]);
    }
}
