//! etcd's buckets, in storage version 3.5. Numbers in keys and in `meta` are big-endian.

use bytes::{BufMut, Bytes};
use prost::Message;
use wheelhouse_base::Revision;
use wheelhouse_mvcc::{KeyValue, Snapshot};

use crate::file::Translated;

const EMPTY_BUCKETS: [&str; 7] = ["alarm", "auth", "authRoles", "authUsers", "cluster", "members", "members_removed"];

/// A restore founds a new Raft group and replaces these. etcd detects the storage version by their presence.
const RAFT_INDEX: u64 = 1;
const RAFT_TERM: u64 = 1;
const RAFT_MEMBERS: &str = r#"{"voters":[1],"auto_leave":false}"#;

/// A record's place in the bucket `key`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    pub(crate) revision: Revision,
    /// Tells apart the records of one transaction.
    pub(crate) sub: u64,
}

impl Position {
    pub(crate) fn key(self) -> Vec<u8> {
        let mut key = Vec::with_capacity(17);
        key.put_u64(self.revision);
        key.put_u8(b'_');
        key.put_u64(self.sub);
        key
    }
}

/// `mvccpb.KeyValue`, a value of the bucket `key`. Its counters are `int64`, which is encoded like `uint64`.
#[derive(Message)]
pub(crate) struct Record {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) key: Bytes,
    #[prost(uint64, tag = "2")]
    create_revision: u64,
    #[prost(uint64, tag = "3")]
    mod_revision: u64,
    #[prost(uint64, tag = "4")]
    version: u64,
    #[prost(bytes = "bytes", tag = "5")]
    pub(crate) value: Bytes,
    #[prost(int64, tag = "6")]
    lease: i64,
}

impl Record {
    pub(crate) fn new(original: &KeyValue, Translated { key, value }: Translated) -> Self {
        let KeyValue { create_revision, mod_revision, version, lease, .. } = *original;
        Self { key, create_revision, mod_revision, version, value, lease }
    }
}

/// `leasepb.Lease`. Without a remaining time, etcd starts the whole TTL again.
#[derive(Message)]
struct Lease {
    #[prost(int64, tag = "1")]
    id: i64,
    #[prost(int64, tag = "2")]
    ttl: i64,
}

pub(crate) struct Bucket {
    pub(crate) name: &'static str,
    pub(crate) entries: Vec<(Bytes, Bytes)>,
}

/// What follows the records, of which `last` is the newest: the end of the bucket `key`, then the other buckets.
pub(crate) fn after_records(state: &Snapshot, last: Option<Position>) -> Vec<Bucket> {
    let revision = state.revision();
    let has_newest = last.is_some_and(|last| last.revision == revision);
    let key = Bucket { name: "key", entries: if has_newest { Vec::new() } else { vec![tombstone(revision)] } };
    let empty = EMPTY_BUCKETS.map(|name| Bucket { name, entries: Vec::new() });
    [key, leases(state), meta(revision)].into_iter().chain(empty).collect()
}

/// etcdutl reports and bumps the revision of the last entry, so a revision that left no record needs one. This deletes the empty key, which
/// cannot exist and which no client can watch.
fn tombstone(revision: Revision) -> (Bytes, Bytes) {
    let mut key = Position { revision, sub: 0 }.key();
    key.push(b't');
    (key.into(), Record::default().encode_to_vec().into())
}

fn leases(state: &Snapshot) -> Bucket {
    let entry = |id: i64, ttl| (number(id.cast_unsigned()), Lease { id, ttl }.encode_to_vec().into());
    let mut entries: Vec<(Bytes, Bytes)> = state.leases().map(|(id, lease)| entry(id, lease.ttl_secs)).collect();
    // Negative ids sort last as bytes.
    entries.sort();
    Bucket { name: "lease", entries }
}

/// The file has no history, so it is compacted at its revision: an older watch fails instead of missing events.
fn meta(revision: Revision) -> Bucket {
    let compacted = Bytes::from(Position { revision, sub: 0 }.key());
    let entries = [
        ("confState", RAFT_MEMBERS.into()),
        ("consistent_index", number(RAFT_INDEX)),
        ("finishedCompactRev", compacted.clone()),
        ("scheduledCompactRev", compacted),
        ("term", number(RAFT_TERM)),
    ];
    Bucket { name: "meta", entries: entries.into_iter().map(|(key, value)| (key.into(), value)).collect() }
}

fn number(number: u64) -> Bytes {
    Bytes::copy_from_slice(&number.to_be_bytes())
}
