//! Turns records and events into compressed frames of slim objects.

use std::sync::Arc;

use bytes::Bytes;
use serde_json::json;
use wheelhouse_base::Revision;
use wheelhouse_client::feed::{self, FRAME_BYTES, Fields, INITIAL_EVENTS_END};
use wheelhouse_mvcc::{Event, EventKind, KeyRange, KeyValue, Snapshot};
use wheelhouse_objects::resource::Resource;
use wheelhouse_objects::{repair, stored};
use wheelhouse_runtime::budget::{Account, Exhausted};
use wheelhouse_runtime::cpu::{CpuShare, HEAVY_BYTES};

use super::log::Batch;

/// Stored bytes that are read in one CPU slot, so that other work of the cluster gets its turn.
const STEP_BYTES: usize = 4 << 20;

/// One batch or snapshot may take this part of the cluster's transit budget.
const BUDGET_DIVISOR: usize = 4;

/// What precedes a stored value in its object.
const ITEM_HEADER: &[u8] = br#"{"metadata":{"#;

pub enum Refusal {
    /// The history is gone, or a restore replaced the objects.
    Expired,
    TooLarge,
    Exhausted(Exhausted),
}

#[derive(Clone)]
pub struct Encoder {
    pub resource: Arc<Resource>,
    pub fields: &'static Fields,
    pub cpu: CpuShare,
    pub account: Account,
}

impl Encoder {
    pub fn range(&self) -> KeyRange {
        KeyRange::prefix(self.resource.key_prefix(""))
    }

    /// The resource's events in `(after, through]`.
    pub fn events(&self, state: &Snapshot, after: Revision, through: Revision) -> Result<Vec<Event>, Refusal> {
        let range = self.range();
        let history = state.history_of(after, |key| range.contains(key)).map_err(|_| Refusal::Expired)?;
        let history = history.take_while(|batch| batch.revision <= through);
        Ok(history.flat_map(|batch| &batch.events).filter(|event| range.contains(&event.kv.key)).cloned().collect())
    }

    /// All objects of `state`. It is refused if the budget has no room.
    pub async fn snapshot(&self, state: &Snapshot) -> Result<Batch, Refusal> {
        let records: Vec<_> = self.cpu.compute("feed", || state.records(&self.range()).collect()).await;
        let add = |frames: &mut Frames<'_>, record: &&Arc<KeyValue>| match self.slim(record) {
            Some(slim) => frames.push("ADDED", record.mod_revision, &slim),
            None => Ok(()),
        };
        self.encode(&records, |record| record.value.len(), add, true).await?.finish(0, state.revision())
    }

    /// The last state of each key whose slim object any of `events` changed.
    pub async fn changes(&self, mut events: Vec<Event>) -> Result<Frames<'_>, Refusal> {
        // The sort is stable, so the events of a key stay in order.
        events.sort_by(|one, other| one.kv.key.cmp(&other.kv.key));
        let by_key: Vec<&[Event]> = events.chunk_by(|one, other| one.kv.key == other.kv.key).collect();
        let size = |events: &&[Event]| events.iter().flat_map(|event| event.prev.iter().chain([&event.kv])).map(|record| record.value.len()).sum();
        self.encode(&by_key, size, |frames, events| self.add_change(frames, events), false).await
    }

    /// A frame with only the bookmark that ends the initial events.
    pub fn initial_end(&self, revision: Revision) -> Bytes {
        let mut line = Vec::new();
        self.push_line(&mut line, "BOOKMARK", revision, &stored::encode(&json!({"metadata": {"annotations": {INITIAL_EVENTS_END: "true"}}})));
        feed::frame(&line).into()
    }

    /// Calls `add` for each item, in CPU slots if the items are large.
    async fn encode<T: Sync>(
        &self,
        mut items: &[T],
        size: impl Fn(&T) -> usize,
        add: impl Fn(&mut Frames<'_>, &T) -> Result<(), Refusal>,
        is_refusable: bool,
    ) -> Result<Frames<'_>, Refusal> {
        let mut frames = Frames { encoder: self, is_refusable, lines: Vec::new(), frames: Vec::new(), bytes: 0, events: 0 };
        while !items.is_empty() {
            let (mut count, mut bytes) = (0, 0);
            while count < items.len() && bytes < STEP_BYTES {
                bytes += size(&items[count]);
                count += 1;
            }
            let (step, rest) = items.split_at(count);
            let mut work = || {
                step.iter().try_for_each(|item| add(&mut frames, item))?;
                // The last frame is compressed outside of a slot, so it must be small.
                if rest.is_empty() && frames.lines.len() >= HEAVY_BYTES { frames.flush() } else { Ok(()) }
            };
            if bytes < HEAVY_BYTES { work() } else { self.cpu.compute("feed", work).await }?;
            items = rest;
        }
        Ok(frames)
    }

    /// `events` are those of one key, oldest first.
    fn add_change(&self, frames: &mut Frames<'_>, events: &[Event]) -> Result<(), Refusal> {
        let Some(last) = events.last() else { return Ok(()) };
        let revision = last.kv.mod_revision;
        if last.kind != EventKind::Put {
            return last.prev.as_ref().and_then(|prev| self.slim(prev)).map_or(Ok(()), |slim| frames.push("DELETED", revision, &slim));
        }
        let Some(slim) = self.slim(&last.kv) else { return Ok(()) };
        if events.iter().all(|event| event.prev.as_ref().and_then(|prev| self.slim(prev)).is_some_and(|before| before == slim)) {
            return Ok(());
        }
        frames.push(if events[0].prev.is_some() { "MODIFIED" } else { "ADDED" }, revision, &slim)
    }

    /// The slim object in the stored form. Damaged fields are dropped, as for any client.
    fn slim(&self, record: &KeyValue) -> Option<Bytes> {
        let project = |value: &[u8]| Some(Bytes::from(self.fields.slim(&[ITEM_HEADER, value].concat()).ok()?).slice(ITEM_HEADER.len()..));
        let repaired = |value: &Bytes| Some(repair::readable(&self.resource, value).ok()?.value);
        let slim = project(&record.value).or_else(|| project(&repaired(&record.value)?)).and_then(|slim| repaired(&slim));
        if slim.is_none() {
            tracing::error!(key = %String::from_utf8_lossy(&record.key), "failed to encode a stored object for a feed");
        }
        slim
    }

    fn push_line(&self, out: &mut Vec<u8>, kind: &str, revision: Revision, value: &[u8]) {
        for part in [r#"{"type":""#, kind, r#"","object":"#] {
            out.extend_from_slice(part.as_bytes());
        }
        stored::push_object(out, &self.resource.api_version, &self.resource.group_kind.kind, revision, value);
        out.extend_from_slice(b"}\n");
    }
}

/// A batch that lacks its bookmark.
pub struct Frames<'a> {
    encoder: &'a Encoder,
    /// Changes are charged even beyond the budget: to refuse them would only make every node ask for a snapshot.
    is_refusable: bool,
    lines: Vec<u8>,
    frames: Vec<Bytes>,
    bytes: usize,
    events: u64,
}

impl Frames<'_> {
    pub fn has_events(&self) -> bool {
        self.events > 0
    }

    pub fn finish(mut self, after: Revision, through: Revision) -> Result<Batch, Refusal> {
        self.encoder.push_line(&mut self.lines, "BOOKMARK", through, b"}}");
        self.flush()?;
        Ok(Batch { after, through, frames: self.frames, events: self.events })
    }

    fn push(&mut self, kind: &str, revision: Revision, value: &[u8]) -> Result<(), Refusal> {
        if self.lines.len() >= FRAME_BYTES {
            self.flush()?;
        }
        self.encoder.push_line(&mut self.lines, kind, revision, value);
        self.events += 1;
        Ok(())
    }

    fn flush(&mut self) -> Result<(), Refusal> {
        let (frame, account) = (feed::frame(&self.lines), &self.encoder.account);
        self.lines.clear();
        self.bytes += frame.len();
        if self.bytes > account.limit() / BUDGET_DIVISOR {
            return Err(Refusal::TooLarge);
        }
        let charge = if self.is_refusable { account.try_charge(frame.len()).map_err(Refusal::Exhausted)? } else { account.charge(frame.len()) };
        self.frames.push(charge.hold(frame));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_kinds::registry::{Profile, Registry};
    use wheelhouse_objects::resource::Catalogue;
    use wheelhouse_schema::Minor;
    use wheelhouse_schema::sample::Sampler;

    use super::*;

    /// A feed keeps the resource that it began with. If this fails, feeds must follow a switch as watches do.
    #[test]
    fn every_minor_has_the_kinds_and_fields_of_feeds() {
        let catalogues: Vec<Catalogue> = Minor::all().map(|minor| Catalogue::new(Registry::of(Profile::Tenant, minor))).collect();
        let mut intact = 0;
        for resource in catalogues.iter().flat_map(Catalogue::stored_kinds) {
            let info = resource.info();
            let Some(fields) = Fields::of(info.group, info.version, info.plural) else { continue };
            for seed in 0..20 {
                let value = stored::encode(&Sampler::new(seed).value(&resource.stored_schema));
                let Ok(slim) = fields.slim(&[ITEM_HEADER, &value[..]].concat()) else { continue };
                let passes = |resource: &Resource| repair::check(resource, &slim[ITEM_HEADER.len()..]).is_ok();
                intact += usize::from(passes(resource));
                for other in &catalogues {
                    assert_eq!(passes(other.stored(info.group, info.plural).unwrap()), passes(resource), "{} in {}", info.plural, other.minor());
                }
            }
        }
        assert!(intact > 100, "{intact} samples are intact");
    }
}
