//! Sends large frames at the pace of the link, so that they do not delay votes, reads and small writes.
//!
//! ```text
//! small frame ─────────────────────────────────────────────────▶ connection ─▶ dispatch
//! large frame ─▶ queue per host ─▶ fragments, within a window ─▶ connection ─▶ reassembly ─▶ dispatch
//!                                  ◀───────────────── one acknowledgement for each fragment
//!
//! fragment = transfer id | size of the frame | offset | bytes
//! ```
//!
//! The [`window`] leaves less than 100 ms of data in the link's buffers, and a small frame waits behind no more. A second connection
//! would not do: its data fills the buffers of the same bottleneck. A frame whose caller has given up leaves the [`queue`] unsent.
//!
//! A fragment is a request to a replica that never exists, and an empty one is a ping.
//!
//! A transfer has no deadline. It fails when the link breaks or acknowledges nothing for [`STALL_TIMEOUT`].

mod queue;
mod reassembly;
mod window;

use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;
use wheelhouse_base::{ClusterId, HostName, ReplicaId};
use wheelhouse_rocks::codec::Writer;

pub use self::queue::Flow;
use self::queue::{Piece, Queue};
pub use self::reassembly::Reassembly;
use self::window::{Sent, Window};
use crate::peers::{CallError, Operation, Peers, Route};
use crate::transport::{MAX_FRAME_BYTES, NotSent};

/// Larger frames are bulk. This much takes 26 ms at 10 Mbit/s.
pub const BULK_BYTES: usize = 32 << 10;

/// The receiver of fragments and pings.
pub const LINK: ReplicaId = ReplicaId(u64::MAX);

/// As long as the failure detector waits for a starved host.
pub const STALL_TIMEOUT: Duration = crate::liveness::MAX_SILENCE;

/// After this long without bulk, the link is measured again.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

/// How a frame travels.
#[derive(Clone, Copy)]
pub enum Via<'a> {
    /// At once, ahead of all bulk that is queued.
    Direct,
    /// Through the queue, and behind the earlier frames of its flow.
    Bulk(Option<&'a Flow>),
}

impl Via<'_> {
    /// For a frame that may overtake any other.
    pub fn for_size(bytes: usize) -> Self {
        if bytes > BULK_BYTES { Self::Bulk(None) } else { Self::Direct }
    }
}

/// Yields [`NotSent`] if a queued frame certainly did not arrive, and closes once it has or may have. Dropping it cancels the frame.
pub type Delivery = oneshot::Receiver<NotSent>;

/// The hosts that bulk is being sent to. Each has a task, which alone removes it.
#[derive(Default)]
pub struct Lanes(Mutex<HashMap<HostName, Lane>>);

#[derive(Default)]
struct Lane {
    queue: Queue,
    queued: Arc<Notify>,
}

impl Lanes {
    /// The bytes that wait for `host`, and for how long some have been waiting.
    pub fn backlog(&self, host: &HostName) -> (usize, Duration) {
        self.0.lock().get(host).map(|lane| lane.queue.backlog(Instant::now())).unwrap_or_default()
    }

    fn with_queue<T>(&self, host: &HostName, work: impl FnOnce(&mut Queue) -> T) -> Option<T> {
        self.0.lock().get_mut(host).map(|lane| work(&mut lane.queue))
    }
}

impl Peers {
    /// Sends or queues a frame. `caller` is the other end of a [`Delivery`].
    pub(crate) fn send(&self, host: &HostName, frame: Bytes, via: Via<'_>, caller: Option<oneshot::Sender<NotSent>>) -> Result<(), NotSent> {
        let Via::Bulk(flow) = via else { return self.transport.send(host, frame) };
        if frame.len() > MAX_FRAME_BYTES {
            return Err(NotSent);
        }
        let mut lanes = self.lanes.0.lock();
        let is_new = !lanes.contains_key(host);
        let lane = lanes.entry(host.clone()).or_default();
        lane.queue.push(self.next_id(), frame, flow, caller, Instant::now());
        lane.queued.notify_one();
        let owner = is_new.then(|| Owner { peers: self.this.clone(), host: host.clone(), queued: lane.queued.clone() });
        drop(lanes);
        if let Some(owner) = owner {
            self.tasks.spawn_until_stopped("bulk", owner.run());
        }
        Ok(())
    }

    /// Resolves when `host` has read all earlier frames.
    pub(crate) fn ping(&self, host: &HostName) -> impl Future<Output = Result<Bytes, CallError>> + Send + use<> {
        self.call_link(host, &[])
    }

    fn call_link(&self, host: &HostName, body: &[u8]) -> impl Future<Output = Result<Bytes, CallError>> + Send + use<> {
        let route = Route { cluster: ClusterId::system(), from: LINK, to: LINK };
        self.call_via(Via::Direct, host, &route, Operation::HasRoom, body, STALL_TIMEOUT)
    }

    /// Sends a piece now. The future resolves to whether it was acknowledged, and its timeout begins when it is first polled.
    fn send_piece(&self, host: &HostName, piece: Piece) -> BoxFuture<'static, bool> {
        let Piece { id, size, offset, bytes, caller, flow } = piece;
        let mut w = Writer::with_capacity(bytes.len() + 32);
        [id, size as u64, offset as u64].into_iter().for_each(|field| w.u64(field));
        w.0.extend_from_slice(&bytes);
        let acknowledged = self.call_link(host, &w.0).map(move |answer| {
            if let (Err(CallError::NotDone(_)), Some(caller)) = (&answer, caller) {
                // The caller may have given up.
                let _ = caller.send(NotSent);
            }
            answer.is_ok()
        });
        // Only now may the next frame of the flow bypass the queue.
        drop(flow);
        acknowledged.boxed()
    }
}

/// The task of one lane. However it ends, no caller keeps waiting for the lane.
struct Owner {
    peers: Weak<Peers>,
    host: HostName,
    queued: Arc<Notify>,
}

impl Owner {
    /// Serves the lane until it is idle or fails.
    async fn run(self) {
        while pump(&self.peers, &self.host, &self.queued).await.is_some() && !self.close_if(Queue::is_empty) {}
    }

    /// Removes the lane if its queue meets `condition`, and returns whether it did.
    fn close_if(&self, condition: impl FnOnce(&Queue) -> bool) -> bool {
        let Some(peers) = self.peers.upgrade() else { return false };
        let mut lanes = peers.lanes.0.lock();
        let closes = lanes.get(&self.host).is_some_and(|lane| Arc::ptr_eq(&lane.queued, &self.queued) && condition(&lane.queue));
        if closes && let Some(lane) = lanes.remove(&self.host) {
            lane.queue.fail();
        }
        closes
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        self.close_if(|_| true);
    }
}

struct InFlight {
    sent: Sent,
    at: Instant,
    acknowledged: BoxFuture<'static, bool>,
}

/// Sends what is queued, as the window allows. Returns when the lane is idle, or `None` when the link fails.
async fn pump(peers: &Weak<Peers>, host: &HostName, queued: &Notify) -> Option<()> {
    let began = Instant::now();
    let ping = peers.upgrade()?.ping(host);
    ping.await.ok()?;
    let mut window = Window::new(began.elapsed());
    let mut in_flight = VecDeque::new();
    loop {
        {
            let peers = peers.upgrade()?;
            let limit = window.fragment_bytes();
            while window.has_room()
                && let Some(piece) = peers.lanes.with_queue(host, |queue| queue.pop(limit))?
            {
                let sent = window.sent(piece.bytes.len());
                in_flight.push_back(InFlight { sent, at: Instant::now(), acknowledged: peers.send_piece(host, piece) });
            }
        }
        let Some(oldest) = in_flight.front_mut() else {
            let paused = Instant::now();
            if tokio::time::timeout(IDLE_TIMEOUT, queued.notified()).await.is_err() {
                return Some(());
            }
            window.resume(paused.elapsed());
            continue;
        };
        tokio::select! {
            biased;
            is_acknowledged = &mut oldest.acknowledged => is_acknowledged.then_some(())?,
            () = queued.notified(), if window.has_room() => continue,
        }
        window.acknowledged(oldest.sent, oldest.at.elapsed());
        in_flight.pop_front();
    }
}
