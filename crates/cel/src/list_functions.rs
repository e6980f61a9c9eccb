//! Functions of lists: Kubernetes' list library and cel-go's list and set extensions.

use std::cmp::Ordering;

use crate::error::EvalError;
use crate::value::{Outcome, Value};
use crate::{Budget, conversions};

pub fn call<'a>(name: &str, list: &Value<'a>, args: &[Value<'a>], budget: &mut Budget) -> Outcome<'a> {
    let length = list.size().unwrap_or(0);
    if matches!(name, "reverse" | "distinct" | "unwrapOpt" | "optional.unwrap") {
        budget.allocate_values(length)?;
    }
    match (name, args) {
        ("first", []) => Ok(Value::optional(list.element(0))),
        ("last", []) => Ok(Value::optional(list.element(length.saturating_sub(1)))),
        ("isSorted", []) => is_sorted(list).map(Value::Bool),
        ("min", []) => extreme(name, list, Ordering::Less),
        ("max", []) => extreme(name, list, Ordering::Greater),
        ("indexOf", [wanted]) => position(list, 0..length, wanted, budget),
        ("lastIndexOf", [wanted]) => position(list, (0..length).rev(), wanted, budget),
        ("join", []) => join(list, "", budget),
        ("join", [separator]) => join(list, separator.str()?, budget),
        ("slice", [start, end]) => slice(list, start.int()?, end.int()?, budget),
        ("reverse", []) => Ok(Value::list((0..length).rev().filter_map(|at| list.element(at)).collect())),
        ("distinct", []) => distinct(list, budget),
        ("sort", []) => sort_by(list, &list.items()?, budget),
        ("flatten", [] | [_]) => {
            let depth = u64::try_from(args.first().map_or(Ok(1), Value::int)?).map_err(|_| EvalError::other("level must be non-negative"))?;
            let mut flat = Vec::new();
            flatten(list, depth, &mut flat, budget)?;
            Ok(Value::list(flat))
        }
        ("unwrapOpt" | "optional.unwrap", []) => {
            let present = list.elements().filter_map(|element| match element {
                Value::Optional(value) => value.as_deref().cloned().map(Ok),
                _ => Some(Err(EvalError::NoOverload)),
            });
            present.collect::<Result<_, _>>().map(Value::list)
        }
        ("sets.contains", [other]) => Ok(Value::Bool(!any_membership(other, list, false, budget)?)),
        ("sets.intersects", [other]) => Ok(Value::Bool(any_membership(list, other, true, budget)?)),
        ("sets.equivalent", [other]) => Ok(Value::Bool(!any_membership(other, list, false, budget)? && !any_membership(list, other, false, budget)?)),
        _ => Err(EvalError::NoOverload),
    }
}

/// Sorts a list by one key for each element.
pub fn sort_by<'a>(list: &Value<'a>, keys: &[Value<'a>], budget: &mut Budget) -> Outcome<'a> {
    budget.allocate_values(keys.len())?;
    let rounds = keys.len().max(2).ilog2() as usize;
    for key in keys {
        budget.scan((size_of::<Value<'_>>() + key.byte_len()) * rounds)?;
        if key.type_name() != keys[0].type_name() {
            return Err(EvalError::other("list elements must have the same type"));
        }
        // This also rejects NaN, so the order below is total.
        key.compare(key).map_err(|_| EvalError::other("list elements must be comparable"))?;
    }
    let mut order: Vec<usize> = (0..keys.len()).collect();
    order.sort_by(|a, b| keys[*a].compare(&keys[*b]).unwrap_or(Ordering::Equal));
    order.into_iter().map(|at| list.element(at)).collect::<Option<_>>().map(Value::list).ok_or(EvalError::NoOverload)
}

/// Whether `element in set` equals `wanted` for any element of `list`.
fn any_membership<'a>(list: &Value<'a>, set: &Value<'a>, wanted: bool, budget: &mut Budget) -> Result<bool, EvalError> {
    for element in list.elements() {
        budget.work(1)?;
        if set.contains(&element, budget)? == wanted {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_sorted(list: &Value<'_>) -> Result<bool, EvalError> {
    for (previous, next) in list.elements().zip(list.elements().skip(1)) {
        if previous.compare(&next)?.is_gt() {
            return Ok(false);
        }
    }
    Ok(true)
}

fn extreme<'a>(name: &str, list: &Value<'a>, wanted: Ordering) -> Outcome<'a> {
    let best = list.elements().reduce(|best, element| if element.compare(&best) == Ok(wanted) { element } else { best });
    best.ok_or_else(|| EvalError::other(format!("{name} called on empty list")))
}

fn position<'a>(list: &Value<'a>, indices: impl Iterator<Item = usize>, wanted: &Value<'a>, budget: &mut Budget) -> Outcome<'a> {
    for at in indices {
        if list.element(at).map_or(Ok(false), |element| element.equals_within(wanted, budget))? {
            return Ok(Value::Int(at as i64));
        }
    }
    Ok(Value::Int(-1))
}

fn join<'a>(list: &Value<'a>, separator: &str, budget: &mut Budget) -> Outcome<'a> {
    let mut joined = String::new();
    for (at, element) in list.elements().enumerate() {
        let invalid = || EvalError::other(format!("join: invalid input: {}", conversions::to_string(&element).unwrap_or_default()));
        let text = element.as_str().ok_or_else(invalid)?;
        budget.allocate(separator.len() + text.len())?;
        joined.push_str(if at == 0 { "" } else { separator });
        joined.push_str(text);
    }
    Ok(Value::text(joined))
}

fn slice<'a>(list: &Value<'a>, start: i64, end: i64, budget: &mut Budget) -> Outcome<'a> {
    let invalid = |reason: &str| Err(EvalError::other(format!("cannot slice({start}, {end}), {reason}")));
    let (Ok(from), Ok(to)) = (usize::try_from(start), usize::try_from(end)) else { return invalid("negative indexes not supported") };
    let length = list.size().unwrap_or(0);
    if from > to {
        return invalid("start index must be less than or equal to end index");
    }
    if to > length {
        return invalid(&format!("list is length {length}"));
    }
    budget.allocate_values(to - from)?;
    Ok(Value::list((from..to).filter_map(|at| list.element(at)).collect()))
}

fn distinct<'a>(list: &Value<'a>, budget: &mut Budget) -> Outcome<'a> {
    let mut unique = Vec::new();
    'elements: for element in list.elements() {
        for seen in &unique {
            if element.equals_within(seen, budget)? {
                continue 'elements;
            }
        }
        unique.push(element);
    }
    Ok(Value::list(unique))
}

fn flatten<'a>(list: &Value<'a>, depth: u64, flat: &mut Vec<Value<'a>>, budget: &mut Budget) -> Result<(), EvalError> {
    budget.allocate_values(list.size().unwrap_or(0))?;
    for element in list.elements() {
        if depth > 0 && element.is_list() {
            flatten(&element, depth - 1, flat, budget)?;
        } else {
            flat.push(element);
        }
    }
    Ok(())
}
