//! The large frames that wait for one host, in the order of fair queueing. Pure.
//!
//! Each frame gets the virtual time at which it would be done if all frames shared the link evenly, and the earliest goes first. So a write of
//! 100 KiB overtakes the megabytes of a catch-up, even in the middle of a frame, and no frame starves.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::transport::NotSent;

/// Frames that must arrive in order. Each queued one holds a clone, and the value is the virtual finish of the last.
#[derive(Clone, Default)]
pub struct Flow(Arc<AtomicU64>);

impl Flow {
    /// Whether a frame that bypasses the queue would overtake one of this flow.
    pub fn is_queued(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}

#[derive(Default)]
pub struct Queue {
    /// By virtual finish and id.
    transfers: BTreeMap<(u64, u64), Transfer>,
    /// The virtual time: the bytes that each frame would have sent by now.
    clock: u64,
    bytes: usize,
    /// When a frame last found the queue empty.
    filled: Option<Instant>,
}

struct Transfer {
    frame: Bytes,
    offset: usize,
    flow: Option<Flow>,
    caller: Option<oneshot::Sender<NotSent>>,
}

/// A part of a frame. Only the last one has the caller and the flow.
pub struct Piece {
    pub id: u64,
    pub size: usize,
    pub offset: usize,
    pub bytes: Bytes,
    pub flow: Option<Flow>,
    pub caller: Option<oneshot::Sender<NotSent>>,
}

impl Queue {
    pub fn push(&mut self, id: u64, frame: Bytes, flow: Option<&Flow>, caller: Option<oneshot::Sender<NotSent>>, now: Instant) {
        let previous = flow.filter(|flow| flow.is_queued()).map_or(0, |flow| flow.0.load(Ordering::Relaxed));
        let finish = self.clock.max(previous) + frame.len() as u64;
        if let Some(flow) = flow {
            flow.0.store(finish, Ordering::Relaxed);
        }
        if self.is_empty() {
            self.filled = Some(now);
        }
        self.bytes += frame.len();
        self.transfers.insert((finish, id), Transfer { frame, offset: 0, flow: flow.cloned(), caller });
    }

    /// The next piece of at most `limit` bytes. Skips the frames whose callers have given up.
    pub fn pop(&mut self, limit: usize) -> Option<Piece> {
        loop {
            let sharing = self.transfers.len();
            let mut first = self.transfers.first_entry()?;
            let (_, id) = *first.key();
            let transfer = first.get_mut();
            let (size, offset) = (transfer.frame.len(), transfer.offset);
            if transfer.caller.as_ref().is_some_and(oneshot::Sender::is_closed) {
                self.bytes -= size - offset;
                first.remove();
                continue;
            }
            let bytes = transfer.frame.slice(offset..offset + limit.min(size - offset));
            transfer.offset += bytes.len();
            self.bytes -= bytes.len();
            self.clock += bytes.len().div_ceil(sharing) as u64;
            if transfer.offset < size {
                return Some(Piece { id, size, offset, bytes, flow: None, caller: None });
            }
            let Transfer { flow, caller, .. } = first.remove();
            return Some(Piece { id, size, offset, bytes, flow, caller });
        }
    }

    pub fn is_empty(&self) -> bool {
        self.transfers.is_empty()
    }

    /// The bytes that wait, and for how long the queue has not been empty.
    pub fn backlog(&self, now: Instant) -> (usize, Duration) {
        (self.bytes, self.filled.filter(|_| !self.is_empty()).map_or(Duration::ZERO, |filled| now - filled))
    }

    /// Tells the callers that their frames were not sent.
    pub fn fail(self) {
        for caller in self.transfers.into_values().filter_map(|transfer| transfer.caller) {
            // The caller may have given up.
            let _ = caller.send(NotSent);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(bytes: usize) -> Bytes {
        vec![0; bytes].into()
    }

    fn drain(queue: &mut Queue) -> Vec<u64> {
        std::iter::from_fn(|| queue.pop(100)).map(|piece| piece.id).collect()
    }

    #[test]
    fn a_small_frame_overtakes_other_flows_but_not_its_own() {
        let (mut queue, flow, now) = (Queue::default(), Flow::default(), Instant::now());
        queue.push(1, frame(300), Some(&flow), None, now);
        assert_eq!(queue.pop(100).unwrap().id, 1);
        queue.push(2, frame(10), Some(&flow), None, now);
        queue.push(3, frame(50), None, None, now);
        assert!(flow.is_queued());
        assert_eq!(drain(&mut queue), [3, 1, 1, 2]);
        assert!(!flow.is_queued());
    }

    #[test]
    fn a_large_frame_is_not_starved_by_small_ones() {
        let (mut queue, now) = (Queue::default(), Instant::now());
        queue.push(0, frame(1000), None, None, now);
        let is_served = (1..30).any(|id| {
            queue.push(id, frame(100), None, None, now);
            queue.pop(100).unwrap().id == 0
        });
        assert!(is_served);
    }

    #[test]
    fn the_rest_of_a_cancelled_frame_is_not_sent() {
        let (mut queue, now) = (Queue::default(), Instant::now());
        let (caller, delivery) = oneshot::channel();
        queue.push(1, frame(300), None, Some(caller), now);
        queue.push(2, frame(400), None, None, now);
        queue.pop(100).unwrap();
        let later = now + Duration::from_secs(3);
        assert_eq!(queue.backlog(later), (600, Duration::from_secs(3)));
        drop(delivery);
        assert_eq!(drain(&mut queue), [2; 4]);
        assert_eq!(queue.backlog(later), (0, Duration::ZERO));
    }
}
