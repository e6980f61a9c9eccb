//! The keys of FieldsV1, for list items that are named by plain strings and small natural numbers.
//!
//! These have one spelling each, so two keys are the same path element only if their texts are equal.

use std::fmt::Write;

use serde_json::Value;
use wheelhouse_schema::{List, ListKind};

use crate::apply::typed::default_of;

/// A longer number may not fit an `i64`.
const MAX_DIGITS: usize = 18;

/// `f:name`
pub(super) fn field(name: &str) -> String {
    let mut key = String::with_capacity(name.len() + 2);
    key.push_str("f:");
    key.push_str(name);
    key
}

/// `k:{"name":"a"}` or `v:"a"`. Returns `None` if the item has no name, or one that is not plain.
pub(super) fn item(list: &List, item: &Value) -> Option<String> {
    let mut key = String::with_capacity(48);
    if list.kind == ListKind::Set {
        key.push_str("v:");
        push_scalar(&mut key, item)?;
        return Some(key);
    }
    let item = item.as_object()?;
    let mut names: Vec<&str> = list.keys.iter().map(AsRef::as_ref).collect();
    names.sort_unstable();
    names.dedup();
    key.push_str("k:");
    let mut separator = '{';
    for name in names {
        let default = if item.contains_key(name) { None } else { default_of(list, name) };
        let Some(value) = item.get(name).or(default.as_ref()) else { continue };
        key.push(std::mem::replace(&mut separator, ','));
        push_string(&mut key, name)?;
        key.push(':');
        push_scalar(&mut key, value)?;
    }
    key.push('}');
    (separator == ',').then_some(key)
}

/// Whether [`item`] could have written the key.
pub(super) fn is_canonical_item(key: &str) -> bool {
    match key.strip_prefix("v:") {
        Some(value) => skip_scalar(value) == Some(""),
        None => key.strip_prefix("k:{").and_then(skip_fields) == Some("}"),
    }
}

/// Whether Go writes the byte into a JSON string as it is.
fn is_plain(byte: u8) -> bool {
    matches!(byte, b' '..=b'~') && !matches!(byte, b'"' | b'\\' | b'<' | b'>' | b'&')
}

fn push_scalar(key: &mut String, value: &Value) -> Option<()> {
    match value {
        Value::String(text) => push_string(key, text),
        _ => write!(key, "{}", value.as_u64().filter(|number| *number < 10_u64.pow(MAX_DIGITS as u32))?).ok(),
    }
}

fn push_string(key: &mut String, text: &str) -> Option<()> {
    text.bytes().all(is_plain).then(|| key.extend(["\"", text, "\""]))
}

/// Skips `"a":1,"b":"c"`, whose names must ascend.
fn skip_fields(mut text: &str) -> Option<&str> {
    let mut previous = None;
    loop {
        let (name, rest) = split_string(text).filter(|(name, _)| previous < Some(*name))?;
        previous = Some(name);
        let rest = skip_scalar(rest.strip_prefix(':')?)?;
        let Some(next) = rest.strip_prefix(',') else { return Some(rest) };
        text = next;
    }
}

fn skip_scalar(text: &str) -> Option<&str> {
    match text.bytes().take_while(u8::is_ascii_digit).count() {
        0 => split_string(text).map(|(_, rest)| rest),
        digits => (digits == 1 || (digits <= MAX_DIGITS && !text.starts_with('0'))).then(|| &text[digits..]),
    }
}

/// Returns the contents of a leading string, and what follows it.
fn split_string(text: &str) -> Option<(&str, &str)> {
    let text = text.strip_prefix('"')?;
    let (contents, rest) = text.split_at(text.bytes().take_while(|byte| is_plain(*byte)).count());
    Some((contents, rest.strip_prefix('"')?))
}
