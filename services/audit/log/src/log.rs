//! One log's folder in the bucket: its objects, encrypted, and the end of its chain.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::sync::Arc;

use bytes::Bytes;
use wheelhouse_archive::{AUDIT_FOLDER, ArchiveError, Bucket, Envelope};
use wheelhouse_base::{ClusterId, Timestamp};
use wheelhouse_runtime::cpu::{CpuShare, HEAVY_BYTES};

use crate::block::{Block, Times};
use crate::catalog::Catalog;
use crate::segment::{self, Name, Object, Place, Progress, Segment};
use crate::{Event, Keys, Reader};

const ACCOUNT_PREFIX: &str = "account-";

/// Labels the work in the metrics of CPU slots.
const CPU_REASON: &str = "audit";

/// Names a log. It is safe as the name of a folder.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display)]
pub struct LogId(Arc<str>);

#[derive(Debug, thiserror::Error)]
#[error("{0:?} is not the name of an audit log")]
pub struct InvalidLogId(String);

/// Cheap to clone.
#[derive(Clone)]
pub struct Log {
    pub(crate) bucket: Bucket,
    id: LogId,
    keys: Keys,
    cpu: Option<CpuShare>,
}

/// What a leader needs to continue a log.
#[derive(Clone, Debug)]
pub(crate) struct Tail {
    pub last: Option<Name>,
    pub next: Name,
    pub progress: Progress,
    /// The bucket has lost the last segment, and the log does not say so yet.
    pub is_lost: bool,
    /// The bucket's sequence floor when the tail was found. A new segment starts at or above it.
    pub floor: u64,
    /// This leader has skipped sequences, so it is ahead of every earlier one.
    pub has_jumped: bool,
}

impl LogId {
    pub fn cluster(cluster: &ClusterId) -> Self {
        Self(cluster.to_string().into())
    }

    /// By the account's UID, so that a new account of the same name has another log.
    pub fn account(uid: &str) -> Self {
        let escape = |byte: u8| if byte.is_ascii_alphanumeric() || byte == b'-' { char::from(byte).to_string() } else { format!("_{byte:02x}") };
        Self(format!("{ACCOUNT_PREFIX}{}", uid.bytes().map(escape).collect::<String>()).into())
    }

    pub(crate) fn folder(&self) -> String {
        format!("{AUDIT_FOLDER}/{self}")
    }
}

impl FromStr for LogId {
    type Err = InvalidLogId;

    fn from_str(name: &str) -> Result<Self, InvalidLogId> {
        let is_valid = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'));
        if is_valid { Ok(Self(name.into())) } else { Err(InvalidLogId(name.to_owned())) }
    }
}

impl Tail {
    pub(crate) fn after(name: Name, segment: &Segment) -> Self {
        Self { last: Some(name), next: segment.successor(name), progress: segment.progress.clone(), is_lost: false, floor: 0, has_jumped: false }
    }

    /// The first sequence of the next segment.
    pub(crate) fn first(&self, now: Timestamp) -> u64 {
        let next = self.next.place.sequence;
        if next < self.floor { self.floor.max(now.as_micros().cast_unsigned()) } else { next }
    }

    /// Whether a leader has continued the log since a time. An event from the future proves nothing.
    pub(crate) fn has_continued(&self, since: Timestamp, now: Timestamp) -> bool {
        self.progress.streams.iter().any(|stream| since < stream.latest && stream.latest <= now)
    }

    /// Starts a new chain above every sequence that the unreadable end of the old one can have used.
    fn after_loss(lost: Place, now: Timestamp) -> Self {
        let place = Place { sequence: now.as_micros().cast_unsigned().max(lost.sequence), number: lost.number + 1 };
        Self { last: None, next: Name { place, previous: Times::ALL }, progress: Progress::default(), is_lost: true, floor: 0, has_jumped: true }
    }
}

impl Log {
    pub fn new(bucket: Bucket, id: LogId, keys: Keys) -> Self {
        Self { bucket, id, keys, cpu: None }
    }

    /// Decrypts and searches in a cluster's CPU slots. Without it, that work runs on the caller's thread.
    #[must_use]
    pub fn charged_to(self, cpu: CpuShare) -> Self {
        Self { cpu: Some(cpu), ..self }
    }

    pub fn id(&self) -> &LogId {
        &self.id
    }

    pub fn reader(&self) -> Reader {
        Reader::new(self.clone())
    }

    /// 0 for an empty log.
    pub async fn last_sequence(&self) -> Result<u64, ArchiveError> {
        self.reader().last_sequence().await
    }

    /// The UID of each account that has a log, and when the log was last written. It lists the objects of all logs, so call it rarely.
    pub async fn accounts(bucket: &Bucket) -> Result<Vec<(String, Timestamp)>, ArchiveError> {
        let (prefix, mut accounts) = (format!("{AUDIT_FOLDER}/{ACCOUNT_PREFIX}"), BTreeMap::<String, Timestamp>::new());
        for object in bucket.objects().list(AUDIT_FOLDER).await? {
            if let Some((uid, _)) = object.name.strip_prefix(&prefix).and_then(|name| name.split_once('/')) {
                let written = accounts.entry(uid.to_owned()).or_default();
                *written = object.written.max(*written);
            }
        }
        Ok(accounts.into_iter().collect())
    }

    /// Deletes a log with its records.
    pub async fn purge(bucket: &Bucket, id: &LogId) -> Result<(), ArchiveError> {
        let listed = bucket.objects().list(&id.folder()).await?;
        bucket.delete_all(listed.into_iter().map(|object| object.name).collect()).await
    }

    /// For benchmarks and tests: appends events in the blocks and segments that a busy replica and its leader would make of them. A leader
    /// may continue the log afterwards. Returns the last sequence.
    pub async fn fill(&self, events: impl Iterator<Item = Event> + Send) -> Result<u64, ArchiveError> {
        let period = |event: &Event, millis: i64| event.time.as_micros() / (1000 * millis);
        let mut events = events.peekable();
        let mut tail = self.tail(None, events.peek().map(|event| event.time).unwrap_or_default()).await?;
        while let Some(first) = events.next() {
            let mut cut = vec![first];
            while let Some(event) = events.next_if(|event| period(event, 5000) == period(&cut[0], 5000) && cut.len() < 20_000) {
                cut.push(event);
            }
            let blocks: Vec<Block> = cut.chunk_by(|a, b| period(a, 20) == period(b, 20)).flat_map(Block::of).collect();
            loop {
                let segment = Segment { first: tail.next.place.sequence, progress: tail.progress.clone(), blocks: blocks.clone() };
                if self.create(tail.next, &segment).await? {
                    tail = Tail::after(tail.next, &segment);
                    break;
                }
                tail = self.tail(Some(tail), cut[0].time).await?;
            }
        }
        Ok(tail.next.place.sequence - 1)
    }

    /// Follows the chain to its end, from a known tail or else from the last listed segment.
    pub(crate) async fn tail(&self, known: Option<Tail>, now: Timestamp) -> Result<Tail, ArchiveError> {
        let floor = match &known {
            Some(tail) => tail.floor,
            None => self.bucket.sequence_floor().await?,
        };
        let start = |next| Tail { last: None, next, progress: Progress::default(), is_lost: false, floor, has_jumped: false };
        let (mut tail, mut is_listed) = match known {
            Some(tail) => (tail, false),
            None => match self.catalog().await?.pieces.last().map(|piece| piece.object) {
                Some(Object::Segment(name)) => (start(name), true),
                Some(Object::Merged(merged)) => (start(Name { place: merged.to, previous: Times::ALL }), true),
                None => (start(Name::FIRST), false),
            },
        };
        loop {
            match self.get(Object::Segment(tail.next)).await {
                Ok(Some(segment)) => tail = Tail { floor, ..Tail::after(tail.next, &segment) },
                Ok(None) if !is_listed => return Ok(tail),
                Err(error) if !error.is_corrupt() => return Err(error),
                Ok(None) | Err(_) => return Ok(Tail::after_loss(tail.next.place, now)),
            }
            is_listed = false;
        }
    }

    pub(crate) async fn catalog(&self) -> Result<Catalog, ArchiveError> {
        let folder = self.id.folder();
        Ok(Catalog::of_listing(&folder, &self.bucket.objects().list(&folder).await?))
    }

    /// `false` if the segment exists.
    pub(crate) async fn create(&self, name: Name, segment: &Segment) -> Result<bool, ArchiveError> {
        let (path, body) = self.encrypt(Object::Segment(name), segment).await;
        self.bucket.create(&path, body).await
    }

    /// Returns the object's full name and its body.
    pub(crate) async fn encrypt(&self, object: Object, segment: &Segment) -> (String, Bytes) {
        let (path, bytes) = (self.path(object), segment.blocks.iter().map(|block| block.compressed.len()).sum());
        let body = self.compute(bytes, || self.envelope().encrypt(&path, &segment.encode())).await;
        (path, body)
    }

    pub(crate) async fn get(&self, object: Object) -> Result<Option<Segment>, ArchiveError> {
        let Some(body) = self.download(object).await? else { return Ok(None) };
        self.open(object, &body).await.map(Some)
    }

    pub(crate) async fn download(&self, object: Object) -> Result<Option<Bytes>, ArchiveError> {
        self.bucket.objects().get(&self.path(object)).await
    }

    pub(crate) async fn open(&self, object: Object, body: &[u8]) -> Result<Segment, ArchiveError> {
        let path = self.path(object);
        let open = || match self.envelope().decrypt(&path, body)? {
            body if body.first() != Some(&segment::FORMAT) => Err(ArchiveError::damaged(&path, "was written by a newer build")),
            body => Segment::decode(body).ok_or_else(|| ArchiveError::damaged(&path, ArchiveError::MALFORMED)),
        };
        self.compute(body.len(), open).await
    }

    pub(crate) async fn compute<T>(&self, bytes: usize, work: impl FnOnce() -> T) -> T {
        match &self.cpu {
            Some(cpu) if bytes >= HEAVY_BYTES => cpu.compute(CPU_REASON, work).await,
            _ => work(),
        }
    }

    pub(crate) fn path(&self, object: Object) -> String {
        format!("{}/{object}", self.id.folder())
    }

    pub(crate) fn envelope(&self) -> Envelope {
        Envelope::new(&(self.keys)())
    }
}
