//! What a connection says about who is at its other end.

use std::net::SocketAddr;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::watch;
use wheelhouse_access::User;
use wheelhouse_access::audit::Receipt;
use wheelhouse_access::authn::credential;
use wheelhouse_access::authn::x509::{self, CertificateError, Verified};
use wheelhouse_base::Timestamp;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_pki::CertificateInfo;
use wheelhouse_runtime::budget::Charge;

use super::closable::Closer;
use super::credentials::Credentials;
use super::lookups::{SnapshotLookups, object_key};
use super::members::Session;
use crate::respond::bookmarks::Schedule;

/// One client connection. Its certificate is verified once and remembered as long as the answer holds.
pub struct ConnectionInfo {
    /// The client's address, as the endpoint's PROXY header or the socket gave it.
    pub peer: SocketAddr,
    /// The span at the endpoint that the connection belongs to, as a `traceparent`.
    pub(crate) traceparent: Option<String>,
    /// DER, leaf first; empty if the client presented none. TLS has proved possession of the leaf's key and nothing else.
    certificates: Vec<Vec<u8>>,
    verified: Mutex<Option<Verified>>,
    /// The revision of the credential's Secret when it last vouched for the certificate.
    vouched_by: AtomicU64,
    /// The stamp of the account's last revocation that the certificate is known to have outlasted.
    pub(super) cleared_at: AtomicI64,
    pub(super) closer: Option<Closer>,
    /// The members and keys whose tokens have come over this connection.
    pub(super) sessions: Mutex<Vec<Session>>,
    ledger_entry: OnceLock<Option<Bytes>>,
    /// The ledger's entries whose revocation closes this connection.
    pub(super) guarded: Mutex<Vec<(Bytes, Option<Charge>)>>,
    /// Starts with the first watch.
    pub(crate) bookmarks: OnceLock<Schedule>,
    pub(crate) user_agent: Option<watch::Sender<String>>,
}

impl ConnectionInfo {
    pub fn new(peer: SocketAddr, certificates: Vec<Vec<u8>>) -> Self {
        Self {
            peer,
            traceparent: None,
            certificates,
            verified: Mutex::new(None),
            vouched_by: AtomicU64::new(u64::MAX),
            cleared_at: AtomicI64::new(0),
            closer: None,
            sessions: Mutex::default(),
            ledger_entry: OnceLock::new(),
            guarded: Mutex::default(),
            bookmarks: OnceLock::new(),
            user_agent: None,
        }
    }

    /// Lets the server close the connection when a member who has used it loses access.
    #[must_use]
    pub fn closed_by(mut self, closer: Closer) -> Self {
        self.closer = Some(closer);
        self
    }

    /// Requests of the connection are part of this trace unless they name one themselves.
    #[must_use]
    pub fn traced(mut self, traceparent: Option<String>) -> Self {
        self.traceparent = traceparent;
        self
    }

    /// Returns a channel that gets the user agent of the first request, if the client's certificate is valid.
    pub fn watch_user_agent(&mut self) -> watch::Receiver<String> {
        self.user_agent.get_or_insert_default().subscribe()
    }

    /// Call it after a request, which verifies the certificate.
    pub(crate) fn note_user_agent(&self, user_agent: &http::HeaderValue) {
        if let Some(watched) = self.user_agent.as_ref().filter(|watched| watched.borrow().is_empty() && self.verified.lock().is_some()) {
            watched.send_replace(user_agent.to_str().unwrap_or_default().to_owned());
        }
    }

    /// Whether the certificate of `user`, this connection's, is not revoked. Its Secret is decoded only when it has changed.
    pub(super) fn is_alive(&self, user: &str, snapshot: Snapshot) -> bool {
        let Some(name) = credential::secret_name(user) else { return true };
        let Some(secret) = snapshot.get(object_key("", "secrets", "kube-system", &name).as_bytes()) else { return false };
        let revision = secret.mod_revision;
        if self.vouched_by.load(Ordering::Relaxed) == revision {
            return true;
        }
        let is_alive = credential::is_alive(user, &SnapshotLookups(snapshot));
        if is_alive {
            self.vouched_by.store(revision, Ordering::Relaxed);
        }
        is_alive
    }

    /// The key that the certificate's entry would have. A kubeconfig's Secret decides instead.
    pub(super) fn ledger_entry(&self) -> Option<&Bytes> {
        let key = || {
            let certificate = CertificateInfo::parse(self.certificates.first()?).ok()?;
            let is_kubeconfig = certificate.subject.organizations.iter().any(|group| group.starts_with(Receipt::ISSUED_BY_GROUP));
            (!is_kubeconfig).then(|| super::ledger::key_of_certificate(&certificate))
        };
        self.ledger_entry.get_or_init(key).as_ref()
    }

    /// When the client's certificate expires, if it has proved to be `user`'s.
    pub(crate) fn certificate_expiry(&self, user: &str) -> Option<Timestamp> {
        self.verified.lock().as_ref().filter(|known| known.user.name == user).map(|known| known.until)
    }

    /// The user of the client's certificate; `None` without one.
    pub(super) fn user(&self, credentials: &Credentials, now: Timestamp) -> Option<Result<User, CertificateError>> {
        if self.certificates.is_empty() {
            return None;
        }
        let mut remembered = self.verified.lock();
        if let Some(known) = &*remembered
            && now <= known.until
        {
            return Some(Ok(known.user.clone()));
        }
        Some(x509::authenticate(&self.certificates, &credentials.client_cas, now).map(|verified| {
            let user = verified.user.clone();
            *remembered = Some(verified);
            user
        }))
    }
}
