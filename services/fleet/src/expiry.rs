//! The reconcilers that delete expired and revoked API keys, and drop old entries from an account's `revoked`.
//!
//! Access does not depend on them: the tenant API refuses such keys by itself. It writes `revoked` before it deletes a key, so a revocation that
//! was interrupted is finished here, and an entry stays until its key is gone.
//!
//! A key that expires is recorded like a revoked one, so that the tokens and certificates that it has created in clusters end with it.
//!
//! Memory: none.

use serde_json::json;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::account_settings::ended::{Ended, key_source};
use wheelhouse_kinds::fleet::account_settings::{NAME, Revoked};
use wheelhouse_kinds::fleet::{AccountSettings, ApiKey};
use wheelhouse_kinds::plan::{Operation, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::view::{Key, ObjectChange, View};

use crate::names::{ACCOUNT_SETTINGS, API_KEYS};

/// An upgrade adds rules to stored roles, but no subjects to stored bindings. So these act as a controller that every release has.
pub(crate) const SERVICE_ACCOUNT: &str = "fleet-tenant-controller";

/// Entries are dropped at whole minutes, because every write of the settings goes to every host.
const SWEEP_SECONDS: i64 = 60;

/// Deletes an API key once it has expired or is listed as revoked.
pub struct KeyReconciler;

impl Reconciler for KeyReconciler {
    type Memory = ();

    fn name(&self) -> &'static str {
        "fleet-api-key-controller"
    }

    fn service_account(&self) -> &'static str {
        SERVICE_ACCOUNT
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![Trigger::itself(API_KEYS), Trigger { resource: ACCOUNT_SETTINGS, keys: revoked_keys }]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, (): &mut ()) -> Plan {
        let Some(api_key) = view.get::<ApiKey>(&key.namespace, &key.name).filter(|api_key| !api_key.is_deleting()) else { return Plan::default() };
        let is_revoked = view.get::<AccountSettings>(&key.namespace, NAME).is_some_and(|settings| settings.spec.is_revoked(&key.name));
        let expired = api_key.expires_at().filter(|at| *at <= cx.now);
        let operation = match expired {
            Some(at) if !is_revoked && !api_key.is_login() => record_expiry(view, &api_key, at),
            None if !is_revoked => return Plan { requeue_at: api_key.expires_at(), ..Plan::default() },
            _ => Operation::delete::<ApiKey>(&api_key.metadata),
        };
        Plan { operations: vec![operation], ..Plan::default() }
    }
}

/// The keys that it has created keep their own expiry.
fn record_expiry(view: &View, key: &ApiKey, at: Timestamp) -> Operation {
    let (namespace, source) = (key.namespace(), key_source(key.name()));
    let created = view.list::<ApiKey>(Some(namespace)).filter(|other| other.creators().contains(&source));
    let except = created.map(|other| key_source(other.name())).collect();
    let stored = view.get::<AccountSettings>(namespace, NAME);
    let mut settings = stored.as_deref().cloned().unwrap_or_else(|| AccountSettings::empty(&key.spec.tenant));
    settings.spec.revoke(key.name(), at);
    settings.spec.end(Ended { except, ..Ended::of(source) }, at);
    if stored.is_none() {
        return Operation::Create { resource: ACCOUNT_SETTINGS, namespace: namespace.to_owned(), object: json!(settings) };
    }
    Operation::patch::<AccountSettings>(&settings.metadata, json!({"spec": {"revoked": settings.spec.revoked, "ended": settings.spec.ended}}))
}

fn revoked_keys(view: &View, change: &ObjectChange) -> Vec<Key> {
    let Some(settings) = view.get::<AccountSettings>(&change.reference.key.namespace, NAME) else { return Vec::new() };
    settings.spec.revoked.iter().filter_map(|revoked| stored_key(view, &change.reference.key, revoked)).collect()
}

/// The key that an entry of these settings names, if it still exists.
fn stored_key(view: &View, settings: &Key, revoked: &Revoked) -> Option<Key> {
    let key = Key::new(settings.namespace.clone(), revoked.key.as_str());
    view.record(&API_KEYS, &key).map(|_| key)
}

/// Drops the entries of `revoked` whose tokens have expired.
pub struct SettingsReconciler;

impl Reconciler for SettingsReconciler {
    type Memory = ();

    fn name(&self) -> &'static str {
        "fleet-account-settings-controller"
    }

    fn service_account(&self) -> &'static str {
        SERVICE_ACCOUNT
    }

    fn field_manager(&self) -> Option<&'static str> {
        Some("fleet-account-settings-controller")
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![Trigger::itself(ACCOUNT_SETTINGS)]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, (): &mut ()) -> Plan {
        let mut plan = Plan::default();
        let Some(settings) = view.get::<AccountSettings>(&key.namespace, &key.name).filter(|settings| !settings.is_deleting()) else { return plan };
        let is_needed = |revoked: &&Revoked| cx.now < sweep_after(revoked.ends_at()) || stored_key(view, key, revoked).is_some();
        let kept: Vec<&Revoked> = settings.spec.revoked.iter().filter(is_needed).collect();
        plan.requeue_at = kept.iter().map(|revoked| sweep_after(revoked.ends_at())).min().map(|at| at.max(sweep_after(cx.now)));
        if kept.len() < settings.spec.revoked.len() {
            let patch = json!({"spec": {"revoked": Some(kept).filter(|kept| !kept.is_empty())}});
            plan.operations.push(Operation::patch::<AccountSettings>(&settings.metadata, patch));
        }
        plan
    }
}

/// The first whole minute after `at`.
fn sweep_after(at: Timestamp) -> Timestamp {
    Timestamp::from_secs((at.as_secs() / SWEEP_SECONDS + 1) * SWEEP_SECONDS)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use serde_json::Value;
    use wheelhouse_kinds::fleet::API_VERSION;
    use wheelhouse_kinds::time::api_time;
    use wheelhouse_kinds::view::{Record, ResourceName};

    use super::*;

    fn put(view: &mut View, resource: ResourceName, key: Key, spec: &Value) -> ObjectChange {
        let kind = if resource == API_KEYS { "ApiKey" } else { "AccountSettings" };
        let body = format!(r#""name":"{}","namespace":"{}"}},"spec":{spec}}}"#, key.name, key.namespace);
        let record = Record::parse(resource, key, API_VERSION, kind, 7, body.into()).unwrap();
        view.apply(record.reference(), Some(Arc::new(record)))
    }

    fn of(name: &str) -> Key {
        Key::new("tenant-t", name)
    }

    /// An account with the key `stays`, and these keys revoked at these seconds.
    fn account(revoked: &[(&str, i64)]) -> (View, ObjectChange) {
        let mut view = View::default();
        put(&mut view, API_KEYS, of("stays"), &json!({}));
        let revoked: Vec<Revoked> = revoked.iter().map(|(key, at)| Revoked { key: (*key).into(), at: api_time(Timestamp::from_secs(*at)) }).collect();
        let change = put(&mut view, ACCOUNT_SETTINGS, of(NAME), &json!({"revoked": revoked}));
        (view, change)
    }

    /// What the plan does, and the second at which it wants to run again.
    fn outcome(reconciler: &impl Reconciler<Memory = ()>, view: &View, key: &Key, second: i64) -> Value {
        let cx = Context { now: Timestamp::from_secs(second), failure: None, effects: &BTreeMap::new() };
        let plan = reconciler.reconcile(key, view, &cx, &mut ());
        let action = match plan.operations.as_slice() {
            [] => json!("nothing"),
            [Operation::Delete { key: deleted, .. }] if deleted == key => json!("delete"),
            [Operation::Patch { patch, .. }] if patch["metadata"]["resourceVersion"] == "7" => {
                patch["spec"]["revoked"].as_array().into_iter().flatten().map(|kept| kept["key"].clone()).collect()
            }
            other => panic!("unexpected: {other:?}"),
        };
        json!([action, plan.requeue_at.map(Timestamp::as_secs)])
    }

    #[test]
    fn key_is_deleted_when_it_expires_and_a_lasting_one_needs_no_timer() {
        let (mut view, _) = account(&[]);
        put(&mut view, API_KEYS, of("login"), &json!({"user": "acme:ann", "expiresAt": api_time(Timestamp::from_secs(100))}));
        assert_eq!(outcome(&KeyReconciler, &view, &of("login"), 99), json!(["nothing", 100]));
        assert_eq!(outcome(&KeyReconciler, &view, &of("login"), 100), json!(["delete", null]));
        assert_eq!(outcome(&KeyReconciler, &view, &of("stays"), 100), json!(["nothing", null]));
    }

    #[test]
    fn expiry_of_a_key_is_recorded_before_its_deletion_and_spares_the_keys_that_it_made() {
        let (mut view, _) = account(&[]);
        put(&mut view, API_KEYS, of("ci"), &json!({"expiresAt": api_time(Timestamp::from_secs(100))}));
        put(&mut view, API_KEYS, of("next"), &json!({"createdBy": "key:ci"}));
        let cx = Context { now: Timestamp::from_secs(100), failure: None, effects: &BTreeMap::new() };
        let plan = KeyReconciler.reconcile(&of("ci"), &view, &cx, &mut ());
        let [Operation::Patch { patch, .. }] = &plan.operations[..] else { panic!("{plan:?}") };
        assert_eq!(patch["spec"]["ended"], json!([{"source": "key:ci", "at": 100_000_000, "except": ["key:next"]}]));
        put(&mut view, ACCOUNT_SETTINGS, of(NAME), &patch["spec"]);
        assert_eq!(outcome(&KeyReconciler, &view, &of("ci"), 100), json!(["delete", null]));
    }

    #[test]
    fn key_survives_a_clock_that_is_a_year_ahead_for_less_than_an_hour() {
        const YEAR: i64 = 365 * 86_400;
        let (mut view, _) = account(&[("stays", 0)]);
        put(&mut view, API_KEYS, of("ci"), &json!({"expiresAt": api_time(Timestamp::from_secs(1000))}));
        let settings =
            crate::cluster::Settings { base_domain: String::new(), endpoint: String::new(), patience: Default::default(), has_archive: false };
        let all = crate::reconcilers(settings);
        let reconciler = all.iter().find(|reconciler| reconciler.name() == KeyReconciler.name()).unwrap();
        let mut memory = reconciler.new_memory();
        let mut deletions = |name, second| {
            let cx = Context { now: Timestamp::from_secs(second), failure: None, effects: &BTreeMap::new() };
            let plan = reconciler.reconcile(&of(name), &view, &cx, memory.as_mut());
            (plan.operations.len(), plan.requeue_at.map(Timestamp::as_secs))
        };
        assert_eq!([YEAR, YEAR + 3599].map(|second| deletions("ci", second)), [(0, Some(YEAR + 3600)); 2]);
        assert_eq!(deletions("stays", YEAR), (1, None), "a revocation does not wait");
        assert_eq!([500, 1000].map(|second| deletions("ci", second)), [(0, Some(1000)), (1, None)]);
        assert_eq!([2 * YEAR, 2 * YEAR + 3600].map(|second| deletions("ci", second).0), [0, 1]);
    }

    #[test]
    fn interrupted_revocation_is_finished_and_its_entry_waits_for_that() {
        let (view, change) = account(&[("stays", 0), ("gone", 0)]);
        assert_eq!(revoked_keys(&view, &change), [of("stays")]);
        assert_eq!(outcome(&KeyReconciler, &view, &of("stays"), 1), json!(["delete", null]));
        assert_eq!(outcome(&SettingsReconciler, &view, &of(NAME), 6000), json!([["stays"], 6060]));
    }

    #[test]
    fn entries_outlast_their_tokens_and_go_in_one_write_a_minute() {
        let (view, _) = account(&[("a", 1), ("b", 59), ("c", 61)]);
        assert_eq!(outcome(&SettingsReconciler, &view, &of(NAME), 1019), json!(["nothing", 1020]));
        assert_eq!(outcome(&SettingsReconciler, &view, &of(NAME), 1020), json!([["c"], 1080]));
        assert_eq!(outcome(&SettingsReconciler, &view, &of(NAME), 1080), json!([[], null]));
    }
}
