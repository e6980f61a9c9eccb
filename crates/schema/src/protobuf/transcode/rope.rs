//! A message as linked parts, so that reordering and nesting its fields moves no bytes.

use crate::protobuf::wire::{LENGTH, VARINT, put_varint, varint_len};
use crate::scan::Text;

/// A pod has about one part for this many bytes of JSON.
const JSON_BYTES_PER_PART: usize = 16;

/// A large object may be a few long strings, so no more parts are reserved than this.
const MAX_RESERVED_PARTS: usize = 512;

/// Owns the parts of one message.
pub struct Rope<'a> {
    parts: Vec<Part<'a>>,
    scratch: Vec<u8>,
}

/// A tag and a varint, then bytes. The varint is the field's value or its length.
struct Part<'a> {
    /// 0 for a part that has only bytes.
    tag: u32,
    next: u32,
    varint: u64,
    bytes: Text<'a>,
}

/// Consecutive fields. A chain can be joined or nested only once, because that links its last part.
#[derive(Clone, Copy)]
pub struct Chain {
    first: u32,
    last: u32,
    /// The encoded size. `first` and `last` mean nothing if it is 0.
    len: usize,
}

impl Chain {
    pub const EMPTY: Self = Self { first: 0, last: 0, len: 0 };

    pub fn len(self) -> usize {
        self.len
    }
}

impl<'a> Rope<'a> {
    pub fn for_json(len: usize) -> Self {
        Self { parts: Vec::with_capacity(MAX_RESERVED_PARTS.min(len / JSON_BYTES_PER_PART + 32)), scratch: Vec::new() }
    }

    /// The buffer that [`Text::Scratch`] refers to. Only append to it.
    #[inline]
    pub fn scratch(&mut self) -> &mut Vec<u8> {
        &mut self.scratch
    }

    #[inline]
    pub fn resolve(&self, text: Text<'a>) -> &[u8] {
        match text {
            Text::Borrowed(bytes) => bytes,
            Text::Scratch { start, end } => &self.scratch[start as usize..end as usize],
        }
    }

    /// A varint field.
    #[inline]
    pub fn number(&mut self, number: u32, value: i64) -> Chain {
        self.tagged(number << 3 | VARINT, value as u64, Text::Borrowed(b""))
    }

    /// A string or bytes field.
    #[inline]
    pub fn bytes(&mut self, number: u32, bytes: Text<'a>) -> Chain {
        self.tagged(number << 3 | LENGTH, bytes.len() as u64, bytes)
    }

    /// A message field.
    #[inline]
    pub fn nested(&mut self, number: u32, content: Chain) -> Chain {
        let header = self.tagged(number << 3 | LENGTH, content.len as u64, Text::Borrowed(b""));
        self.join(header, content)
    }

    /// Fields that are encoded already.
    #[inline]
    pub fn encoded(&mut self, fields: Text<'a>) -> Chain {
        match fields.len() {
            0 => Chain::EMPTY,
            len => self.push(Part { tag: 0, next: 0, varint: 0, bytes: fields }, len),
        }
    }

    #[inline]
    pub fn join(&mut self, front: Chain, back: Chain) -> Chain {
        match (front.len, back.len) {
            (0, _) => back,
            (_, 0) => front,
            _ => {
                self.parts[front.last as usize].next = back.first;
                Chain { first: front.first, last: back.last, len: front.len + back.len }
            }
        }
    }

    pub fn write(&self, chain: Chain, out: &mut Vec<u8>) {
        let end = out.len() + chain.len;
        let mut next = chain.first;
        while out.len() < end {
            let part = &self.parts[next as usize];
            if part.tag != 0 {
                put_varint(out, part.tag.into());
                put_varint(out, part.varint);
            }
            if part.bytes.len() > 0 {
                out.extend_from_slice(self.resolve(part.bytes));
            }
            next = part.next;
        }
    }

    #[inline]
    fn tagged(&mut self, tag: u32, varint: u64, bytes: Text<'a>) -> Chain {
        let len = varint_len(tag.into()) + varint_len(varint) + bytes.len();
        self.push(Part { tag, next: 0, varint, bytes }, len)
    }

    #[inline]
    fn push(&mut self, part: Part<'a>, len: usize) -> Chain {
        // An object of a few megabytes has far fewer than 2^32 parts.
        let index = self.parts.len() as u32;
        self.parts.push(part);
        Chain { first: index, last: index, len }
    }
}
