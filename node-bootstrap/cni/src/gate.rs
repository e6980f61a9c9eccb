//! Holds a new pod back until the daemon has loaded its NetworkPolicies.
//!
//! ```text
//! plugin: record address and pod -> send the pod's id ...................... -> create the interface
//! daemon:                           read the records -> load rules -> reply
//! ```
//!
//! The records are the only state, so a restarted daemon loses nothing, and the plugin repeats its request. Without a reply ADD fails.

use std::io::{self, Read, Write};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::net::UnixListener;
use tokio::sync::mpsc;
use wheelhouse_runtime::accept;

/// In the plugin's data directory.
const SOCKET: &str = "policy.sock";
/// Outlasts a restart of the agent, and the longest back-off of its informers.
const TIMEOUT: Duration = Duration::from_secs(15);
const RECONNECT: Duration = Duration::from_millis(50);
/// The plugin sends its request as soon as it has connected.
const READ_TIMEOUT: Duration = Duration::from_secs(1);
const LISTEN_RETRY: Duration = Duration::from_secs(1);
/// In bytes; room for the longest namespace, name and uid.
const MAX_REQUEST: u64 = 1024;
const ADMITTED: u8 = b'y';
const WRONG_CIDR: u8 = b'c';

/// Identifies a pod in requests and in the records of addresses.
pub fn pod_id(namespace: &str, name: &str, uid: &str) -> String {
    format!("{namespace}/{name}/{uid}")
}

/// The pod that `CNI_ARGS` names. `None` if the caller is not a CRI runtime.
pub fn pod_of_arguments(arguments: &str) -> Option<String> {
    let value = |key: &str| arguments.split(';').find_map(|pair| pair.strip_prefix(key));
    Some(pod_id(value("K8S_POD_NAMESPACE=")?, value("K8S_POD_NAME=")?, value("K8S_POD_UID=")?))
}

/// Blocks until the daemon admits the pod.
#[allow(clippy::disallowed_methods, reason = "the plugin is a process without an async runtime")]
pub fn wait(data_directory: &Path, pod: &str) -> io::Result<()> {
    let started = Instant::now();
    loop {
        match ask(&data_directory.join(SOCKET), pod) {
            Ok(ADMITTED) => return Ok(()),
            Ok(_) => return Err(io::Error::other("the node's pod CIDR has changed")),
            Err(_) if started.elapsed() < TIMEOUT => std::thread::sleep(RECONNECT),
            Err(error) => return Err(io::Error::other(format!("timed out waiting for the pod's NetworkPolicies: {error}"))),
        }
    }
}

fn ask(socket: &Path, pod: &str) -> io::Result<u8> {
    let mut stream = UnixStream::connect(socket)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(format!("{pod}\n").as_bytes())?;
    let mut reply = [0];
    stream.read_exact(&mut reply)?;
    Ok(reply[0])
}

/// A plugin that waits. If this is dropped, the plugin asks again.
pub struct Request {
    pub pod: String,
    stream: UnixStream,
    received: Instant,
}

impl Request {
    /// The pod's namespace and name.
    pub fn key(&self) -> (String, String) {
        let mut parts = self.pod.split('/').map(str::to_owned);
        (parts.next().unwrap_or_default(), parts.next().unwrap_or_default())
    }

    pub fn is_expired(&self) -> bool {
        self.received.elapsed() > TIMEOUT
    }

    /// Admits the pod, unless the runtime used a configuration with an earlier pod CIDR.
    pub fn reply(mut self, is_in_pod_cidr: bool) {
        // The runtime may have killed the plugin.
        let _ = self.stream.write_all(&[if is_in_pod_cidr { ADMITTED } else { WRONG_CIDR }]);
    }

    async fn read(mut stream: tokio::net::UnixStream) -> Option<Self> {
        let mut line = String::new();
        BufReader::new((&mut stream).take(MAX_REQUEST)).read_line(&mut line).await.ok()?;
        Some(Self { pod: line.strip_suffix('\n')?.to_owned(), stream: stream.into_std().ok()?, received: Instant::now() })
    }
}

/// Forwards the plugins' requests to `events`.
pub async fn serve<E>(data_directory: PathBuf, events: mpsc::Sender<E>, wrap: fn(Request) -> E) {
    while let Err(error) = listen(&data_directory, &events, wrap).await {
        tracing::error!(directory = %data_directory.display(), %error, "failed to listen for the CNI plugin; retrying");
        tokio::time::sleep(LISTEN_RETRY).await;
    }
}

async fn listen<E>(data_directory: &Path, events: &mpsc::Sender<E>, wrap: fn(Request) -> E) -> io::Result<()> {
    std::fs::create_dir_all(data_directory)?;
    let socket = data_directory.join(SOCKET);
    let _ = std::fs::remove_file(&socket);
    let listener = UnixListener::bind(&socket)?;
    loop {
        let (stream, _) = accept::next(|| listener.accept()).await;
        let Ok(Some(request)) = tokio::time::timeout(READ_TIMEOUT, Request::read(stream)).await else { continue };
        if events.send(wrap(request)).await.is_err() {
            return Ok(());
        }
    }
}
