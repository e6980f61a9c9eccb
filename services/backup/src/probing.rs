//! Probes the service's bucket when a host starts, and names what it lacks in the log and in a gauge.

use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::sleep;
use wheelhouse_archive::{ArchiveError, Feature};
use wheelhouse_base::Backoff;
use wheelhouse_runtime::{Metrics, Stop};

use crate::Backups;

/// An operator can change a bucket's locks and versioning at any time.
const INTERVAL: Duration = Duration::from_secs(86_400);

const RETRY: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(300) };

impl Backups {
    /// Probes now and daily, until it is stopped. The gauge `wheelhouse_archive_bucket_lacks` appears with the first result.
    pub fn probe_bucket(&self, metrics: Metrics, mut stop: Stop) -> BoxFuture<'static, ()> {
        let backups = self.clone();
        Box::pin(async move {
            stop.or(backups.keep_probing(&metrics)).await;
        })
    }

    pub(crate) async fn keep_probing(&self, metrics: &Metrics) {
        let mut pause = RETRY.first;
        loop {
            match self.probe_once(metrics).await {
                Ok(()) => {
                    pause = RETRY.first;
                    sleep(INTERVAL).await;
                }
                Err(error) => {
                    // The archivers report a bucket that is away, so only a lasting failure is logged.
                    if pause == RETRY.max {
                        tracing::warn!(error = error.detailed(), "failed to probe the archive's bucket; retrying");
                    }
                    sleep(pause).await;
                    pause = RETRY.after(pause);
                }
            }
        }
    }

    async fn probe_once(&self, metrics: &Metrics) -> Result<(), ArchiveError> {
        // Another service's bucket is not written to.
        self.bucket.claim(&self.service).await?;
        let lacking = self.bucket.probe().await?;
        let known = std::mem::replace(&mut *self.lacking.lock(), lacking.clone());
        for feature in Feature::ALL {
            let help = "1 if the service's bucket lacks a feature that backups or audit logs need.";
            metrics.gauge("wheelhouse_archive_bucket_lacks", help, &[("feature", feature.name())]).set(f64::from(lacking.contains(feature)));
        }
        for feature in lacking.iter().filter(|feature| !known.contains(feature)) {
            tracing::warn!(feature = feature.name(), "{}", feature.warning());
        }
        Ok(())
    }
}
