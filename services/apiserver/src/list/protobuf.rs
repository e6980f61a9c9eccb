//! A list in protobuf, written as the client reads.
//!
//! The envelope begins with the length of all items, so a first pass finds that length before anything is sent:
//!
//! ```text
//! first pass:  encode and keep pieces ...  | add up sizes ...
//! sending:     the kept pieces ...         | encode piece by piece ...
//! ```
//!
//! The pass stops keeping pieces when the cluster's memory budget is half used, or when it reaches records whose sizes an earlier list left in
//! [`Verified`](wheelhouse_objects::repair::Verified). A repeated list therefore holds only a few pieces at a time. It copies its items from
//! the [`ListCache`] as far as they fit there.

use std::sync::Arc;

use bytes::Bytes;
use wheelhouse_mvcc::KeyValue;
use wheelhouse_objects::repair::RecordId;
use wheelhouse_runtime::budget::Account;
use wheelhouse_schema::protobuf::{Message, put_list_item};

use super::cursor::{PIECE_BYTES, Position, encode_or_skip, new_piece, trimmed};
use super::{ListCache, Page};
use crate::encode::{Form, Item};
use crate::request::Answer;
use crate::request::media::View;
use crate::server::ApiServer;

/// Steps of the first pass in one CPU slot: up to 10 ms of work, if no record can be transcoded.
const STEPS_PER_SLOT: usize = 16;

/// Looking up a record's size takes about as long as encoding this many bytes.
const LOOKUP_BYTES: usize = 64;

/// Also returns whether the pieces still hold the page.
pub async fn pieces(server: &ApiServer, form: Form, page: Page) -> Answer<(impl Iterator<Item = Bytes> + Send + use<>, bool)> {
    server.storage.list_cache.yield_to(server.transit());
    let items = Items { cache: Some(Arc::clone(&server.storage.list_cache)), ..Items::uncached(server, form) };
    let FirstPass { len, kept, rest, .. } = FirstPass::run(server, &items, &page, true).await;

    let [head, tail] = items.form.protobuf_list_frame(page.revision, &page.tail, len)?.map(Bytes::from);
    // Without a rest to encode, the page is dropped here and does not pin its snapshot.
    let mut rest = rest.map(|position| (page, position));
    let holds_page = rest.is_some();
    let rest = std::iter::from_fn(move || {
        let (page, mut position) = rest.take()?;
        let mut piece = new_piece();
        let is_last = page.selected.fill(&mut position, &mut piece, |out, record| _ = items.push(out, record));
        rest = (!is_last).then_some((page, position));
        Some(trimmed(piece).into())
    });
    Ok((std::iter::once(head).chain(kept).chain(rest).chain([tail]), holds_page))
}

/// The length of a page's items, without keeping any.
pub async fn items_len(server: &ApiServer, form: &Form, page: &Page) -> usize {
    let items = Items::uncached(server, form.clone());
    FirstPass::run(server, &items, page, false).await.len
}

/// Finds the length of a list's items.
struct FirstPass<'a> {
    items: &'a Items,
    page: &'a Page,
    position: Position,
    /// Of the items before `position`.
    len: usize,
    kept: Vec<Bytes>,
    /// Where the kept pieces end; `None` while the pass still keeps them.
    rest: Option<Position>,
}

impl<'a> FirstPass<'a> {
    async fn run(server: &ApiServer, items: &'a Items, page: &'a Page, keeps_pieces: bool) -> Self {
        let rest = (!keeps_pieces).then(Position::default);
        let mut pass = Self { items, page, position: Position::default(), len: 0, kept: Vec::new(), rest };
        // Most lists fit one piece, and a page of known sizes takes a second step. Neither is worth a slot.
        let mut is_done = pass.step() || pass.step();
        while !is_done {
            is_done = server.cpu().compute("list", || (0..STEPS_PER_SLOT).any(|_| pass.step())).await;
        }
        pass
    }

    /// Does about one piece's worth of work. Returns true when no record is left.
    fn step(&mut self) -> bool {
        if self.rest.is_some() { self.measure() } else { self.encode_and_keep() }
    }

    fn encode_and_keep(&mut self) -> bool {
        let (items, page, account) = (self.items, self.page, &self.items.account);
        let start = self.position.clone();
        let (mut piece, mut records, mut known) = (new_piece(), 0, 0);
        let is_last = page.selected.fill(&mut self.position, &mut piece, |out, record| {
            records += 1;
            known += usize::from(items.push(out, record));
        });
        self.len += piece.len();
        if account.used() + piece.len() > account.limit() / 2 {
            self.rest = Some(start);
            return is_last;
        }
        let piece = trimmed(piece);
        self.kept.push(account.charge(piece.capacity()).hold(piece));
        // A selector would be evaluated in both passes.
        if !is_last && known > records / 2 && !page.selected.is_filtered() {
            self.rest = Some(self.position.clone());
        }
        is_last
    }

    fn measure(&mut self) -> bool {
        let (items, mut work) = (self.items, 0);
        self.page.selected.walk(&mut self.position, |record| {
            let known = items.known_len(record);
            self.len += known.unwrap_or_else(|| items.len(record));
            work += if known.is_some() { LOOKUP_BYTES } else { record.value.len() };
            work >= PIECE_BYTES
        })
    }
}

/// Encodes the records of one list.
pub struct Items {
    form: Form,
    cache: Option<Arc<ListCache>>,
    account: Account,
}

impl Items {
    /// For a list that caches whole runs instead.
    pub fn uncached(server: &ApiServer, form: Form) -> Self {
        Self { form, cache: None, account: server.transit().clone() }
    }

    /// Appends a record as an item. Returns whether its size was known.
    pub fn push(&self, out: &mut Vec<u8>, record: &KeyValue) -> bool {
        if let Some(id) = self.id(record) {
            if self.cache.as_ref().is_some_and(|cache| cache.copy_to(id, out)) {
                return true;
            }
            let start = out.len();
            if self.transcode(record, |message| message.put_list_item(out)).is_some() {
                let was_listed = self.form.verified.note_transcoded(id, out.len() - start);
                if was_listed && let Some(cache) = &self.cache {
                    cache.offer(id, &out[start..], &self.account);
                }
                return was_listed;
            }
        }
        self.push_verified(out, record);
        false
    }

    /// Like [`Items::len`], if an earlier list has found it.
    fn known_len(&self, record: &KeyValue) -> Option<usize> {
        self.form.verified.protobuf_len(self.id(record)?)
    }

    /// The number of bytes that [`Items::push`] appends.
    fn len(&self, record: &KeyValue) -> usize {
        if let Some(id) = self.id(record)
            && let Some(len) = self.transcode(record, |message| message.list_item_len())
        {
            self.form.verified.note_transcoded(id, len);
            return len;
        }
        let mut item = Vec::new();
        self.push_verified(&mut item, record);
        item.len()
    }

    /// `None` in a list of metadata. Sizes and cached items are those of whole objects.
    fn id(&self, record: &KeyValue) -> Option<RecordId> {
        (self.form.media.view == View::Object).then(|| self.form.verified.id(&self.form.resource, record))
    }

    /// The transcoder accepts a whole object only if it is intact, so the record needs no check first.
    fn transcode<T>(&self, record: &KeyValue, write: impl FnOnce(&Message<'_>) -> T) -> Option<T> {
        self.form.transcode(Item { revision: record.mod_revision, value: &record.value }, write)
    }

    fn push_verified(&self, out: &mut Vec<u8>, record: &KeyValue) {
        if let Some(item) = encode_or_skip(&self.form, record, |item| self.form.protobuf_item(item)) {
            put_list_item(out, &item);
        }
    }
}
