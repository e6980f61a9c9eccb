//! The probe names what a store lacks, and blames no feature for an outage.

use std::time::Duration;

use wheelhouse_archive::Feature;

use crate::odd::{OddStore, open};

fn failing(operations: &'static [&str], status: u16) -> OddStore {
    let store = OddStore::new();
    store.fail(move |operation, _| operations.contains(&operation).then_some(status));
    store
}

#[tokio::test(start_paused = true)]
async fn each_lack_is_named() {
    for (store, lacking) in [
        (OddStore { ignores_conditions: true, ..OddStore::new() }, &[Feature::ConditionalCreate][..]),
        (OddStore { is_versioned: true, ..OddStore::new() }, &[Feature::Erasure]),
        (failing(&["list"], 403), &[Feature::Listing]),
        (failing(&["range"], 501), &[Feature::Ranges]),
        (failing(&["delete"], 405), &[Feature::Deletion]),
        (failing(&["replace", "delete"], 403), &[Feature::Replacement, Feature::Deletion]),
    ] {
        assert_eq!(open(store).1.probe().await.unwrap(), lacking);
    }
}

#[tokio::test(start_paused = true)]
async fn store_that_lists_late_lacks_nothing_and_keeps_no_probe() {
    let (store, bucket) = open(OddStore::new());
    store.inner.faults.lock().listing_lag = Duration::from_secs(3);
    assert_eq!(bucket.probe().await.unwrap(), []);
    assert_eq!(store.inner.names("probe"), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn throttling_or_read_only_credentials_fail_the_probe() {
    for store in [failing(&["replace"], 503), failing(&["delete"], 429), failing(&["list"], 500), failing(&["put"], 403)] {
        assert!(open(store).1.probe().await.is_err());
    }
}
