//! Frames between hosts: what a transport must do, whatever carries it.

use std::time::Duration;

use bytes::Bytes;
use wheelhouse_base::HostName;

/// The frame was certainly not sent: there is no connection, its queue is full, or the frame exceeds [`MAX_FRAME_BYTES`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("peer is unreachable")]
pub struct NotSent;

/// Carries frames to other hosts. Frames between two hosts arrive in order or not at all; nothing is promised beyond that.
pub trait PeerTransport: Send + Sync + 'static {
    /// Names who receives. Called once, before anything is sent.
    fn attach(&self, receiver: std::sync::Weak<dyn FrameReceiver>);

    /// Queues a frame and connects if there is no connection yet.
    fn send(&self, to: &HostName, frame: Bytes) -> Result<(), NotSent>;

    /// Queues a beat of the failure detector. Beats keep their order among themselves, but may overtake other frames.
    fn send_beat(&self, to: &HostName, frame: Bytes) -> Result<(), NotSent> {
        self.send(to, frame)
    }
}

/// Takes what arrives. No method blocks.
pub trait FrameReceiver: Send + Sync + 'static {
    fn received(&self, from: &HostName, frame: Bytes);

    /// The connection broke: frames sent before and not answered yet may be lost.
    fn disconnected(&self, host: &HostName);

    /// Nobody listens at the host's address: its process is gone. Only where that is certain; a host that does not answer is not refused.
    fn refused(&self, host: &HostName);

    /// The host's kernel did not acknowledge a beat within [`BEAT_ACK_TIMEOUT`]: the machine or the network failed, not just its process.
    /// With a transport that cannot tell, a lost host is detected as slowly as a frozen process.
    fn unacknowledged(&self, _host: &HostName) {}
}

/// How long a beat may stay unacknowledged by the receiver's kernel. Allows for two TCP retransmissions.
pub const BEAT_ACK_TIMEOUT: Duration = Duration::from_secs(1);

/// One frame at most: a value of the largest size in a forwarded transaction, or a snapshot's part, with room for what surrounds it.
pub const MAX_FRAME_BYTES: usize = 64 << 20;
