//! Writes YAML that means the same to YAML 1.1 and 1.2 parsers.
//!
//! kubectl parses YAML 1.1, where unquoted `on`, `no` and `1_000` are not strings. A YAML 1.2 emitter need not quote them.

use serde_json::Value;

use wheelhouse_tenant_client::types::parse::is_unprintable;

const KEYWORDS: [&str; 9] = ["y", "n", "yes", "no", "on", "off", "true", "false", "null"];

/// `value` in block style, with a final newline.
pub fn render(value: &Value) -> String {
    lines(value, Multiline::Quoted).join("\n") + "\n"
}

/// Like [`render`], with multi-line strings as literal blocks, so that a file inside a ConfigMap reads and diffs line by line.
pub fn manifest(object: &Value) -> String {
    lines(object, Multiline::Literal).join("\n") + "\n"
}

#[derive(Clone, Copy, PartialEq)]
enum Multiline {
    Quoted,
    Literal,
}

fn lines(value: &Value, style: Multiline) -> Vec<String> {
    match value {
        Value::Object(fields) if !fields.is_empty() => fields.iter().flat_map(|(key, value)| field(&string(key), value, style)).collect(),
        Value::Array(items) if !items.is_empty() => items.iter().flat_map(|item| indented("- ", item, style)).collect(),
        Value::String(text) if style == Multiline::Literal && fits_literal_block(text) => {
            let header = if text.ends_with('\n') { "|" } else { "|-" };
            std::iter::once(header).chain(text.lines()).map(str::to_owned).collect()
        }
        Value::String(text) => vec![string(text)],
        other => vec![other.to_string()],
    }
}

fn field(key: &str, value: &Value, style: Multiline) -> Vec<String> {
    let nested = match value {
        Value::Object(fields) if !fields.is_empty() => indented("  ", value, style),
        Value::Array(items) if !items.is_empty() => lines(value, style),
        _ => return indented(&format!("{key}: "), value, style),
    };
    std::iter::once(format!("{key}:")).chain(nested).collect()
}

fn indented(first_prefix: &str, value: &Value, style: Multiline) -> Vec<String> {
    let prefixes = std::iter::once(first_prefix).chain(std::iter::repeat("  "));
    prefixes.zip(lines(value, style)).map(|(prefix, line)| if line.is_empty() { line } else { format!("{prefix}{line}") }).collect()
}

/// A block has no escapes, takes its indentation from its first line, and drops blank lines at its end.
fn fits_literal_block(text: &str) -> bool {
    let body = text.strip_suffix('\n').unwrap_or(text);
    let is_trimmed = !body.starts_with(char::is_whitespace) && !body.ends_with(char::is_whitespace);
    text.contains('\n') && !body.is_empty() && is_trimmed && body.chars().all(|c| matches!(c, '\n' | '\t') || !needs_escape(c))
}

fn needs_escape(c: char) -> bool {
    is_unprintable(c) || matches!(c, '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}

fn string(text: &str) -> String {
    let is_plain = text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/')
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_./+=@:".contains(c))
        && !text.ends_with(':')
        && !KEYWORDS.iter().any(|keyword| keyword.eq_ignore_ascii_case(text));
    if is_plain {
        return text.to_owned();
    }
    // A JSON string is valid YAML, except for characters that YAML forbids or treats as line breaks.
    let mut quoted = String::new();
    for c in Value::from(text).to_string().chars() {
        if needs_escape(c) { quoted.push_str(&format!("\\u{:04x}", u32::from(c))) } else { quoted.push(c) }
    }
    quoted
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn ambiguous_strings_are_quoted() {
        let value = json!({"a": [{"b": "On", "c": "https://x:1"}, "1_000"], "d": {"e": true}});
        assert_eq!(render(&value), "a:\n- b: \"On\"\n  c: https://x:1\n- \"1_000\"\nd:\n  e: true\n");
    }

    #[test]
    fn every_short_multi_line_string_survives_a_manifest() {
        let pieces = ["a", " ", "\t", "\n", "\r", "#", "---", ""];
        for number in 0..pieces.len().pow(5) {
            let text: String = (0..5).map(|place| pieces[number / pieces.len().pow(place) % pieces.len()]).collect();
            let value = json!({"a": [text, {"b": text, "c": [[text]]}], "d": text});
            assert_eq!(serde_norway::from_str::<Value>(&manifest(&value)).ok(), Some(value), "{text:?}");
        }
    }

    #[test]
    fn nested_and_unusual_values_survive_a_round_trip() {
        let value = json!({"": [[], {}, [[1, -2.5], null]], "a: b": ["", "x:", "a #b", "l1\nl2\u{85}\u{7f}", "größe", "~"]});
        assert_eq!(serde_norway::from_str::<Value>(&render(&value)).unwrap(), value);
    }
}
