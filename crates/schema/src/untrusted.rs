//! Guards serde_json against input that defeats its recursion limit.
//!
//! With the feature `raw_value`, which axum enables, `serde_json::Value` reads `{"$serde_json::private::RawValue": "[1]"}` by parsing the string,
//! with a fresh limit of 128 levels. Some dozens of these inside each other overflow the stack, which aborts the process. The string may also be
//! parsed later, out of an annotation or a stored object, so input is checked where it enters, under any number of layers of escapes.

use serde::Deserialize;
use serde::de::Error;

/// An object whose first key is this one is not read back as it was written.
pub const RESERVED_KEY: &str = "$serde_json::private::RawValue";

/// A text may mention the key this often, which allows 640 levels.
const MAX_MENTIONS: usize = 4;

/// `serde_json::from_slice` for what a client, a webhook or a tenant's server sent.
pub fn from_slice<'a, T: Deserialize<'a>>(json: &'a [u8]) -> serde_json::Result<T> {
    check(json)?;
    serde_json::from_slice(json)
}

/// Refuses bytes that may nest the reserved key. They are JSON, or hold JSON as it is, like protobuf.
pub fn check(bytes: &[u8]) -> serde_json::Result<()> {
    // A string inside a string needs an escape.
    if bytes.contains(&b'\\') && may_spell_dollar(bytes) && mentions(bytes) > MAX_MENTIONS {
        return Err(serde_json::Error::custom(format!("the reserved key {RESERVED_KEY} occurs more than {MAX_MENTIONS} times")));
    }
    Ok(())
}

/// Whether the key's first character may occur: as it is, or as `u00XX` with backslashes anywhere in between.
fn may_spell_dollar(bytes: &[u8]) -> bool {
    // No early exit, so that the loop is vectorised.
    let pairs = bytes.iter().zip(bytes.iter().skip(1));
    pairs.fold(false, |found, (&byte, &next)| found | (byte == b'$') | ((byte == b'u') & ((next == b'0') | (next == b'\\'))))
}

/// Counts the key in one pass that undoes all layers of escapes: it drops backslashes and replaces `u00XX`, also where that is itself a result.
fn mentions(bytes: &[u8]) -> usize {
    let digit = |byte: u8| char::from(byte).to_digit(16);
    let mut plain: Vec<u8> = Vec::with_capacity(bytes.len());
    let mut count = 0;
    for mut byte in bytes.iter().copied() {
        while let [.., b'u', b'0', b'0', high] = plain[..]
            && let (Some(high), Some(low)) = (digit(high), digit(byte))
        {
            plain.truncate(plain.len() - 4);
            byte = (high * 16 + low) as u8;
        }
        if byte != b'\\' {
            plain.push(byte);
            count += usize::from(byte == b'e' && plain.ends_with(RESERVED_KEY.as_bytes()));
        }
    }
    count
}
