//! Tells data of a newer build from damaged data.
//!
//! The fleet replaces and destroys a lost replica. After a rollback that would destroy every copy in turn, so an unknown version or tag is never
//! a loss.

use std::fmt::Display;

use wheelhouse_mvcc::codec::CodecError;

use crate::codec::DecodeError;
use crate::disk::OpenGroupError;
use crate::seal::OpenError;

/// An error from decoding a stored record.
pub trait Undecodable: Display {
    /// Whether a newer format explains the error.
    fn is_newer_format(&self) -> bool;

    /// The reason why the group does not open; `record` names what failed to decode.
    fn in_record(&self, record: &str) -> OpenGroupError {
        let cause = format!("{record}: {self}");
        if self.is_newer_format() { OpenGroupError::NewerFormat(cause) } else { OpenGroupError::Lost(cause) }
    }
}

impl Undecodable for CodecError {
    fn is_newer_format(&self) -> bool {
        matches!(self, Self::UnknownVersion { .. } | Self::UnknownTag { .. } | Self::Trailing(_))
    }
}

impl Undecodable for DecodeError {
    fn is_newer_format(&self) -> bool {
        matches!(self, Self::Unknown { .. } | Self::Trailing { .. })
    }
}

impl Undecodable for OpenError {
    fn is_newer_format(&self) -> bool {
        // Decompression follows authentication, so the bytes are those that were written.
        matches!(self, Self::Version(_) | Self::Compression)
    }
}
