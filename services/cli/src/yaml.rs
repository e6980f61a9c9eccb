//! Writes YAML that means the same to YAML 1.1 and 1.2 parsers.
//!
//! kubectl parses YAML 1.1, where unquoted `on`, `no` and `1_000` are not strings. A YAML 1.2 emitter need not quote them.

use serde_json::Value;

const KEYWORDS: [&str; 9] = ["y", "n", "yes", "no", "on", "off", "true", "false", "null"];

/// `value` in block style, with a final newline.
pub fn render(value: &Value) -> String {
    lines(value).join("\n") + "\n"
}

fn lines(value: &Value) -> Vec<String> {
    match value {
        Value::Object(fields) if !fields.is_empty() => fields.iter().flat_map(|(key, value)| field(&string(key), value)).collect(),
        Value::Array(items) if !items.is_empty() => items.iter().flat_map(|item| indented("- ", item)).collect(),
        Value::String(text) => vec![string(text)],
        other => vec![other.to_string()],
    }
}

fn field(key: &str, value: &Value) -> Vec<String> {
    let nested = match value {
        Value::Object(fields) if !fields.is_empty() => indented("  ", value),
        Value::Array(items) if !items.is_empty() => lines(value),
        _ => return indented(&format!("{key}: "), value),
    };
    std::iter::once(format!("{key}:")).chain(nested).collect()
}

fn indented(first_prefix: &str, value: &Value) -> Vec<String> {
    let prefixes = std::iter::once(first_prefix).chain(std::iter::repeat("  "));
    prefixes.zip(lines(value)).map(|(prefix, line)| format!("{prefix}{line}")).collect()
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
    let escape = |c: char| match c {
        '\u{7f}'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{fffe}' | '\u{ffff}' => format!("\\u{:04x}", u32::from(c)),
        _ => c.to_string(),
    };
    Value::from(text).to_string().chars().map(escape).collect()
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
    fn nested_and_unusual_values_survive_a_round_trip() {
        let value = json!({"": [[], {}, [[1, -2.5], null]], "a: b": ["", "x:", "a #b", "l1\nl2\u{85}\u{7f}", "größe", "~"]});
        assert_eq!(serde_norway::from_str::<Value>(&render(&value)).unwrap(), value);
    }
}
