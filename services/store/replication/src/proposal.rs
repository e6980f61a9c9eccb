//! What one log entry carries: the commands of one or many clients, sealed by the leader that proposes them.
//!
//! Sealing once, at the leader, spares the followers the work: they store and pass on the sealed bytes, and open them only to apply.
//! The leader keeps the opened commands beside the bytes, so it never opens its own.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use wheelhouse_mvcc::codec::{decode_command, encode_command};
use wheelhouse_mvcc::{Command, Op, Txn};
use wheelhouse_rocks::Sealer;
use wheelhouse_rocks::codec::{Reader, Writer};

use crate::propose::encoded_size;

/// A proposal is bound to its cluster by the key and to its use by this; its place in the log is chosen after it is sealed.
const PLACE: &[u8] = b"proposal";

const VERSION: u8 = 1;

#[derive(Clone)]
pub struct Proposal {
    sealed: Bytes,
    opened: Option<Arc<[Command]>>,
    opened_bytes: usize,
}

#[derive(Debug, thiserror::Error)]
pub enum ProposalError {
    #[error(transparent)]
    Open(#[from] wheelhouse_rocks::OpenError),
    #[error(transparent)]
    Decode(#[from] wheelhouse_rocks::codec::DecodeError),
    #[error(transparent)]
    Command(#[from] wheelhouse_mvcc::codec::CodecError),
    #[error("written by a newer build (version {0}); upgrade this host")]
    Version(u8),
}

impl Proposal {
    pub fn seal(sealer: &Sealer, mut commands: Vec<Command>) -> Self {
        let mut w = Writer::with_capacity(commands.iter().map(encoded_size).sum());
        w.u8(VERSION);
        w.u64(commands.len() as u64);
        let mut body = Vec::new();
        for command in &mut commands {
            if let Command::Txn { txn, .. } = command {
                copy_records(txn);
            }
            body.clear();
            encode_command(command, &mut body);
            w.bytes(&body);
        }
        Self { sealed: sealer.seal(PLACE, &w.0).into(), opened: Some(commands.into()), opened_bytes: w.len() }
    }

    /// From the log or a peer.
    pub fn from_sealed(sealed: Bytes) -> Self {
        Self { sealed, opened: None, opened_bytes: 0 }
    }

    pub fn sealed(&self) -> &Bytes {
        &self.sealed
    }

    /// The size of the commands that the leader keeps. Compression can make it 250 times the sealed size.
    pub fn opened_bytes(&self) -> usize {
        self.opened_bytes
    }

    /// How many bytes [`open`](Self::open) has to decrypt.
    pub fn bytes_to_open(&self) -> usize {
        if self.opened.is_some() { 0 } else { self.sealed.len() }
    }

    /// Re-encrypts a proposal of the sealer's fallback key, and returns whether it did.
    pub fn reseal(&mut self, sealer: &Sealer) -> bool {
        let Ok(Some(sealed)) = sealer.reseal(PLACE, &self.sealed) else { return false };
        self.sealed = sealed.into();
        true
    }

    pub fn open(&self, sealer: &Sealer) -> Result<Arc<[Command]>, ProposalError> {
        if let Some(opened) = &self.opened {
            return Ok(opened.clone());
        }
        let mut r = Reader::new(sealer.open(PLACE, &self.sealed)?);
        match r.u8()? {
            VERSION => {}
            other => return Err(ProposalError::Version(other)),
        }
        let commands = (0..r.count()?).map(|_| Ok(decode_command(&r.bytes()?)?)).collect::<Result<Vec<_>, ProposalError>>()?;
        r.finish()?;
        Ok(commands.into())
    }
}

/// The store keeps these bytes. A copy is charged to its own memory account, as on a follower, and not to the writer's.
fn copy_records(txn: &mut Txn) {
    for op in txn.success.iter_mut().chain(&mut txn.failure) {
        match op {
            Op::Put(put) => [put.key, put.value] = [&put.key, &put.value].map(|bytes| Bytes::copy_from_slice(bytes)),
            Op::Txn(nested) => copy_records(nested),
            Op::Range(_) | Op::Delete(_) => {}
        }
    }
}

impl fmt::Debug for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Proposal({} bytes)", self.sealed.len())
    }
}

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}
