//! Hosts connected in memory, for tests and simulation: delays, cuts in one direction or both, hosts that are down.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::Instant;
use wheelhouse_base::HostName;

use crate::transport::{BEAT_ACK_TIMEOUT, FrameReceiver, MAX_FRAME_BYTES, NotSent, PeerTransport};

/// Frames under way between two hosts at most.
const UNDER_WAY: usize = 16 * 1024;

/// A network of hosts. Cloning it shares it.
#[derive(Clone, Default)]
pub struct MemoryNetwork(Arc<Mutex<Wires>>);

#[derive(Default)]
struct Wires {
    receivers: BTreeMap<HostName, Weak<dyn FrameReceiver>>,
    wires: HashMap<(HostName, HostName), mpsc::Sender<(Instant, Bytes)>>,
    cut: HashSet<(HostName, HostName)>,
    /// Since when beats from one host to another have not been acknowledged.
    unacknowledged: HashMap<(HostName, HostName), Instant>,
    /// Until when each host's frames are held back.
    stalled: HashMap<HostName, Instant>,
    /// The rate of the link to each slow host in bytes a second, and until when it is busy.
    slow: HashMap<HostName, (u32, Instant)>,
    delay: Duration,
}

/// One host's end of a [`MemoryNetwork`].
pub struct MemoryTransport {
    network: MemoryNetwork,
    host: HostName,
}

impl MemoryNetwork {
    pub fn host(&self, host: HostName) -> Arc<MemoryTransport> {
        Arc::new(MemoryTransport { network: self.clone(), host })
    }

    /// How long each frame takes from now on.
    pub fn set_delay(&self, delay: Duration) {
        self.0.lock().delay = delay;
    }

    /// Makes all frames to `host` share one link, behind an endless buffer.
    pub fn limit_rate(&self, host: &HostName, bytes_per_second: u32) {
        self.0.lock().slow.insert(host.clone(), (bytes_per_second.max(1), Instant::now()));
    }

    /// Loses every frame from `from` to `to`, in this direction only, until [`mend`](Self::mend).
    pub fn cut(&self, from: &HostName, to: &HostName) {
        self.0.lock().cut.insert((from.clone(), to.clone()));
    }

    /// Holds back frames from and to `host` for `time` without losing any, as the kernel does for a paused process. The host's timers keep running.
    pub fn stall(&self, host: &HostName, time: Duration) {
        self.0.lock().stalled.insert(host.clone(), Instant::now() + time);
    }

    /// Models TCP's timeout for a beat sent now. A cut in either direction loses the beat or its acknowledgement.
    fn check_acknowledgement(&self, from: &HostName, to: &HostName) {
        let mut wires = self.0.lock();
        let key = (from.clone(), to.clone());
        if !wires.cut.contains(&key) && !wires.cut.contains(&(to.clone(), from.clone())) {
            wires.unacknowledged.remove(&key);
            return;
        }
        let timed_out = wires.unacknowledged.entry(key).or_insert_with(Instant::now).elapsed() >= BEAT_ACK_TIMEOUT;
        let sender = wires.receivers.get(from).and_then(Weak::upgrade);
        drop(wires);
        if timed_out && let Some(sender) = sender {
            sender.unacknowledged(to);
        }
    }

    pub fn mend(&self, from: &HostName, to: &HostName) {
        self.0.lock().cut.remove(&(from.clone(), to.clone()));
    }

    pub fn mend_all(&self) {
        self.0.lock().cut.clear();
    }

    /// The host's process is gone: nothing reaches it, and whoever waits for it learns so.
    pub fn down(&self, host: &HostName) {
        let others: Vec<_> = {
            let mut wires = self.0.lock();
            wires.receivers.remove(host);
            wires.receivers.values().filter_map(Weak::upgrade).collect()
        };
        for other in others {
            other.disconnected(host);
            other.refused(host);
        }
    }

    fn wire(&self, from: &HostName, to: &HostName) -> mpsc::Sender<(Instant, Bytes)> {
        let mut wires = self.0.lock();
        let key = (from.clone(), to.clone());
        if let Some(wire) = wires.wires.get(&key).filter(|wire| !wire.is_closed()) {
            return wire.clone();
        }
        let (tx, rx) = mpsc::channel(UNDER_WAY);
        // The wire ends with the network.
        tokio::spawn(deliver(Arc::downgrade(&self.0), key.clone(), rx));
        wires.wires.insert(key, tx.clone());
        tx
    }
}

async fn deliver(network: Weak<Mutex<Wires>>, (from, to): (HostName, HostName), mut frames: mpsc::Receiver<(Instant, Bytes)>) {
    while let Some((due, frame)) = frames.recv().await {
        tokio::time::sleep_until(due).await;
        let Some(network) = network.upgrade() else { return };
        let receiver = {
            let wires = network.lock();
            let cut = wires.cut.contains(&(from.clone(), to.clone()));
            if cut { None } else { wires.receivers.get(&to).and_then(Weak::upgrade) }
        };
        if let Some(receiver) = receiver {
            receiver.received(&from, frame);
        }
    }
}

impl PeerTransport for MemoryTransport {
    fn attach(&self, receiver: Weak<dyn FrameReceiver>) {
        self.network.0.lock().receivers.insert(self.host.clone(), receiver);
    }

    fn send_beat(&self, to: &HostName, frame: Bytes) -> Result<(), NotSent> {
        self.network.check_acknowledgement(&self.host, to);
        self.send(to, frame)
    }

    fn send(&self, to: &HostName, frame: Bytes) -> Result<(), NotSent> {
        if frame.len() > MAX_FRAME_BYTES {
            return Err(NotSent);
        }
        let due = {
            let mut wires = self.network.0.lock();
            // A process that was killed still runs its tasks here, but its frames go nowhere.
            if !wires.receivers.contains_key(to) || !wires.receivers.contains_key(&self.host) {
                return Err(NotSent);
            }
            let stalls = [&self.host, to].into_iter().filter_map(|host| wires.stalled.get(host).copied());
            let mut sent = stalls.fold(Instant::now(), Instant::max);
            if let Some((rate, busy_until)) = wires.slow.get_mut(to) {
                sent = sent.max(*busy_until) + Duration::from_secs(frame.len() as u64) / *rate;
                *busy_until = sent;
            }
            sent + wires.delay
        };
        self.network.wire(&self.host, to).try_send((due, frame)).map_err(|_| NotSent)
    }
}
