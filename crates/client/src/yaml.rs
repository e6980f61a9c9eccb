//! Writes YAML 1.1, which kubectl parses. There, unquoted `on`, `no` and `1_000` are not strings.
//!
//! The layout is that of Go's encoder: sorted keys, lists flush with their key, and quotes around every text that would read as something else.

use serde_json::{Number, Value};

/// Integers above this are not exact in a float, and stay one.
const MAX_EXACT: f64 = 9_007_199_254_740_992.0;

/// Parsers look 1,024 characters ahead for the colon of a key.
const MAX_SIMPLE_KEY: usize = 1000;

/// A whole document, as an API server sends it.
pub fn to_string(value: &Value) -> String {
    document(value, Reader::Go)
}

/// A whole document for a terminal or a file. It also escapes the characters that reorder text, and quotes `12:30`, which PyYAML reads as 750.
pub fn for_users(value: &Value) -> String {
    document(value, Reader::Any)
}

#[derive(Clone, Copy, PartialEq)]
enum Reader {
    Go,
    Any,
}

impl Reader {
    fn misreads_character(self, c: char) -> bool {
        self == Self::Any && matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    }

    fn misreads(self, string: &str) -> bool {
        let is_base_60 = || string.contains(':') && string.chars().all(|c| c.is_ascii_digit() || "+-_.:".contains(c));
        self == Self::Any && (is_base_60() || string.contains(|c: char| self.misreads_character(c)))
    }
}

fn document(value: &Value, reader: Reader) -> String {
    let mut out = String::new();
    match value {
        Value::Object(fields) if !fields.is_empty() => block(&mut out, reader, value, 0),
        Value::Array(items) if !items.is_empty() => block(&mut out, reader, value, 0),
        plain => {
            scalar(&mut out, reader, plain, 0);
            out.push('\n');
        }
    }
    out
}

/// The lines of a non-empty map or list at an indentation.
fn block(out: &mut String, reader: Reader, value: &Value, indent: usize) {
    match value {
        Value::Object(fields) => {
            for (at, (key, item)) in fields.iter().enumerate() {
                if at > 0 || !out.ends_with("- ") {
                    pad(out, indent);
                }
                write_key(out, reader, key, indent);
                out.push(':');
                entry(out, reader, item, indent, false);
            }
        }
        Value::Array(items) => {
            for (at, item) in items.iter().enumerate() {
                if at > 0 || !out.ends_with("- ") {
                    pad(out, indent);
                }
                out.push('-');
                entry(out, reader, item, indent, true);
            }
        }
        _ => {}
    }
}

/// A key, up to its colon. It must fit on one line, and a long one needs the explicit form.
fn write_key(out: &mut String, reader: Reader, key: &str, indent: usize) {
    let start = out.len();
    if key.contains('\n') {
        double_quoted(out, reader, key);
    } else {
        text(out, reader, key, indent);
    }
    if out.len() - start > MAX_SIMPLE_KEY {
        out.insert_str(start, "? ");
        out.push('\n');
        pad(out, indent);
    }
}

/// What follows a key's colon or an item's dash.
fn entry(out: &mut String, reader: Reader, value: &Value, indent: usize, in_list: bool) {
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            out.push(if in_list { ' ' } else { '\n' });
            block(out, reader, value, indent + 2);
        }
        Value::Array(items) if !items.is_empty() => {
            out.push(if in_list { ' ' } else { '\n' });
            // A list stands flush with its key.
            block(out, reader, value, if in_list { indent + 2 } else { indent });
        }
        plain => {
            out.push(' ');
            scalar(out, reader, plain, indent);
            out.push('\n');
        }
    }
}

fn pad(out: &mut String, indent: usize) {
    out.extend(std::iter::repeat_n(' ', indent));
}

fn scalar(out: &mut String, reader: Reader, value: &Value, indent: usize) {
    match value {
        Value::Null => out.push_str("null"),
        Value::Object(_) => out.push_str("{}"),
        Value::Array(_) => out.push_str("[]"),
        Value::String(string) => text(out, reader, string, indent),
        plain => out.push_str(&plain.to_string()),
    }
}

/// A text: plain where it reads back as itself, as a literal block where it has lines, quoted otherwise.
fn text(out: &mut String, reader: Reader, string: &str, indent: usize) {
    let printable = string.chars().all(|c| c == '\n' || c == '\t' || !needs_escape(c));
    if string.is_empty() || reader.misreads(string) {
        double_quoted(out, reader, string);
    } else if string.contains('\n') && printable && !string.starts_with([' ', '\t', '\n']) && !string.contains(" \n") {
        literal(out, string, indent);
    } else if is_plain(string) {
        out.push_str(string);
    } else if printable && !string.contains(['\n', '\t']) && !reads_as_other(string) && !string.contains('\'') {
        out.push('\'');
        out.push_str(string);
        out.push('\'');
    } else {
        double_quoted(out, reader, string);
    }
}

/// Control characters, YAML 1.1's further line breaks, the byte order mark and the two characters that YAML forbids.
fn needs_escape(c: char) -> bool {
    c.is_control() || matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}

/// JSON's escapes are YAML's, but YAML needs more of them.
fn double_quoted(out: &mut String, reader: Reader, string: &str) {
    for c in Value::from(string).to_string().chars() {
        if needs_escape(c) || reader.misreads_character(c) {
            out.push_str(&format!("\\u{:04X}", u32::from(c)));
        } else {
            out.push(c);
        }
    }
}

fn literal(out: &mut String, string: &str, indent: usize) {
    let body = string.trim_end_matches('\n');
    out.push_str(match string.len() - body.len() {
        0 => "|-",
        1 => "|",
        _ => "|+",
    });
    for line in body.split('\n') {
        out.push('\n');
        if !line.is_empty() {
            pad(out, indent + 2);
            out.push_str(line);
        }
    }
    out.extend(std::iter::repeat_n('\n', (string.len() - body.len()).saturating_sub(1)));
}

/// Whether the text can stand without quotes.
fn is_plain(string: &str) -> bool {
    !string.is_empty()
        && !string.contains(needs_escape)
        && !string.starts_with("---")
        && !string.starts_with("...")
        && !string.starts_with(|c: char| {
            " -?:,[]{}#&*!|>'\"%@`".contains(c) && !(matches!(c, '-' | '?' | ':') && string.len() > 1 && !string[1..].starts_with(' '))
        })
        && !string.ends_with([' ', ':'])
        && !string.contains(": ")
        && !string.contains(" #")
        && !reads_as_other(string)
}

/// Whether YAML 1.1 takes the text for a boolean, a null, a number or a time.
fn reads_as_other(string: &str) -> bool {
    const WORDS: &[&str] = &["y", "n", "yes", "no", "on", "off", "true", "false", "null", "~", ".inf", ".nan", "-.inf", "+.inf"];
    if WORDS.contains(&string.to_ascii_lowercase().as_str()) || string == "=" || string == "<<" {
        return true;
    }
    let number = string.trim_start_matches(['-', '+']);
    if string.starts_with(|c: char| c.is_ascii_digit() || matches!(c, '-' | '+' | '.')) && plain(string).is_number() {
        return true;
    }
    let digits = number.bytes().next().is_some_and(|b| b.is_ascii_digit() || b == b'.');
    if !digits {
        return false;
    }
    let plain_number = number.replace('_', "");
    plain_number.parse::<f64>().is_ok() || ["0x", "0b", "0o"].iter().any(|prefix| number.to_ascii_lowercase().starts_with(prefix)) || is_time(string)
}

/// `2024-01-01`, alone or with a time of day.
fn is_time(string: &str) -> bool {
    let bytes = string.as_bytes();
    bytes.len() >= 8 && bytes[..4].iter().all(u8::is_ascii_digit) && bytes[4] == b'-' && bytes[5].is_ascii_digit()
}

/// What YAML 1.1 makes of a text without quotes.
pub fn plain(text: &str) -> Value {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => return Value::Null,
        "y" | "Y" | "yes" | "Yes" | "YES" | "true" | "True" | "TRUE" | "on" | "On" | "ON" => return true.into(),
        "n" | "N" | "no" | "No" | "NO" | "false" | "False" | "FALSE" | "off" | "Off" | "OFF" => return false.into(),
        _ => {}
    }
    let first = text.bytes().next().unwrap_or_default();
    if !(first.is_ascii_digit() || matches!(first, b'+' | b'-' | b'.')) {
        return text.into();
    }
    number(&text.replace('_', "")).map_or_else(|| text.into(), Value::Number)
}

/// Integers with Go's prefixes, octal after a mere zero too, and decimal floats.
fn number(text: &str) -> Option<Number> {
    let (negative, digits) = match text.strip_prefix(['+', '-']) {
        Some(digits) => (text.starts_with('-'), digits),
        None => (false, text),
    };
    let lower = digits.to_ascii_lowercase();
    let (radix, digits_only) = match lower.get(..2) {
        Some("0x") => (16, &lower[2..]),
        Some("0o") => (8, &lower[2..]),
        Some("0b") => (2, &lower[2..]),
        _ if lower.len() > 1 && lower.starts_with('0') => (8, &lower[1..]),
        _ => (10, lower.as_str()),
    };
    let whole = !digits_only.is_empty() && digits_only.bytes().all(|b| b.is_ascii_alphanumeric());
    if let Some(amount) = u64::from_str_radix(digits_only, radix).ok().filter(|_| whole) {
        if !negative {
            return Some(amount.into());
        }
        let signed = i128::from(amount).checked_neg().and_then(|n| i64::try_from(n).ok());
        if let Some(signed) = signed {
            return Some(signed.into());
        }
    }
    let is_float =
        digits.bytes().all(|b| b.is_ascii_digit() || matches!(b, b'.' | b'e' | b'E' | b'+' | b'-')) && digits.bytes().any(|b| b.is_ascii_digit());
    let float: f64 = text.parse().ok().filter(|_| is_float)?;
    // Go passes documents on as JSON, where a float without a fraction is an integer.
    if float.fract() == 0.0 && float.abs() < MAX_EXACT { Some((float as i64).into()) } else { Number::from_f64(float) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn documents_read_as_gos() {
        let value = json!({
            "metadata": {"creationTimestamp": "2024-01-01T00:00:00Z", "labels": {"a": "y", "b": "1", "c": "x y"}, "managedFields": [{"f": {".": {}}, "g": []}]},
            "data": {"k": "line\nline2\n", "m": "a\nb", "q": "- x", "e": "", "colon": "a: b", "quote": "it's: \"x\""},
            "list": ["a", 1, null, true, [1]],
        });
        let expected = "data:\n  colon: 'a: b'\n  e: \"\"\n  k: |\n    line\n    line2\n  m: |-\n    a\n    b\n  q: '- x'\n  quote: \"it's: \\\"x\\\"\"\n\
                        list:\n- a\n- 1\n- null\n- true\n- - 1\n\
                        metadata:\n  creationTimestamp: \"2024-01-01T00:00:00Z\"\n  labels:\n    a: \"y\"\n    b: \"1\"\n    c: x y\n  \
                        managedFields:\n  - f:\n      .: {}\n    g: []\n";
        assert_eq!(to_string(&value), expected);
    }

    #[test]
    fn what_is_written_reads_back() {
        let texts = [
            "",
            " ",
            "a",
            "-",
            "- a",
            "-a",
            "?",
            ":",
            "a:",
            "#",
            "a #b",
            "1e3",
            "0x1",
            "1_000",
            "~",
            "é",
            "\t",
            "\u{1}",
            "a\n",
            "\n",
            "a\n\nb\n\n",
            " a\nb",
            "*x",
            "&x",
            "{",
            "}",
            "'",
            "\"",
            "|",
            "%",
            "@",
            "2024-01-01",
            "Yes",
            ".5",
            "+1",
            "a\\b",
        ];
        for text in texts {
            let value = json!({"k": text, "l": [text]});
            let read: Value = serde_norway::from_str(&to_string(&value)).unwrap_or_else(|error| panic!("{text:?}: {error}: {}", to_string(&value)));
            assert_eq!(read, value, "{}", to_string(&value));
        }
    }

    #[test]
    fn output_for_users_also_quotes_base_60_and_escapes_reordering() {
        let value = json!({"a": "12:30", "b": "x\u{202e}\n", "c": "https://x:1"});
        assert_eq!(for_users(&value), "a: \"12:30\"\nb: \"x\\u202E\\n\"\nc: https://x:1\n");
        assert_eq!(to_string(&value), "a: 12:30\nb: |\n  x\u{202e}\nc: https://x:1\n");
    }

    #[test]
    fn every_short_multi_line_string_reads_back() {
        let pieces = ["a", " ", "\t", "\n", "\r", "#", "---", ""];
        for number in 0..pieces.len().pow(5) {
            let text: String = (0..5).map(|place| pieces[number / pieces.len().pow(place) % pieces.len()]).collect();
            let value = json!({"a": [text, {"b": text, "c": [[text]]}], "d": text});
            assert_eq!(serde_norway::from_str::<Value>(&for_users(&value)).ok(), Some(value), "{text:?}");
        }
    }
}
