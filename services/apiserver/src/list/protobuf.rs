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
//! [`Verified`](crate::repair::Verified). A repeated list therefore encodes each record once and holds only a few pieces at a time.

use bytes::Bytes;
use wheelhouse_mvcc::KeyValue;
use wheelhouse_runtime::budget::Account;
use wheelhouse_schema::protobuf::{Message, put_list_item};

use super::Page;
use super::cursor::{PIECE_BYTES, Position, encode_or_skip, new_piece, trimmed};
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
    let mut pass =
        FirstPass { form: &form, page: &page, account: server.transit(), position: Position::default(), len: 0, kept: Vec::new(), rest: None };
    // Most lists fit one piece, and a page of known sizes takes a second step. Neither is worth a slot.
    let mut is_done = pass.step() || pass.step();
    while !is_done {
        is_done = server.cpu().compute("list", || (0..STEPS_PER_SLOT).any(|_| pass.step())).await;
    }
    let FirstPass { len, kept, rest, .. } = pass;

    let [head, tail] = form.protobuf_list_frame(page.revision, &page.tail, len)?.map(Bytes::from);
    // Without a rest to encode, the page is dropped here and does not pin its snapshot.
    let mut rest = rest.map(|position| (page, position));
    let holds_page = rest.is_some();
    let rest = std::iter::from_fn(move || {
        let (page, mut position) = rest.take()?;
        let mut piece = new_piece();
        let is_last = page.selected.fill(&mut position, &mut piece, |out, record| _ = push_item(&form, out, record));
        rest = (!is_last).then_some((page, position));
        Some(trimmed(piece).into())
    });
    Ok((std::iter::once(head).chain(kept).chain(rest).chain([tail]), holds_page))
}

/// Finds the length of a list's items.
struct FirstPass<'a> {
    form: &'a Form,
    page: &'a Page,
    account: &'a Account,
    position: Position,
    /// Of the items before `position`.
    len: usize,
    kept: Vec<Bytes>,
    /// Where the kept pieces end; `None` while the pass still keeps them.
    rest: Option<Position>,
}

impl FirstPass<'_> {
    /// Does about one piece's worth of work. Returns true when no record is left.
    fn step(&mut self) -> bool {
        if self.rest.is_some() { self.measure() } else { self.encode_and_keep() }
    }

    fn encode_and_keep(&mut self) -> bool {
        let Self { form, page, account, .. } = *self;
        let start = self.position.clone();
        let (mut piece, mut records, mut known) = (new_piece(), 0, 0);
        let is_last = page.selected.fill(&mut self.position, &mut piece, |out, record| {
            let transcoded_len = push_item(form, out, record);
            records += 1;
            known += usize::from(transcoded_len.is_some_and(|len| form.verified.note_transcoded(&form.resource, record, len)));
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
        let (form, mut work) = (self.form, 0);
        self.page.selected.walk(&mut self.position, |record| {
            let known = form.verified.protobuf_len(&form.resource, record).filter(|_| form.media.view == View::Object);
            self.len += known.unwrap_or_else(|| item_len(form, record));
            work += if known.is_some() { LOOKUP_BYTES } else { record.value.len() };
            work >= PIECE_BYTES
        })
    }
}

/// Appends a record as an item. Returns its size if the whole record was transcoded.
fn push_item(form: &Form, out: &mut Vec<u8>, record: &KeyValue) -> Option<usize> {
    let len = transcode_whole(form, record, |message| {
        message.put_list_item(out);
        message.list_item_len()
    });
    if len.is_none() {
        push_verified_item(form, out, record);
    }
    len
}

/// The number of bytes that [`push_item`] appends.
fn item_len(form: &Form, record: &KeyValue) -> usize {
    if let Some(len) = transcode_whole(form, record, |message| message.list_item_len()) {
        form.verified.note_transcoded(&form.resource, record, len);
        return len;
    }
    let mut item = Vec::new();
    push_verified_item(form, &mut item, record);
    item.len()
}

/// The transcoder accepts only intact objects, so a record needs no check first. That does not hold for a view of its metadata.
fn transcode_whole<T>(form: &Form, record: &KeyValue, write: impl FnOnce(&Message<'_>) -> T) -> Option<T> {
    (form.media.view == View::Object).then(|| form.transcode(Item { revision: record.mod_revision, value: &record.value }, write))?
}

fn push_verified_item(form: &Form, out: &mut Vec<u8>, record: &KeyValue) {
    if let Some(item) = encode_or_skip(form, record, |item| form.protobuf_item(item)) {
        put_list_item(out, &item);
    }
}
