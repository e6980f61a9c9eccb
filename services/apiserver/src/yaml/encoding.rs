//! Decodes the bytes of a YAML document: UTF-8, or UTF-16 with a byte order mark. Errors are those of Go's YAML parser.

use std::borrow::Cow;

use encoding_rs::{UTF_8, UTF_16BE, UTF_16LE};

/// Returns the text without its byte order mark.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, &'static str> {
    match UTF_8.decode(bytes) {
        (text, _, false) => Ok(text),
        (_, encoding, _) if encoding == UTF_16LE => Err(utf16_error(bytes, u16::from_le_bytes)),
        (_, encoding, _) if encoding == UTF_16BE => Err(utf16_error(bytes, u16::from_be_bytes)),
        _ => Err(utf8_error(bytes)),
    }
}

fn utf8_error(bytes: &[u8]) -> &'static str {
    match std::str::from_utf8(bytes).err().map(|error| (error.error_len(), bytes[error.valid_up_to()])) {
        Some((None, _)) => "incomplete UTF-8 octet sequence",
        Some((_, 0xc0..=0xf7)) => "invalid trailing UTF-8 octet",
        _ => "invalid leading UTF-8 octet",
    }
}

fn utf16_error(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> &'static str {
    let (pairs, []) = bytes.as_chunks::<2>() else { return "incomplete UTF-16 character" };
    let error = char::decode_utf16(pairs.iter().copied().map(unit)).find_map(Result::err);
    if error.is_some_and(|error| error.unpaired_surrogate() >= 0xdc00) { "unexpected low surrogate area" } else { "invalid low surrogate area" }
}
