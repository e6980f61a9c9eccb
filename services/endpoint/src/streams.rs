//! One routes stream to every known host, and the table on disk.

use std::collections::HashSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::{Notify, mpsc};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use wheelhouse_base::HostName;
use wheelhouse_base::routes::{BEAT, MAX_LINE, RoutesLine, SILENCE, peers_server_name};
use wheelhouse_runtime::Tasks;

use crate::listener::Endpoint;
use crate::saved::{self, FILE, Saver};
use crate::table::{Edit, Outcome, Table};

/// Connecting and TLS together.
const CONNECT_TIME: Duration = Duration::from_secs(3);

/// A host that is silent for two beats counts as unheard, although its stream stays open. Load balancers must learn of that within seconds.
const LATE: Duration = BEAT.saturating_mul(2);

/// Between attempts to reach a host: short, since its clients wait for it, and constant, since there is one stream for each host.
const RETRY: Duration = Duration::from_millis(500);

/// The same for an address that no host has: a seed that is yet to join, or a host that was removed.
const RETRY_UNKNOWN: Duration = Duration::from_secs(2);

/// The table is written at most this often; what is lost is only how fresh a restarted endpoint begins.
const SAVE_PAUSE: Duration = Duration::from_secs(1);

/// Addresses of streams that are to be started.
const QUEUE: usize = 64;

#[derive(Debug, thiserror::Error)]
pub enum TableError {
    #[error("failed to read the routing table {path}")]
    Read {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error("routing table {path} is malformed")]
    Malformed {
        path: PathBuf,
        #[source]
        source: serde_json::Error,
    },
}

/// The table as it was last kept; an empty one if there is none.
pub fn load(data_dir: &Path) -> Result<Table, TableError> {
    let path = data_dir.join(FILE);
    match std::fs::read(&path) {
        Ok(text) => {
            let mut table = serde_json::from_slice(&text).map_err(|source| TableError::Malformed { path, source })?;
            saved::replay(data_dir, &text, &mut table);
            Ok(table)
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Table::default()),
        Err(source) => Err(TableError::Read { path, source }),
    }
}

/// Holds a stream to each of `seeds` and to every host that becomes known.
pub fn run(tasks: &Tasks, endpoint: Arc<Endpoint>, tls: Arc<ClientConfig>, seeds: Vec<String>, data_dir: PathBuf) -> Result<(), InvalidDomain> {
    let server_name = ServerName::try_from(peers_server_name(&endpoint.base_domain)).map_err(|_| InvalidDomain(endpoint.base_domain.clone()))?;
    let (wanted, mut addresses) = mpsc::channel::<String>(QUEUE);
    let changed = Arc::new(Notify::new());
    let saver = Arc::new(Saver::new(data_dir));
    let follow = Follow {
        endpoint: Arc::clone(&endpoint),
        connector: TlsConnector::from(tls),
        server_name,
        wanted,
        changed: Arc::clone(&changed),
        saver: Arc::clone(&saver),
        seeds: seeds.clone(),
        followed: Arc::default(),
    };
    let known: Vec<String> = endpoint.table.read().hosts().map(|h| h.peers.clone()).collect();

    let (mut stop, inner) = (tasks.stop_signal(), tasks.clone());
    tasks.spawn("route-streams", async move {
        let mut fresh: Vec<String> = seeds.into_iter().chain(known).collect();
        loop {
            for address in fresh.drain(..) {
                if follow.followed.lock().insert(address.clone()) {
                    inner.spawn("route-stream", follow.clone().run(address, inner.stop_signal()));
                }
            }
            match stop.or(addresses.recv()).await {
                Some(Some(address)) => fresh.push(address),
                Some(None) | None => return,
            }
        }
    });

    let mut stop = tasks.stop_signal();
    tasks.spawn("table-keeper", async move {
        while stop.or(changed.notified()).await.is_some() {
            save(&saver, &endpoint).await;
            stop.or(tokio::time::sleep(SAVE_PAUSE)).await;
        }
        save(&saver, &endpoint).await;
    });
    Ok(())
}

/// On a thread of its own, so that a slow disk delays no connection.
async fn save(saver: &Arc<Saver>, endpoint: &Arc<Endpoint>) {
    let (saver, endpoint) = (Arc::clone(saver), Arc::clone(endpoint));
    if let Ok(Err(error)) = tokio::task::spawn_blocking(move || saver.save(&endpoint.table)).await {
        tracing::warn!(%error, "failed to save the routing table");
    }
}

#[derive(Debug, thiserror::Error)]
#[error("{0:?} is not a domain name")]
pub struct InvalidDomain(String);

/// One stream, connected again whenever it ends, until its host has left the service.
#[derive(Clone)]
struct Follow {
    endpoint: Arc<Endpoint>,
    connector: TlsConnector,
    server_name: ServerName<'static>,
    wanted: mpsc::Sender<String>,
    changed: Arc<Notify>,
    saver: Arc<Saver>,
    seeds: Vec<String>,
    /// The addresses that have a task.
    followed: Arc<Mutex<HashSet<String>>>,
}

impl Follow {
    async fn run(self, address: String, mut stop: wheelhouse_runtime::Stop) {
        let mut last_error = String::new();
        loop {
            let mut host = None;
            let Some(ended) = stop.or(self.stream(&address, &mut host)).await else { return };
            if let Some(host) = host {
                self.endpoint.table.write().lost(&host);
                self.endpoint.silent.set(&host, ended.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::TimedOut));
                self.count();
                last_error.clear();
            }
            // A host that is down for a day is worth one line, not 172,800.
            let error = ended.err().map(|e| e.to_string()).unwrap_or_else(|| "ended".to_owned());
            if error != last_error {
                tracing::info!(host = %address, %error, "routes stream disconnected");
                last_error = error;
            }
            if self.unfollow_if_removed(&address) {
                return;
            }
            let pause = if self.is_known(&address) { RETRY } else { RETRY_UNKNOWN };
            if stop.or(tokio::time::sleep(pause)).await.is_none() {
                return;
            }
        }
    }

    /// Whether a host of the service has this address, or nobody can say.
    fn is_known(&self, address: &str) -> bool {
        let table = self.endpoint.table.read();
        table.fresh_hosts() == 0 || table.hosts().any(|h| h.peers == address)
    }

    /// Returns whether the address is no longer followed. It is followed again when a host lists it.
    fn unfollow_if_removed(&self, address: &str) -> bool {
        // Held, so that a host that is listed right now gets a new task.
        let mut followed = self.followed.lock();
        !self.seeds.iter().any(|seed| seed == address) && !self.endpoint.table.read().mentions(address) && followed.remove(address)
    }

    async fn stream(&self, address: &str, host: &mut Option<HostName>) -> io::Result<()> {
        let connecting = async {
            let tcp = TcpStream::connect(address).await?;
            tcp.set_nodelay(true)?;
            self.connector.connect(self.server_name.clone(), tcp).await
        };
        let stream = timeout(CONNECT_TIME, connecting).await.map_err(|_| io::ErrorKind::TimedOut)??;
        let mut incarnation = String::new();
        let mut reader = BufReader::new(stream);
        let mut line = Vec::new();
        loop {
            line.clear();
            let mut limited = (&mut reader).take(MAX_LINE as u64);
            let read = self.unless_silent(host.as_ref(), limited.read_until(b'\n', &mut line)).await?;
            if read == 0 || line.last() != Some(&b'\n') {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            if line.len() == 1 {
                continue;
            }
            if let Some(host) = host.as_ref() {
                let change = serde_json::from_slice(&line).map_err(io::Error::other)?;
                self.take(host, |table| table.take_change(host, &incarnation, change)).await?;
            } else {
                let RoutesLine { routes, nodes } = serde_json::from_slice(&line).map_err(io::Error::other)?;
                incarnation.clone_from(&routes.incarnation);
                self.take(host.insert(routes.host.name.clone()), |table| Some(table.take_report(&routes, &nodes))).await?;
            }
        }
    }

    /// Waits for a line, and marks the host as late while it is overdue.
    async fn unless_silent(&self, host: Option<&HostName>, read: impl Future<Output = io::Result<usize>>) -> io::Result<usize> {
        let mut read = std::pin::pin!(read);
        if let Ok(read) = timeout(LATE, read.as_mut()).await {
            return read;
        }
        let set_late = |late| host.into_iter().for_each(|host| self.endpoint.table.write().set_late(host, late));
        set_late(true);
        let length = timeout(SILENCE - LATE, read).await.map_err(|_| io::ErrorKind::TimedOut)??;
        set_late(false);
        Ok(length)
    }

    /// Fails if `update` does. The stream then starts again with a whole report.
    async fn take(&self, host: &HostName, update: impl FnOnce(&mut Table) -> Option<Outcome>) -> io::Result<()> {
        self.endpoint.readmit(host);
        self.endpoint.silent.set(host, false);
        let Outcome { edits, gone } = {
            let mut table = self.endpoint.table.write();
            let outcome = update(&mut table).ok_or_else(|| io::Error::other("the change refers to a report that the table lacks"))?;
            self.saver.note(&outcome.edits);
            if !outcome.gone.is_empty() {
                self.saver.drop_deleted();
            }
            outcome
        };
        self.count();
        gone.iter().for_each(|cluster| self.endpoint.metrics.drop_cluster(cluster));
        if !edits.is_empty() {
            self.endpoint.table_changed.notify_one();
            self.changed.notify_one();
        }
        for edit in edits {
            match edit {
                // The receiver ends only with the endpoint.
                Edit::Known(known) => drop(self.wanted.send(known.peers).await),
                Edit::Forgotten(host) => self.endpoint.silent.forget(&host),
                Edit::Report(..) => {}
            }
        }
        Ok(())
    }

    fn count(&self) {
        self.endpoint.metrics.hosts.set(self.endpoint.table.read().fresh_hosts() as f64);
    }
}
