//! Rate limits: token buckets by address, bounded in number.

pub(crate) mod gateway;
pub(crate) mod known_keys;
pub(crate) mod permits;
pub(crate) mod write_budget;

use std::collections::HashMap;
use std::hash::Hash;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use axum::body::Body;
use axum::extract::{ConnectInfo, Request, State};
use axum::http::header::CONTENT_LENGTH;
use axum::http::{StatusCode, Version};
use axum::middleware::Next;
use axum::response::Response;
use http_body_util::{BodyExt, LengthLimitError, Limited};
use parking_lot::Mutex;
use wheelhouse_base::Timestamp;

use crate::problem::Problem;
use crate::state::App;

/// The largest body: a hundred times what any request here needs.
pub(crate) const MAX_BODY_BYTES: usize = 64 * 1024;

/// Such a body crosses the slowest link in a second.
const BODY_TIME: Duration = Duration::from_secs(10);

/// What is taken in of a body that is too large: little of a flood.
const MAX_DRAINED: usize = 4 * MAX_BODY_BYTES;
const DRAIN_TIME: Duration = Duration::from_secs(1);

/// How much of an oversized HTTP/2 body is discarded before the 413. An earlier response resets the stream, and curl then drops it.
const MAX_DRAINED_HTTP2: usize = 32 * 1024 * 1024;

/// Buckets remembered; full ones are forgotten first, since a forgotten full bucket changes nothing.
const REMEMBERED: usize = 65_536;

/// Token buckets, one per `K`.
pub struct Buckets<K> {
    rate_per_second: f64,
    burst: f64,
    buckets: Mutex<HashMap<K, (f64, Timestamp)>>,
}

impl<K: Eq + Hash> Buckets<K> {
    pub fn new(rate_per_second: f64, burst: f64) -> Self {
        Self { rate_per_second, burst, buckets: Mutex::default() }
    }

    /// Takes a token, or says in how many whole seconds there will be one.
    pub fn take(&self, key: K, now: Timestamp) -> Result<(), u32> {
        self.take_many(key, 1.0, now)
    }

    /// Like [`Buckets::take`], for at most a burst of tokens.
    pub(crate) fn take_many(&self, key: K, count: f64, now: Timestamp) -> Result<(), u32> {
        let mut buckets = self.buckets.lock();
        // Also before the table grows, so that its size follows the clients of the moment.
        if buckets.len() >= REMEMBERED.min(buckets.capacity()) {
            let (rate, burst) = (self.rate_per_second, self.burst);
            buckets.retain(|_, (tokens, at)| *tokens + now.since(*at).as_secs_f64() * rate < burst);
            let kept = buckets.len();
            if kept >= REMEMBERED {
                return Err(1);
            }
            buckets.reserve(kept.min(REMEMBERED - kept));
        }
        let (tokens, at) = buckets.entry(key).or_insert((self.burst, now));
        *tokens = (*tokens + now.since(*at).as_secs_f64() * self.rate_per_second).min(self.burst);
        *at = now;
        if *tokens >= count {
            *tokens -= count;
            return Ok(());
        }
        Err((((count - *tokens) / self.rate_per_second).ceil() as u32).max(1))
    }
}

/// IPv6 clients hold whole /64s, so the prefix is the client.
pub fn client_of(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V4(_) => address,
        IpAddr::V6(v6) => match v6.to_ipv4_mapped() {
            Some(v4) => v4.into(),
            None => IpAddr::V6((u128::from(v6) & !u128::from(u64::MAX)).into()),
        },
    }
}

/// Refuses an address that asks too often. Each account at an address has its own limit, since tenants may share a proxy.
pub async fn per_address(
    State(app): State<App>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let now = app.clock.now();
    let account = app.known_keys.account_of(request.headers(), now);
    match app.requests.take((client_of(peer.ip()), account), now) {
        Ok(()) => Ok(next.run(request).await),
        Err(seconds) => Err(Problem::too_many("rate limit exceeded for this IP address; try again later", seconds)),
    }
}

/// Reads the whole body before anything is done about the request, so that a slow or an endless one holds no more than its own connection.
pub async fn whole_body(request: Request, next: Next) -> Result<Response, Problem> {
    if is_upload(&request) {
        return Ok(next.run(request).await);
    }
    let (parts, mut body) = request.into_parts();
    let announced = parts.headers.get(CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse::<usize>().ok());
    let (max_drained, drain_time) = if parts.version == Version::HTTP_2 { (MAX_DRAINED_HTTP2, BODY_TIME) } else { (MAX_DRAINED, DRAIN_TIME) };
    if announced.is_some_and(|length| length > max_drained) {
        // Unread, so that a client that asks first never sends it.
        return Err(Problem::too_large(MAX_BODY_BYTES));
    }
    let read = tokio::time::timeout(BODY_TIME, Limited::new(&mut body, MAX_BODY_BYTES).collect()).await;
    match read {
        Ok(Ok(collected)) => Ok(next.run(Request::from_parts(parts, Body::from(collected.to_bytes()))).await),
        Ok(Err(error)) if error.is::<LengthLimitError>() => {
            // A client that still sends when the connection closes loses the answer. A longer body, a slow or a broken one is told by that.
            let mut rest = Limited::new(body, max_drained);
            let _ = tokio::time::timeout(drain_time, async { while let Some(Ok(_)) = rest.frame().await {} }).await;
            Err(Problem::too_large(MAX_BODY_BYTES))
        }
        Ok(Err(_)) => Err(Problem::bad_request("the request body is incomplete")),
        Err(_) => Err(Problem::new(StatusCode::REQUEST_TIMEOUT, "timeout", "Request timeout", "timed out reading the request body")),
    }
}

/// Whether the request sends a batch of an import, whose body exceeds the general limit.
pub(crate) fn is_upload(request: &Request) -> bool {
    let name = request.uri().path().strip_prefix("/v1/clusters/").and_then(|rest| rest.strip_suffix("/import/objects"));
    name.is_some_and(|name| !name.contains('/'))
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use axum::Router;
    use axum::body::Bytes;
    use futures::{StreamExt, stream};
    use tower::ServiceExt;

    use super::*;

    /// The answer to a body of so many KiB, and how many of them were read.
    async fn send(kibibytes: usize, announced: bool) -> (StatusCode, usize) {
        let read = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&read);
        let parts = stream::iter(0..kibibytes).map(move |_| {
            counted.fetch_add(1, Ordering::Relaxed);
            Ok::<_, Infallible>(Bytes::from(vec![b' '; 1024]))
        });
        let request = Request::builder().uri("/").method("POST");
        let request = if announced { request.header(CONTENT_LENGTH, kibibytes * 1024) } else { request };
        let router = Router::new().route("/", axum::routing::post(|| async {})).layer(axum::middleware::from_fn(whole_body));
        let answer = router.oneshot(request.body(Body::from_stream(parts)).unwrap()).await.unwrap();
        (answer.status(), read.load(Ordering::Relaxed))
    }

    #[tokio::test]
    async fn a_body_that_is_too_large_is_taken_in_or_not_begun() {
        assert_eq!(send(64, true).await, (StatusCode::OK, 64));
        assert_eq!(send(100, true).await, (StatusCode::PAYLOAD_TOO_LARGE, 100), "its client has sent it already");
        assert_eq!(send(3 << 10, true).await, (StatusCode::PAYLOAD_TOO_LARGE, 0), "its client may wait to be asked for it");
        let (status, read) = send(3 << 10, false).await;
        assert_eq!(status, StatusCode::PAYLOAD_TOO_LARGE);
        assert!(read < 400, "a flood is not taken in: {read} KiB");
    }

    #[test]
    fn clients_that_have_left_take_no_memory() {
        let buckets = Buckets::new(1.0, 1.0);
        for client in 0..10_000 {
            assert_eq!(buckets.take(client, Timestamp::from_secs(client)), Ok(()));
        }
        assert!(buckets.buckets.lock().capacity() < 100);
    }

    #[test]
    fn a_bucket_empties_and_fills_again() {
        let buckets = Buckets::new(0.5, 2.0);
        let now = Timestamp::from_secs(100);
        assert_eq!([buckets.take("a", now), buckets.take("a", now), buckets.take("a", now)], [Ok(()), Ok(()), Err(2)]);
        assert_eq!(buckets.take("b", now), Ok(()), "others are not affected");
        assert_eq!(buckets.take("a", now.plus(Duration::from_secs(2))), Ok(()));
    }

    #[test]
    fn memory_is_bounded_under_many_addresses() {
        let buckets = Buckets::new(1.0, 1.0);
        let now = Timestamp::from_secs(100);
        for i in 0..REMEMBERED {
            assert_eq!(buckets.take(i, now), Ok(()));
        }
        assert_eq!(buckets.take(REMEMBERED, now), Err(1), "all are empty, so none may be forgotten");
        assert_eq!(buckets.take(REMEMBERED, now.plus(Duration::from_secs(2))), Ok(()));
    }

    #[test]
    fn an_ipv6_client_is_its_prefix() {
        let client = |text: &str| client_of(text.parse().unwrap());
        assert_eq!(client("2001:db8:1:2:3::4"), client("2001:db8:1:2:ffff::1"));
        assert_ne!(client("2001:db8:1:2::1"), client("2001:db8:1:3::1"));
        assert_eq!(client("::ffff:192.0.2.1"), client("192.0.2.1"));
    }
}
