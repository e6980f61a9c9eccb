//! The API for clients in the cluster: an address that every node has, and behind it a replica.
//!
//! Pods reach `kubernetes.default` by its service address, which any kube-proxy translates to the published one, and speak TLS without naming a
//! server. What they say is carried as it is; the replica at the other end has the certificate that they expect.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{Semaphore, oneshot};
use wheelhouse_base::tunnel::{API_PATH, CLIENT_HEADER};
use wheelhouse_net::program::{ProgramError, ip};
use wheelhouse_runtime::Tasks;
use wheelhouse_runtime::accept;

use crate::{API_ADDRESS, TunnelConfig, dial};

/// The interface that has the address, where the kernel has such interfaces; elsewhere the loopback has it.
/// Calico skips names that begin with `dummy` when it detects the node's address.
const INTERFACE: &str = "dummy-wh-api";
/// The name that an agent before 0.5.0 may have left in the kernel.
const OLD_INTERFACE: &str = "wheelhouse-api";

/// Between attempts to listen; another program may have the port.
const RETRY: Duration = Duration::from_secs(10);

/// Clients at once: what runs on a node and talks to the API, several times over.
const MAX_CLIENTS: usize = 2_000;

/// A client that has not begun its TLS handshake by then gives up its place.
const HELLO_TIMEOUT: Duration = Duration::from_secs(30);

/// Connections that wait to be accepted.
const BACKLOG: u32 = 1024;

/// Serves until its task is stopped.
pub async fn serve(config: Arc<TunnelConfig>, listening: oneshot::Sender<()>, tasks: Tasks) {
    let mut stop = tasks.stop_signal();
    let mut told = false;
    let listener = loop {
        let address = config.api_listen;
        match listen(address).await {
            Ok(listener) => break listener,
            Err(error) if told => tracing::debug!(%address, %error, "failed to listen for in-cluster API clients; retrying"),
            Err(error) => {
                tracing::warn!(%address, %error, "failed to listen for in-cluster API clients; pods on this node cannot reach the API server");
                told = true;
            }
        }
        if stop.or(tokio::time::sleep(RETRY)).await.is_none() {
            return;
        }
    };
    let _ = listening.send(());
    let clients = Arc::new(Semaphore::new(MAX_CLIENTS));
    loop {
        let Ok(place) = Arc::clone(&clients).acquire_owned().await else { return };
        let Some((client, from)) = stop.or(accept::next(|| listener.accept())).await else { return };
        let config = Arc::clone(&config);
        tasks.spawn("api-client", async move {
            let _place = place;
            if let Err(error) = carry(&config, client, from).await {
                tracing::debug!(%from, %error, "failed to proxy an in-cluster API connection");
            }
        });
    }
}

async fn carry(config: &TunnelConfig, mut client: TcpStream, from: SocketAddr) -> io::Result<()> {
    // The agent's probe connects every few seconds and sends nothing, which must not cost the control plane a handshake.
    if tokio::time::timeout(HELLO_TIMEOUT, client.peek(&mut [0])).await?? == 0 {
        return Ok(());
    }
    client.set_nodelay(true)?;
    let mut replica =
        dial::upgraded(config, &config.server_name, API_PATH, Some((CLIENT_HEADER, from.to_string()))).await.map_err(io::Error::other)?;
    tokio::io::copy_bidirectional(&mut client, &mut replica).await.map(|_| ())
}

async fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    if address.ip() == IpAddr::V4(API_ADDRESS) && ip(&format!("link delete {OLD_INTERFACE}")).await.is_ok() {
        add_address(address.ip()).await.map_err(io::Error::other)?;
    }
    match bind(address) {
        // Nobody has the address yet.
        Err(error) if error.kind() == io::ErrorKind::AddrNotAvailable => add_address(address.ip()).await.map_err(io::Error::other)?,
        bound => return bound,
    }
    bind(address)
}

/// Shares the port, so that the next process can listen before this one exits.
fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    socket.set_reuseport(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

async fn add_address(address: IpAddr) -> Result<(), ProgramError> {
    let prefix = format!("{address}/32");
    // It may be there from before.
    let made = match ip(&format!("link add {INTERFACE} type dummy")).await {
        Err(error) => ip(&format!("link show {INTERFACE}")).await.map_err(|_| error),
        made => made,
    };
    match made {
        Ok(_) => {
            ip(&format!("link set {INTERFACE} up")).await?;
            ip(&format!("address replace {prefix} dev {INTERFACE}")).await.map(drop)
        }
        Err(_) => ip(&format!("address replace {prefix} dev lo")).await.map(drop),
    }
}

/// Takes the address off this machine; for a node that leaves.
pub async fn remove_address() {
    // What is not there need not go.
    let _ = ip(&format!("link delete {OLD_INTERFACE}")).await;
    let _ = ip(&format!("link delete {INTERFACE}")).await;
    let _ = ip(&format!("address delete {API_ADDRESS}/32 dev lo")).await;
}
