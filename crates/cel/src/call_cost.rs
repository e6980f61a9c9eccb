//! The run-time cost of a call, as cel-go and Kubernetes' libraries track it.

use crate::Budget;
use crate::error::EvalError;
use crate::syntax::{Call, IN};
use crate::value::Value;

/// What creating a list, a map or an object costs.
pub const LIST: u64 = 10;
pub const MAP: u64 = 30;
pub const OBJECT: u64 = 40;

/// Multiplies in floating point and rounds up, as cel-go does.
pub fn scale(size: u64, factor: f64) -> u64 {
    (size as f64 * factor).ceil() as u64
}

/// The cost of reading a string once.
pub fn traversal(size: u64) -> u64 {
    scale(size, 0.1)
}

pub fn regex(input: u64, pattern: u64) -> u64 {
    traversal(input.saturating_add(1)).saturating_mul(scale(pattern, 0.25))
}

/// The cost of parsing a label or field selector.
pub fn selector(size: u64) -> u64 {
    scale(size, 0.5).saturating_mul(LIST + OBJECT).saturating_add(traversal(size) + LIST)
}

/// The cost that is known before the call.
pub fn of_arguments(call: &Call, args: &[Value<'_>], budget: &mut Budget) -> Result<u64, EvalError> {
    let Some(first) = args.first() else { return Ok(1) };
    let size = |at: usize| args.get(at).map_or(1, size_of_value);
    // cel-go prices these by overload, and charges 1 if it has to choose the overload at run time.
    let by_overload = |cost: u64| if call.overload.get().is_some() { cost } else { cost.min(1) };
    Ok(match (&*call.name, args) {
        ("_==_" | "_!=_", [a, b]) => traversal(smaller_size(a, b)),
        ("_<_" | "_<=_" | "_>_" | "_>=_", [a, b]) => by_overload(traversal(smaller_size(a, b))),
        ("_+_", _) if first.raw_bytes().is_some() => by_overload(traversal(size(0) + size(1))),
        (IN, [_, list]) if list.is_list() && call.args[1].constant => 0,
        (IN, [_, list]) if list.is_list() => by_overload(size(1)),
        ("bytes", [Value::String(_) | Value::Text(_)]) | ("string", [Value::Bytes(_)]) => by_overload(traversal(size(0))),
        ("startsWith" | "endsWith" | "format" | "strings.quote" | "lowerAscii" | "upperAscii" | "substring" | "trim", _) => traversal(size(0)),
        ("url" | "ip" | "isIP" | "cidr" | "isCIDR" | "quantity" | "isQuantity" | "semver" | "isSemver" | "jsonpatch.escapeKey", _) => {
            traversal(size(0))
        }
        ("replace" | "split" | "ip.isCanonical", _) => traversal(2 * size(0)),
        ("contains", _) => traversal(size(0)) * traversal(size(1)),
        ("matches" | "find" | "findAll", _) if call.receiver => regex(size(0), size(1)),
        ("validate", [Value::Format(format), _]) => regex(size(1), pattern_size(format)),
        ("containsIP" | "containsCIDR", [Value::Network(network), _]) => traversal(2 * u64::from(network.bits.div_ceil(8))),
        ("fieldSelector" | "labelSelector", _) => selector(size(1)),
        ("isSorted" | "sum" | "min" | "max" | "indexOf" | "lastIndexOf", _) => deep_traversal(first, budget)?,
        ("sets.contains" | "sets.intersects", _) => 1 + size(0) * size(1),
        ("sets.equivalent", _) => 1 + 2 * size(0) * size(1),
        ("distinct", _) => pairwise(first),
        ("sort", _) => by_overload(pairwise(first)),
        ("flatten", [_, Value::Int(depth)]) => size(0).saturating_mul(u64::try_from(*depth).unwrap_or(0)).saturating_add(LIST + 1),
        ("flatten" | "reverse", _) if first.is_list() => size(0) + LIST + 1,
        ("lists.range", [Value::Int(count)]) => u64::try_from(*count).unwrap_or(0) + LIST + 1,
        ("join" | "slice" | "check", _) => 0,
        _ => 1,
    })
}

/// The cost that depends on the result.
pub fn of_result(call: &Call, result: &Value<'_>) -> u64 {
    match &*call.name {
        "join" => traversal(2 * size_of_value(result)),
        "slice" => size_of_value(result) + LIST + 1,
        _ => 0,
    }
}

fn size_of_value(value: &Value<'_>) -> u64 {
    match value {
        Value::Optional(Some(inner)) => size_of_value(inner),
        other => other.size().unwrap_or(1) as u64,
    }
}

/// Does not count the characters of a long string that is compared with a small value.
fn smaller_size(a: &Value<'_>, b: &Value<'_>) -> u64 {
    if let (Value::Optional(Some(inner)), other) = (a, b) {
        return smaller_size(inner, other);
    }
    if let Value::Optional(Some(inner)) = b {
        return smaller_size(a, inner);
    }
    let (short, long) = if a.as_str().map(str::len) <= b.as_str().map(str::len) { (a, b) } else { (b, a) };
    let limit = size_of_value(short);
    long.as_str().map_or_else(|| size_of_value(long).min(limit), |text| text.chars().take(limit as usize).count() as u64)
}

/// The cost of comparing each element of a list with each other.
fn pairwise(list: &Value<'_>) -> u64 {
    let factor = if list.element(0).is_some_and(|first| first.raw_bytes().is_some()) { 2.1 } else { 2.0 };
    (size_of_value(list).pow(2) as f64 * factor) as u64 + LIST + 1
}

fn deep_traversal(value: &Value<'_>, budget: &mut Budget) -> Result<u64, EvalError> {
    budget.work(1)?;
    if let Some(bytes) = value.raw_bytes() {
        return Ok(bytes.len() as u64 / 10);
    }
    let Some(mut entries) = value.entries() else { return Ok(1) };
    entries.try_fold(0, |cost, (key, element)| {
        let key = if value.is_list() { 0 } else { deep_traversal(&key, budget)? };
        Ok(cost + key + deep_traversal(&element, budget)?)
    })
}

/// The length of the regular expression that Kubernetes assumes for a named format.
fn pattern_size(format: &str) -> u64 {
    match format {
        "uri" => 1103,
        "byte" => 84,
        "uuid" | "date" | "datetime" => 70,
        "dns1123Subdomain" | "dns1123SubdomainPrefix" | "qualifiedName" => 60,
        "labelValue" => 40,
        _ => 30,
    }
}
