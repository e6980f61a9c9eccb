//! Finds the place in the archive at which a leader continues.

use wheelhouse_base::{Point, Timestamp};
use wheelhouse_mvcc::Snapshot;

use super::{Archiver, BaseState, Cursor, RunProgress};
use crate::catalog::Run;
use crate::codec::{self, Digest};
use crate::names::{Base, Name, RunId};
use crate::{ArchiveError, Catalog};

impl Archiver {
    /// Fails if a later group of the cluster has written to the archive.
    pub(super) async fn fenced_catalog(&self) -> Result<Catalog, ArchiveError> {
        let catalog = self.timed.catalog().await?;
        let is_superseded = catalog.founding() > self.parts.founded;
        self.is_superseded.send_replace(is_superseded);
        if is_superseded { Err(ArchiveError::Superseded) } else { Ok(catalog) }
    }

    /// Continues the newest run if `state` continues it, or else opens a new one. `state` may be replaced with a newer one.
    pub(super) async fn attach(&self, catalog: &Catalog, state: &mut Snapshot) -> Result<Cursor, ArchiveError> {
        if let Some(cursor) = self.resume(catalog, state).await? {
            return Ok(cursor);
        }
        // The archive may be ahead only because this replica was deposed. After a barrier, it is not.
        // A state that is ahead needs none, which matters to the last upload of a deleted cluster, whose quorum is gone.
        if catalog.runs.last().is_some_and(|run| run.end().revision > state.revision()) {
            *state = self.parts.store.barrier().await.map_err(|_| ArchiveError::NoQuorum)?;
            if let Some(cursor) = self.resume(catalog, state).await? {
                return Ok(cursor);
            }
        }
        self.close_previous_run(catalog).await?;
        let run = RunId { founded: self.parts.founded, random: rand::random() };
        let known = Point { revision: state.revision(), time: self.parts.timeline.time_of(state.revision()) };
        let cursor = Cursor { run, revision: state.revision(), digest: self.timed.digest(state).await, known };
        tracing::info!(cluster = %self.timed.cluster, revision = cursor.revision, "starting a new run of the archive");
        let since = self.behind_since().unwrap_or_else(|| self.parts.timeline.now());
        self.begin(RunProgress { id: run, base: BaseState::MissingSince(since), log_bytes: 0 });
        Ok(cursor)
    }

    /// The changes after `end` are lost, but its state lasted until the first of them.
    pub(super) async fn close_overtaken_run(&self, end: Cursor) -> Result<(), ArchiveError> {
        let first_lost = self.parts.timeline.committed(end.revision + 1).earliest;
        if first_lost <= end.known.time {
            return Ok(());
        }
        let at = Point { revision: end.revision, time: Timestamp::from_micros(first_lost.as_micros() - 1) };
        self.timed.put(Name::Idle(Base { run: end.run, at }), &[]).await
    }

    /// A group that was rebuilt from a run's last state continues that state, so it covers the time in between.
    async fn close_previous_run(&self, catalog: &Catalog) -> Result<(), ArchiveError> {
        let previous = catalog.runs.iter().rfind(|run| !run.bases.is_empty()).filter(|run| run.id.founded < self.parts.founded);
        match previous.zip(self.parts.rebuilt_from) {
            Some((run, at)) if run.end().revision == at.revision => self.timed.put(Name::Idle(Base { run: run.id, at }), &[]).await,
            _ => Ok(()),
        }
    }

    async fn resume(&self, catalog: &Catalog, state: &Snapshot) -> Result<Option<Cursor>, ArchiveError> {
        let Some(run) = catalog.runs.last().filter(|run| run.id.founded == self.parts.founded) else { return Ok(None) };
        let end = run.end();
        let Ok(then) = self.timed.compute(|| state.at(end.revision)).await else { return Ok(None) };
        let digest = match self.digest_at_end(run, end).await {
            Err(ArchiveError::Damaged { .. }) => return Ok(None),
            digest => digest?,
        };
        if digest != self.timed.digest(&then).await {
            return Ok(None);
        }
        let is_whole = run.spans().last().is_some_and(|span| span.to.revision == end.revision) && self.timed.holds(catalog, end.revision).await?;
        let base = run.bases.last().filter(|_| is_whole);
        let log_bytes = base.map_or(0, |base| run.chain(base.at.revision).iter().map(|(_, bytes)| bytes).sum());
        let base = base.map_or(BaseState::MissingSince(end.time), |base| BaseState::WrittenAt(base.at.time));
        self.begin(RunProgress { id: run.id, base, log_bytes });
        Ok(Some(Cursor { run: run.id, revision: end.revision, digest, known: end }))
    }

    async fn digest_at_end(&self, run: &Run, end: Point) -> Result<Digest, ArchiveError> {
        let archive = &self.timed;
        match run.segments.iter().find(|(segment, _)| segment.last == end) {
            Some((segment, _)) => archive.get(Name::Segment(*segment), |body| Some(codec::decode_segment(body)?.pop()?.digest)).await,
            None => archive.get(Name::Index(Base { run: run.id, at: end }), |body| Some(codec::decode_index(body)?.digest)).await,
        }
    }

    fn begin(&self, run: RunProgress) {
        self.progress.lock().run = Some(run);
        if run.base.missing_since().is_some() {
            self.uploaded.notify_one();
        }
    }
}
