//! Turns what people have saved into text: UTF-8, or UTF-16 with a byte order mark, as kubectl reads it.
//!
//! Windows PowerShell writes UTF-16 when output is redirected to a file, and Notepad may start UTF-8 with a mark.

use std::borrow::Cow;

use encoding_rs::UTF_8;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the text is not valid UTF-8 or UTF-16; save it as UTF-8")]
pub struct EncodingError;

/// The text without its byte order mark.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, EncodingError> {
    let (text, _, is_malformed) = UTF_8.decode(bytes);
    if is_malformed { Err(EncodingError) } else { Ok(text) }
}

/// Like [`decode`], but malformed bytes become U+FFFD. For formats that ignore or refuse that character, such as PEM.
pub fn decode_lossy(bytes: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(bytes).0
}

/// A value without the blanks around it, and without the mark that `$(cat FILE)` or Terraform's `file()` has passed on.
pub fn trim(value: &str) -> &str {
    let decoded = decode_lossy(value.as_bytes());
    value[value.len() - decoded.len()..].trim()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_supported_encoding_gives_the_same_string() {
        let marked = "\u{feff}name: größe 🚢";
        let units = |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        for bytes in [marked.as_bytes(), &marked.as_bytes()[3..], &units(u16::to_le_bytes), &units(u16::to_be_bytes)] {
            assert_eq!(decode(bytes).as_deref(), Ok("name: größe 🚢"));
        }
    }

    #[test]
    fn truncated_utf16_and_latin1_are_refused() {
        for bytes in [&b"\xff\xfea"[..], b"\xff\xfe\x3d\xd8", b"gr\xf6\xdfe"] {
            assert_eq!(decode(bytes), Err(EncodingError));
        }
    }

    #[test]
    fn trimming_removes_the_mark_and_blanks() {
        assert_eq!(["\u{feff} größe \r\n", "größe", "\u{feff}", ""].map(trim), ["größe", "größe", "", ""]);
    }
}
