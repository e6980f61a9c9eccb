//! Dispatches a call to its library, and implements the operators.

use crate::authorization::QUESTION_COST;
use crate::check::Type;
use crate::error::EvalError;
use crate::syntax::{Call, IN};
use crate::value::{Outcome, Value};
use crate::{Budget, conversions, formatting, libraries, list_functions, patterns, quantities, strings, times};

/// Types that are named like variables.
pub fn type_named<'a>(name: &str) -> Option<Value<'a>> {
    const SIMPLE: [&str; 11] = ["bool", "int", "uint", "double", "string", "bytes", "list", "map", "null_type", "type", "optional_type"];
    const QUALIFIED: [&str; 4] = ["google.protobuf.Timestamp", "google.protobuf.Duration", "net.IP", "net.CIDR"];
    SIMPLE.into_iter().chain(QUALIFIED).find(|known| *known == name).map(Value::Type)
}

/// Calls a function with evaluated arguments. The caller charges the cost; this charges work and memory.
// Inlining would add the locals of all libraries to each level of the evaluator's recursion.
#[inline(never)]
pub fn call<'a>(call: &Call, args: &[Value<'a>], budget: &mut Budget) -> Outcome<'a> {
    let name = &*call.name;
    if let ("_==_" | "_!=_", [a, b]) = (name, args) {
        return Ok(Value::Bool(a.equals_within(b, budget)? == (name == "_==_")));
    }
    budget.scan(args.iter().map(Value::byte_len).sum())?;
    let result = match (name, args) {
        ("size", [value]) => value.size().map(|size| Value::Int(size as i64)).ok_or(EvalError::NoOverload),
        ("sign", [Value::Quantity(quantity)]) => quantities::call(name, quantity, &[]),
        ("matches" | "find" | "findAll", [text, pattern, rest @ ..]) => {
            let request =
                patterns::Request { source: pattern.str()?.to_owned(), locates: name != "matches", is_literal: call.args[1].literal().is_some() };
            patterns::compile(request, budget)?.call(name, text.str()?, rest, budget)
        }
        // Stored expressions may have literals in other forms of ISO 8601. The checker refuses those in new ones.
        ("timestamp", [Value::String(text)]) if call.args[0].literal().is_some() && Value::timestamp(text).is_none() => {
            text.parse().map(Value::Timestamp).or_else(|_| times::convert(name, &args[0]))
        }
        _ if call.receiver => method(call, args, budget),
        _ => function(name, args, budget),
    }?;
    budget.allocate(result.byte_len())?;
    Ok(result)
}

fn function<'a>(name: &str, args: &[Value<'a>], budget: &mut Budget) -> Outcome<'a> {
    match (name, args) {
        ("_+_", [a, b]) => add(a, b, budget),
        ("_-_" | "_*_" | "_/_" | "_%_", [a, b]) => arithmetic(name, a, b),
        ("-_", [Value::Int(a)]) => a.checked_neg().map(Value::Int).ok_or(EvalError::Overflow),
        ("-_", [Value::Double(a)]) => Ok(Value::Double(-a)),
        ("!_", [Value::Bool(a)]) => Ok(Value::Bool(!a)),
        ("_<_", [a, b]) => Ok(Value::Bool(a.compare(b)?.is_lt())),
        ("_<=_", [a, b]) => Ok(Value::Bool(a.compare(b)?.is_le())),
        ("_>_", [a, b]) => Ok(Value::Bool(a.compare(b)?.is_gt())),
        ("_>=_", [a, b]) => Ok(Value::Bool(a.compare(b)?.is_ge())),
        (IN, [value, list]) if list.is_list() => list.contains(value, budget).map(Value::Bool),
        (IN, [key, map]) if map.is_map() => Ok(Value::Bool(map.lookup(key).is_some())),
        ("type", [value]) => Ok(Value::Type(value.type_name())),
        ("dyn", [value]) => Ok(value.clone()),
        ("optional.none", []) => Ok(Value::Optional(None)),
        ("optional.ofNonZeroValue", [value]) if is_zero(value) => Ok(Value::Optional(None)),
        ("optional.of" | "optional.ofNonZeroValue", [value]) => Ok(Value::optional(Some(value.clone().nested(budget)?))),
        ("optional.unwrap" | "sets.contains" | "sets.intersects" | "sets.equivalent", [list, rest @ ..]) if args.iter().all(Value::is_list) => {
            list_functions::call(name, list, rest, budget)
        }
        ("lists.range", [Value::Int(count)]) => {
            budget.allocate_values(usize::try_from(*count).unwrap_or(0))?;
            Ok(Value::list((0..*count).map(Value::Int).collect()))
        }
        ("strings.quote", [text]) => Ok(Value::text(strings::quote(text.str()?))),
        ("quantity" | "isQuantity", [text]) => quantities::parse(name, text),
        ("bool" | "int" | "uint" | "double" | "string" | "bytes", [value]) => conversions::convert(name, value),
        ("timestamp" | "duration", [value]) => budget.work(value.byte_len()).and_then(|()| times::convert(name, value)),
        _ => {
            budget.work(args.iter().map(Value::byte_len).sum::<usize>() / 2)?;
            libraries::make(name, args).unwrap_or(Err(EvalError::NoOverload))
        }
    }
}

fn method<'a>(call: &Call, args: &[Value<'a>], budget: &mut Budget) -> Outcome<'a> {
    let name = &*call.name;
    match (name, args) {
        ("hasValue", [Value::Optional(value)]) => Ok(Value::Bool(value.is_some())),
        ("value", [Value::Optional(value)]) => value.as_deref().cloned().ok_or(EvalError::NoValue),
        ("format", [template, list]) if list.is_list() => formatting::format(template.str()?, list, budget).map(Value::text),
        ("sum", [list]) if list.is_list() => {
            let first = list.element(0).unwrap_or_else(|| empty_sum(call));
            list.elements().skip(1).try_fold(first, |total, element| add(&total, &element, budget))
        }
        (_, [list, rest @ ..]) if list.is_list() => list_functions::call(name, list, rest, budget),
        (_, [Value::Asking(asking), rest @ ..]) => {
            // Stored policies may ask more than the two questions that fit the limit of one expression.
            budget.pay_from_total(if name == "check" { QUESTION_COST as u64 } else { 0 })?;
            asking.call(name, rest)
        }
        (_, [Value::String(_) | Value::Text(_), ..]) => strings::call(name, args, budget),
        (_, [Value::Timestamp(_) | Value::DateTime(_) | Value::Duration(_), ..]) => times::call(name, args, budget),
        (_, [Value::Quantity(quantity), rest @ ..]) => quantities::call(name, quantity, rest),
        (_, [Value::Url(url)]) => url.call(name, budget),
        _ => libraries::method(name, args),
    }
}

fn empty_sum<'a>(call: &Call) -> Value<'a> {
    match call.overload.get().map(|overload| &overload.result) {
        Some(Type::Uint) => Value::Uint(0),
        Some(Type::Double) => Value::Double(0.0),
        Some(Type::Duration) => Value::Duration(jiff::SignedDuration::ZERO),
        _ => Value::Int(0),
    }
}

fn is_zero(value: &Value<'_>) -> bool {
    match value {
        Value::Null | Value::Bool(false) | Value::Int(0) | Value::Uint(0) => true,
        Value::Double(double) => *double == 0.0,
        Value::Duration(duration) => duration.is_zero(),
        other => other.size() == Some(0) || other.date_time().is_some_and(|at| at.is_zero()),
    }
}

fn add<'a>(a: &Value<'a>, b: &Value<'a>, budget: &mut Budget) -> Outcome<'a> {
    budget.scan(a.byte_len() + b.byte_len())?;
    if let (Some(a), Some(b)) = (a.as_str(), b.as_str()) {
        return Ok(Value::text([a, b].concat()));
    }
    if let (Value::Bytes(a), Value::Bytes(b)) = (a, b) {
        return Ok(Value::Bytes([&a[..], &b[..]].concat().into()));
    }
    if !a.is_list() || !b.is_list() {
        return arithmetic("_+_", a, b);
    }
    budget.allocate_values(a.size().unwrap_or(0) + b.size().unwrap_or(0))?;
    if let Value::Unordered(own) = a {
        a.pay_for_identities(b, budget)?;
        return own.plus(&b.items()?);
    }
    Ok(Value::list(a.elements().chain(b.elements()).collect()))
}

fn arithmetic<'a>(operator: &str, a: &Value<'a>, b: &Value<'a>) -> Outcome<'a> {
    let exact = |a: i128, b: i128| match operator {
        "_+_" => Ok(a + b),
        "_-_" => Ok(a - b),
        "_*_" => Ok(a.saturating_mul(b)),
        "_/_" => a.checked_div(b).ok_or(EvalError::DivisionByZero),
        _ => a.checked_rem(b).ok_or(EvalError::ModulusByZero),
    };
    match (a, b) {
        (Value::Int(i64::MIN), Value::Int(-1)) if operator == "_%_" => Err(EvalError::Overflow),
        (Value::Int(a), Value::Int(b)) => conversions::int(exact((*a).into(), (*b).into())?),
        (Value::Uint(a), Value::Uint(b)) => conversions::uint(exact((*a).into(), (*b).into())?),
        (Value::Double(a), Value::Double(b)) => match operator {
            "_+_" => Ok(Value::Double(a + b)),
            "_-_" => Ok(Value::Double(a - b)),
            "_*_" => Ok(Value::Double(a * b)),
            "_/_" => Ok(Value::Double(a / b)),
            _ => Err(EvalError::NoOverload),
        },
        _ => times::arithmetic(operator, a, b),
    }
}
