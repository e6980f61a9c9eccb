//! Bounds a plan while it is built, because a tenant chooses both the size of a template and the number of its copies.

use serde_json::Value;

use super::{EventNote, MAX_OPERATIONS, Operation, Plan};

/// A node of a JSON object's B-tree, and the fields that it holds on average.
const NODE_BYTES: usize = 640;
const NODE_FIELDS: usize = 8;
/// What the allocator adds to a short string.
const STRING_BYTES: usize = 16;

/// The size at which a plan stops growing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    pub operations: usize,
    /// Decoded objects take about twenty times the bytes of their JSON. This counts the former.
    pub bytes: usize,
}

impl Budget {
    /// About a hundred ordinary pods, which is three times what the executor sends at once.
    pub const DEFAULT: Self = Self { operations: MAX_OPERATIONS, bytes: 1 << 20 };
}

impl Default for Budget {
    fn default() -> Self {
        Self::DEFAULT
    }
}

/// What a plan has used of its budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Spent {
    /// How many of the plan's operations have been measured.
    operations: usize,
    bytes: usize,
}

impl Plan {
    /// Whether another operation may be built. If not, the plan is marked as cut, and every later call returns false too.
    ///
    /// Bytes count from the first call on, so one operation is allowed whatever its size, and whatever the size of a status before it.
    pub fn has_room(&mut self, budget: Budget) -> bool {
        let planned = self.operations.len();
        let spent = self.spent.get_or_insert(Spent { operations: planned, bytes: 0 });
        spent.bytes += self.operations.iter().skip(spent.operations).map(operation_bytes).sum::<usize>();
        spent.operations = planned;
        self.is_cut |= planned >= budget.operations || spent.bytes >= budget.bytes;
        !self.is_cut
    }

    /// An estimate of the memory that the plan holds.
    pub fn bytes(&self) -> usize {
        let operations = self.operations.iter().map(operation_bytes);
        let events = self.events.iter().map(|event| size_of::<EventNote>() + event.message.len());
        operations.chain(events).chain(self.effects.iter().map(|effect| value_bytes(&effect.input))).sum()
    }
}

fn operation_bytes(operation: &Operation) -> usize {
    let body = match operation {
        Operation::Create { object, .. } | Operation::Update { object, .. } | Operation::Post { object, .. } => value_bytes(object),
        Operation::Patch { patch, .. } => value_bytes(patch),
        Operation::Delete { .. } => 0,
    };
    size_of::<Operation>() + body
}

fn value_bytes(value: &Value) -> usize {
    match value {
        Value::Null | Value::Bool(_) | Value::Number(_) => 0,
        Value::String(text) => STRING_BYTES + text.len(),
        Value::Array(items) => items.iter().map(|item| size_of::<Value>() + value_bytes(item)).sum(),
        Value::Object(fields) => {
            let contents: usize = fields.iter().map(|(name, field)| STRING_BYTES + name.len() + value_bytes(field)).sum();
            fields.len().div_ceil(NODE_FIELDS) * NODE_BYTES + contents
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::view::ResourceName;

    fn creation(bytes: usize) -> Operation {
        Operation::Create { resource: ResourceName::new("", "pods"), namespace: String::new(), object: json!("x".repeat(bytes)) }
    }

    #[test]
    fn plan_stops_at_either_limit_and_always_takes_one_operation() {
        for (bytes, expected) in [(0, MAX_OPERATIONS - 1), (300_000, 4), (2 << 20, 1)] {
            let mut plan = Plan { operations: vec![creation(2 << 20)], ..Plan::default() };
            while plan.has_room(Budget::DEFAULT) {
                plan.operations.push(creation(bytes));
            }
            assert_eq!((plan.operations.len() - 1, plan.is_cut), (expected, true), "{bytes}");
        }
    }
}
