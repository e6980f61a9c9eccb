//! Sends a JSON document with one long list in pieces, each encoded in a CPU slot when the client asks for it.

use bytes::Bytes;
use futures::{StreamExt, stream};
use serde_json::Value;
use wheelhouse_objects::stored::json::push_value;

use super::Request;
use crate::Reply;

/// Large enough to be worth a slot, and small enough to give it back within a few milliseconds.
const PIECE_BYTES: usize = 256 * 1024;

/// `head` ends with the list's opening bracket. `held` is dropped with the response.
pub fn list_reply<T>(request: &Request<'_>, head: String, items: impl Iterator<Item = Value> + Send + 'static, held: T) -> Reply
where
    T: Send + 'static,
{
    let encoder = Encoder { items, is_first: true };
    let pieces = stream::unfold((encoder, request.cluster.cpu.clone(), request.memory.clone()), |(mut encoder, cpu, account)| async move {
        let piece = cpu.compute("backup", || encoder.next_piece()).await?;
        Some((account.charge(piece.capacity()).hold(piece), (encoder, cpu, account)))
    });
    let document = stream::iter([Bytes::from(head)]).chain(pieces).chain(stream::iter([Bytes::from_static(b"]}\n")]));
    Reply::Stream(Box::pin(document.inspect(move |_| {
        let _held = &held;
    })))
}

struct Encoder<I> {
    items: I,
    is_first: bool,
}

impl<I: Iterator<Item = Value>> Encoder<I> {
    fn next_piece(&mut self) -> Option<Vec<u8>> {
        let mut piece = Vec::new();
        while piece.len() < PIECE_BYTES
            && let Some(item) = self.items.next()
        {
            if !std::mem::take(&mut self.is_first) {
                piece.push(b',');
            }
            push_value(&mut piece, &item);
        }
        (!piece.is_empty()).then_some(piece)
    }
}
