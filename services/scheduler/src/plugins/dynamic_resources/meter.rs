//! Bounds the work of one attempt to schedule a pod.
//!
//! Work is counted in steps of roughly one comparison instead of being timed, so that a decision does not depend on the load of the host.

use wheelhouse_cel::Budget;

use super::Failure;

/// Steps for one node: a thousand times what a few requests need on a node with eight devices.
const NODE_STEPS: usize = 2_000_000;
/// Steps for all nodes together.
const ATTEMPT_STEPS: usize = 30_000_000;
/// After this many steps, a pod that already fits somewhere tries no further node.
const ENOUGH_STEPS: usize = 2_000_000;

/// Steps for finding something in a hash map, or for a small allocation.
pub(super) const LOOKUP: usize = 10;

pub(super) struct Meter {
    spent: usize,
    spent_on_node: usize,
    /// All selectors of an attempt together may cost what Kubernetes allows one evaluation.
    pub(super) selectors: Budget,
}

impl Default for Meter {
    fn default() -> Self {
        Self { spent: 0, spent_on_node: 0, selectors: Budget::new(Budget::EXPRESSION) }
    }
}

impl Meter {
    pub(super) fn start_node(&mut self, has_fit: bool) -> Result<(), Failure> {
        self.spent_on_node = 0;
        if self.spent > if has_fit { ENOUGH_STEPS } else { ATTEMPT_STEPS } { Err(Failure::CostLimit) } else { Ok(()) }
    }

    pub(super) fn charge(&mut self, steps: usize) -> Result<(), Failure> {
        self.spent_on_node += steps;
        self.charge_attempt(steps)?;
        if self.spent_on_node > NODE_STEPS { Err(Failure::CostLimit) } else { Ok(()) }
    }

    /// Charges work whose result is cached, and so serves other nodes too.
    pub(super) fn charge_attempt(&mut self, steps: usize) -> Result<(), Failure> {
        self.spent += steps;
        if self.spent > ATTEMPT_STEPS { Err(Failure::CostLimit) } else { Ok(()) }
    }
}
