//! Notices that a bucket was emptied, with one request for all of a host's clusters.
//!
//! The bucket has an object with random content. A host that finds it missing writes another, so every host sees either no object or a new one.

use std::time::Duration;

use tokio::sync::{Mutex, watch};
use tokio::time::Instant;

use crate::bucket::ROOT;
use crate::envelope::fingerprint;
use crate::{ArchiveError, Bucket};

const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// A bucket counts as silent when polls have gone unanswered for this long.
const SILENT_AFTER: Duration = Duration::from_secs(15);

#[derive(Default)]
pub(crate) struct Canary {
    /// The fingerprint of the content. The watcher that holds the lock polls for all.
    seen: Mutex<Option<[u8; 8]>>,
    replaced: watch::Sender<()>,
    /// The start of the first poll since the last successful one.
    unanswered_since: parking_lot::Mutex<Option<Instant>>,
}

/// See [`Bucket::watch`].
pub struct BucketWatch {
    bucket: Bucket,
    replaced: watch::Receiver<()>,
}

impl Bucket {
    pub fn watch(&self) -> BucketWatch {
        BucketWatch { bucket: self.clone(), replaced: self.canary.replaced.subscribe() }
    }

    /// Tells a hanging bucket from a slow upload. False unless something watches the bucket.
    pub(crate) fn is_silent(&self) -> bool {
        self.canary.unanswered_since.lock().is_some_and(|since| since.elapsed() >= SILENT_AFTER)
    }

    /// Never returns.
    pub(crate) async fn poll_canary(&self) {
        let mut seen = self.canary.seen.lock().await;
        loop {
            self.canary.unanswered_since.lock().get_or_insert_with(Instant::now);
            // Uploads report a bucket that is away.
            if let Ok(true) = self.is_canary_replaced(&mut seen).await {
                self.canary.replaced.send_replace(());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    async fn is_canary_replaced(&self, seen: &mut Option<[u8; 8]>) -> Result<bool, ArchiveError> {
        // The name sorts last, so a deletion that follows the listing reaches it last.
        let name = format!("{ROOT}/watch/canary");
        let content = self.objects.get(&name).await?;
        *self.canary.unanswered_since.lock() = None;
        if let Some(content) = content {
            let found = fingerprint(&[&content]);
            return Ok(seen.replace(found).is_some_and(|before| before != found));
        }
        let content = format!("{:032x}\n", rand::random::<u128>());
        let written = fingerprint(&[content.as_bytes()]);
        self.objects.put(&name, content.into()).await?;
        *seen = Some(written);
        Ok(true)
    }
}

impl BucketWatch {
    /// The number of this host's watches of the bucket, this one included.
    pub(crate) fn watchers(&self) -> usize {
        self.bucket.canary.replaced.receiver_count()
    }

    /// Makes [`Self::emptied`] return for all of them, because one has found a loss that the canary did not show.
    pub(crate) fn alert_all(&self) {
        self.bucket.canary.replaced.send_replace(());
    }

    /// Returns when the bucket may have lost its objects since the last call. Cancel-safe.
    pub async fn emptied(&mut self) {
        tokio::select! {
            biased;
            _ = self.replaced.changed() => {}
            () = self.bucket.poll_canary() => {}
        }
    }
}
