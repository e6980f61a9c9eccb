//! A write whose commit has an unknown outcome takes effect exactly once.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use wheelhouse_apiserver::Limits;
use wheelhouse_base::{ReplicaId, Revision};
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_mvcc::{Command, KeyRange, Outcome, Snapshot};
use wheelhouse_store::{CommitError, Leadership, MemoryStore, ReadError, Store, Watch, WatchError};

use super::*;

const MAP: &str = "/api/v1/namespaces/default/configmaps/a";

#[derive(Clone, Copy)]
enum Fault {
    ResponseLost,
    /// The command stays in flight until the test delivers it.
    Delayed,
    /// The command is lost, and another client writes the same object.
    Overtaken,
    /// The command is refused.
    DiskFull,
}

/// A memory store whose next commits have an unknown outcome.
#[derive(Default)]
struct Faulty {
    inner: MemoryStore,
    faults: Mutex<VecDeque<Fault>>,
    in_flight: Mutex<Vec<Command>>,
    /// What local reads see until the next linearizable one.
    lagging: Mutex<Option<Snapshot>>,
}

#[async_trait::async_trait]
impl Store for Faulty {
    async fn commit(&self, mut command: Command) -> Result<Outcome, CommitError> {
        let fault = self.faults.lock().pop_front();
        match fault {
            None => return self.inner.commit(command).await,
            Some(Fault::DiskFull) => return Err(CommitError::DiskFull),
            Some(Fault::Delayed) => self.in_flight.lock().push(command),
            Some(Fault::ResponseLost) => drop(self.inner.commit(command).await?),
            Some(Fault::Overtaken) => {
                if let Command::Txn { txn, .. } = &mut command {
                    txn.success.truncate(1);
                }
                self.inner.commit(command).await?;
            }
        }
        Err(CommitError::Unknown("the leadership changed"))
    }

    fn snapshot(&self) -> Snapshot {
        self.lagging.lock().clone().unwrap_or_else(|| self.inner.snapshot())
    }

    async fn barrier(&self) -> Result<Snapshot, ReadError> {
        *self.lagging.lock() = None;
        self.inner.barrier().await
    }

    async fn wait_for(&self, revision: Revision, timeout: Duration) -> Result<Snapshot, ReadError> {
        self.inner.wait_for(revision, timeout).await
    }

    fn watch(&self, range: KeyRange, after: Revision) -> Result<Box<dyn Watch>, WatchError> {
        self.inner.watch(range, after)
    }

    fn leadership(&self) -> tokio::sync::watch::Receiver<Leadership> {
        self.inner.leadership()
    }

    fn replica(&self) -> ReplicaId {
        self.inner.replica()
    }
}

async fn start() -> (Harness, Arc<Faulty>) {
    let store = Arc::new(Faulty::default());
    (Harness::over(store.clone(), Limits::default(), Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)).await, store)
}

#[tokio::test]
async fn create_update_and_delete_succeed_and_late_copies_do_nothing() {
    use Fault::{Delayed, ResponseLost};
    let (h, store) = start().await;
    // A second fault hits the transaction that advances the epoch.
    for faults in [&[ResponseLost][..], &[Delayed], &[ResponseLost, Delayed], &[Delayed, ResponseLost]] {
        let inject = || store.faults.lock().extend(faults);
        inject();
        let mut map = h.post(MAPS, &named("a")).await.expect(201);
        map["data"] = json!({"count": "1"});
        inject();
        assert_eq!(h.put(MAP, &map).await.expect(200), h.get(MAP).await.body);
        inject();
        h.delete(MAP).await.expect(200);

        let revision = store.snapshot().revision();
        let late = std::mem::take(&mut *store.in_flight.lock());
        for command in late {
            store.commit(command).await.unwrap();
        }
        assert_eq!(store.snapshot().revision(), revision);
        h.get(MAP).await.expect(404);
    }
}

#[tokio::test]
async fn an_identical_write_of_another_client_is_a_conflict() {
    let (h, store) = start().await;
    let mut map = h.post(MAPS, &named("a")).await.expect(201);
    map["data"] = json!({"count": "1"});
    store.faults.lock().push_back(Fault::Overtaken);
    h.put(MAP, &map).await.expect(409);
}

#[tokio::test]
async fn an_outcome_that_stays_unknown_is_a_timeout_without_retry_after() {
    let (h, store) = start().await;
    store.faults.lock().extend([Fault::Delayed; 100]);
    let answer = h.post(MAPS, &named("a")).await;
    assert_eq!((answer.code, answer.headers.get("retry-after")), (504, None));
}

#[tokio::test]
async fn a_pod_is_deleted_although_a_full_disk_refuses_its_deletion_timestamp() {
    let store = Arc::new(Faulty::default());
    let h = Harness::over(store.clone(), Limits::default(), Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)).await;
    h.post(&format!("{CORE}/serviceaccounts"), &named("default")).await;
    h.post(PODS, &pod("a", "1Mi")).await.expect(201);
    // Refused: the update with and without a receipt, and the delete with one.
    store.faults.lock().extend([Fault::DiskFull; 3]);
    h.delete(&format!("{PODS}/a")).await.expect(200);
    h.get(&format!("{PODS}/a")).await.expect(404);
}

#[tokio::test]
async fn a_write_that_looks_like_a_no_op_to_a_lagging_replica_takes_effect() {
    let store = Arc::new(Faulty::default());
    let h = Harness::over(store.clone(), Limits::default(), Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)).await;
    let body = manifest("ConfigMap", "data: {k: one}");
    let created = h.apply(MAP, &body).await.expect(201);

    let earlier = store.snapshot();
    h.post(MAPS, &named("other")).await.expect(201);
    *store.lagging.lock() = Some(earlier);
    assert_eq!(h.apply(MAP, &body).await.expect(200), created);

    let earlier = store.snapshot();
    h.merge(MAP, &json!({"data": {"k": "two"}})).await.expect(200);
    *store.lagging.lock() = Some(earlier);
    h.apply(MAP, &body).await.expect(200);
    assert_eq!(h.get(MAP).await.expect(200)["data"]["k"], "one");
}
