//! Joins parts that were compressed separately into one gzip member (RFC 1952).
//!
//! A part is a sequence of deflate blocks that ends on a byte, has no final block and refers to nothing before it. Such parts can follow each other in
//! any order. The checksum of the whole is computed from those of the parts, in about a microsecond for each.

use bytes::Bytes;
use flate2::{Compress, Compression, Crc, Decompress, FlushCompress, FlushDecompress};

/// Deflate, no flags, no time, unknown system.
const HEADER: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 255];

/// An empty stored block that is marked as the last (RFC 1951, section 3.2.4).
const FINAL_BLOCK: [u8; 5] = [1, 0, 0, 0xff, 0xff];

const EMPTY_BLOCK: [u8; 5] = [0, 0, 0, 0xff, 0xff];

/// Room for the blocks' own bytes, beyond what the data needs.
const BLOCK_OVERHEAD: usize = 64;

pub struct Part {
    deflated: Bytes,
    /// Of the bytes before compression.
    crc: Crc,
}

impl Part {
    pub fn new(plain: &[u8], level: Compression) -> Self {
        let (mut compressor, mut out) = (Compress::new(level, false), Vec::new());
        // The flush is complete once it leaves room.
        while out.len() == out.capacity() || compressor.total_in() < plain.len() as u64 {
            let rest = &plain[compressor.total_in() as usize..];
            out.reserve(rest.len() + BLOCK_OVERHEAD);
            compressor.compress_vec(rest, &mut out, FlushCompress::Sync).expect("deflate accepts any input");
        }
        let mut crc = Crc::new();
        crc.update(plain);
        // Shrinking the buffer may not free its spare capacity.
        Self { deflated: Bytes::copy_from_slice(&out), crc }
    }

    /// The bytes before compression.
    pub fn inflate(&self) -> Vec<u8> {
        let mut plain = Vec::with_capacity(self.crc.amount() as usize + BLOCK_OVERHEAD);
        Decompress::new(false).decompress_vec(&self.deflated, &mut plain, FlushDecompress::Sync).expect("a part is valid deflate");
        plain
    }

    pub fn deflated_len(&self) -> usize {
        self.deflated.len()
    }

    /// Whether it holds no data.
    pub fn is_empty(&self) -> bool {
        self.crc.amount() == 0
    }
}

/// A whole member that consists of `parts`.
pub fn join<'a>(parts: impl IntoIterator<Item = &'a Part>) -> Bytes {
    let mut member = Member::default();
    let mut pieces = vec![member.begin(&[])];
    pieces.extend(parts.into_iter().map(|part| member.append(part)));
    pieces.push(member.finish(&[]));
    pieces.concat().into()
}

/// A member that is being sent. Each method returns its next bytes.
#[derive(Default)]
pub struct Member(Crc);

impl Member {
    /// `head` is short, and is not compressed.
    pub fn begin(&mut self, head: &[u8]) -> Bytes {
        let mut out = HEADER.to_vec();
        self.store(&mut out, head);
        out.into()
    }

    pub fn append(&mut self, part: &Part) -> Bytes {
        self.0.combine(&part.crc);
        part.deflated.clone()
    }

    /// `plain` is short, and is not compressed. An empty block follows it, because Go's reader returns data only at such a block.
    pub fn append_stored(&mut self, plain: &[u8]) -> Bytes {
        let mut out = Vec::with_capacity(plain.len() + 2 * EMPTY_BLOCK.len());
        self.store(&mut out, plain);
        out.extend_from_slice(&EMPTY_BLOCK);
        out.into()
    }

    /// `tail` is short, and is not compressed.
    pub fn finish(mut self, tail: &[u8]) -> Bytes {
        let mut out = Vec::new();
        self.store(&mut out, tail);
        out.extend_from_slice(&FINAL_BLOCK);
        out.extend_from_slice(&self.0.sum().to_le_bytes());
        out.extend_from_slice(&self.0.amount().to_le_bytes());
        out.into()
    }

    fn store(&mut self, out: &mut Vec<u8>, plain: &[u8]) {
        self.0.update(plain);
        for block in plain.chunks(usize::from(u16::MAX)) {
            let len = block.len() as u16;
            out.push(0);
            out.extend_from_slice(&len.to_le_bytes());
            out.extend_from_slice(&(!len).to_le_bytes());
            out.extend_from_slice(block);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn parts_of_any_content_and_level_join_in_any_order() {
        let mut random = StdRng::seed_from_u64(1);
        // The high bytes have the longest codes at level 1, so those parts grow.
        let shapes = [(0, 0), (1, 0), (700, 0), (70_000, 0), (70_000, 144), (200_000, 254)];
        let plain = shapes.map(|(len, lowest)| (0..len).map(|_| random.random_range(lowest..=u8::MAX)).collect::<Vec<u8>>());
        let parts: Vec<_> = plain.iter().flat_map(|plain| [1, 2].map(|level| (plain, Part::new(plain, Compression::new(level))))).collect();
        assert!(parts.iter().all(|(plain, part)| part.inflate() == **plain));
        for edge in &plain {
            let mut member = Member::default();
            let (mut sent, mut expected) = (member.begin(edge).to_vec(), edge.clone());
            for _ in 0..20 {
                let (plain, part) = &parts[random.random_range(0..parts.len())];
                sent.extend_from_slice(&member.append(part));
                expected.extend_from_slice(plain);
            }
            sent.extend_from_slice(&member.finish(edge));
            expected.extend_from_slice(edge);
            let (mut decoder, mut read) = (flate2::bufread::GzDecoder::new(&sent[..]), Vec::new());
            decoder.read_to_end(&mut read).unwrap();
            assert!(read == expected && decoder.into_inner().is_empty());
        }
    }
}
