//! `Maintenance.Snapshot`: streams the state as a file that etcd restores.
//!
//! ```text
//! barrier -> SnapshotPolicy::admit -> task: one step of the file in a CPU slot -> short queue -> response
//! ```
//!
//! The file is written by a task of its own, because the server does not poll a response whose client has stopped reading. The task's timeouts
//! still fire, and release the state.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::{Stream, StreamExt, future, stream};
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tonic::Status;
use tonic::metadata::MetadataMap;
use wheelhouse_etcd_file::{SnapshotFile, Step, Translated, Translation};
use wheelhouse_mvcc::Snapshot;
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::budget::Charge;
use wheelhouse_runtime::cpu::{CpuPool, CpuShare};
use wheelhouse_runtime::cpu_time::inherit;

use crate::backend::Backend;
use crate::generated::etcdserverpb as pb;
use crate::status::ApiError;

/// Small enough to use the headroom of a memory budget that is full.
const MESSAGE_BYTES: usize = 128 * 1024;
/// About one step, so that the next is computed while the last is sent.
const QUEUED_MESSAGES: usize = 4;
/// The Kubernetes API gives its clients as long.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);
/// Bounds a client that reads just enough. A cluster of 8 GiB needs 2.4 MB/s.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(3600);

/// Decides who gets a snapshot, and what is in it. Also sees every other read of keys.
#[tonic::async_trait]
pub trait SnapshotPolicy: Send + Sync + 'static {
    /// Admits or refuses a request for a snapshot of `state`, which is current.
    async fn admit(&self, request: MetadataMap, state: &Snapshot) -> Result<Admission, Status>;

    /// Refuses every read of a state that no client may see, such as a half-restored one. Watches end when the store reaches such a state.
    fn admit_state(&self, _state: &Snapshot) -> Result<(), Status> {
        Ok(())
    }

    /// Admits or refuses a range or a new watch, before it runs. The keys are those of the request.
    async fn admit_read(&self, _read: Read, _key: &[u8], _range_end: &[u8]) -> Result<(), Status> {
        Ok(())
    }
}

/// How a client reads keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Read {
    Range,
    Watch,
}

/// What one snapshot is written with.
pub struct Admission {
    pub translation: Translation,
    pub cpu: CpuShare,
    /// Held until the snapshot ends.
    pub charges: Vec<Charge>,
}

/// Gives every client all records as they are, as etcd does.
pub(crate) struct Verbatim(CpuShare);

impl Default for Verbatim {
    fn default() -> Self {
        Self(CpuPool::default().share(Metrics::default()))
    }
}

#[tonic::async_trait]
impl SnapshotPolicy for Verbatim {
    async fn admit(&self, _: MetadataMap, _: &Snapshot) -> Result<Admission, Status> {
        let translation: Translation = Box::new(|record| Some(Translated { key: record.key.clone(), value: record.value.clone() }));
        Ok(Admission { translation, cpu: self.0.clone(), charges: Vec::new() })
    }
}

/// Refuses every snapshot.
pub(crate) struct Denied;

#[tonic::async_trait]
impl SnapshotPolicy for Denied {
    async fn admit(&self, _: MetadataMap, _: &Snapshot) -> Result<Admission, Status> {
        Err(ApiError::ReadOnly.into())
    }
}

pub(crate) type Messages = Pin<Box<dyn Stream<Item = Result<pb::SnapshotResponse, Status>> + Send>>;

/// Starts a snapshot that has every write acknowledged before the call. Its messages end with an error unless the file is complete.
pub(crate) async fn start(backend: &Backend, request: MetadataMap) -> Result<Messages, Status> {
    let state = backend.store.barrier().await.map_err(ApiError::from)?;
    backend.snapshots.admit_state(&state)?;
    let Admission { translation, cpu, charges } = backend.snapshots.admit(request, &state).await?;
    let file = SnapshotFile::new(&state, translation);
    let header = backend.header(state.revision());
    let (sender, queue) = mpsc::channel(QUEUED_MESSAGES);
    let queue = Arc::new(Mutex::new(queue));
    let unread = Arc::downgrade(&queue);
    let writer = tokio::spawn(inherit(async move {
        let _charges = charges;
        let written = timeout(TOTAL_TIMEOUT, write(file, header, &cpu, &sender)).await.unwrap_or(Err(ApiError::SnapshotTimeout));
        // Otherwise the client would keep these messages in memory, uncharged, for as long as it stays connected.
        if let Some(unread) = unread.upgrade() {
            while unread.lock().try_recv().is_ok() {}
        }
        written
    }));
    let failure = stream::once(writer).filter_map(|ended| {
        let error = ended.unwrap_or(Err(ApiError::SnapshotFailed)).err();
        future::ready(error.map(|error| Err(Status::from(error))))
    });
    Ok(Box::pin(stream::poll_fn(move |cx| queue.lock().poll_recv(cx)).map(Ok).chain(failure)))
}

/// Returns once the response has taken every message, or the client is gone.
async fn write(
    mut file: SnapshotFile,
    header: pb::ResponseHeader,
    cpu: &CpuShare,
    sender: &mpsc::Sender<pb::SnapshotResponse>,
) -> Result<(), ApiError> {
    while !sender.is_closed()
        && let Some(step) = cpu.compute("snapshot", || file.next()).await
    {
        let Step { bytes, remaining } = step.map_err(|error| {
            tracing::error!(?error, "failed to write a snapshot");
            ApiError::SnapshotFailed
        })?;
        let mut bytes = Bytes::from(bytes);
        while !bytes.is_empty() {
            let blob = bytes.split_to(MESSAGE_BYTES.min(bytes.len()));
            let Ok(place) = timeout(STALL_TIMEOUT, sender.reserve()).await.map_err(|_| ApiError::SnapshotStalled)? else { return Ok(()) };
            place.send(pb::SnapshotResponse { header: Some(header), remaining_bytes: remaining + bytes.len() as u64, blob });
        }
        // A free slot and a fast client never suspend this task.
        tokio::task::yield_now().await;
    }
    // The queue is empty once all of it can be reserved.
    timeout(STALL_TIMEOUT, sender.reserve_many(QUEUED_MESSAGES)).await.map(drop).map_err(|_| ApiError::SnapshotStalled)
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;
    use wheelhouse_mvcc::{Command, Txn};
    use wheelhouse_runtime::budget::Account;
    use wheelhouse_store::{MemoryStore, Store};

    use super::*;
    use crate::convert::KvCopy;

    /// Counts the running snapshots.
    struct Counting(Account);

    #[tonic::async_trait]
    impl SnapshotPolicy for Counting {
        async fn admit(&self, request: MetadataMap, state: &Snapshot) -> Result<Admission, Status> {
            Ok(Admission { charges: vec![self.0.charge(1)], ..Verbatim::default().admit(request, state).await? })
        }
    }

    async fn put(store: &dyn Store, key: usize) {
        store.commit(Command::Txn { txn: Txn::default().put(format!("key-{key}"), vec![0; 1 << 20]), fence: None }).await.unwrap();
    }

    /// Starts a snapshot of 12 MiB, at revision 13.
    async fn started() -> (Messages, Account, Arc<MemoryStore>) {
        let store = Arc::new(MemoryStore::default());
        for key in 0..12 {
            put(&*store, key).await;
        }
        let running = Account::exact(1);
        let snapshots = Arc::new(Counting(running.clone()));
        let backend = Backend { store: store.clone(), identity: Arc::default(), copy: KvCopy { sealed: |_| false }, writable: false, snapshots };
        (start(&backend, MetadataMap::new()).await.unwrap(), running, store)
    }

    #[tokio::test(start_paused = true)]
    async fn a_snapshot_counts_down_and_ignores_later_writes() {
        let (messages, running, store) = started().await;
        put(&*store, 12).await;
        let messages: Vec<_> = messages.map(Result::unwrap).collect().await;
        let mut remaining: usize = messages.iter().map(|message| message.blob.len()).sum();
        assert_eq!((remaining >> 20, remaining % 512), (12, 32));
        for message in messages {
            remaining -= message.blob.len();
            assert_eq!((message.remaining_bytes, message.header.unwrap().revision), (remaining as u64, 13));
        }
        assert_eq!(running.used(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_stops_reading_loses_its_snapshot() {
        let (messages, running, _store) = started().await;
        sleep(STALL_TIMEOUT / 2).await;
        assert_eq!(running.used(), 1);
        sleep(STALL_TIMEOUT).await;
        assert_eq!(running.used(), 0);
        let errors: Vec<_> = messages.map(|message| message.unwrap_err().message().to_owned()).collect().await;
        assert_eq!(errors, [Status::from(ApiError::SnapshotStalled).message()], "the queued messages are dropped");
    }

    #[tokio::test(start_paused = true)]
    async fn a_snapshot_runs_until_its_last_message_is_read() {
        let (mut messages, running, _store) = started().await;
        while messages.next().await.unwrap().unwrap().remaining_bytes > MESSAGE_BYTES as u64 {}
        sleep(STALL_TIMEOUT / 2).await;
        assert_eq!(running.used(), 1);
        assert_eq!(messages.map(Result::unwrap).collect::<Vec<_>>().await.last().unwrap().remaining_bytes, 0);
        assert_eq!(running.used(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_reads_too_slowly_loses_its_snapshot() {
        let (messages, running, _store) = started().await;
        let slowly = messages.then(async |message| {
            sleep(STALL_TIMEOUT - Duration::from_secs(1)).await;
            message
        });
        let last = slowly.collect::<Vec<_>>().await.pop().unwrap();
        assert_eq!(last.unwrap_err().message(), Status::from(ApiError::SnapshotTimeout).message());
        assert_eq!(running.used(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_leaves_ends_its_snapshot() {
        let (mut messages, running, _store) = started().await;
        messages.next().await.unwrap().unwrap();
        drop(messages);
        sleep(Duration::from_millis(1)).await;
        assert_eq!(running.used(), 0);
    }
}
