//! Checks that the bucket still has what was uploaded, uploads it again if not, and tidies the archive.

use std::time::Duration;

use tokio::time::{Instant, timeout_at};
use wheelhouse_base::Timestamp;

use super::{Archiver, BASE_INTERVAL, Log};
use crate::ArchiveError;

/// Between checks, and between merges while a cluster changes. Its archive then has at most 720 small segments.
const INTERVAL: Duration = Duration::from_secs(3600);

/// A cluster that does not change is checked in one of this many passes at least, which is about daily.
const MAX_IDLE_PASSES: usize = 32;

/// After a check that failed, or that ran while the bucket was perhaps still being emptied.
const RECHECK_AFTER: Duration = Duration::from_secs(30);

/// What the last pass of `Archive::tidy` saw.
#[derive(Default)]
struct LastPass {
    uploads: Option<u64>,
    expires_at: Option<Timestamp>,
}

/// Decides which passes check the bucket. A host's idle clusters take turns, so together they cost about as much as one that changes, until
/// each is down to a check a day.
#[derive(Default)]
struct Turns {
    uploads: Option<u64>,
    skipped: usize,
}

impl Turns {
    fn is_due(&mut self, uploads: u64, clusters: usize) -> bool {
        let period = clusters.clamp(1, MAX_IDLE_PASSES);
        if self.uploads.replace(uploads) != Some(uploads) {
            // Spreads the turns of clusters that become idle together.
            self.skipped = rand::random_range(0..period);
            return true;
        }
        self.skipped = if self.skipped + 1 >= period { 0 } else { self.skipped + 1 };
        self.skipped == 0
    }
}

impl Archiver {
    pub(super) async fn keep_up(&self) {
        // Spread out, because a host's leaderships all begin at once.
        let next_pass = || Instant::now() + crate::shortened(INTERVAL).mul_f64(rand::random_range(0.5..1.0));
        let (mut watch, mut last_pass) = (self.parts.archive.bucket.watch(), LastPass::default());
        let (mut pass_at, mut rechecks, mut turns) = (next_pass(), false, Turns::default());
        loop {
            let check_at = if rechecks { Instant::now() + RECHECK_AFTER } else { pass_at };
            let is_emptied = timeout_at(check_at, watch.emptied()).await.is_ok();
            let is_suspect = is_emptied || rechecks;
            // An upload that is under way may have lost its first parts, so it is checked when it has ended.
            rechecks = is_emptied || (rechecks && !self.has_backup());
            let is_due = is_suspect || turns.is_due(self.progress.lock().uploads, watch.watchers());
            match if is_due { self.is_intact().await } else { Ok(true) } {
                Ok(true) => {}
                Ok(false) => {
                    if !is_suspect {
                        watch.alert_all();
                    }
                    self.repair().await;
                }
                Err(ArchiveError::Superseded) => self.repair().await,
                Err(error) => {
                    tracing::debug!(cluster = %self.parts.archive.cluster, error = error.detailed(), "failed to check the archive; retrying");
                    rechecks = true;
                    continue;
                }
            }
            if Instant::now() >= pass_at {
                self.tidy(&mut last_pass).await;
                pass_at = next_pass();
            }
        }
    }

    /// Compares the bucket with what this leader has uploaded. It does not read the store, which may be unloaded.
    async fn is_intact(&self) -> Result<bool, ArchiveError> {
        let cursor = self.log.lock().await.cursor;
        let Some(cursor) = cursor.filter(|_| self.has_backup()) else { return Ok(true) };
        let (archive, catalog) = (&self.parts.archive, self.fenced_catalog().await?);
        let keys = archive.bucket.key_files(&archive.cluster, &self.parts.escrow.recipient).await?;
        Ok(keys.for_recipient > 0 && archive.holds(&catalog, cursor.revision).await?)
    }

    /// Starts as a new leader would: with the keys, and from whatever the bucket has.
    async fn repair(&self) {
        tracing::warn!(cluster = %self.parts.archive.cluster, "the bucket lacks the latest backup; uploading it again");
        {
            let mut log = self.log.lock().await;
            *log = Log::default();
            let mut progress = self.progress.lock();
            progress.run = None;
            progress.is_lost = true;
            progress.waiting_since.get_or_insert(self.parts.timeline.now());
        }
        while let Err(error) = self.flush().await {
            self.back_off(&error).await;
        }
    }

    /// Makes no request for a cluster that has not changed and has nothing left to expire.
    async fn tidy(&self, last: &mut LastPass) {
        let (now, uploads) = (self.parts.timeline.now(), self.progress.lock().uploads);
        if !self.has_backup() || (last.uploads == Some(uploads) && last.expires_at.is_none_or(|due| now < due)) {
            return;
        }
        match self.parts.archive.tidy(self.parts.retention, now).await {
            Ok(tidied) => {
                *last = LastPass { uploads: Some(uploads), expires_at: tidied.will_expire.then(|| now.plus(BASE_INTERVAL)) };
                if let Some(run) = self.progress.lock().run.as_mut().filter(|_| tidied.needs_base) {
                    run.base = super::BaseState::MissingSince(now);
                    self.uploaded.notify_one();
                }
            }
            Err(error) => tracing::warn!(cluster = %self.parts.archive.cluster, error = error.detailed(), "failed to tidy the archive; retrying"),
        }
    }
}
