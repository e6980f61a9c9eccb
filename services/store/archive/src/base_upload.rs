//! Uploads a whole state in parts. A second attempt sends only the parts that the first did not finish.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::Instant;
use wheelhouse_base::{Point, Timestamp};
use wheelhouse_mvcc::{KeyValue, Snapshot};

use crate::archive::part_starts;
use crate::codec::{self, Index};
use crate::names::{Base, Name, RunId};
use crate::{Archive, ArchiveError};

/// Parts of one state that are uploaded at once.
const PARTS_AT_ONCE: usize = 3;

/// An unfinished upload keeps an old state in memory, so it is given up after this time without progress.
const RESUMED_WITHIN: Duration = Duration::from_secs(3600);

pub(crate) struct BaseUpload {
    base: Base,
    state: Snapshot,
    /// The numbers of the parts that the bucket has acknowledged.
    finished: BTreeSet<usize>,
    advanced_at: Option<Instant>,
}

impl BaseUpload {
    pub(crate) fn new(run: RunId, state: Snapshot, time: Timestamp) -> Self {
        Self { base: Base { run, at: Point { revision: state.revision(), time } }, state, finished: BTreeSet::new(), advanced_at: None }
    }

    pub(crate) fn is_worth_resuming(&self) -> bool {
        self.advanced_at.is_some_and(|at| at.elapsed() < RESUMED_WITHIN)
    }

    /// Cancel-safe, and may be called again after an error.
    pub(crate) async fn send(&mut self, archive: &Archive) -> Result<(), ArchiveError> {
        self.forget_lost_parts(archive).await?;
        let (base, state) = (self.base, &self.state);
        let first_keys = archive.compute(|| part_starts(state)).await;
        let mut missing = (0..first_keys.len()).filter(|number| !self.finished.contains(number)).collect::<Vec<_>>().into_iter();
        let (mut sending, mut result) = (FuturesUnordered::new(), Ok(()));
        loop {
            // After a failure, the parts that are under way still finish.
            while result.is_ok()
                && sending.len() < PARTS_AT_ONCE
                && let Some(number) = missing.next()
            {
                let records = state.range(&first_keys[number], first_keys.get(number + 1).map(|key| &key[..])).cloned().collect();
                sending.push(send_part(archive, base, number, records));
            }
            match sending.next().await {
                Some(Ok(number)) => {
                    self.finished.insert(number);
                    self.advanced_at = Some(Instant::now());
                }
                Some(Err(error)) => result = result.and(Err(error)),
                None => break,
            }
        }
        result?;
        let index = Index { digest: archive.digest(state).await, first_keys };
        archive.put(Name::Index(base), &codec::encode_index(&index)).await
    }

    /// The bucket may have been emptied since the last attempt.
    async fn forget_lost_parts(&mut self, archive: &Archive) -> Result<(), ArchiveError> {
        if self.finished.is_empty() {
            return Ok(());
        }
        let path = |number| archive.path(Name::Part(self.base, number));
        let first = path(0);
        let (folder, _) = first.rsplit_once('/').expect("a base's parts have a folder");
        let listed: BTreeSet<String> = archive.bucket.objects.list(folder).await?.into_iter().map(|object| object.name).collect();
        self.finished.retain(|number| listed.contains(&path(*number)));
        Ok(())
    }
}

async fn send_part(archive: &Archive, base: Base, number: usize, records: Vec<Arc<KeyValue>>) -> Result<usize, ArchiveError> {
    let _staged = archive.bucket.uplink.stage(records.iter().map(|record| record.key.len() + record.value.len()).sum()).await;
    let mut body = Vec::new();
    archive.compute(|| records.iter().for_each(|record| codec::push_record(&mut body, record))).await;
    archive.put(Name::Part(base, number), &body).await.map(|()| number)
}
