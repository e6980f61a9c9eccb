//! Reads configuration files in the encodings that kubectl accepts: UTF-8, and UTF-8 or UTF-16 with a byte order mark.
//!
//! Windows PowerShell writes UTF-16 when output is redirected to a file.

use std::io;
use std::path::Path;

/// The content of the file, without its byte order mark. Any other encoding is an [`io::ErrorKind::InvalidData`] error.
pub fn read(path: &Path) -> io::Result<String> {
    decode(&std::fs::read(path)?).ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "the file is not valid UTF-8 or UTF-16; save it as UTF-8"))
}

/// [`read`] for bytes from elsewhere. `None` for any other encoding.
pub fn decode(bytes: &[u8]) -> Option<String> {
    match bytes {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => String::from_utf8(rest.to_vec()).ok(),
    }
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Option<String> {
    let (pairs, []) = bytes.as_chunks() else { return None };
    char::decode_utf16(pairs.iter().copied().map(unit)).map(Result::ok).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_supported_encoding_gives_the_same_string() {
        let marked = "\u{feff}name: größe 🚢";
        let units = |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        for bytes in [marked.as_bytes(), &marked.as_bytes()[3..], &units(u16::to_le_bytes), &units(u16::to_be_bytes)] {
            assert_eq!(decode(bytes).as_deref(), Some("name: größe 🚢"));
        }
    }

    #[test]
    fn truncated_utf16_and_latin1_are_rejected() {
        for bytes in [&b"\xff\xfea"[..], b"\xff\xfe\x3d\xd8", b"gr\xf6\xdfe"] {
            assert_eq!(decode(bytes), None);
        }
    }
}
