//! Limits on evaluation.
//!
//! *Cost* is Kubernetes' measure and never exceeds what Kubernetes charges. It does not bound time or memory: a deep comparison or a list
//! concatenation costs 1. Tenants share a process, so *work* and *memory* are metered as well, with limits far above what real rules need.

use crate::error::EvalError;
use crate::value::Value;

/// Steps of work allowed for each unit of cost. A step is one visited node or value.
const WORK_PER_COST: u64 = 10;

/// Bytes that one step may read or write.
const BYTES_PER_STEP: usize = 32;

/// Bytes that an evaluation may hold at once. The largest request has 3 MiB.
const MAX_MEMORY: usize = 128 << 20;

/// What evaluations may still spend.
#[derive(Clone, Copy, Debug)]
pub struct Budget {
    cost: u64,
    work: u64,
    expression_limit: u64,
    exhausted: bool,
    /// Bytes held by the cached values of composed variables.
    retained: usize,
    pub(crate) expression: Usage,
}

/// What the running expression has used.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Usage {
    cost: u64,
    pub memory: usize,
}

impl Budget {
    /// Kubernetes' cost limit for one expression.
    pub const EXPRESSION: u64 = 1_000_000;

    /// A budget that a single expression may use up.
    pub fn new(units: u64) -> Self {
        let work = units.saturating_mul(WORK_PER_COST);
        Self { cost: units, work, expression_limit: u64::MAX, exhausted: false, retained: 0, expression: Usage::default() }
    }

    /// A budget for several expressions, each limited to [`Budget::EXPRESSION`].
    pub fn shared(units: u64) -> Self {
        Self { expression_limit: Self::EXPRESSION, ..Self::new(units) }
    }

    /// Sets the remaining cost for the next group of expressions. The limit on work keeps counting.
    pub fn renew(&mut self, units: u64) {
        self.cost = units;
        self.retained = 0;
        self.exhausted = false;
    }

    /// The cost that is left.
    pub fn remaining(&self) -> u64 {
        self.cost
    }

    /// Whether the whole budget ran out, as opposed to the limit of one expression.
    pub fn is_exhausted(&self) -> bool {
        self.exhausted
    }

    pub(crate) fn pay(&mut self, cost: u64) -> Result<(), EvalError> {
        self.expression.cost = self.expression.cost.saturating_add(cost);
        self.pay_from_total(cost)?;
        if self.expression.cost > self.expression_limit { Err(EvalError::Budget) } else { Ok(()) }
    }

    /// Charges a cost that does not count against the limit of the expression.
    pub(crate) fn pay_from_total(&mut self, cost: u64) -> Result<(), EvalError> {
        self.exhausted |= cost > self.cost;
        self.cost = self.cost.saturating_sub(cost);
        if self.exhausted { Err(EvalError::Budget) } else { Ok(()) }
    }

    pub(crate) fn work(&mut self, steps: usize) -> Result<(), EvalError> {
        self.exhausted |= steps as u64 > self.work;
        self.work = self.work.saturating_sub(steps as u64);
        if self.exhausted { Err(EvalError::Budget) } else { Ok(()) }
    }

    /// Charges one step, and the work of reading some bytes.
    pub(crate) fn scan(&mut self, bytes: usize) -> Result<(), EvalError> {
        self.work(1 + bytes / BYTES_PER_STEP)
    }

    pub(crate) fn allocate(&mut self, bytes: usize) -> Result<(), EvalError> {
        self.expression.memory = self.expression.memory.saturating_add(bytes);
        if self.expression.memory.saturating_add(self.retained) > MAX_MEMORY {
            return Err(EvalError::Budget);
        }
        self.scan(bytes)
    }

    pub(crate) fn allocate_values(&mut self, count: usize) -> Result<(), EvalError> {
        self.allocate(count.saturating_mul(size_of::<Value<'_>>()))
    }

    /// Evaluates a composed variable. It has a cost limit of its own, and its value outlives the expression that uses it.
    pub(crate) fn variable<T>(&mut self, evaluate: impl FnOnce(&mut Self) -> T) -> T {
        let outer = self.expression;
        self.expression.cost = 0;
        let value = evaluate(self);
        self.retained = self.retained.saturating_add(self.expression.memory.saturating_sub(outer.memory));
        self.expression = outer;
        value
    }
}
