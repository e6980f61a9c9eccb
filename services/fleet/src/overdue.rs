//! Delays deletions that are overdue when a leader first sees them.
//!
//! A running leader deletes an object within seconds of its expiry. One that finds an older expiry
//! was either off, or has a clock that is ahead. It cannot tell which, so it gives NTP or the
//! operator time to correct the clock. Access does not depend on these deletions.
//!
//! Memory: since when each key has been overdue. A new leader starts the wait again.

use std::collections::BTreeMap;
use std::time::Duration;

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::plan::Plan;
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::view::{Key, View};

/// Covers an election or a restart.
const ON_TIME_SECONDS: i64 = 60;

/// As long as node groups wait before they terminate a retained machine.
const DELAY: Duration = Duration::from_secs(3600);

/// When to delete what expired at `expires`, for a leader that first sees this at `now`.
pub(crate) fn earliest_deletion(expires: Timestamp, now: Timestamp) -> Timestamp {
    if now.as_secs() - expires.as_secs() < ON_TIME_SECONDS { now } else { now.plus(DELAY) }
}

/// Wraps a reconciler that uses the time only to delete what has expired.
pub(crate) struct DelayOverdue<R>(pub R);

impl<R: Reconciler<Memory = ()>> Reconciler for DelayOverdue<R> {
    type Memory = BTreeMap<Key, Timestamp>;

    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn service_account(&self) -> &'static str {
        self.0.service_account()
    }

    fn field_manager(&self) -> Option<&'static str> {
        self.0.field_manager()
    }

    fn triggers(&self) -> Vec<Trigger> {
        self.0.triggers()
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, overdue: &mut Self::Memory) -> Plan {
        let plan_at = |now| self.0.reconcile(key, view, &Context { now, failure: cx.failure, effects: cx.effects }, &mut ());
        let without_expiry = plan_at(Timestamp::default());
        if plan_at(Timestamp::from_secs(cx.now.as_secs() - ON_TIME_SECONDS)).operations == without_expiry.operations {
            overdue.remove(key);
            return plan_at(cx.now);
        }
        let since = overdue.entry(key.clone()).and_modify(|since| *since = cx.now.min(*since)).or_insert(cx.now);
        let due = since.plus(DELAY);
        if cx.now < due { Plan { requeue_at: Some(due), ..without_expiry } } else { plan_at(cx.now) }
    }
}
