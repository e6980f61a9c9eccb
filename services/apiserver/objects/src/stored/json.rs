//! Writes a `Value` exactly as serde_json does.
//!
//! serde_json looks up each byte of a string in its table of escapes. Nearly all strings need none, which this checks eight bytes at a time.

use serde_json::Value;

pub fn push_value(out: &mut Vec<u8>, value: &Value) {
    match value {
        Value::String(text) => push_string(out, text),
        Value::Object(fields) if fields.is_empty() => out.extend_from_slice(b"{}"),
        Value::Object(fields) => {
            let mut separator = b'{';
            for (name, field) in fields {
                out.push(std::mem::replace(&mut separator, b','));
                push_string(out, name);
                out.push(b':');
                push_value(out, field);
            }
            out.push(b'}');
        }
        Value::Array(items) if !items.is_empty() => {
            let mut separator = b'[';
            for item in items {
                out.push(std::mem::replace(&mut separator, b','));
                push_value(out, item);
            }
            out.push(b']');
        }
        _ => serde_json::to_writer(out, value).expect("a Vec takes every byte"),
    }
}

pub fn push_string(out: &mut Vec<u8>, text: &str) {
    if needs_escapes(text.as_bytes()) {
        return serde_json::to_writer(out, text).expect("a Vec takes every byte");
    }
    out.reserve(text.len() + 2);
    out.push(b'"');
    out.extend_from_slice(text.as_bytes());
    out.push(b'"');
}

/// Panics unless serde_json writes the same bytes.
pub fn compare(value: &Value) {
    let mut out = Vec::new();
    push_value(&mut out, value);
    assert_eq!(str::from_utf8(&out), Ok(value.to_string().as_str()));
}

fn needs_escapes(text: &[u8]) -> bool {
    let Some(last) = text.last_chunk() else { return text.iter().any(|byte| matches!(byte, ..0x20 | b'"' | b'\\')) };
    // The last word overlaps the one before it. No early exit, so that the loop is vectorised.
    text.as_chunks().0.iter().fold(escapes(last), |found, word| found | escapes(word)) != 0
}

/// Not zero if the word has a control character, a quote or a backslash.
fn escapes(word: &[u8; 8]) -> u64 {
    let repeated = |byte: u8| u64::from_ne_bytes([byte; 8]);
    // The subtraction sets the high bit of the first byte that is below the limit.
    let below = |word: u64, limit: u8| word.wrapping_sub(repeated(limit)) & !word & repeated(0x80);
    let word = u64::from_ne_bytes(*word);
    below(word, 0x20) | below(word ^ repeated(b'"'), 1) | below(word ^ repeated(b'\\'), 1)
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_schema::sample::Sampler;
    use wheelhouse_schema::struct_catalog;

    use super::*;

    #[test]
    fn every_character_at_every_position_is_written_as_serde_json_does() {
        for character in ('\0'..='\u{a2}').chain(['\u{2028}', '😀']) {
            for (before, after) in (0..18).flat_map(|before| [0, 1, 7, 8].map(|after| (before, after))) {
                compare(&json!(format!("{}{character}{}", "a".repeat(before), "z".repeat(after))));
            }
        }
    }

    #[test]
    fn samples_of_every_kind_are_written_as_serde_json_does() {
        for (seed, kind) in (0..).zip(struct_catalog().kinds()) {
            compare(&Sampler::new(seed).with_defects().value(&kind.schema));
        }
    }
}
