//! The store leases that expire objects with a time to live.
//!
//! A lease per object would double the writes. Objects written within a minute share one, so they live up to a minute longer.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::{Command, Outcome, Refusal};

use crate::request::Answer;
use crate::storage::Storage;

const SHARED_FOR: Duration = Duration::from_secs(60);

/// The newest lease for each time to live, and when it was granted.
#[derive(Default)]
pub struct TtlLeases(Mutex<BTreeMap<Duration, (i64, Instant)>>);

impl TtlLeases {
    /// The lease for an object that is written now.
    pub async fn current(&self, storage: &Storage, ttl: Duration) -> Answer<i64> {
        let mut current = self.0.lock().await;
        if let Some((id, since)) = current.get(&ttl).copied()
            && since.elapsed() < SHARED_FOR
            // A restore may have revoked it. A follower may also not have applied its grant yet.
            && (storage.local().lease(id).is_some() || storage.linearizable().await?.lease(id).is_some())
        {
            return Ok(id);
        }
        storage.any()?;
        let id = rand::random_range(1..=i64::MAX);
        let ttl_secs = i64::try_from((ttl + SHARED_FOR).as_secs()).unwrap_or(i64::MAX);
        match storage.store().commit(Command::LeaseGrant { id, ttl_secs }).await {
            Ok(Outcome::LeaseGranted) | Ok(Outcome::Failed(Refusal::LeaseExists(_))) => {}
            Ok(_) => return Err(Status::internal_error("the store granted no lease").into()),
            Err(error) => return Err(Status::service_unavailable(error.to_string()).into()),
        }
        current.insert(ttl, (id, Instant::now()));
        Ok(id)
    }
}
