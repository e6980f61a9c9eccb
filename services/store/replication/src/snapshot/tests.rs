//! What a received snapshot leaves on disk.

use openraft::entry::EntryPayload;
use openraft::storage::RaftStateMachine;
use wheelhouse_base::{ClusterId, ReplicaId};
use wheelhouse_rocks::{DataKey, Expect, GroupId, HostDisk, MemoryDisk};

use super::*;
use crate::machine::{Machine, SnapshotData};
use crate::raft_types::{Entry, StoredMembership, log_id};

const REVISION: u64 = 7;

fn disk() -> Arc<GroupDisk> {
    let id = GroupId::new(ClusterId::system(), ReplicaId(1));
    Arc::new(HostDisk::simulated(&MemoryDisk::default()).group(&id, DataKey::random(), Expect::MayBeNew).unwrap())
}

/// Begins session 1, for a state at [`REVISION`].
fn begin(disk: &Arc<GroupDisk>) -> Incoming {
    let mut begin = Writer::default();
    encode::write_vote(&mut begin, &Vote::new_committed(1, 2));
    encode::write_snapshot_meta(&mut begin, &SnapshotMeta { last_log_id: Some(log_id(1, 9)), last_membership: StoredMembership::default() });
    let mut header = Vec::new();
    codec::encode_header(&Header { revision: REVISION, ..Header::default() }, &mut header);
    begin.bytes(&header);
    Incoming::begin(disk.clone(), 1, begin.finish()).unwrap()
}

/// Receives an empty state at [`REVISION`] into generation 1.
async fn receive(disk: &Arc<GroupDisk>) -> (SnapshotMeta, SnapshotData) {
    let (generation, state, _, meta) = begin(disk).finish(Bytes::from_static(&[1])).await.unwrap();
    (meta, SnapshotData::Received { generation, state })
}

#[tokio::test]
async fn flush_during_installation_keeps_the_new_generation() {
    let disk = disk();
    let mut machine = Machine::open(disk.clone(), &disk.boot().unwrap()).unwrap();
    let entry = Entry { log_id: log_id(1, 0), payload: EntryPayload::Blank };
    machine.apply(futures::stream::iter([Ok((entry, None))])).await.unwrap();
    let (meta, snapshot) = receive(&disk).await;
    let maintenance = machine.clone();
    let (installed, ()) = futures::future::join(machine.install_snapshot(&meta, snapshot), async { maintenance.flush() }).await;
    installed.unwrap();
    disk.disk().drain().await;
    assert_eq!(disk.load(disk.boot().unwrap().generation).unwrap().root().revision(), REVISION);
}

#[tokio::test]
async fn snapshot_that_is_not_installed_is_deleted() {
    let disk = disk();
    let received = receive(&disk).await;
    assert_eq!(disk.load(1).unwrap().root().revision(), REVISION);
    drop(received);
    disk.disk().drain().await;
    assert_eq!(disk.load(1).unwrap().root().revision(), wheelhouse_mvcc::FIRST_REVISION);
}

#[tokio::test]
async fn a_repeated_part_counts_once_and_only_if_it_was_stored() {
    let mut incoming = begin(&disk());
    let mut record = Vec::new();
    codec::encode_record(&KeyValue { key: "k".into(), value: "v".into(), create_revision: 2, mod_revision: 2, version: 1, lease: 0 }, &mut record);
    let part = |number: u8, kind: u8| Bytes::from([&[1, number, kind, record.len() as u8], &record[..]].concat());
    incoming.part(part(0, RECORD)).await.unwrap();
    incoming.part(part(0, RECORD)).await.unwrap();
    assert_eq!(incoming.records.len(), 1);
    assert!(matches!(incoming.part(part(1, 9)).await, Err(ReceiveError::Decode(_))));
    assert!(matches!(incoming.part(part(1, RECORD)).await, Err(ReceiveError::OutOfOrder { .. })));
}
