//! Evaluates macros. The fixed costs are those of the accumulator steps that cel-go expands a macro into.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Evaluation, MAP_NODE, Outcome, junction};
use crate::error::EvalError;
use crate::syntax::{Bind, BindKind, Loop, LoopKind};
use crate::value::{Key, Value};
use crate::{call_cost, conversions, list_functions};

impl<'p, 'a> Evaluation<'_, 'p, 'a> {
    pub(super) fn comprehension(&mut self, each: &'p Loop) -> Outcome<'a> {
        let range = self.eval(&each.range)?;
        let entries = range.entries().ok_or_else(|| EvalError::other(format!("got '{}', expected iterable type", range.type_name())))?;
        let variables = entries.map(|(key, value)| if range.is_list() && each.second.is_none() { (value, Value::Null) } else { (key, value) });
        self.budget.pay(1)?;
        match each.kind {
            LoopKind::All => junction(variables.map(|pair| self.predicate(each, pair, 3)), false),
            LoopKind::Exists => junction(variables.map(|pair| self.predicate(each, pair, 4)), true),
            LoopKind::ExistsOne => {
                let matches = variables.map(|pair| self.predicate(each, pair, 0).map(u64::from)).sum::<Result<u64, _>>()?;
                self.budget.pay(2 * matches + 1)?;
                Ok(Value::Bool(matches == 1))
            }
            LoopKind::List => self.collect_list(each, variables).map(Value::list),
            LoopKind::SortBy => list_functions::sort_by(&range, &self.collect_list(each, variables)?, self.budget),
            LoopKind::TransformMap | LoopKind::TransformMapEntry => self.collect_map(each, variables),
        }
    }

    /// Runs one iteration; `None` if the filter skips it.
    fn iteration(&mut self, each: &'p Loop, (first, second): (Value<'a>, Value<'a>), cost: u64) -> Result<Option<Value<'a>>, EvalError> {
        let outer = self.scope.len();
        self.scope.push((&each.first, first));
        self.scope.extend(each.second.as_deref().map(|name| (name, second)));
        let result = match each.filter.as_ref().map_or(Ok(true), |filter| self.condition(filter)) {
            Ok(true) => self.budget.pay(cost).and_then(|()| self.eval(&each.body)).map(Some),
            skipped => skipped.map(|_| None),
        };
        self.scope.truncate(outer);
        result
    }

    fn predicate(&mut self, each: &'p Loop, variables: (Value<'a>, Value<'a>), cost: u64) -> Result<bool, EvalError> {
        self.iteration(each, variables, cost)?.and_then(|value| value.as_bool()).ok_or(EvalError::NoOverload)
    }

    fn collect_list(&mut self, each: &'p Loop, variables: impl Iterator<Item = (Value<'a>, Value<'a>)>) -> Result<Vec<Value<'a>>, EvalError> {
        let cost = if each.body.constant { 2 } else { 2 + call_cost::LIST };
        let mut items = Vec::new();
        for pair in variables {
            if let Some(value) = self.iteration(each, pair, cost)? {
                items.push(value.nested(self.budget)?);
            }
        }
        Ok(items)
    }

    fn collect_map(&mut self, each: &'p Loop, variables: impl Iterator<Item = (Value<'a>, Value<'a>)>) -> Outcome<'a> {
        let keeps_keys = each.kind == LoopKind::TransformMap;
        self.budget.allocate_values(MAP_NODE)?;
        let mut map = BTreeMap::new();
        for (key, value) in variables {
            let Some(result) = self.iteration(each, (key.clone(), value), 2 + u64::from(keeps_keys))? else { continue };
            if keeps_keys {
                self.insert(&mut map, &key, result)?;
                continue;
            }
            for (key, value) in result.entries().filter(|_| result.is_map()).ok_or(EvalError::NoOverload)? {
                self.insert(&mut map, &key, value)?;
            }
        }
        Ok(Value::Map(Arc::new(map)))
    }

    fn insert(&mut self, map: &mut BTreeMap<Key, Value<'a>>, key: &Value<'a>, value: Value<'a>) -> Result<(), EvalError> {
        self.budget.allocate(key.byte_len())?;
        match map.insert(key.key()?, value.nested(self.budget)?) {
            Some(_) => Err(EvalError::other(format!("insert failed: key {} already exists", conversions::to_string(key)?))),
            None => Ok(()),
        }
    }

    pub(super) fn bind(&mut self, bind: &'p Bind) -> Outcome<'a> {
        let value = match (bind.kind, self.eval(&bind.value)?) {
            (BindKind::Plain, value) => value,
            (_, Value::Optional(Some(value))) => Arc::unwrap_or_clone(value),
            (_, Value::Optional(None)) => return Ok(Value::Optional(None)),
            _ => return Err(EvalError::NoOverload),
        };
        self.scope.push((&bind.name, value));
        let result = self.eval(&bind.body);
        self.scope.pop();
        if bind.kind == BindKind::OptMap { Ok(Value::optional(Some(result?.nested(self.budget)?))) } else { result }
    }
}
