//! Decodes the bytes of a YAML document: UTF-8, or UTF-16 with a byte order mark. Errors are those of Go's YAML parser.

use std::borrow::Cow;

/// Returns the text without its byte order mark.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, &'static str> {
    match bytes {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes).map(Cow::Owned),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes).map(Cow::Owned),
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => utf8(rest).map(Cow::Borrowed),
    }
}

fn utf8(bytes: &[u8]) -> Result<&str, &'static str> {
    std::str::from_utf8(bytes).map_err(|error| match (error.error_len(), bytes[error.valid_up_to()]) {
        (None, _) => "incomplete UTF-8 octet sequence",
        (_, 0xc0..=0xf7) => "invalid trailing UTF-8 octet",
        _ => "invalid leading UTF-8 octet",
    })
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, &'static str> {
    let (pairs, []) = bytes.as_chunks::<2>() else { return Err("incomplete UTF-16 character") };
    let text: Result<String, _> = char::decode_utf16(pairs.iter().copied().map(unit)).collect();
    text.map_err(|error| if error.unpaired_surrogate() >= 0xdc00 { "unexpected low surrogate area" } else { "invalid low surrogate area" })
}
