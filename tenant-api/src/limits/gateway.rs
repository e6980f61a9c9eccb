//! The limits of the Kubernetes API of accounts, which all requests of one process share.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::Buckets;
use super::permits::Permits;
use crate::problem::Problem;

/// Requests per second and burst, for each account. The burst covers a GitOps sync of a hundred objects.
const READ_RATE: (f64, f64) = (20.0, 300.0);
const WRITE_RATE: (f64, f64) = (5.0, 100.0);
/// Ten tools that watch both kinds.
const WATCHES_PER_ACCOUNT: usize = 20;
/// A tenth of the watches that one API server allows.
const WATCHES_PER_PROCESS: usize = 2000;

pub struct Gateway {
    pub reads: Buckets<String>,
    pub writes: Buckets<String>,
    account_watches: Permits,
    all_watches: Arc<Semaphore>,
}

impl Default for Gateway {
    fn default() -> Self {
        let [reads, writes] = [READ_RATE, WRITE_RATE].map(|(rate, burst)| Buckets::new(rate, burst));
        Self { reads, writes, account_watches: Permits::default(), all_watches: Arc::new(Semaphore::new(WATCHES_PER_PROCESS)) }
    }
}

impl Gateway {
    /// Counts one watch until the result is dropped.
    pub fn begin_watch(&self, account: &str) -> Result<[OwnedSemaphorePermit; 2], Problem> {
        let take = |permits: Arc<Semaphore>, detail: &str| permits.try_acquire_owned().map_err(|_| Problem::too_many(detail, 10));
        let at_limit = format!("watch limit reached for this account ({WATCHES_PER_ACCOUNT}); close other watches");
        let own = take(self.account_watches.limited_to(account, WATCHES_PER_ACCOUNT), &at_limit)?;
        Ok([own, take(Arc::clone(&self.all_watches), "the server has too many open watches; try again later")?])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_at_its_watch_limit_does_not_affect_others() {
        let gateway = Gateway::default();
        let mut held: Vec<_> = (0..WATCHES_PER_ACCOUNT).map(|_| gateway.begin_watch("a").unwrap()).collect();
        assert_eq!(gateway.begin_watch("a").err().unwrap().status, 429);
        assert!(gateway.begin_watch("b").is_ok());
        held.pop();
        assert!(gateway.begin_watch("a").is_ok());
        held.clear();
        assert_eq!(gateway.all_watches.available_permits(), WATCHES_PER_PROCESS);
    }

    #[test]
    fn a_process_at_its_watch_limit_refuses_every_account() {
        let gateway = Gateway::default();
        let _held = gateway.all_watches.try_acquire_many(WATCHES_PER_PROCESS as u32).unwrap();
        assert!(gateway.begin_watch("a").is_err_and(|problem| problem.detail.starts_with("the server has too many")));
    }
}
