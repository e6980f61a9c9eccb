//! TCP that notices when nobody is there any more.
//!
//! A machine whose cable is pulled sends no farewell. By itself TCP repeats what it sent for a quarter of an hour, and for good it waits for whom it
//! sends nothing; whoever reads from such a connection misses all that happens once the way is back.

use std::io;
use std::net::IpAddr;
use std::sync::OnceLock;
use std::time::Duration;

use tokio::net::TcpStream;
use wheelhouse_runtime::forward_proxy::{ForwardProxy, InvalidProxy, is_excepted};

/// What was sent and is not acknowledged for so long has nobody to reach.
const UNACKNOWLEDGED: Duration = Duration::from_secs(10);
/// A quiet connection is asked whether it lives: a packet each way, and one lost packet is no verdict.
const PROBE_AFTER: Duration = Duration::from_secs(10);
const PROBE_EVERY: Duration = Duration::from_secs(3);

/// Unset in the service's own programs, which reach each other directly.
static PROXY: OnceLock<Proxy> = OnceLock::new();

/// `HTTPS_PROXY`, and `NO_PROXY`.
struct Proxy(Result<Option<ForwardProxy>, InvalidProxy>, String);

/// Makes [`dial`], and so every client of this process, obey `HTTPS_PROXY` and `NO_PROXY`.
///
/// Loopback is reached directly. If the variable does not name an HTTP proxy, a connection that would use it fails.
pub fn use_proxy_from_environment() {
    let variable =
        |names: [&str; 2]| names.into_iter().filter_map(|name| std::env::var(name).ok()).find(|value| !value.is_empty()).unwrap_or_default();
    PROXY.get_or_init(|| Proxy::new(&variable(["HTTPS_PROXY", "https_proxy"]), variable(["NO_PROXY", "no_proxy"])));
}

/// Connects to `host:port`. A connection that leads nowhere any more breaks within [`PROBE_AFTER`] and [`UNACKNOWLEDGED`] together.
///
/// If the name has several addresses, the next one is tried after 250 ms.
pub async fn dial(address: &str) -> io::Result<TcpStream> {
    let Some((proxy, (host, port))) = PROXY.get().and_then(|proxy| Some((proxy, remote(address)?))) else { return connect(address).await };
    let Some(proxy) = proxy.for_host(host, port)? else { return connect(address).await };
    // Boxed, so that the futures of direct connections do not grow.
    let tunnel = Box::pin(async { proxy.tunnel(connect(proxy.address()).await?, address).await }).await;
    tunnel.map_err(|error| {
        io::Error::new(error.kind(), format!("{error} (HTTPS_PROXY is {}; to connect directly, add {host} to NO_PROXY)", proxy.address()))
    })
}

impl Proxy {
    fn new(url: &str, exceptions: String) -> Self {
        Self(ForwardProxy::parse(url, &exceptions), exceptions)
    }

    /// `None` if the host is reached directly.
    fn for_host(&self, host: &str, port: u16) -> io::Result<Option<&ForwardProxy>> {
        match &self.0 {
            _ if is_excepted(&self.1, host, port) => Ok(None),
            Ok(proxy) => Ok(proxy.as_ref()),
            Err(invalid) => {
                let message = format!("cannot use HTTPS_PROXY: {invalid}; to connect directly, add {host} to NO_PROXY");
                Err(io::Error::new(io::ErrorKind::InvalidInput, message))
            }
        }
    }
}

/// The host and the port, unless they are on this machine.
fn remote(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    let host = host.trim_matches(['[', ']']);
    let is_loopback = host.parse::<IpAddr>().is_ok_and(|ip| ip.to_canonical().is_loopback());
    (!is_loopback && host != "localhost" && !host.ends_with(".localhost")).then_some((host, port.parse().ok()?))
}

async fn connect(address: &str) -> io::Result<TcpStream> {
    let stream = crate::addresses::connect_any(tokio::net::lookup_host(address).await?, TcpStream::connect).await?;
    stream.set_nodelay(true)?;
    let socket = socket2::SockRef::from(&stream);
    socket.set_tcp_keepalive(&socket2::TcpKeepalive::new().with_time(PROBE_AFTER).with_interval(PROBE_EVERY))?;
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(UNACKNOWLEDGED))?;
    Ok(stream)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_of_another_kind_fails_the_connections_that_would_use_it() {
        let proxy = Proxy::new("socks5://user:secret@proxy.test", "A.test".to_owned());
        assert!(proxy.for_host("a.test", 443).unwrap().is_none());
        let error = proxy.for_host("b.test", 443).unwrap_err().to_string();
        assert!(error.starts_with("cannot use HTTPS_PROXY") && error.ends_with("add b.test to NO_PROXY") && !error.contains("secret"), "{error}");
    }
}
