//! The driver's bookkeeping between a change and a plan, with real reconcilers and no API server.

use wheelhouse_base::{ManualClock, Timestamp};
use wheelhouse_kinds::batch::cronjob::reconcile::CronJobController;
use wheelhouse_kinds::core::persistentvolume::reconcile::PvBinderController;
use wheelhouse_kinds::reconciler::testing::World;
use wheelhouse_kinds::view::{ObjectRef, Record, ResourceName};
use wheelhouse_mvcc::{Command, State, Txn};

use super::*;

const CLAIMS: ResourceName = ResourceName::new("", "persistentvolumeclaims");
const CRON_JOBS: ResourceName = ResourceName::new("batch", "cronjobs");

struct Harness {
    driver: Arc<Driver>,
    running: Running,
    view: View,
}

impl Harness {
    fn new(reconciler: Arc<dyn AnyReconciler>, stopped_at: Revision) -> Self {
        let running = Running::new(&*reconciler);
        let driver = Driver::resumed(reconciler, Arc::new(ManualClock::at(Timestamp::from_secs(1000))), stopped_at, Arc::default());
        Self { driver, running, view: View::default() }
    }

    /// Stores the object `a/b` at the next revision. `object` has its API version, its kind, and its fields after the metadata.
    fn change(&mut self, resource: ResourceName, object: Option<(&'static str, &'static str, &str)>) {
        let revision = self.view.revision() + 1;
        let key = Key::new("a", "b");
        let record = object.map(|(api_version, kind, fields)| {
            let body = format!(r#""namespace":"a","name":"b","uid":"u","creationTimestamp":"1970-01-01T00:10:00Z"}},{fields}}}"#);
            Arc::new(Record::parse(resource.clone(), key.clone(), api_version, kind, revision, body.into()).unwrap())
        });
        let change = self.view.apply(ObjectRef { resource, key }, record);
        self.view.advance(revision);
        self.driver.changed(&self.view, &[change]);
    }

    /// Reconciles the queued key as if its plan succeeded.
    fn reconcile(&mut self) -> Plan {
        self.reconcile_and_rest(Duration::ZERO)
    }

    fn reconcile_and_rest(&mut self, rest: Duration) -> Plan {
        let key = self.driver.queue.lock().pop(self.driver.clock.now()).expect("a queued key");
        let plan = self.driver.decide(&key, &self.view, &mut self.running);
        self.driver.finish(Done::of(key, &plan, rest), &mut self.running);
        plan
    }
}

#[test]
fn timer_goes_when_its_object_is_deleted_or_needs_none() {
    let yearly = r#""spec":{"schedule":"0 0 1 7 *","jobTemplate":{}}"#;
    let suspended = r#""spec":{"schedule":"0 0 1 7 *","jobTemplate":{},"suspend":true}"#;
    for next in [None, Some(("batch/v1", "CronJob", suspended))] {
        let mut harness = Harness::new(Arc::new(CronJobController), 0);
        harness.change(CRON_JOBS, Some(("batch/v1", "CronJob", yearly)));
        harness.reconcile();
        assert!(!harness.driver.is_idle());
        harness.change(CRON_JOBS, next);
        harness.reconcile();
        assert!(harness.driver.is_idle(), "{next:?}");
    }
}

#[test]
fn resumed_driver_records_events_only_for_what_has_changed_since() {
    let pending = Some(("v1", "PersistentVolumeClaim", r#""spec":{},"status":{"phase":"Pending"}"#));
    for (stopped_at, changes, events) in [(0, 1, 1), (1, 1, 0), (1, 2, 1)] {
        let mut harness = Harness::new(Arc::new(PvBinderController), stopped_at);
        (0..changes).for_each(|_| harness.change(CLAIMS, pending));
        assert_eq!(harness.reconcile().events.len(), events, "stopped at {stopped_at}, {changes} changes");
    }
}

#[test]
fn changes_during_a_rest_are_reconciled_once_after_it() {
    let pending = Some(("v1", "PersistentVolumeClaim", r#""spec":{}"#));
    let rest = Duration::from_secs(3600);
    let mut harness = Harness::new(Arc::new(PvBinderController), 0);
    harness.change(CLAIMS, pending);
    harness.reconcile_and_rest(rest);
    (0..3).for_each(|_| harness.change(CLAIMS, pending));
    harness.driver.end_rests(&mut harness.running, Instant::now());
    assert!(harness.driver.queue.lock().is_empty() && !harness.driver.is_idle());
    harness.driver.end_rests(&mut harness.running, Instant::now() + rest);
    harness.reconcile();
    assert!(harness.driver.is_idle());
}

#[test]
fn the_first_list_queues_a_key_once_and_a_later_change_queues_it_again() {
    let pending = Some(("v1", "PersistentVolumeClaim", r#""spec":{}"#));
    let mut harness = Harness::new(Arc::new(PvBinderController), 0);
    harness.change(CLAIMS, pending);
    harness.reconcile();
    let record = harness.view.record(&CLAIMS, &Key::new("a", "b")).unwrap().clone();
    let part = [ObjectChange { reference: record.reference(), old: None, new: Some(record) }];
    harness.driver.listed(&harness.view, &part, false);
    harness.reconcile();
    harness.driver.listed(&harness.view, &part, false);
    assert!(harness.driver.queue.lock().is_empty());
    harness.change(CLAIMS, pending);
    harness.reconcile();
    harness.driver.listed(&harness.view, &part, true);
    assert!(harness.driver.queue.lock().is_empty() && harness.driver.listed.lock().is_empty());
}

#[test]
fn key_does_not_wait_for_a_revision_that_changes_no_object() {
    let (mut state, object, other) = (State::new(), "/registry/core/pods/a/b", "/wheelhouse/version");
    for (key, awaited) in [(other, 0), (object, 3), (object, 4), (other, 4), (other, 4)] {
        state.apply(&Command::Txn { txn: Txn::default().put(key, "value"), fence: None }, 1);
        assert_eq!(last_object_change(&state.snapshot()), awaited);
    }
    state.apply(&Command::Compact { revision: 6 }, 1);
    assert_eq!(last_object_change(&state.snapshot()), 0);
}

#[test]
fn cut_plan_continues_at_once_after_success_and_backs_off_after_a_refusal() {
    let refusal = Failure { code: 403, reason: "Forbidden".into(), message: "exceeded quota".into(), resource: CLAIMS };
    for (result, rest) in [(Ok(()), Duration::from_secs(3600)), (Err(refusal), Duration::ZERO)] {
        let mut harness = Harness::new(Arc::new(PvBinderController), 0);
        harness.change(CLAIMS, Some(("v1", "PersistentVolumeClaim", r#""spec":{}"#)));
        let now = harness.driver.clock.now();
        let key = harness.driver.queue.lock().pop(now).unwrap();
        let cut = Plan { is_cut: true, ..Plan::default() };
        harness.driver.finish(Done { result: result.clone(), ..Done::of(key, &cut, rest) }, &mut harness.running);
        assert_eq!(harness.driver.queue.lock().pop(now).is_some(), result.is_ok());
        assert!(!harness.driver.is_idle());
    }
}

#[test]
fn premise_of_a_long_plan_survives_a_status_but_not_a_new_spec() {
    let view = |generation: i64, active: i64| {
        let job = serde_json::json!({
            "apiVersion": "batch/v1", "kind": "Job", "status": {"active": active},
            "metadata": {"namespace": "a", "name": "b", "uid": "u", "generation": generation},
        });
        Arc::new(World::new().with(&job.to_string()).view().clone())
    };
    let (key, (sender, views)) = (Key::new("a", "b"), watch::channel(view(1, 0)));
    let premise = Premise::new(views, ResourceName::new("batch", "jobs"), &key, &view(1, 0));
    for (next, holds) in [(view(1, 5), true), (view(2, 5), false), (Arc::default(), false)] {
        sender.send_replace(next);
        assert_eq!(premise.holds(&key), holds);
    }
}

#[test]
fn key_whose_reconcile_panics_is_tried_again_later() {
    struct Panics;

    impl wheelhouse_kinds::reconciler::Reconciler for Panics {
        type Memory = ();

        fn name(&self) -> &'static str {
            "panics"
        }

        fn triggers(&self) -> Vec<Trigger> {
            vec![Trigger { resource: CLAIMS, keys: |_, change| vec![change.reference.key.clone()] }]
        }

        fn reconcile(&self, _: &Key, _: &View, _: &Context<'_>, (): &mut ()) -> Plan {
            panic!("expected by this test")
        }
    }

    let mut harness = Harness::new(Arc::new(Panics), 0);
    harness.change(CLAIMS, Some(("v1", "PersistentVolumeClaim", r#""spec":{}"#)));
    harness.reconcile_and_rest(Duration::ZERO);
    assert_eq!(harness.driver.queue.lock().next_due(), Some(harness.driver.clock.now().plus(AFTER_PANIC)));
    assert_eq!(*harness.driver.prefixes, ["/registry/core/persistentvolumeclaims/"]);
}
