//! Functions of strings: the standard's, and the extension that Kubernetes enables. Positions count characters.

use crate::Budget;
use crate::error::EvalError;
use crate::value::Value;

pub fn call<'a>(name: &str, args: &[Value<'a>], budget: &mut Budget) -> Result<Value<'a>, EvalError> {
    let text = args[0].str()?;
    let position = |at: &Value<'a>| at.int().and_then(|at| byte_offset(text, at).ok_or_else(|| out_of_range(at)));
    match (name, &args[1..]) {
        ("contains", [other]) => Ok(Value::Bool(text.contains(other.str()?))),
        ("startsWith", [other]) => Ok(Value::Bool(text.starts_with(other.str()?))),
        ("endsWith", [other]) => Ok(Value::Bool(text.ends_with(other.str()?))),
        ("charAt", [at]) => Ok(Value::text(text[position(at)?..].chars().take(1).collect::<String>())),
        ("indexOf", [other]) => search(text, other.str()?, 0, false),
        ("indexOf" | "lastIndexOf", [other, from]) => search(text, other.str()?, from.int()?, name == "lastIndexOf"),
        ("lastIndexOf", [other]) => {
            let at = text.rfind(other.str()?).map(|at| text[..at].chars().count());
            Ok(Value::Int(at.map_or(-1, |at| i64::try_from(at).unwrap_or(i64::MAX))))
        }
        ("lowerAscii", []) => Ok(Value::text(text.to_ascii_lowercase())),
        ("upperAscii", []) => Ok(Value::text(text.to_ascii_uppercase())),
        ("trim", []) => Ok(Value::text(text.trim())),
        ("reverse", []) => Ok(Value::text(text.chars().rev().collect::<String>())),
        ("replace", [from, to]) => replace(text, from.str()?, to.str()?, -1, budget),
        ("replace", [from, to, count]) => replace(text, from.str()?, to.str()?, count.int()?, budget),
        ("split", [by]) => split(text, by.str()?, -1, budget),
        ("split", [by, count]) => split(text, by.str()?, count.int()?, budget),
        ("substring", [from]) => Ok(Value::text(&text[position(from)?..])),
        ("substring", [Value::Int(from), Value::Int(to)]) if from > to => {
            Err(EvalError::other(format!("invalid substring range. start: {from}, end: {to}")))
        }
        ("substring", [from, to]) => Ok(Value::text(&text[position(from)?..position(to)?])),
        _ => Err(EvalError::NoOverload),
    }
}

/// `strings.quote`.
pub fn quote(text: &str) -> String {
    let mut quoted = String::from('"');
    for c in text.chars() {
        match c {
            '\x07'..='\r' => quoted.extend(['\\', char::from(b"abtnvfr"[c as usize - 7])]),
            '\\' | '"' => quoted.extend(['\\', c]),
            _ => quoted.push(c),
        }
    }
    quoted + "\""
}

/// The byte offset of a character, or of the end.
fn byte_offset(text: &str, at: i64) -> Option<usize> {
    let mut rest = text.chars();
    if at != 0 {
        rest.nth(usize::try_from(at).ok()? - 1)?;
    }
    Some(text.len() - rest.as_str().len())
}

fn out_of_range(at: i64) -> EvalError {
    EvalError::other(format!("index out of range: {at}"))
}

/// The position of the nearest occurrence that starts at `from` or beyond it, or -1.
fn search<'a>(text: &str, other: &str, from: i64, backwards: bool) -> Result<Value<'a>, EvalError> {
    let found = match byte_offset(text, from).filter(|start| *start < text.len()) {
        _ if other.is_empty() => return Ok(Value::Int(from)),
        _ if from < 0 => return Err(out_of_range(from)),
        Some(start) if backwards => text[..text.floor_char_boundary(start + other.len())].rfind(other),
        Some(start) => text[start..].find(other).map(|at| start + at),
        None => None,
    };
    Ok(Value::Int(found.map_or(-1, |at| text[..at].chars().count() as i64)))
}

fn replace<'a>(text: &str, from: &str, to: &str, count: i64, budget: &mut Budget) -> Result<Value<'a>, EvalError> {
    let count = text.matches(from).take(usize::try_from(count).unwrap_or(usize::MAX)).count();
    budget.allocate(count.saturating_mul(to.len()))?;
    Ok(Value::text(text.replacen(from, to, count)))
}

/// Go's `SplitN`: an empty separator parts every character.
fn split<'a>(text: &str, by: &str, count: i64, budget: &mut Budget) -> Result<Value<'a>, EvalError> {
    let most = usize::try_from(count).unwrap_or(usize::MAX);
    // Rust finds an empty separator before the first and after the last character too.
    let parts = text.splitn(most.saturating_add(usize::from(by.is_empty() && most > 0)), by).filter(|part| !by.is_empty() || !part.is_empty());
    let parts = parts.map(|part| budget.allocate(size_of::<Value<'_>>() + part.len()).map(|()| Value::text(part)));
    parts.collect::<Result<_, _>>().map(Value::list)
}
