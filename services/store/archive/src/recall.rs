//! Reads a past state: the parts of a base, then the segments after it. A damaged piece is left out, and another route is tried.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use futures::{Stream, StreamExt, stream};
use tokio::time::{Instant, sleep};
use wheelhouse_base::{Backoff, Moment, Point, Revision};
use wheelhouse_mvcc::codec::Header;
use wheelhouse_mvcc::{KeyRange, KeyValue, RECORD_OVERHEAD, Snapshot, State};
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_runtime::budget::{Account, Charge};

use crate::bucket::AT_ONCE;
use crate::catalog::{Route, includes};
use crate::codec::{self, Digest};
use crate::names::{Base, Name};
use crate::{Archive, ArchiveError, Catalog};

/// The archive does not keep leases. A hosted cluster uses them only to expire Events, after an hour.
const LEASE_SECONDS: i64 = 3600;

const RETRY: Backoff = Backoff { first: Duration::from_millis(250), max: Duration::from_secs(5) };

/// How long a failed download is retried. Giving up discards the pieces that were read before it.
const RETRY_FOR: Duration = Duration::from_secs(60);

/// Which records to read, and who pays for their memory.
#[derive(Default)]
pub struct Selection<'a> {
    /// Prefixes of keys. Without any, all records are read and checked against the state's digest.
    pub prefixes: &'a [Bytes],
    /// Records that have not changed since share their bytes with this state.
    pub present: Option<&'a Snapshot>,
    pub account: Option<&'a Account>,
}

pub struct Recalled {
    /// The last change that the state includes.
    pub point: Point,
    pub state: Snapshot,
    pub charge: Option<Charge>,
    /// It is the archive's last state. The cluster may have changed since.
    pub is_last: bool,
}

impl Archive {
    /// The state at `moment`. A time after the last archived change gives the state after that change.
    pub fn recall<'a>(&'a self, moment: Moment, selection: &'a Selection<'_>) -> BoxFuture<'a, Result<Recalled, ArchiveError>> {
        Box::pin(async move {
            let mut catalog = self.catalog().await?;
            let pinned = catalog.pin(moment);
            let (mut excluded, mut damage) = (Vec::new(), None);
            while let Some(route) = catalog.route(pinned) {
                let error = match self.replay(&route, pinned, selection).await {
                    Ok(recalled) => {
                        return Ok(Recalled { is_last: catalog.end().is_some_and(|end| end.revision == recalled.point.revision), ..recalled });
                    }
                    Err(error) => error,
                };
                let Some(piece) = self.damaged_piece(&error) else { return Err(error) };
                tracing::warn!(cluster = %self.cluster, %error, "skipping a piece of the archive");
                excluded.push(piece);
                damage = Some(error.to_string());
                // A missing segment may have been merged into one that the listing did not have yet.
                catalog = self.catalog().await?.without(&excluded);
            }
            Err(ArchiveError::Unreachable { moment, damage, spans: catalog.spans() })
        })
    }

    /// Whether the bucket has every piece that leads to `revision`. Reads only the index of a base.
    pub fn holds<'a>(&'a self, catalog: &'a Catalog, revision: Revision) -> BoxFuture<'a, Result<bool, ArchiveError>> {
        Box::pin(async move {
            let Some(route) = catalog.route(Moment::Revision(revision)) else { return Ok(false) };
            match self.get(Name::Index(route.base), codec::decode_index).await {
                Ok(index) => Ok(catalog.parts.iter().filter(|(base, ..)| *base == route.base).count() >= index.first_keys.len()),
                Err(ArchiveError::Damaged { .. }) => Ok(false),
                Err(error) => Err(error),
            }
        })
    }

    /// Reads a base back and checks its digest, without keeping its records.
    pub(crate) async fn verify(&self, base: Base) -> Result<(), ArchiveError> {
        let index = self.get(Name::Index(base), codec::decode_index).await?;
        let mut digest = Digest::default();
        for number in 0..index.first_keys.len() {
            let add = |body| codec::decode_part(body).map(|records| records.iter().for_each(|record| digest.add(record)));
            self.get(Name::Part(base, number), add).await?;
        }
        if digest == index.digest { Ok(()) } else { Err(self.mismatch(Name::Index(base))) }
    }

    async fn replay(&self, route: &Route, moment: Moment, selection: &Selection<'_>) -> Result<Recalled, ArchiveError> {
        let mut records = Records::new(selection);
        let index = self.get(Name::Index(route.base), codec::decode_index).await?;
        let wanted = (0..index.first_keys.len()).filter(|number| records.overlaps(&index.first_keys[*number], index.first_keys.get(number + 1)));
        let mut parts = self.downloads(wanted.map(|number| Name::Part(route.base, number)).collect());
        while let Some((name, object)) = parts.next().await {
            let apply = |body| Some(codec::decode_part(body)?.into_iter().try_for_each(|record| records.apply(record)));
            self.open(name, &object?, apply).await??;
        }

        let (mut point, mut digest, mut last_piece) = (route.base.at, index.digest, Name::Index(route.base));
        let mut segments = self.downloads(route.segments.iter().copied().map(Name::Segment).collect());
        while let Some((name, object)) = segments.next().await {
            let apply = |body| {
                // Overlapping segments repeat revisions. One that is after the moment ends the replay, because the next one does not continue it.
                Some(codec::decode_segment(body)?.into_iter().try_for_each(|entry| {
                    if entry.point.revision != point.revision + 1 || !includes(moment, entry.point) {
                        return Ok(());
                    }
                    (point, digest, last_piece) = (entry.point, entry.digest, name);
                    entry.records.into_iter().try_for_each(|record| records.apply(record))
                }))
            };
            self.open(name, &object?, apply).await??;
        }

        let (state, charge) = self.compute(|| records.finish(point)).await;
        let state = state.ok_or_else(|| self.mismatch(last_piece))?;
        if selection.prefixes.is_empty() && self.digest(&state).await != digest {
            return Err(self.mismatch(last_piece));
        }
        Ok(Recalled { point, state, charge, is_last: false })
    }

    pub(crate) fn downloads(&self, names: Vec<Name>) -> impl Stream<Item = (Name, Result<Bytes, ArchiveError>)> + Send + Unpin {
        stream::iter(names).map(move |name| async move { (name, self.download_with_retries(name).await) }).buffered(AT_ONCE).boxed()
    }

    async fn download_with_retries(&self, name: Name) -> Result<Bytes, ArchiveError> {
        let (mut failing_since, mut pause) = (None, RETRY.first);
        loop {
            match self.download(name).await {
                Err(error @ ArchiveError::Bucket(_))
                    if !error.is_refusal() && failing_since.get_or_insert_with(Instant::now).elapsed() < RETRY_FOR => {}
                result => return result,
            }
            sleep(pause).await;
            pause = RETRY.after(pause);
        }
    }

    fn mismatch(&self, name: Name) -> ArchiveError {
        ArchiveError::damaged(&self.path(name), "does not match the state's digest")
    }
}

/// The selected records so far.
struct Records<'a> {
    selection: &'a Selection<'a>,
    ranges: Vec<KeyRange>,
    /// With the bytes that each was charged.
    live: BTreeMap<Bytes, (KeyValue, usize)>,
    bytes: usize,
    /// Covers the most that `bytes` has been.
    charge: Option<Charge>,
    charged: usize,
}

impl<'a> Records<'a> {
    fn new(selection: &'a Selection<'a>) -> Self {
        let ranges = selection.prefixes.iter().cloned().map(KeyRange::prefix).collect();
        Self { selection, ranges, live: BTreeMap::new(), bytes: 0, charge: selection.account.map(|account| account.charge(0)), charged: 0 }
    }

    /// Whether a selected key can lie in `first..next`.
    fn overlaps(&self, first: &Bytes, next: Option<&Bytes>) -> bool {
        let starts_within = |range: &KeyRange| *first <= range.start && next.is_none_or(|next| range.start < *next);
        self.ranges.is_empty() || self.ranges.iter().any(|range| range.contains(first) || starts_within(range))
    }

    fn apply(&mut self, record: KeyValue) -> Result<(), ArchiveError> {
        if !self.ranges.is_empty() && !self.ranges.iter().any(|range| range.contains(&record.key)) {
            return Ok(());
        }
        self.bytes -= self.live.remove(&record.key).map_or(0, |(_, bytes)| bytes);
        if record.version == 0 {
            return Ok(());
        }
        let (record, own_bytes) = match self.selection.present.and_then(|present| present.get(&record.key)) {
            Some(same) if same.value == record.value => (KeyValue { key: same.key.clone(), value: same.value.clone(), ..record }, 0),
            _ => {
                let bytes = record.key.len() + record.value.len();
                (record, bytes)
            }
        };
        let bytes = own_bytes + RECORD_OVERHEAD as usize;
        self.bytes += bytes;
        if let Some(charge) = self.charge.as_mut().filter(|_| self.bytes > self.charged) {
            charge.try_grow(self.bytes - self.charged).map_err(|exhausted| ArchiveError::TooLarge { limit: exhausted.limit })?;
            self.charged = self.bytes;
        }
        self.live.insert(record.key.clone(), (record, bytes));
        Ok(())
    }

    /// The state is `None` if the records do not fit the revision.
    fn finish(self, point: Point) -> (Option<Snapshot>, Option<Charge>) {
        let leases: BTreeSet<i64> = self.live.values().map(|(record, _)| record.lease).filter(|lease| *lease != 0).collect();
        let header = Header {
            revision: point.revision,
            compacted: point.revision,
            lease_clock: leases.len() as u64,
            leases: leases.into_iter().zip(1..).map(|(id, renewals)| (id, LEASE_SECONDS, renewals)).collect(),
        };
        let state = State::restore(&header, self.live.into_values().map(|(record, _)| record), []);
        (state.ok().map(|state| state.snapshot()), self.charge)
    }
}
