//! Limits the memory of the plans that exist at once.
//!
//! A short plan always runs, and its controller reconciles no further key while its short plans hold too much. Long plans share one limit for the
//! cluster. One that does not fit is dropped, and built again from a newer view when its turn comes: only its key waits, and short plans pass it.
//! Each controller may always run one long plan, so that a slow webhook on pods does not hold up endpoints.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use wheelhouse_kinds::plan::{Budget, Plan};
use wheelhouse_kinds::view::Key;

/// For the long plans of a cluster: two full ones. The second keeps the executor busy while the first finishes.
const LONG_BYTES: usize = Budget::DEFAULT.bytes * 5 / 2;
/// For the short plans of a controller: about thirty status updates.
const SHORT_BYTES: usize = 1 << 20;
/// The executor sends this many writes at once.
const SHORT_OPERATIONS: usize = 32;
/// A plan with this many operations fills the executor on its own, so it counts as a full one. If thirty large Deployments changed side by side,
/// each would take thirty times as long, and its status and endpoints would be rewritten all the while.
const FULL_OPERATIONS: usize = 100;

/// Bytes that plans hold.
#[derive(Clone, Default)]
pub(crate) struct Account(Arc<AtomicUsize>);

impl Account {
    fn bytes(&self) -> usize {
        self.0.load(Relaxed)
    }
}

/// Counts a plan's bytes until it is dropped.
pub(super) struct Charge {
    accounts: Vec<Account>,
    bytes: usize,
}

impl Charge {
    fn new(accounts: Vec<Account>, bytes: usize) -> Self {
        for account in &accounts {
            account.0.fetch_add(bytes, Relaxed);
        }
        Self { accounts, bytes }
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        for account in &self.accounts {
            account.0.fetch_sub(self.bytes, Relaxed);
        }
    }
}

/// One controller's share. The end of one of its own plans is the only event that it needs to wait for.
#[derive(Default)]
pub(super) struct Room {
    cluster: Account,
    long: Account,
    short: Account,
    /// Keys whose long plan did not fit, with its size. The queue treats them as being worked on.
    waiting: VecDeque<(Key, usize)>,
}

pub(super) fn is_long(plan: &Plan) -> bool {
    plan.is_cut || plan.operations.len() > SHORT_OPERATIONS
}

impl Room {
    pub fn new(cluster: Account) -> Self {
        Self { cluster, ..Self::default() }
    }

    /// Whether another plan may be built.
    pub fn is_open(&self) -> bool {
        self.short.bytes() < SHORT_BYTES
    }

    /// The key that has waited longest, if its plan fits now.
    pub fn next_turn(&mut self) -> Option<Key> {
        self.waiting.front().filter(|(_, bytes)| self.fits(*bytes))?;
        self.waiting.pop_front().map(|(key, _)| key)
    }

    /// Charges a plan that may run now. Otherwise the key waits for [`Room::next_turn`], which `has_turn` says it came from.
    pub fn admit(&mut self, key: &Key, plan: &Plan, has_turn: bool) -> Option<Charge> {
        if !is_long(plan) {
            return Some(Charge::new(vec![self.short.clone()], plan.bytes()));
        }
        let bytes = plan.bytes().max(if plan.operations.len() < FULL_OPERATIONS { 0 } else { Budget::DEFAULT.bytes });
        if (has_turn || self.waiting.is_empty()) && self.fits(bytes) {
            return Some(Charge::new(vec![self.long.clone(), self.cluster.clone()], bytes));
        }
        self.waiting.insert(if has_turn { 0 } else { self.waiting.len() }, (key.clone(), bytes));
        None
    }

    fn fits(&self, bytes: usize) -> bool {
        self.long.bytes() == 0 || self.cluster.bytes() + bytes <= LONG_BYTES
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_kinds::plan::Operation;
    use wheelhouse_kinds::view::ResourceName;

    use super::*;

    fn plan(operations: usize, bytes: usize) -> Plan {
        let update = Operation::Update { resource: ResourceName::new("", "pods"), subresource: "", object: json!("x".repeat(bytes)) };
        Plan { operations: vec![update; operations], ..Plan::default() }
    }

    #[test]
    fn long_plans_take_turns_while_short_ones_and_other_controllers_pass() {
        let cluster = Account::default();
        let (mut room, mut other) = (Room::new(cluster.clone()), Room::new(cluster.clone()));
        let long = plan(FULL_OPERATIONS, 0);
        let mut charges = ["a", "b", "c", "d"].map(|name| room.admit(&Key::cluster(name), &long, false));
        assert_eq!(charges.each_ref().map(Option::is_some), [true, true, false, false]);
        assert!(room.admit(&Key::cluster("short"), &plan(1, 0), false).is_some());
        let others = ["x", "y"].map(|name| other.admit(&Key::cluster(name), &long, false));
        assert_eq!(others.map(|charge| charge.is_some()), [true, false]);
        assert_eq!(room.next_turn(), None);
        charges[0].take();
        assert!(room.admit(&Key::cluster("late"), &long, false).is_none());
        assert_eq!(room.next_turn(), Some(Key::cluster("c")));
        charges[0] = room.admit(&Key::cluster("c"), &long, true);
        assert!(charges[0].is_some() && room.next_turn().is_none());
        drop(charges);
        assert_eq!(cluster.bytes(), 0);
    }

    #[test]
    fn huge_short_plan_runs_and_no_other_is_built_meanwhile() {
        let mut room = Room::default();
        let charge = room.admit(&Key::cluster("a"), &plan(1, SHORT_BYTES), false);
        assert!(charge.is_some() && !room.is_open());
        drop(charge);
        assert!(room.is_open());
    }
}
