//! The addresses of the service's endpoints. The clients port serves only these, because a PROXY header can name any client.
//!
//! An endpoint holds a routes stream to every host, with its certificate. So a host learns the addresses without a setting.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// An endpoint that restarts, or has lost its stream, routes by its saved table meanwhile.
const GRACE: Duration = Duration::from_secs(600);

/// Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Endpoints(Arc<Mutex<HashMap<IpAddr, Streams>>>);

/// The routes streams from one address.
struct Streams {
    open: usize,
    last_change: Instant,
}

/// Counts a routes stream until it is dropped.
pub(crate) struct Stream {
    all: Endpoints,
    address: IpAddr,
}

impl Endpoints {
    /// Call it once the peer has shown an endpoint's or a host's certificate.
    pub(crate) fn connect(&self, address: IpAddr) -> Stream {
        let (address, mut all) = (address.to_canonical(), self.0.lock());
        all.retain(|_, streams| streams.is_current());
        all.entry(address).or_insert(Streams { open: 0, last_change: Instant::now() }).open += 1;
        Stream { all: self.clone(), address }
    }

    /// Whether a connection from `peer` to this host's address `own` may name its client. The host's own machine always may.
    pub(crate) fn trusts(&self, peer: IpAddr, own: IpAddr) -> bool {
        peer == own || self.0.lock().get(&peer.to_canonical()).is_some_and(Streams::is_current)
    }
}

impl Streams {
    fn is_current(&self) -> bool {
        self.open > 0 || self.last_change.elapsed() < GRACE
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        if let Some(streams) = self.all.0.lock().get_mut(&self.address) {
            *streams = Streams { open: streams.open - 1, last_change: Instant::now() };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_address_is_trusted_until_ten_minutes_after_its_last_stream() {
        let [own, endpoint, mapped, other] = ["10.0.0.1", "10.0.0.2", "::ffff:10.0.0.2", "10.0.0.3"].map(|text| text.parse::<IpAddr>().unwrap());
        let endpoints = Endpoints::default();
        let trusted = || [own, endpoint, mapped, other].map(|peer| endpoints.trusts(peer, own));
        assert_eq!(trusted(), [true, false, false, false]);
        let (first, second) = (endpoints.connect(endpoint), endpoints.connect(mapped));
        drop(first);
        tokio::time::advance(GRACE * 2).await;
        assert_eq!(trusted(), [true, true, true, false]);
        drop(second);
        tokio::time::advance(GRACE / 2).await;
        assert_eq!(trusted(), [true, true, true, false]);
        tokio::time::advance(GRACE / 2).await;
        assert_eq!(trusted(), [true, false, false, false]);
    }
}
