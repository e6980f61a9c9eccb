//! Limits on how many requests of one account, or of one address, run at once.

use std::sync::Arc;

use axum::body::Bytes;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use wheelhouse_runtime::WeakTable;

/// A semaphore for each account that holds a permit or waits for one.
#[derive(Default)]
pub struct Permits(WeakTable<String, Semaphore>);

impl Permits {
    /// The account's semaphore. A new one has `limit` permits.
    pub fn limited_to(&self, account: &str, limit: usize) -> Arc<Semaphore> {
        self.0.share(account, Semaphore::new(limit))
    }
}

/// Keeps `permit` until the last byte of `body` is dropped, so that a client that does not read its responses cannot pile them up.
pub fn holding(body: Bytes, permit: OwnedSemaphorePermit) -> Bytes {
    struct Held {
        body: Bytes,
        _permit: OwnedSemaphorePermit,
    }
    impl AsRef<[u8]> for Held {
        fn as_ref(&self) -> &[u8] {
            &self.body
        }
    }
    Bytes::from_owner(Held { body, _permit: permit })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_counts_until_its_last_byte_is_sent() {
        let accounts = Permits::default();
        let permit = || accounts.limited_to("acme", 1).try_acquire_owned();
        let mut unsent = holding(Bytes::from_static(b"page"), permit().unwrap());
        assert_eq!(unsent.split_to(2), "pa");
        assert!(permit().is_err());
        drop(unsent);
        assert!(permit().is_ok());
    }
}
