//! Compresses a watch list: a watch that begins with all objects.
//!
//! The stream is one gzip member whose pieces are deflated separately, so an open watch keeps no compressor. Small pieces, which most events
//! after the initial ones are, are only framed.

use bytes::Bytes;
use flate2::Compression;
use futures::{Stream, StreamExt};

use crate::compress::gzip::{Member, Part};

/// Setting a compressor up costs as much as compressing this many bytes.
const MIN_BYTES: usize = 8 * 1024;

/// A client can decompress each piece as soon as it has it.
pub fn compressed(pieces: impl Stream<Item = Bytes> + Send + 'static) -> impl Stream<Item = Bytes> + Send + 'static {
    let mut member = Member::default();
    let header = member.begin(&[]);
    let rest = futures::stream::unfold(Some((Box::pin(pieces), member)), |state| async move {
        let (mut pieces, mut member) = state?;
        let out = match pieces.next().await {
            None => return Some((member.finish(&[]), None)),
            Some(piece) if piece.len() < MIN_BYTES => member.append_stored(&piece),
            Some(piece) => member.append(&Part::new(&piece, Compression::fast())),
        };
        Some((out, Some((pieces, member))))
    });
    futures::stream::once(std::future::ready(header)).chain(rest)
}
