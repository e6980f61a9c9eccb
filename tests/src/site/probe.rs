//! Clients that run during a failure, and record what they notice of it.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::runtime::{Builder, Runtime};
use wheelhouse_client::PatchKind;
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_net::testing::Namespace;

use super::LIMIT;
use crate::until;

/// Twice the machines, so that every endpoint and every replica has a writer.
const WRITERS: usize = 6;

/// A writer abandons its connection after this long without a response. A gap may be overstated by as much.
const WRITE_LIMIT: Duration = Duration::from_secs(1);
const WRITE_PAUSE: Duration = Duration::from_millis(100);

/// Far less than a process takes to start.
const KNOCK_PAUSE: Duration = Duration::from_millis(5);

/// Clients with a connection each, which write until they are dropped.
pub struct Writers {
    /// For each writer, when its writes were acknowledged.
    acknowledged: Vec<Arc<Mutex<Vec<Instant>>>>,
    _runtime: Runtime,
}

impl Writers {
    /// Returns once each has written.
    pub(super) fn start(namespace: &Namespace, kubeconfig: &str, address: &str) -> Self {
        // The runtime's threads inherit the namespace.
        let runtime = namespace.enter(|| Builder::new_multi_thread().worker_threads(1).enable_all().build()).expect("a runtime");
        let acknowledged: Vec<Arc<Mutex<Vec<Instant>>>> = (0..WRITERS).map(|_| Arc::default()).collect();
        for times in &acknowledged {
            let mut connection = Connection::parse(kubeconfig).expect("a kubeconfig");
            address.clone_into(&mut connection.target.address);
            runtime.spawn(write(connection, Arc::clone(times)));
        }
        let writers = Self { acknowledged, _runtime: runtime };
        writers.until_all_write();
        writers
    }

    /// Waits until each writer has had two more writes acknowledged, so one that began after this call.
    pub fn until_all_write(&self) {
        for times in &self.acknowledged {
            let before = times.lock().len();
            until("a client writes", LIMIT, || (times.lock().len() >= before + 2).then_some(()));
        }
    }

    /// The longest time that any writer has had between two acknowledged writes.
    pub fn longest_gap(&self) -> Duration {
        let gaps = self.acknowledged.iter().filter_map(|times| times.lock().windows(2).map(|pair| pair[1] - pair[0]).max());
        gaps.max().unwrap_or_default()
    }
}

async fn write(connection: Connection, acknowledged: Arc<Mutex<Vec<Instant>>>) {
    loop {
        let client = connection.client().expect("the kubeconfig is usable");
        let namespaces = client.api("", "v1", "namespaces", "");
        loop {
            tokio::time::sleep(WRITE_PAUSE).await;
            let patch = json!({"metadata": {"annotations": {"written": rand::random::<u64>().to_string()}}});
            let written = tokio::time::timeout(WRITE_LIMIT, namespaces.patch::<Value>("default", "", PatchKind::Merge, "", &patch)).await;
            if !matches!(written, Ok(Ok(_))) {
                break;
            }
            acknowledged.lock().push(Instant::now());
        }
    }
}

/// Opens one connection after another, and records those that no server responds to.
pub struct Knocker {
    is_stopped: Arc<AtomicBool>,
    rounds: Arc<AtomicUsize>,
    thread: Option<JoinHandle<Vec<String>>>,
}

impl Knocker {
    /// Knocks at each `ip:port` in turn, from the caller's network namespace.
    pub fn start(addresses: Vec<String>) -> Self {
        let (is_stopped, rounds) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicUsize::new(0)));
        let (stop, count) = (Arc::clone(&is_stopped), Arc::clone(&rounds));
        let thread = std::thread::spawn(move || {
            let mut failures = Vec::new();
            while !stop.load(Ordering::Relaxed) {
                failures.extend(addresses.iter().filter_map(|address| knock(address).err().map(|error| format!("{address}: {error}"))));
                count.fetch_add(1, Ordering::Relaxed);
                std::thread::park_timeout(KNOCK_PAUSE);
            }
            failures
        });
        Self { is_stopped, rounds, thread: Some(thread) }
    }

    /// The failures, including those of one round that begins after this call.
    pub fn finish(mut self) -> Vec<String> {
        let before = self.rounds.load(Ordering::Relaxed);
        until("another round of connections", LIMIT, || (self.rounds.load(Ordering::Relaxed) >= before + 2).then_some(()));
        self.is_stopped.store(true, Ordering::Relaxed);
        self.thread.take().expect("it is taken only here").join().expect("the thread does not panic")
    }
}

impl Drop for Knocker {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }
}

/// A proxy accepts connections even without a server, so only a response counts. Both programs respond to plain HTTP with an error.
fn knock(address: &str) -> io::Result<()> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(LIMIT / 4))?;
    stream.write_all(b"GET / HTTP/1.1\r\n\r\n")?;
    stream.read_exact(&mut [0])
}
