//! The leader's part: it runs no controllers while strikes hold the cluster, and lifts the hold when the tenant has mended the cause.

use std::time::Duration;

use wheelhouse_base::{Clock, Revision, SystemClock};
use wheelhouse_mvcc::{Command, KeyRange, Txn};
use wheelhouse_objects::resource::ROOT;
use wheelhouse_store::{STRIKES, Store};

use super::strike::{self, Strike};

/// After the store has failed a watch or a write.
const RETRY: Duration = Duration::from_secs(1);

/// Without an object, any change lifts a hold. Operators in the cluster make changes all the time, so it lasts this long at least.
const MIN_HOLD_WITHOUT_OBJECT: Duration = Duration::from_secs(5 * 60);

/// Returns once the stored strikes do not hold the cluster, with the revision that showed it. `changed` is called when a hold begins or ends.
pub(crate) async fn until_released(store: &dyn Store, changed: impl Fn(Option<&Strike>)) -> Revision {
    loop {
        let (strikes, revision) = {
            let state = store.snapshot();
            (strike::stored(&state), state.revision())
        };
        let Some(last) = strike::holding(strikes.clone()) else { return revision };
        changed(Some(&last));
        let least = if last.object.is_none() { MIN_HOLD_WITHOUT_OBJECT.saturating_sub(SystemClock.now().since(last.at)) } else { Duration::ZERO };
        tokio::join!(until_mended(store, &last), tokio::time::sleep(least));
        // The last strike stays, so that a change which mends nothing costs one more host and not two.
        let txn = strikes.iter().filter(|strike| **strike != last).fold(Txn::default(), |txn, strike| txn.delete(strike.key()));
        match store.commit(Command::Txn { txn, fence: None }).await {
            Ok(_) => changed(None),
            Err(_) => tokio::time::sleep(RETRY).await,
        }
    }
}

/// Returns when strikes after `revision` hold the cluster. A single one leaves its controllers running.
pub(crate) async fn until_held(store: &dyn Store, mut revision: Revision) {
    loop {
        let change = async { store.watch(KeyRange::prefix(STRIKES), revision)?.next().await };
        if change.await.is_err() {
            tokio::time::sleep(RETRY).await;
        }
        let state = store.snapshot();
        if strike::holding(strike::stored(&state)).is_some() {
            return;
        }
        revision = state.revision();
    }
}

async fn until_mended(store: &dyn Store, strike: &Strike) {
    let range = strike.object.clone().map_or_else(|| KeyRange::prefix(ROOT), KeyRange::key);
    let mut seen = strike.revision;
    loop {
        if let Ok(mut watch) = store.watch(range.clone(), seen) {
            while let Ok(changes) = watch.next().await {
                if changes.events.iter().any(|event| strike.is_mended_by(event)) {
                    return;
                }
                seen = changes.revision;
            }
        }
        // The history is compacted, as after a restore. Any change that it may have had counts then.
        let state = store.snapshot();
        let has_changed = |key: &String| state.entry(key.as_bytes()).is_none_or(|entry| entry.mod_revision() > seen);
        if strike.object.as_ref().map_or(state.compacted() > seen, has_changed) {
            return;
        }
        seen = state.revision();
        drop(state);
        tokio::time::sleep(RETRY).await;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::{Value, json};
    use wheelhouse_objects::stored;
    use wheelhouse_runtime::watchdog::{Failure, Subject};
    use wheelhouse_store::MemoryStore;

    use super::*;

    const SET: &str = "/registry/apps/statefulsets/shop/db";

    async fn commit(store: &MemoryStore, txn: Txn) {
        store.commit(Command::Txn { txn, fence: None }).await.unwrap();
    }

    async fn put(store: &MemoryStore, key: &'static str, spec: Value, status: Value) {
        commit(store, Txn::default().put(key, stored::encode(&json!({"metadata": {"name": "db"}, "spec": spec, "status": status})))).await;
    }

    /// A store with the StatefulSet `shop/db`, and a strike that names it.
    async fn poisoned() -> (MemoryStore, Strike) {
        let store = MemoryStore::default();
        put(&store, SET, json!({"replicas": 1_000_000}), json!({})).await;
        let prefixes: Arc<[String]> = ["/registry/core/pods/".to_owned(), "/registry/apps/statefulsets/".to_owned()].into();
        let revision = Some(store.applied_revision());
        let subject = Subject { controller: "statefulset-controller", prefixes, namespace: "shop".into(), name: "db".into(), revision };
        let strike = Strike::of_controller(Some(store.snapshot()), &subject, &Failure::Halted(200 << 20));
        (store, strike)
    }

    async fn add(store: &MemoryStore, strike: &Strike, seconds_later: u64) {
        let strike = Strike { at: strike.at.plus(Duration::from_secs(seconds_later)), ..strike.clone() };
        commit(store, Txn::default().put(strike.key(), wheelhouse_backup::keys::encode(&strike))).await;
    }

    /// The clock is paused, so an hour passes at once.
    async fn ends(work: impl Future) -> bool {
        tokio::time::timeout(Duration::from_secs(3600), work).await.is_ok()
    }

    async fn is_held(store: &MemoryStore) -> bool {
        !ends(until_released(store, |_| {})).await
    }

    #[tokio::test(start_paused = true)]
    async fn the_second_strike_holds_until_the_object_is_mended_and_then_one_is_enough() {
        let (store, strike) = poisoned().await;
        assert_eq!(strike.cause, "statefulset-controller took more than 200 MiB of memory on statefulsets shop/db");
        let began = store.applied_revision();
        add(&store, &strike, 0).await;
        assert!(!is_held(&store).await && !ends(until_held(&store, began)).await);
        add(&store, &strike, 1).await;
        assert!(is_held(&store).await && ends(until_held(&store, began)).await);

        put(&store, SET, json!({"replicas": 1_000_000}), json!({"replicas": 1})).await;
        put(&store, "/registry/apps/statefulsets/shop/other", json!({}), json!({})).await;
        assert!(is_held(&store).await, "neither a status nor another object mends it");
        put(&store, SET, json!({"replicas": 3}), json!({})).await;
        assert!(!is_held(&store).await);

        add(&store, &Strike { revision: store.applied_revision(), ..strike }, 2).await;
        assert!(is_held(&store).await);
        commit(&store, Txn::default().delete(SET)).await;
        assert!(!is_held(&store).await);
    }

    #[tokio::test(start_paused = true)]
    async fn a_hold_outlasts_a_compaction_and_a_change_in_the_lost_history_lifts_it() {
        let (store, strike) = poisoned().await;
        add(&store, &strike, 0).await;
        add(&store, &strike, 1).await;
        let compact = || async {
            commit(&store, Txn::default().put("/other", "1")).await;
            store.commit(Command::Compact { revision: store.applied_revision() }).await.unwrap();
        };
        compact().await;
        assert!(is_held(&store).await);
        put(&store, SET, json!({"replicas": 3}), json!({})).await;
        compact().await;
        assert!(!is_held(&store).await);
    }

    #[tokio::test(start_paused = true)]
    async fn strikes_of_another_build_or_days_apart_hold_nothing() {
        let (store, strike) = poisoned().await;
        add(&store, &strike, 0).await;
        add(&store, &Strike { build: "0.0.1".to_owned(), ..strike.clone() }, 1).await;
        add(&store, &strike, strike::WINDOW.as_secs() + 1).await;
        assert!(!is_held(&store).await);
    }

    #[tokio::test(start_paused = true)]
    async fn without_an_object_any_change_but_a_lease_lifts_the_hold() {
        const LEASE: &str = "/registry/coordination.k8s.io/leases/kube-node-lease/db";
        let (store, _) = poisoned().await;
        let strike = Strike::now(store.applied_revision(), "it grew".to_owned());
        add(&store, &strike, 0).await;
        add(&store, &strike, 1).await;
        for time in 0..2 {
            put(&store, LEASE, json!({"renewTime": time}), json!({})).await;
        }
        assert!(is_held(&store).await);
        put(&store, SET, json!({"replicas": 3}), json!({})).await;
        assert!(!is_held(&store).await);
    }
}
