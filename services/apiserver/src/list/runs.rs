//! A repeated list for a client that accepts gzip, joined from runs of items that were compressed for earlier lists.
//!
//! ```text
//! records:  a b c | d e f g | h i | ...       a hash of the key ends a run, so a write alters one run and rarely its neighbours
//! sent:     head, run, run (changed: encode and compress), run, ..., tail
//! ```
//!
//! An unchanged run needs neither encoding, compression nor a copy. It is reused only if its resource, encoding, keys and revisions are the same,
//! byte for byte. A changed definition gives its resource a new index. Tables hold ages and a webhook's conversions may change, so neither has runs.
//!
//! Like any list, this one is written as the client reads, so runs that do not fit the cache are compressed again each time.

use std::hash::BuildHasher;
use std::sync::Arc;

use bytes::Bytes;
use flate2::Compression;
use rustc_hash::FxBuildHasher;
use wheelhouse_mvcc::KeyValue;
use wheelhouse_runtime::budget::Account;

use super::cursor::Position;
use super::protobuf::{self, Items};
use super::{ListCache, Page, Selected, json};
use crate::compress::MIN_BYTES;
use crate::compress::gzip::{Member, Part};
use crate::conversion;
use crate::encode::Form;
use crate::request::Answer;
use crate::request::media::{Encoding, View};
use crate::server::ApiServer;

/// One key in this many ends a run. The first item of a run compresses badly, and a write costs the compression of a whole run.
const KEYS_PER_RUN: u64 = 64;

/// A run of fewer stored bytes continues, because setting up a compressor takes as long as compressing this much.
const MIN_RUN_BYTES: usize = 16 * 1024;

/// A run ends at this many stored bytes, which take about a millisecond to compress.
const MAX_RUN_BYTES: usize = 256 * 1024;

/// For a run that is likely to be sent many times: the fastest level that fits its Huffman codes to the data.
const LASTING_LEVEL: Compression = Compression::new(2);

/// Selected records that are collected at a time: about a millisecond of work, if most records match.
const PICKED_PER_STEP: usize = 1024;

/// Compressed items.
pub struct Run {
    /// Everything that the items were made from.
    identity: Box<[u8]>,
    part: Part,
}

impl Run {
    pub fn bytes(&self) -> usize {
        self.identity.len() + self.part.deflated_len()
    }
}

/// Whether a page could be sent in runs. Selectors are not evaluated, so it may still turn out too small.
pub fn suit(form: &Form, page: &Page) -> bool {
    form.media.view == View::Object
        && form.media.encoding != Encoding::Yaml
        && !conversion::is_needed(&form.resource)
        && page.selected.may_reach(MIN_BYTES)
}

/// What stands around the items of a list, before compression.
pub struct Frame([Vec<u8>; 2]);

/// `None` if the page is too small to be compressed. Afterwards the page has no selector left to evaluate.
pub async fn frame(server: &ApiServer, form: &Form, page: &mut Page) -> Answer<Option<Frame>> {
    server.storage.list_cache.yield_to(server.transit());
    if page.selected.is_filtered() {
        page.selected = pick(server, &page.selected).await;
        if !page.selected.may_reach(MIN_BYTES) {
            return Ok(None);
        }
    }
    if form.media.encoding == Encoding::Protobuf {
        let len = protobuf::items_len(server, form, page).await;
        return (len >= MIN_BYTES).then(|| form.protobuf_list_frame(page.revision, &page.tail, len).map(Frame)).transpose();
    }
    let (mut head, mut tail) = (Vec::new(), Vec::new());
    form.push_list_head(&mut head, page.revision, &page.tail);
    json::close(form, &mut tail, true);
    Ok(Some(Frame([head, tail])))
}

async fn pick(server: &ApiServer, selected: &Selected) -> Selected {
    let (mut position, mut picked) = (Position::default(), Vec::new());
    let mut step = || {
        selected.walk(&mut position, |record| {
            picked.push(Arc::clone(record));
            picked.len().is_multiple_of(PICKED_PER_STEP)
        })
    };
    // Most selections take one step, which is not worth a slot.
    let mut is_done = step();
    while !is_done {
        is_done = server.cpu().compute("list", &mut step).await;
    }
    Selected::Picked(picked)
}

/// The list as one gzip member.
pub fn pieces(server: &ApiServer, form: Form, page: Page, Frame([head, tail]): Frame) -> impl Iterator<Item = Bytes> + Send + use<> {
    let mut runs = Runs {
        protobuf: (form.media.encoding == Encoding::Protobuf).then(|| Items::uncached(server, form.clone())),
        form,
        cache: Arc::clone(&server.storage.list_cache),
        account: server.transit().clone(),
        selected: page.selected,
        position: Position::default(),
        has_items: false,
    };
    let mut member = Member::default();
    let head = member.begin(&head);
    let mut member = Some(member);
    std::iter::once(head).chain(std::iter::from_fn(move || {
        let open = member.as_mut()?;
        match runs.next() {
            Some(run) => Some(open.append(&run.part)),
            None => Some(member.take()?.finish(&tail)),
        }
    }))
}

/// Cuts a page into runs, and finds or makes each.
struct Runs {
    form: Form,
    /// `None` for JSON.
    protobuf: Option<Items>,
    cache: Arc<ListCache>,
    account: Account,
    selected: Selected,
    position: Position,
    has_items: bool,
}

impl Runs {
    fn next(&mut self) -> Option<Arc<Run>> {
        let (mut records, mut bytes) = (Vec::new(), 0);
        self.selected.walk(&mut self.position, |record| {
            records.push(Arc::clone(record));
            bytes += record.value.len();
            ends_run(&record.key, bytes)
        });
        let (first, last) = (records.first()?, records.last()?);
        // In JSON, all runs but the first begin with a comma.
        let form = [self.form.resource.index as u64, self.form.media.encoding as u64, u64::from(self.has_items)];
        // Revisions are left out, so that a changed run replaces its predecessor.
        let slot = self.cache.slot((form, &first.key, &last.key, records.len()));
        let identity = identity(form, &records);
        let run = match self.cache.run(slot) {
            Some(run) if *run.identity == *identity => run,
            outdated => {
                let mut plain = Vec::with_capacity(bytes + bytes / 8);
                self.encode(&mut plain, &records);
                // A run that has changed is likely to change again.
                let will_last = outdated.is_none() && self.cache.has_room(plain.len(), &self.account);
                let part = Part::new(&plain, if will_last { LASTING_LEVEL } else { Compression::fast() });
                let run = Arc::new(Run { identity: identity.into(), part });
                self.cache.offer_run(slot, &run, &self.account);
                run
            }
        };
        self.has_items |= !run.part.is_empty();
        Some(run)
    }

    fn encode(&self, out: &mut Vec<u8>, records: &[Arc<KeyValue>]) {
        let mut has_items = self.has_items;
        for record in records {
            match &self.protobuf {
                Some(items) => _ = items.push(out, record),
                None => json::push_item(&self.form, out, record, &mut has_items),
            }
        }
    }
}

/// `bytes` are those of the run up to and with the record of this key.
fn ends_run(key: &[u8], bytes: usize) -> bool {
    bytes >= MAX_RUN_BYTES || (bytes >= MIN_RUN_BYTES && FxBuildHasher.hash_one(key).is_multiple_of(KEYS_PER_RUN))
}

fn identity(form: [u64; 3], records: &[Arc<KeyValue>]) -> Vec<u8> {
    let mut out = Vec::with_capacity(size_of_val(&form) + records.iter().map(|record| size_of::<[u64; 2]>() + record.key.len()).sum::<usize>());
    out.extend_from_slice(form.map(u64::to_le_bytes).as_flattened());
    for record in records {
        out.extend_from_slice([record.mod_revision, record.key.len() as u64].map(u64::to_le_bytes).as_flattened());
        out.extend_from_slice(&record.key);
    }
    out
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// The runs of objects of 2 KB with these numbers.
    fn runs(numbers: impl Iterator<Item = usize>) -> BTreeSet<Vec<usize>> {
        let (mut runs, mut run) = (BTreeSet::new(), Vec::new());
        for number in numbers {
            run.push(number);
            if ends_run(format!("/registry/core/pods/default/web-{number:05}").as_bytes(), 2000 * run.len()) {
                runs.insert(std::mem::take(&mut run));
            }
        }
        runs.insert(run);
        runs
    }

    #[test]
    fn removing_an_object_alters_few_runs() {
        let before = runs(0..3000);
        assert!((25..100).contains(&before.len()), "{}", before.len());
        let altered = |removed| runs((0..3000).filter(|number| *number != removed)).difference(&before).count();
        let altered: usize = (0..3000).step_by(100).map(altered).sum();
        assert!(altered < 3 * 30, "{altered}");
    }
}
