//! The bytes of bbolt's pages. Numbers are little-endian, as bbolt writes them on amd64 and arm64.
//!
//! ```text
//! page     id u64, flags u16, count u16, overflow u32, `count` elements, their keys and values
//! leaf     flags u32, position u32, key size u32, value size u32
//! branch   position u32, key size u32, child u64
//! ```
//!
//! A position is the distance from the element to its key. A node that is larger than a page continues in `overflow` pages without headers.

use bytes::{BufMut, Bytes};
use wheelhouse_base::fnv;

pub const PAGE_BYTES: usize = 4096;
pub(super) const HEADER_BYTES: usize = 16;
pub(super) const ELEMENT_BYTES: usize = 16;
/// A bucket's value: its root page and its sequence number.
pub(super) const BUCKET_BYTES: usize = 16;

pub(super) type PageId = u64;

const FREELIST_PAGE: PageId = 2;
pub(super) const FIRST_TREE_PAGE: PageId = 3;

pub(super) const MAGIC: u32 = 0xED0C_DAED;
pub(super) const VERSION: u32 = 2;

/// The flags of a page.
#[derive(Clone, Copy)]
pub(super) enum Kind {
    Branch = 0x01,
    Leaf = 0x02,
    Meta = 0x04,
    Freelist = 0x10,
}

pub(super) struct Element {
    pub(super) key: Bytes,
    pub(super) payload: Payload,
}

pub(super) enum Payload {
    Value(Bytes),
    /// The size of a value, in the first pass.
    Planned(usize),
    /// The root of a bucket, in a leaf.
    Bucket(PageId),
    /// A subtree whose first key is the element's, in a branch.
    Child(PageId),
}

impl Element {
    /// What it adds to its node.
    pub(super) fn bytes(&self) -> usize {
        ELEMENT_BYTES + self.key.len() + self.value_bytes()
    }

    pub(super) fn value_bytes(&self) -> usize {
        match &self.payload {
            Payload::Value(value) => value.len(),
            Payload::Planned(bytes) => *bytes,
            Payload::Bucket(_) => BUCKET_BYTES,
            Payload::Child(_) => 0,
        }
    }
}

/// Both meta pages and an empty freelist.
pub(super) fn preamble(root: PageId, pages: u64) -> Vec<u8> {
    let mut out = Vec::new();
    // bbolt keeps the meta of transaction n in page n % 2, and uses the newer one.
    for transaction in [0, 1] {
        put_header(&mut out, transaction, Kind::Meta, 0, 1);
        let start = out.len();
        let no_flags = 0;
        for field in [MAGIC, VERSION, narrow(PAGE_BYTES), no_flags] {
            out.put_u32_le(field);
        }
        put_bucket(&mut out, root);
        for field in [FREELIST_PAGE, pages, transaction] {
            out.put_u64_le(field);
        }
        let checksum = fnv::hash64(out[start..].iter().copied());
        out.put_u64_le(checksum);
        pad(&mut out);
    }
    put_header(&mut out, FREELIST_PAGE, Kind::Freelist, 0, 1);
    pad(&mut out);
    out
}

/// How many pages a node takes.
pub(super) fn span(elements: &[Element]) -> usize {
    (HEADER_BYTES + elements.iter().map(Element::bytes).sum::<usize>()).div_ceil(PAGE_BYTES)
}

/// Appends a node to whole pages.
pub(super) fn put_node(out: &mut Vec<u8>, id: PageId, kind: Kind, elements: &[Element]) {
    let pages = span(elements);
    out.reserve(pages * PAGE_BYTES);
    put_header(out, id, kind, elements.len(), pages);
    let mut position = elements.len() * ELEMENT_BYTES;
    for element in elements {
        if let Payload::Child(child) = element.payload {
            out.put_u32_le(narrow(position));
            out.put_u32_le(narrow(element.key.len()));
            out.put_u64_le(child);
        } else {
            out.put_u32_le(u32::from(matches!(element.payload, Payload::Bucket(_))));
            out.put_u32_le(narrow(position));
            out.put_u32_le(narrow(element.key.len()));
            out.put_u32_le(narrow(element.value_bytes()));
        }
        position = position + element.key.len() + element.value_bytes() - ELEMENT_BYTES;
    }
    for element in elements {
        out.put_slice(&element.key);
        match &element.payload {
            Payload::Value(value) => out.put_slice(value),
            Payload::Bucket(root) => put_bucket(out, *root),
            Payload::Planned(_) | Payload::Child(_) => {}
        }
    }
    pad(out);
}

fn put_header(out: &mut Vec<u8>, id: PageId, kind: Kind, count: usize, pages: usize) {
    out.put_u64_le(id);
    out.put_u16_le(kind as u16);
    out.put_u16_le(u16::try_from(count).expect("a node is split long before it has 65,536 elements"));
    out.put_u32_le(narrow(pages - 1));
}

fn put_bucket(out: &mut Vec<u8>, root: PageId) {
    let sequence = 0;
    out.put_u64_le(root);
    out.put_u64_le(sequence);
}

fn pad(out: &mut Vec<u8>) {
    out.resize(out.len().next_multiple_of(PAGE_BYTES), 0);
}

fn narrow(size: usize) -> u32 {
    u32::try_from(size).expect("the limits on keys and values keep a node below 4 GiB")
}
