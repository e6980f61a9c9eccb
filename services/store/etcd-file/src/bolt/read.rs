//! Reads the buckets of a bbolt database. The file may come from anywhere, so every offset is checked and no page is visited twice.

use std::collections::BTreeSet;

use bytes::{Buf, Bytes};
use wheelhouse_base::fnv;

use super::page::{BUCKET_BYTES, ELEMENT_BYTES, HEADER_BYTES, Kind, MAGIC, PageId, VERSION};

/// The part of a meta page that its checksum covers.
const META_BYTES: usize = 56;
/// bbolt uses the page size of the machine that created the file.
const PAGE_SIZES: [usize; 5] = [4096, 8192, 16_384, 32_768, 65_536];
const BUCKET_FLAG: u32 = 1;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum DatabaseError {
    #[error("the file is not an etcd snapshot")]
    Foreign,
    #[error("the file is truncated: it has {found} bytes, and its header says at least {expected}")]
    Truncated { found: usize, expected: u64 },
    #[error("the file is damaged at page {0}")]
    Damaged(PageId),
}

/// The newest committed state of a database.
pub struct Database {
    file: Bytes,
    page_bytes: usize,
    root: PageId,
}

struct Meta {
    page_bytes: usize,
    root: PageId,
    pages: u64,
    transaction: u64,
}

/// An element of a leaf.
struct Entry {
    is_bucket: bool,
    key: Bytes,
    value: Bytes,
}

enum Node {
    Branch(Vec<PageId>),
    Leaf(Vec<Entry>),
}

impl Database {
    pub fn open(file: Bytes) -> Result<Self, DatabaseError> {
        // A crash may have torn one meta page. bbolt then uses the other.
        let second = PAGE_SIZES.into_iter().find_map(|size| Meta::parse(file.get(size..)?).filter(|meta| meta.page_bytes == size));
        let newest = Meta::parse(&file).into_iter().chain(second).max_by_key(|meta| meta.transaction);
        let Meta { page_bytes, root, pages, .. } = newest.ok_or(DatabaseError::Foreign)?;
        let expected = pages.saturating_mul(page_bytes as u64);
        if expected > file.len() as u64 {
            return Err(DatabaseError::Truncated { found: file.len(), expected });
        }
        Ok(Self { file, page_bytes, root })
    }

    /// The keys and values of a top-level bucket, in order. They share the file's memory.
    pub fn bucket(&self, name: &str) -> Result<Option<Vec<(Bytes, Bytes)>>, DatabaseError> {
        let Some(bucket) = self.tree(self.root)?.into_iter().find(|entry| entry.is_bucket && entry.key == name) else { return Ok(None) };
        let root = bucket.value.get(..BUCKET_BYTES).ok_or(DatabaseError::Damaged(self.root))?.get_u64_le();
        // A small bucket has no pages: its leaf follows its header.
        let entries = match root {
            0 => match Node::parse(&bucket.value.slice(BUCKET_BYTES..)) {
                Some(Node::Leaf(entries)) => entries,
                _ => return Err(DatabaseError::Damaged(self.root)),
            },
            _ => self.tree(root)?,
        };
        if entries.iter().any(|entry| entry.is_bucket) || !entries.is_sorted_by(|a, b| a.key < b.key) {
            return Err(DatabaseError::Damaged(root));
        }
        Ok(Some(entries.into_iter().map(|entry| (entry.key, entry.value)).collect()))
    }

    fn tree(&self, root: PageId) -> Result<Vec<Entry>, DatabaseError> {
        let mut entries = Vec::new();
        let mut visited = BTreeSet::new();
        let mut pending = vec![root];
        while let Some(id) = pending.pop() {
            let page = self.page(id).filter(|_| visited.insert(id));
            match page.as_ref().and_then(Node::parse).ok_or(DatabaseError::Damaged(id))? {
                Node::Branch(children) => pending.extend(children.into_iter().rev()),
                Node::Leaf(leaf) => entries.extend(leaf),
            }
        }
        Ok(entries)
    }

    /// A page with its overflow.
    fn page(&self, id: PageId) -> Option<Bytes> {
        let start = usize::try_from(id).ok()?.checked_mul(self.page_bytes)?;
        let mut header = self.file.get(start..)?.get(..HEADER_BYTES)?;
        let own_id = header.get_u64_le();
        let _flags_and_count = header.get_u32_le();
        let bytes = (header.get_u32_le() as usize).checked_add(1)?.checked_mul(self.page_bytes)?;
        slice(&self.file, start, bytes).filter(|_| own_id == id)
    }
}

impl Meta {
    fn parse(page: &[u8]) -> Option<Self> {
        let (mut fields, mut rest) = page.get(HEADER_BYTES..)?.split_at_checked(META_BYTES)?;
        let is_intact = rest.try_get_u64_le().ok()? == fnv::hash64(fields.iter().copied());
        let [magic, version, page_bytes, _flags] = std::array::from_fn(|_| fields.get_u32_le());
        let [root, _sequence, _freelist, pages, transaction] = std::array::from_fn(|_| fields.get_u64_le());
        let page_bytes = page_bytes as usize;
        (is_intact && magic == MAGIC && version == VERSION && PAGE_SIZES.contains(&page_bytes)).then_some(Self {
            page_bytes,
            root,
            pages,
            transaction,
        })
    }
}

impl Node {
    fn parse(page: &Bytes) -> Option<Self> {
        let mut header = page.get(..HEADER_BYTES)?;
        let _id = header.get_u64_le();
        let kind = header.get_u16_le();
        let count = usize::from(header.get_u16_le());
        let elements = page.get(HEADER_BYTES..HEADER_BYTES + count * ELEMENT_BYTES)?.chunks_exact(ELEMENT_BYTES);
        if kind == Kind::Branch as u16 {
            return Some(Self::Branch(elements.map(|element| (&element[8..]).get_u64_le()).collect()));
        }
        let entry = |(index, mut element): (usize, &[u8])| {
            let flags = element.get_u32_le();
            let [position, key_bytes, value_bytes] = std::array::from_fn(|_| element.get_u32_le() as usize);
            let start = position.checked_add(HEADER_BYTES + index * ELEMENT_BYTES)?;
            let key = slice(page, start, key_bytes)?;
            Some(Entry { is_bucket: flags & BUCKET_FLAG != 0, key, value: slice(page, start + key_bytes, value_bytes)? })
        };
        elements.enumerate().map(entry).collect::<Option<_>>().filter(|_| kind == Kind::Leaf as u16).map(Self::Leaf)
    }
}

fn slice(bytes: &Bytes, start: usize, length: usize) -> Option<Bytes> {
    let end = start.checked_add(length).filter(|end| *end <= bytes.len())?;
    Some(bytes.slice(start..end))
}
