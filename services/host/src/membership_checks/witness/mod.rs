//! Hosts witness each other's disks, so that a disk that was put back from an earlier copy does not vote.
//!
//! ```text
//! every second, to every host:   { database, run, opened, synced } ─▶ ledger (witnessed.json)
//!                                ◀─ { outdated, time, slow_disk }
//! ```
//!
//! An earlier copy has forgotten votes and acknowledged entries, and nothing on it shows that. A host therefore asks all hosts before it starts
//! a replica, and sends no Raft frame to a host that has not answered. It does not wait for hosts that are down: a majority must be able to start
//! alone. So a copy is recognised if a running host heard from the disk after the copy was made.
//!
//! The calls also prove that the other hosts can reach this one at its advertised address, and compare the clocks and the disks' health.
//! A host that answers as 0.4.0 or older did is refused: no Raft frame goes to it or comes from it.

mod ledger;
mod skew;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use rustls::{AlertDescription, ClientConfig};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::{Notify, watch};
use tokio_rustls::client::TlsStream;
use wheelhouse_base::{Clock, HostName, SystemClock, Timestamp, release};
use wheelhouse_rocks::HostDisk;
use wheelhouse_runtime::{Stop, ticks};

use self::ledger::{Ledger, Report};
use crate::directory::{Directory, HostFile};
use crate::host::disk_health::Peers;
use crate::join::{read_message, write_message};
use crate::node_peers::PeerDialer;
use crate::registration::Vitals;
use crate::routes::Routes;

/// The protocol name on the peers port.
pub const ALPN: &[u8] = b"wheelhouse-witness/1";

const LEDGER_FILE: &str = "witnessed.json";

/// A copy that is younger than this may pass for the disk itself.
const INTERVAL: Duration = Duration::from_secs(1);

/// For a handshake and one exchange. A dead machine delays the start of a host by this much.
const CALL_TIMEOUT: Duration = Duration::from_secs(2);

/// A caller that is silent for this long is gone.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Saving the ledger costs two syncs.
const ROUNDS_PER_SAVE: u32 = 5;

/// A host is unreachable after this many rounds in which others answered it and none called it.
const UNCALLED_ROUNDS: u32 = 10;

#[derive(Serialize, Deserialize)]
struct Response {
    outdated: bool,
    time: Timestamp,
    slow_disk: bool,
}

/// Both roles of a host: it reports its own disk, and remembers the others'.
pub struct Witness {
    directory: Directory,
    name: HostName,
    run: String,
    disk: Arc<HostDisk>,
    dialer: PeerDialer,
    ledger: Mutex<Ledger>,
    /// Hosts that had no objection to this disk.
    cleared: Mutex<BTreeSet<HostName>>,
    /// The first host that had one.
    objector: watch::Sender<Option<HostName>>,
    /// Hosts whose release cannot run beside this one.
    too_old: watch::Sender<BTreeSet<HostName>>,
    /// Rounds since the last call of another host; `None` before the first.
    uncalled: Mutex<Option<u32>>,
    new_caller: Notify,
    /// By how many seconds this host's clock is ahead of each host that answers.
    ahead_of: Mutex<BTreeMap<HostName, f64>>,
    /// Hosts whose certificate was refused at the last handshake.
    unverified: Mutex<BTreeSet<HostName>>,
    is_disk_slow: AtomicBool,
    /// Whether the disk of each host that answers is slow.
    slow_disks: Mutex<BTreeMap<HostName, bool>>,
}

/// Open connections to the other hosts, by name and address. A connection to a former address proves nothing about the present one.
#[derive(Default)]
pub struct Links(BTreeMap<(HostName, String), TlsStream<TcpStream>>);

impl Witness {
    /// `run` is unique to this process, and `tls` offers [`ALPN`].
    pub fn new(directory: Directory, host: HostFile, run: String, disk: Arc<HostDisk>, routes: Routes, tls: Arc<ClientConfig>) -> Arc<Self> {
        // The ledger refills within a second, so a missing or damaged file must not stop the host.
        let ledger = Mutex::new(directory.read_json(LEDGER_FILE).unwrap_or_default());
        let (cleared, uncalled) = (Mutex::default(), Mutex::default());
        Arc::new(Self {
            directory,
            name: host.name,
            run,
            disk,
            dialer: PeerDialer { routes, base_domain: host.base_domain, tls },
            ledger,
            cleared,
            objector: watch::Sender::new(None),
            too_old: watch::Sender::default(),
            uncalled,
            new_caller: Notify::new(),
            ahead_of: Mutex::default(),
            unverified: Mutex::default(),
            is_disk_slow: AtomicBool::new(false),
            slow_disks: Mutex::default(),
        })
    }

    /// Answers one host's reports until it leaves.
    pub async fn serve(&self, mut stream: impl AsyncRead + AsyncWrite + Unpin) -> io::Result<()> {
        *self.uncalled.lock() = Some(0);
        // A host that has just started waits to be called back.
        self.new_caller.notify_one();
        loop {
            let message = tokio::time::timeout(IDLE_TIMEOUT, read_message(&mut stream)).await??;
            *self.uncalled.lock() = Some(0);
            let report: Report = serde_json::from_slice(&message)?;
            let outdated = self.ledger.lock().record(&report).is_err();
            let response = Response { outdated, time: SystemClock.now(), slow_disk: self.is_disk_slow.load(Ordering::Relaxed) };
            write_message(&mut stream, &serde_json::to_vec(&response)?).await?;
        }
    }

    /// Succeeds once `host` has had its chance to object. An error of the connection keeps its kind.
    pub async fn clear_with(&self, host: &HostName) -> io::Result<()> {
        let is_cleared = self.cleared.lock().contains(host);
        if !is_cleared {
            self.call(host, None).await?;
        }
        match self.objector() {
            Some(objector) => Err(io::Error::other(format!("host {objector} has seen a later state of this disk"))),
            None => Ok(()),
        }
    }

    /// Resolves once `host` turns out to run a release that cannot run beside this one.
    pub(crate) async fn refusal_of(&self, host: &HostName) -> io::Error {
        // The sender is a field of `self`, so the wait cannot fail.
        let _ = self.too_old.subscribe().wait_for(|hosts| hosts.contains(host)).await;
        io::Error::other(too_old(host))
    }

    /// The seconds by which this host's clock is ahead of the median of the hosts that answer.
    pub(crate) fn clock_skew(&self) -> f64 {
        skew::ahead_of_median(self.ahead_of.lock().values().copied())
    }

    /// Sets `slow_disk` in this host's responses to other hosts.
    pub(crate) fn set_disk_slow(&self, is_slow: bool) {
        self.is_disk_slow.store(is_slow, Ordering::Relaxed);
    }

    pub(crate) fn other_disks(&self) -> Peers {
        let disks = self.slow_disks.lock();
        let slow = disks.values().filter(|is_slow| **is_slow).count();
        Peers { healthy: disks.len() - slow, slow }
    }

    /// The other hosts that answer, and whose disks are not slow.
    pub(crate) fn healthy_disks(&self) -> BTreeSet<HostName> {
        self.slow_disks.lock().iter().filter(|(_, is_slow)| !**is_slow).map(|(host, _)| host.clone()).collect()
    }

    /// A host that has seen a later state of this disk.
    pub fn objector(&self) -> Option<HostName> {
        self.objector.borrow().clone()
    }

    /// Resolves when there is such a host.
    pub async fn objection(&self) {
        // The sender is a field of `self`, so the wait cannot fail.
        let _ = self.objector.subscribe().wait_for(Option::is_some).await;
    }

    /// Reports to every known host once, and updates whether this host is reachable.
    pub async fn round(&self, links: &mut Links, vitals: &watch::Sender<Vitals>) {
        let mut open = std::mem::take(&mut links.0);
        let others = self.dialer.routes.hosts().into_iter().filter(|other| other.name != self.name);
        let calls: Vec<_> = others.map(|other| (other.name, other.peers)).map(|peer| (open.remove(&peer), peer)).collect();
        let calls = calls.into_iter().map(|(link, (host, address))| async move {
            let link = self.call(&host, link).await.ok()?;
            Some(((host, address), link))
        });
        links.0 = futures::future::join_all(calls).await.into_iter().flatten().collect();
        self.ahead_of.lock().retain(|host, _| links.0.keys().any(|(linked, _)| linked == host));
        self.slow_disks.lock().retain(|host, _| links.0.keys().any(|(linked, _)| linked == host));

        let is_answered = !links.0.is_empty();
        let mut uncalled = self.uncalled.lock();
        *uncalled = uncalled.map(|rounds| rounds.saturating_add(u32::from(is_answered)));
        let unreachable = is_answered && uncalled.is_none_or(|rounds| rounds > UNCALLED_ROUNDS);
        vitals.send_if_modified(|vitals| std::mem::replace(&mut vitals.unreachable, unreachable) != unreachable);
    }

    /// Runs rounds and saves the ledger until stopped.
    pub async fn run(self: Arc<Self>, mut links: Links, vitals: watch::Sender<Vitals>, mut stop: Stop) {
        let mut saved = Ledger::default();
        let is_save_due = Notify::new();
        let rounds = async {
            loop {
                for _ in 0..ROUNDS_PER_SAVE {
                    // A timeout is the usual end of the pause.
                    let _ = tokio::time::timeout_at(ticks::next(INTERVAL), self.new_caller.notified()).await;
                    self.round(&mut links, &vitals).await;
                }
                is_save_due.notify_one();
            }
        };
        // Beside the rounds, which must continue while the disk hangs.
        let saves = async {
            loop {
                is_save_due.notified().await;
                self.save(&mut saved).await;
            }
        };
        let _: Option<((), ())> = stop.or(futures::future::join(rounds, saves)).await;
        self.save(&mut saved).await;
    }

    async fn save(&self, saved: &mut Ledger) {
        let (directory, ledger) = (self.directory.clone(), self.ledger.lock().clone());
        if ledger == *saved {
            return;
        }
        match tokio::task::spawn_blocking(move || directory.write_json(LEDGER_FILE, &ledger).map(|()| ledger)).await {
            Ok(Ok(written)) => *saved = written,
            Ok(Err(error)) => tracing::debug!(%error, "failed to save what this host has seen of other disks; retrying"),
            // The runtime is shutting down.
            Err(_) => {}
        }
    }

    /// Sends one report, and returns the connection.
    async fn call(&self, host: &HostName, link: Option<TlsStream<TcpStream>>) -> io::Result<TlsStream<TcpStream>> {
        let progress = self.disk.progress().ok_or_else(|| io::Error::other("the database has no identity"))?;
        let report = Report { database: progress.database, run: self.run.clone(), opened: progress.opened, synced: progress.synced };
        let exchange = async {
            let mut link = match link {
                Some(link) => link,
                None => self.connect(host).await?,
            };
            let sent = SystemClock.now();
            write_message(&mut link, &serde_json::to_vec(&report)?).await?;
            let response: Response = serde_json::from_slice(&read_message(&mut link).await?)?;
            self.ahead_of.lock().insert(host.clone(), skew::ahead_of(response.time, sent, SystemClock.now()));
            self.slow_disks.lock().insert(host.clone(), response.slow_disk);
            if response.outdated {
                self.objector.send_replace(Some(host.clone()));
            }
            io::Result::Ok(link)
        };
        let link = tokio::time::timeout(CALL_TIMEOUT, exchange).await?.inspect_err(|error| {
            if is_from_old_release(error) && self.too_old.send_if_modified(|hosts| hosts.insert(host.clone())) {
                tracing::error!(error = too_old(host), "refusing to replicate with another host");
            }
        })?;
        self.too_old.send_if_modified(|hosts| hosts.remove(host));
        self.cleared.lock().insert(host.clone());
        Ok(link)
    }

    async fn connect(&self, host: &HostName) -> io::Result<TlsStream<TcpStream>> {
        let handshake = self.dialer.connect(host, None).await?;
        let connected = handshake.await;
        let cause = connected.as_ref().err().and_then(|error| error.get_ref()?.downcast_ref::<rustls::Error>());
        if let Some(error @ rustls::Error::InvalidCertificate(_)) = cause {
            if self.unverified.lock().insert(host.clone()) {
                tracing::warn!(%host, %error, "failed to verify another host's certificate; check the clocks of both hosts");
            }
        } else {
            self.unverified.lock().remove(host);
        }
        connected
    }
}

/// Up to 0.2.0 a host lacks the protocol, and up to 0.4.0 its response lacks fields.
fn is_from_old_release(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|cause| {
        matches!(cause.downcast_ref(), Some(rustls::Error::AlertReceived(AlertDescription::NoApplicationProtocol)))
            || cause.downcast_ref().is_some_and(serde_json::Error::is_data)
    })
}

fn too_old(host: &HostName) -> String {
    release::too_old(&format!("host {host}"), "0.4.0 or older")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn response_of_release_0_4_0_is_told_from_that_of_0_5_0_and_from_a_broken_link() {
        let is_refused = |text: &str| serde_json::from_str::<Response>(text).is_err_and(|error| is_from_old_release(&error.into()));
        let time = serde_json::json!(Timestamp::from_secs(1));
        assert!(is_refused(r#"{"outdated": false}"#) && is_refused(&format!(r#"{{"outdated": false, "time": {time}}}"#)));
        assert!(!is_refused(&format!(r#"{{"outdated": false, "time": {time}, "slow_disk": false}}"#)) && !is_refused(r#"{"outd"#));
        assert!(!is_from_old_release(&io::ErrorKind::ConnectionReset.into()));
    }
}
