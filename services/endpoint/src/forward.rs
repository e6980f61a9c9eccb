//! Passes connections for other names than clusters' to a fixed address, so that the public issuer can share the endpoint's port.
//!
//! The bytes pass unchanged, without a PROXY header.

use std::str::FromStr;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;

use crate::connection::{connect, refuse, tune};
use crate::copy::one_way;
use crate::drain::Member;
use crate::hello::INTERNAL_ERROR;

/// `NAME=HOST:PORT`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Forward {
    name: String,
    address: String,
}

impl FromStr for Forward {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (name, address) = text.split_once('=').unwrap_or_default();
        let has_port = address.rsplit_once(':').is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok());
        if rustls::pki_types::DnsName::try_from(name).is_err() || !has_port {
            return Err("expected a DNS name and an address, such as issuer.example.com=127.0.0.1:7444");
        }
        Ok(Self { name: name.trim_end_matches('.').to_owned(), address: address.to_owned() })
    }
}

/// A forwarded name, with a limit on its connections that leaves room for the clusters.
pub(crate) struct Forwarder {
    forward: Forward,
    slots: Semaphore,
}

impl Forwarder {
    pub(crate) fn new(forward: Forward, connections: usize) -> Self {
        Self { forward, slots: Semaphore::new(connections.min(Semaphore::MAX_PERMITS)) }
    }

    pub(crate) fn takes(&self, name: &str) -> bool {
        self.forward.name.eq_ignore_ascii_case(name)
    }

    /// Runs a connection to its end, and returns the result to count.
    pub(crate) async fn carry(&self, mut client: TcpStream, hello: &[u8], drain: &mut Member) -> &'static str {
        let Ok(_slot) = self.slots.try_acquire() else { return refuse(&mut client, &INTERNAL_ERROR, "limit").await };
        let reached = async {
            let mut server = connect(&self.forward.address).await?;
            tune(&server);
            server.write_all(hello).await.map(|()| server)
        };
        let Ok(server) = reached.await else { return refuse(&mut client, &INTERNAL_ERROR, "forward_failed").await };
        let carried = AtomicBool::new(false);
        let note = |_: u64| carried.store(true, Ordering::Relaxed);
        tokio::select! {
            _ = async { tokio::try_join!(one_way(&client, &server, note), one_way(&server, &client, note)) } => {}
            () = drain.until_idle(&carried) => {}
        }
        "ok"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forward_needs_a_name_and_a_port_and_ignores_case() {
        let forwarder = Forwarder::new("Issuer.example.com.=[::1]:7444".parse().unwrap(), 1);
        assert!(forwarder.takes("issuer.example.com") && !forwarder.takes("a.issuer.example.com"));
        for bad in ["", "issuer.example.com", "=a:1", "a=b", "a=:1", "a=b:x", "https://a=b:1"] {
            assert!(bad.parse::<Forward>().is_err(), "{bad}");
        }
    }
}
