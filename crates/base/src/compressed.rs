//! Bytes that stay in memory for long and are rarely read.

use std::io::Read;

use flate2::Compression;
use flate2::bufread::{DeflateDecoder, DeflateEncoder};

/// Higher levels take longer, and gain little on JSON.
const LEVEL: Compression = Compression::new(4);

/// Deflated bytes. The encoding never leaves the process.
#[derive(Debug, Default)]
pub struct Compressed {
    deflated: Box<[u8]>,
    plain_len: usize,
}

impl Compressed {
    pub fn new(plain: &[u8]) -> Self {
        let mut deflated = Vec::new();
        DeflateEncoder::new(plain, LEVEL).read_to_end(&mut deflated).expect("reading from memory does not fail");
        // Copied, because shrinking a buffer may not free its spare capacity.
        Self { deflated: deflated.as_slice().into(), plain_len: plain.len() }
    }

    /// The bytes that it takes in memory.
    pub fn size(&self) -> usize {
        self.deflated.len()
    }

    /// A new copy of the original bytes.
    pub fn inflate(&self) -> Vec<u8> {
        let mut plain = vec![0; self.plain_len];
        DeflateDecoder::new(&*self.deflated).read_exact(&mut plain).expect("this process compressed it");
        plain
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inflating_returns_the_original() {
        for plain in [Vec::new(), b"x".to_vec(), b"description ".repeat(10_000)] {
            assert_eq!(Compressed::new(&plain).inflate(), plain);
        }
        assert!(Compressed::new(&b"description ".repeat(10_000)).size() < 1000);
        assert!(Compressed::default().inflate().is_empty());
    }
}
