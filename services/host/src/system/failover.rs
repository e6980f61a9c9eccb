//! Chooses the host for a request to the system API, and moves on from one that fails, hangs or crawls.

use std::collections::HashMap;
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use http::{Method, Response};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};
use wheelhouse_client::{ResponseBody, TransportError, may_repeat};

/// An answer begins within this, a watch's too. It is longer than an election and a slow disk together.
const ANSWER_TIME: Duration = Duration::from_secs(15);

/// A host that has not answered after this long is slow. A read then also goes to the next one.
const SLOW_AFTER: Duration = Duration::from_secs(2);

/// For how long a host that was slow or has failed is tried last.
const AVOID_TIME: Duration = Duration::from_secs(60);

/// The same if this host refuses at once, as it does until its replica has started. Trying again costs no round trip.
const AVOID_OWN_TIME: Duration = Duration::from_secs(5);

pub type Sent = Result<Response<ResponseBody>, TransportError>;

/// Why a host is avoided. A slow one still beats the many that have no system replica.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    Slow,
    Failed,
}

/// What recent requests have shown about the hosts, by peers address.
pub struct Failover {
    own: String,
    last_good: Mutex<String>,
    /// With the end of the time for which each is avoided.
    avoided: Mutex<HashMap<String, (Fault, Instant)>>,
}

impl Failover {
    pub fn new(own: String) -> Self {
        Self { own, last_good: Mutex::default(), avoided: Mutex::default() }
    }

    /// Tries `addresses` in turn. A write goes to the next one only if it was certainly not done.
    pub async fn send<F: Future<Output = Sent>>(&self, addresses: Vec<String>, method: &Method, send_to: impl Fn(String) -> F) -> Sent {
        let mut candidates = self.rank(addresses).into_iter();
        let mut running = FuturesUnordered::new();
        let mut last =
            Err(TransportError::Connect { address: "system API".into(), source: std::io::Error::other("no known host serves the system API") });
        loop {
            if let Some(address) = candidates.next() {
                running.push(self.attempt(address.clone(), send_to(address)));
            }
            let ended = if method.is_safe() { timeout(SLOW_AFTER, running.next()).await } else { Ok(running.next().await) };
            match ended {
                Ok(Some(sent)) if may_repeat(method, &sent) => last = sent,
                Ok(Some(sent)) => return sent,
                Ok(None) => return last,
                Err(_) => {}
            }
        }
    }

    /// This host first, then the last one that answered, then the others, and the avoided ones last.
    fn rank(&self, mut addresses: Vec<String>) -> Vec<String> {
        let (last_good, now) = (self.last_good.lock().clone(), Instant::now());
        let mut avoided = self.avoided.lock();
        avoided.retain(|_, (_, until)| now < *until);
        addresses.sort_by_key(|address| (avoided.get(address).copied(), *address != self.own, *address != last_good));
        addresses
    }

    async fn attempt(&self, address: String, sending: impl Future<Output = Sent>) -> Sent {
        let mut sending = pin!(timeout(ANSWER_TIME, sending));
        let (sent, was_slow) = match timeout(SLOW_AFTER, &mut sending).await {
            Ok(sent) => (sent, false),
            Err(_) => {
                // Now, so that other requests do not queue up behind this one.
                self.avoid(&address, Fault::Slow, AVOID_TIME);
                (sending.await, true)
            }
        };
        let sent = sent.unwrap_or(Err(TransportError::Timeout(ANSWER_TIME)));
        if sent.as_ref().is_ok_and(|response| !response.status().is_server_error()) {
            // A replica whose disk hangs may still read quickly, so a slow one stays avoided.
            self.avoided.lock().retain(|other, (fault, _)| *other != address || *fault == Fault::Slow);
            *self.last_good.lock() = address;
        } else {
            self.avoid(&address, Fault::Failed, if address == self.own && !was_slow { AVOID_OWN_TIME } else { AVOID_TIME });
        }
        sent
    }

    fn avoid(&self, address: &str, fault: Fault, time: Duration) {
        let mut avoided = self.avoided.lock();
        let until = Instant::now() + time;
        let until = avoided.get(address).map_or(until, |(_, earlier)| until.max(*earlier));
        avoided.insert(address.to_owned(), (fault, until));
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;
    use wheelhouse_client::empty_body;

    use super::*;

    const HANGS: Option<u64> = Some(3600);
    const REFUSES: Option<u64> = None;
    const ANSWERS: Option<u64> = Some(0);

    /// Sends to the hosts `a`, `b` and `c`, which answer after so many seconds. Returns those that were tried, and whether one answered.
    async fn send(failover: &Failover, method: Method, seconds: [Option<u64>; 3]) -> (String, bool) {
        let tried = Mutex::new(String::new());
        let send_to = |address: String| {
            tried.lock().push_str(&address);
            async move {
                let Some(seconds) = seconds["abc".find(&address).unwrap()] else {
                    return Err(TransportError::Connect { address, source: std::io::ErrorKind::ConnectionRefused.into() });
                };
                sleep(Duration::from_secs(seconds)).await;
                Ok(Response::new(empty_body()))
            }
        };
        let sent = failover.send(["a", "b", "c"].map(String::from).into(), &method, send_to).await;
        (tried.into_inner(), sent.is_ok())
    }

    #[tokio::test(start_paused = true)]
    async fn the_own_replica_is_used_as_soon_as_it_serves() {
        let failover = Failover::new("c".into());
        assert_eq!(send(&failover, Method::PATCH, [REFUSES, ANSWERS, REFUSES]).await, ("cab".into(), true));
        assert_eq!(send(&failover, Method::PATCH, [ANSWERS; 3]).await, ("b".into(), true));
        sleep(AVOID_OWN_TIME).await;
        assert_eq!(send(&failover, Method::PATCH, [ANSWERS; 3]).await, ("c".into(), true));
    }

    #[tokio::test(start_paused = true)]
    async fn a_write_that_hangs_is_not_repeated_and_others_avoid_its_host() {
        let (failover, hosts) = (Failover::new("c".into()), [ANSWERS, ANSWERS, HANGS]);
        let second = async {
            sleep(Duration::from_secs(3)).await;
            send(&failover, Method::PATCH, hosts).await
        };
        assert_eq!(tokio::join!(send(&failover, Method::PATCH, hosts), second), (("c".into(), false), ("a".into(), true)));
        sleep(AVOID_TIME / 2).await;
        assert_eq!(send(&failover, Method::PATCH, hosts).await, ("a".into(), true));
    }

    #[tokio::test(start_paused = true)]
    async fn a_read_takes_the_first_answer_and_a_crawling_host_is_left() {
        let (failover, began) = (Failover::new("c".into()), Instant::now());
        assert_eq!(send(&failover, Method::GET, [HANGS, REFUSES, Some(5)]).await, ("cab".into(), true));
        assert_eq!(began.elapsed().as_secs(), 5);

        let (failover, hosts) = (Failover::new("c".into()), [ANSWERS, ANSWERS, Some(5)]);
        assert_eq!(send(&failover, Method::PATCH, hosts).await, ("c".into(), true));
        assert_eq!(send(&failover, Method::PATCH, hosts).await, ("a".into(), true));
    }
}
