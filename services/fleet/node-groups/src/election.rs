//! Which of several processes of one kind is at work: the one that holds a Lease, as Kubernetes' own controllers choose theirs.
//!
//! ```text
//! acquire: a look every two seconds or more ─▶ it is nobody's, or was not renewed for its duration ─▶ taken
//! hold:    renewed every two seconds ─▶ not for ten ─▶ given up, five seconds before anybody else may take it
//! release: the next one does not wait
//! ```
//!
//! How long a lease has not been renewed is measured from when its last change was seen, so the clocks of the processes need not agree. It says who is at
//! work and fences nothing: what was asked for before may still be carried out after, so that requests must bear being made twice.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use tokio::time::{Instant, sleep, timeout_at};
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_client::{Api, Client, ClientError};
use wheelhouse_kinds::time::micro_time;

// The three durations are upstream's defaults.
/// Without a renewal for so long the lease is free.
const DURATION: Duration = Duration::from_secs(15);
/// A holder that could not renew it for so long stops working.
const RENEW_DEADLINE: Duration = Duration::from_secs(10);
/// Between tries.
const RETRY: Duration = Duration::from_secs(2);
/// Candidates that began together look at different moments: a wait is up to this much longer than [`RETRY`], as a multiple of it.
const JITTER: f64 = 1.2;

/// One process's part in an election.
pub struct Election {
    client: Client,
    namespace: String,
    name: String,
    /// `<host name>_<random digits>`: a process that is started again is another one.
    identity: String,
    seen: Option<Seen>,
    /// The holder publishes these on the Lease.
    pub(crate) annotations: BTreeMap<String, String>,
}

/// The lease as it was read last, and since when it has been so.
struct Seen {
    lease: Lease,
    since: Instant,
}

impl Election {
    /// By the Lease `name`, which is made if it is not there.
    pub fn new(client: Client, namespace: &str, name: &str) -> Self {
        let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
        let identity = format!("{}_{:016x}", host.trim(), random());
        Self { client, namespace: namespace.to_owned(), name: name.to_owned(), identity, seen: None, annotations: BTreeMap::new() }
    }

    /// Waits until this process holds the lease.
    pub async fn acquire(&mut self) {
        let mut told = String::new();
        loop {
            match self.try_to_hold().await {
                Ok(true) => break,
                Ok(false) => {}
                Err(error) => {
                    let text = error.to_string();
                    if text != told {
                        tracing::warn!(lease = self.name, %error, "failed to acquire the leader lease; retrying");
                        told = text;
                    }
                }
            }
            let more = random() as f64 / u64::MAX as f64 * JITTER;
            sleep(RETRY.mul_f64(1.0 + more)).await;
        }
        tracing::info!(lease = self.name, identity = self.identity, "acquired the leader lease");
    }

    /// Renews the lease; resolves when this process must stop working, since it is another's or could not be renewed in time.
    pub async fn hold(&mut self) {
        let mut renewed = Instant::now();
        loop {
            sleep(RETRY).await;
            let deadline = renewed + RENEW_DEADLINE;
            let why = match timeout_at(deadline, self.try_to_hold()).await {
                Ok(Ok(true)) => {
                    renewed = Instant::now();
                    continue;
                }
                Ok(Ok(false)) => "another process holds it".to_owned(),
                Ok(Err(error)) if Instant::now() + RETRY < deadline => {
                    tracing::warn!(lease = self.name, %error, "failed to renew the leader lease; retrying");
                    continue;
                }
                Ok(Err(error)) => error.to_string(),
                Err(_) => "renewal timed out".to_owned(),
            };
            tracing::warn!(lease = self.name, reason = why, "lost the leader lease");
            return;
        }
    }

    /// Gives the lease up, once all that it stood for has ended.
    pub async fn release(&mut self) {
        let released = async {
            let leases = self.leases();
            let Some(mut lease) = leases.find::<Lease>(&self.name).await?.filter(|lease| holder(lease) == self.identity) else { return Ok(()) };
            let (now, spec) = (micro_time(SystemClock.now()), lease.spec.get_or_insert_default());
            (spec.holder_identity, spec.lease_duration_seconds) = (Some(String::new()), Some(1));
            (spec.acquire_time, spec.renew_time) = (Some(now.clone()), Some(now));
            leases.update::<Lease>(&self.name, "", &lease).await.map(drop)
        };
        match tokio::time::timeout(RENEW_DEADLINE, released).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::warn!(lease = self.name, %error, "failed to release the leader lease; it will expire"),
            Err(_) => tracing::warn!(lease = self.name, "failed to release the leader lease; it will expire"),
        }
        self.seen = None;
    }

    fn leases(&self) -> Api<'_> {
        self.client.api("coordination.k8s.io", "v1", "leases", &self.namespace)
    }

    /// Takes or renews the lease where that is possible. `Ok(false)`: it is another's.
    async fn try_to_hold(&mut self) -> Result<bool, ClientError> {
        let found: Option<Lease> = self.leases().find(&self.name).await?;
        self.see(found, Instant::now());
        let Some(bid) = self.bid(Instant::now(), SystemClock.now()) else { return Ok(false) };
        let written = match bid.metadata.resource_version {
            Some(_) => self.leases().update::<Lease>(&self.name, "", &bid).await,
            None => self.leases().create::<Lease>(&bid).await,
        };
        match written {
            Ok(lease) => {
                self.see(Some(lease), Instant::now());
                Ok(true)
            }
            // Somebody was quicker.
            Err(error) if error.is_conflict() || error.is_already_exists() => Ok(false),
            Err(error) => Err(error),
        }
    }

    fn see(&mut self, lease: Option<Lease>, now: Instant) {
        self.seen = lease.map(|lease| {
            let known = self.seen.take().filter(|seen| seen.lease.spec == lease.spec);
            Seen { lease, since: known.map_or(now, |seen| seen.since) }
        });
    }

    /// The lease as this process would write it; `None` while it is another's.
    fn bid(&self, now: Instant, clock: Timestamp) -> Option<Lease> {
        let mut lease = self.seen.as_ref().map(|seen| seen.lease.clone()).unwrap_or_default();
        let old = lease.spec.take();
        let (own, time) = (holder_of(old.as_ref()) == self.identity, micro_time(clock));
        if let Some(seen) = self.seen.as_ref().filter(|_| !own && !holder_of(old.as_ref()).is_empty()) {
            let seconds = old.as_ref().and_then(|spec| spec.lease_duration_seconds).unwrap_or(0);
            let ends = seen.since + Duration::from_secs(u64::try_from(seconds).unwrap_or(0));
            if now < ends {
                return None;
            }
        }
        let transitions = old.as_ref().map(|spec| spec.lease_transitions.unwrap_or(0) + i32::from(!own));
        let acquired = old.and_then(|spec| spec.acquire_time).filter(|_| own);
        lease.metadata.name = Some(self.name.clone());
        lease.metadata.namespace = Some(self.namespace.clone());
        lease.metadata.annotations.get_or_insert_default().extend(self.annotations.clone());
        lease.spec = Some(LeaseSpec {
            holder_identity: Some(self.identity.clone()),
            lease_duration_seconds: i32::try_from(DURATION.as_secs()).ok(),
            lease_transitions: Some(transitions.unwrap_or(0)),
            acquire_time: Some(acquired.unwrap_or_else(|| time.clone())),
            renew_time: Some(time),
            ..LeaseSpec::default()
        });
        Some(lease)
    }
}

fn holder(lease: &Lease) -> &str {
    holder_of(lease.spec.as_ref())
}

fn holder_of(spec: Option<&LeaseSpec>) -> &str {
    spec.and_then(|spec| spec.holder_identity.as_deref()).unwrap_or_default()
}

/// Every hasher of the standard library is seeded by the operating system.
fn random() -> u64 {
    RandomState::new().hash_one(0)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};

    use bytes::Bytes;
    use http::{Method, Request, Response};
    use parking_lot::Mutex;
    use serde_json::{Value, json};
    use wheelhouse_client::{ResponseBody, Transport, TransportError, full_body};

    use super::*;

    /// An API server with one lease.
    #[derive(Default)]
    struct Server {
        lease: Mutex<Option<Value>>,
        away: AtomicBool,
    }

    #[async_trait::async_trait]
    impl Transport for Server {
        async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
            if self.away.load(Ordering::SeqCst) {
                return Err(TransportError::Stopped);
            }
            let answer = |code: u16, body: String| Ok(Response::builder().status(code).body(full_body(body)).unwrap());
            let refuse = |code: u16, reason: &str| {
                answer(
                    code,
                    json!({"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure", "reason": reason, "code": code}).to_string(),
                )
            };
            let mut stored = self.lease.lock();
            let version = stored.as_ref().map(|lease| lease["metadata"]["resourceVersion"].clone());
            if request.method() == Method::GET {
                return match &*stored {
                    Some(lease) => answer(200, lease.to_string()),
                    None => refuse(404, "NotFound"),
                };
            }
            let mut written: Value = serde_json::from_slice(request.body()).unwrap();
            if request.method() == Method::PUT && version.as_ref() != Some(&written["metadata"]["resourceVersion"]) {
                return refuse(409, "Conflict");
            }
            if request.method() == Method::POST && version.is_some() {
                return refuse(409, "AlreadyExists");
            }
            let next = version.and_then(|version| version.as_str()?.parse::<u64>().ok()).unwrap_or(0) + 1;
            written["metadata"]["resourceVersion"] = json!(next.to_string());
            *stored = Some(written.clone());
            answer(200, written.to_string())
        }
    }

    impl Server {
        fn candidate(self: &Arc<Self>) -> Election {
            Election::new(Client::new(Arc::clone(self) as Arc<dyn Transport>), "ns", "workers")
        }

        fn spec(&self, field: &str) -> Value {
            self.lease.lock().as_ref().map(|lease| lease["spec"][field].clone()).unwrap_or_default()
        }
    }

    #[tokio::test(start_paused = true)]
    async fn one_works_and_the_next_follows_once_the_lease_has_run_out() {
        let server = Arc::new(Server::default());
        let (mut first, mut second) = (server.candidate(), server.candidate());
        first.acquire().await;
        assert_eq!((server.spec("holderIdentity"), server.spec("leaseTransitions")), (json!(first.identity), json!(0)));
        // While it is held nobody else gets it, however long.
        tokio::select! {
            () = first.hold() => panic!("lost without a reason"),
            () = second.acquire() => panic!("two at once"),
            () = sleep(Duration::from_secs(600)) => {}
        }
        // The first process dies.
        let died = Instant::now();
        second.acquire().await;
        let waited = died.elapsed();
        assert!(waited + RETRY >= DURATION && waited <= DURATION + RETRY * 5, "{waited:?}");
        assert_eq!((server.spec("holderIdentity"), server.spec("leaseTransitions")), (json!(second.identity), json!(1)));
        tokio::time::timeout(RENEW_DEADLINE, first.hold()).await.expect("whoever comes back late sees that it is another's");
    }

    #[tokio::test(start_paused = true)]
    async fn a_released_lease_is_taken_at_once() {
        let server = Arc::new(Server::default());
        let (mut first, mut second) = (server.candidate(), server.candidate());
        first.acquire().await;
        assert!(!second.try_to_hold().await.unwrap());
        first.release().await;
        assert!(second.try_to_hold().await.unwrap());
        first.release().await;
        assert_eq!(server.spec("holderIdentity"), json!(second.identity), "only one's own is given up");
    }

    #[tokio::test(start_paused = true)]
    async fn a_holder_without_an_api_stops_before_another_may_begin() {
        let server = Arc::new(Server::default());
        let (mut first, mut second) = (server.candidate(), server.candidate());
        first.acquire().await;
        assert!(!second.try_to_hold().await.unwrap());
        let seen = Instant::now();
        server.away.store(true, Ordering::SeqCst);
        first.hold().await;
        let stopped = seen.elapsed();
        server.away.store(false, Ordering::SeqCst);
        second.acquire().await;
        assert!(stopped <= RENEW_DEADLINE && seen.elapsed() >= DURATION, "{stopped:?}");
    }
}
