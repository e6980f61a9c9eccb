//! A whole state from one replica to another, in parts.
//!
//! ```text
//! sender                                            receiver
//! begin: vote, meta, header           -->           opens a generation beside its state
//! part: records in key order ...      -->           seals them to disk, keeps them decoded
//! part: history, newest first ...     -->
//! end                                 -->           builds the state, switches to it by one write
//! ```
//!
//! The sender holds an immutable root and encodes as it goes; neither side ever holds the state as one buffer. The retained history always
//! goes along: a replica with less history than the others would answer a transaction that reads the past differently, and so differ from them.
//!
//! If the link breaks, the sender repeats the current part in the same session.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use wheelhouse_base::HostName;
use wheelhouse_mvcc::codec::{self, CodecError, Header, StoredBatch};
use wheelhouse_mvcc::{KeyValue, RestoreError, Snapshot, State};
use wheelhouse_rocks::codec::{DecodeError, Reader, Writer};
use wheelhouse_rocks::{DiskError, Generation, GroupDisk, StateWrite};

use crate::blocking::blocking;
use crate::bulk::Via;
use crate::encode;
use crate::log::Log;
use crate::peers::{CallError, Operation, Peers, Route};
use crate::raft_types::{SnapshotMeta, Vote};

/// One part's size, as of an append: large enough to keep a link busy, small enough to send again.
const PART_BYTES: usize = 1 << 20;

/// From its arrival, a part takes a write to disk at the receiver, without a sync.
const PART_TIMEOUT: Duration = Duration::from_secs(10);

/// The end takes building the state: seconds for millions of records.
const END_TIMEOUT: Duration = Duration::from_secs(60);
const END_TIMEOUT_PER_PART: Duration = Duration::from_millis(100);

/// For how long a part that failed is repeated, and the pause before each try.
const RESUME_TIMEOUT: Duration = Duration::from_secs(30);
const RESUME_PAUSE: Duration = Duration::from_millis(200);

/// A replica's session ids begin at random above this. So a repeated part cannot end up in another leader's session.
const RANDOM_SESSIONS: u64 = 1 << 32;

const RECORD: u8 = 1;
const BATCH: u8 = 2;

#[derive(Debug, thiserror::Error)]
pub enum SendError {
    #[error(transparent)]
    Call(#[from] CallError),
    #[error("failed to decode the snapshot response: {0}")]
    Answer(#[from] DecodeError),
    #[error("the receiver failed: {0}")]
    Failed(String),
}

/// Sends `root` and answers with the receiver's vote.
pub async fn send(
    peers: &Peers,
    host: &HostName,
    route: &Route,
    vote: &Vote,
    meta: &SnapshotMeta,
    root: &Snapshot,
    log: &Log,
) -> Result<Vote, SendError> {
    let mut w = Writer::default();
    encode::write_vote(&mut w, vote);
    encode::write_snapshot_meta(&mut w, meta);
    let mut header = Vec::new();
    codec::encode_header(&root.header(), &mut header);
    w.bytes(&header);
    let session = match read_answer(peers.call(host, route, Operation::SnapshotBegin, &w.0, PART_TIMEOUT).await?)? {
        Answer::Go(session) => session,
        Answer::Vote(vote) => return Ok(vote),
        Answer::Failed(reason) => return Err(SendError::Failed(reason)),
    };
    // Only now, so that a member that is down holds nothing.
    let _hold = log.hold();
    let mut part = Part::new(session);
    for kv in root.range(b"", None) {
        codec::encode_record(kv, &mut part.item);
        part.add(RECORD);
        if part.is_full() {
            part.send(peers, host, route).await?;
        }
    }
    // Newest first, as the receiver undoes them.
    let since = root.history_start().saturating_sub(1);
    let history: Vec<_> = blocking(|| root.history_since(since).map(|batches| batches.cloned().collect()).unwrap_or_default());
    for batch in history.iter().rev() {
        codec::encode_batch(batch, &mut part.item);
        part.add(BATCH);
        if part.is_full() {
            part.send(peers, host, route).await?;
        }
    }
    part.send(peers, host, route).await?;
    part.acknowledged(peers, host, route).await?;
    let timeout = END_TIMEOUT + END_TIMEOUT_PER_PART.mul_f64(part.number as f64);
    let mut w = Writer::default();
    w.u64(session);
    match read_answer(peers.call(host, route, Operation::SnapshotEnd, &w.0, timeout).await?)? {
        Answer::Vote(vote) => Ok(vote),
        Answer::Failed(reason) => Err(SendError::Failed(reason)),
        Answer::Go(_) => Err(SendError::Answer(DecodeError::Invalid("final snapshot response lacks a vote"))),
    }
}

/// The id before a replica's first session.
pub fn first_session() -> u64 {
    RANDOM_SESSIONS + crate::election::random(RANDOM_SESSIONS << 16)
}

fn send_part(peers: &Peers, host: &HostName, route: &Route, part: &[u8]) -> BoxFuture<'static, Result<Bytes, CallError>> {
    Box::pin(peers.call_via(Via::Bulk(None), host, route, Operation::SnapshotPart, part, PART_TIMEOUT))
}

struct Part {
    session: u64,
    number: u64,
    body: Writer,
    item: Vec<u8>,
    /// The previous part, which travels while this one is encoded. Only one does: a receiver may take concurrent parts out of order.
    in_flight: Option<(Bytes, BoxFuture<'static, Result<Bytes, CallError>>)>,
}

impl Part {
    fn new(session: u64) -> Self {
        Self { session, number: 0, body: Writer::default(), item: Vec::new(), in_flight: None }
    }

    fn add(&mut self, kind: u8) {
        self.body.u8(kind);
        self.body.bytes(&self.item);
        self.item.clear();
    }

    fn is_full(&self) -> bool {
        self.body.len() >= PART_BYTES
    }

    async fn send(&mut self, peers: &Peers, host: &HostName, route: &Route) -> Result<(), SendError> {
        let mut w = Writer::with_capacity(self.body.len() + 16);
        w.u64(self.session);
        w.u64(self.number);
        w.0.append(&mut self.body.0);
        self.number += 1;
        self.acknowledged(peers, host, route).await?;
        let answer = send_part(peers, host, route, &w.0);
        self.in_flight = Some((w.finish(), answer));
        Ok(())
    }

    async fn acknowledged(&mut self, peers: &Peers, host: &HostName, route: &Route) -> Result<(), SendError> {
        let Some((part, answer)) = self.in_flight.take() else { return Ok(()) };
        let mut answer = answer.await;
        let give_up = tokio::time::Instant::now() + RESUME_TIMEOUT;
        while answer.is_err() && tokio::time::Instant::now() < give_up {
            tokio::time::sleep(RESUME_PAUSE).await;
            answer = send_part(peers, host, route, &part).await;
        }
        match read_answer(answer?)? {
            Answer::Go(_) => Ok(()),
            Answer::Failed(reason) => Err(SendError::Failed(reason)),
            Answer::Vote(_) => Err(SendError::Answer(DecodeError::Invalid("unexpected vote before the end of the snapshot"))),
        }
    }
}

/// What the receiver answers to each step.
pub enum Answer {
    Go(u64),
    /// The receiver's vote: its answer to the end, or to a beginning under an outdated vote.
    Vote(Vote),
    Failed(String),
}

impl Answer {
    pub fn encode(&self) -> Bytes {
        let mut w = Writer::default();
        match self {
            Self::Go(session) => {
                w.u8(0);
                w.u64(*session);
            }
            Self::Vote(vote) => {
                w.u8(1);
                encode::write_vote(&mut w, vote);
            }
            Self::Failed(reason) => {
                w.u8(2);
                w.bytes(reason.as_bytes());
            }
        }
        w.finish()
    }
}

fn read_answer(bytes: Bytes) -> Result<Answer, DecodeError> {
    let mut r = Reader::new(bytes);
    match r.u8()? {
        0 => Ok(Answer::Go(r.u64()?)),
        1 => Ok(Answer::Vote(encode::read_vote(&mut r)?)),
        2 => Ok(Answer::Failed(String::from_utf8_lossy(&r.bytes()?).into_owned())),
        other => Err(DecodeError::Unknown { what: "snapshot response", value: u64::from(other) }),
    }
}

#[derive(Debug, thiserror::Error)]
pub enum ReceiveError {
    #[error("failed to decode a snapshot part: {0}")]
    Decode(#[from] DecodeError),
    #[error("failed to decode a snapshot part: {0}")]
    Codec(#[from] CodecError),
    #[error(transparent)]
    Restore(#[from] RestoreError),
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error("superseded by another snapshot")]
    Superseded,
    #[error("expected snapshot part {wanted}, received {found}")]
    OutOfOrder { found: u64, wanted: u64 },
}

/// A received generation on disk. Dropping it deletes the generation: Raft silently drops a snapshot that is outdated when it arrives.
pub struct Staged {
    disk: Arc<GroupDisk>,
    generation: Generation,
    kept: bool,
}

impl Staged {
    pub fn begin(disk: Arc<GroupDisk>) -> Self {
        Self { generation: disk.begin_generation(), disk, kept: false }
    }

    /// Keeps the generation, which the caller installs.
    pub fn keep(mut self) -> Generation {
        self.kept = true;
        self.generation
    }
}

impl Drop for Staged {
    fn drop(&mut self) {
        if !self.kept {
            self.disk.abandon_generation(self.generation);
        }
    }
}

/// A snapshot that arrives. Dropping it before [`finish`](Self::finish) drops what is on disk.
pub struct Incoming {
    staged: Staged,
    session: u64,
    next_part: u64,
    /// The last part that the disk has.
    stored_part: Option<u64>,
    pub vote: Vote,
    pub meta: SnapshotMeta,
    header: Header,
    records: Vec<KeyValue>,
    history: Vec<StoredBatch>,
}

impl Incoming {
    pub fn begin(disk: Arc<GroupDisk>, session: u64, body: Bytes) -> Result<Self, ReceiveError> {
        let mut r = Reader::new(body);
        let vote = encode::read_vote(&mut r)?;
        let meta = encode::read_snapshot_meta(&mut r)?;
        let header = codec::decode_header(&r.bytes()?)?;
        r.finish()?;
        let (records, history) = (Vec::new(), Vec::new());
        Ok(Self { staged: Staged::begin(disk), session, next_part: 0, stored_part: None, vote, meta, header, records, history })
    }

    /// Takes a part; resolves when the disk has it.
    pub async fn part(&mut self, body: Bytes) -> Result<(), ReceiveError> {
        let mut r = Reader::new(body);
        let (session, number) = (r.u64()?, r.u64()?);
        if session != self.session {
            return Err(ReceiveError::Superseded);
        }
        // Its response was lost.
        if self.stored_part == Some(number) {
            return Ok(());
        }
        if number != self.next_part {
            return Err(ReceiveError::OutOfOrder { found: number, wanted: self.next_part });
        }
        self.next_part += 1;
        let mut write = StateWrite::default();
        while !r.is_empty() {
            let (kind, item) = (r.u8()?, r.bytes()?);
            match kind {
                RECORD => {
                    let kv = codec::decode_record(&item)?;
                    write.puts.push(Arc::new(kv.clone()));
                    self.records.push(kv);
                }
                BATCH => {
                    let batch = codec::decode_batch(&item)?;
                    write.encoded_batches.push((batch.revision, item));
                    self.history.push(batch);
                }
                other => return Err(DecodeError::Unknown { what: "snapshot item", value: u64::from(other) }.into()),
            }
        }
        self.fill(write).await?;
        self.stored_part = Some(number);
        Ok(())
    }

    /// The whole state, and the generation that holds it on disk.
    pub async fn finish(mut self, body: Bytes) -> Result<(Staged, State, Vote, SnapshotMeta), ReceiveError> {
        if Reader::new(body).u64()? != self.session {
            return Err(ReceiveError::Superseded);
        }
        self.fill(StateWrite { header: Some(self.header.clone()), ..StateWrite::default() }).await?;
        let (records, history) = (std::mem::take(&mut self.records), std::mem::take(&mut self.history));
        let state = blocking(|| State::restore(&self.header, records, history).map(State::packed))?;
        Ok((self.staged, state, self.vote, self.meta))
    }

    async fn fill(&self, write: StateWrite) -> Result<(), ReceiveError> {
        let (tx, rx) = tokio::sync::oneshot::channel();
        self.staged.disk.fill_generation(self.staged.generation, &write, Some(Box::new(move |result| drop(tx.send(result)))));
        Ok(rx.await.map_err(|_| DiskError::Closed)??)
    }
}

#[cfg(test)]
mod tests;
