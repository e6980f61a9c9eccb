//! The request path's part of the ledger, which records who created each credential in a cluster.
//!
//! The host keeps the entries, through [`Ledger`]. Authentication knows only an entry's key, and
//! whether its value starts with [`REVOKED`] or the ledger says that it [has ended](Ledger::has_ended).

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use serde_json::Value;
use wheelhouse_access::token::Claims;
use wheelhouse_access::{Answer, User, authn};
use wheelhouse_meta::Status;
use wheelhouse_mvcc::{KeyRange, Snapshot, Txn};
use wheelhouse_objects::partial;
use wheelhouse_pki::CertificateInfo;
use wheelhouse_runtime::cpu_time::inherit;
use wheelhouse_store::{Store, WatchError};

use super::lookups::{SnapshotLookups, object_key};
use super::{AuditTrail, ConnectionInfo, Security};
use crate::host::HostRoutes;
use crate::transit::too_many_requests;

/// Starts every entry's key. A restore keeps the entries, and a clone copies those of objects.
pub const PREFIX: &str = "/wheelhouse/issued";

/// Starts the value of a revoked credential's entry.
pub const REVOKED: &[u8] = b"{\"revoked\":true";

/// The host route that the [`Ledger`] serves.
pub(crate) const ROUTE: &str = "/wheelhouse/host/credentials";

/// Lets requests in flight finish, among them the one that revokes.
pub const KUBECONFIG_GRACE: Duration = Duration::from_secs(1);

/// The memory of a task that watches one entry.
const GUARD_BYTES: usize = 2048;

/// Records the creators of credentials.
#[async_trait]
pub trait Ledger: HostRoutes {
    /// Extends the transaction that stores `value`, which may grant access. Returns a warning.
    fn record_write(&self, author: &Author, key: &[u8], value: &[u8], base: &Snapshot, txn: &mut Txn) -> Answer<Option<String>>;

    /// Extends the transaction that deletes the token Secret or the ServiceAccount at `key`.
    fn record_deletion(&self, key: &[u8], base: &Snapshot, txn: &mut Txn);

    /// Whether a revocation in the account ends the credential with this entry, which may not be marked yet.
    fn has_ended(&self, state: &Snapshot, key: &[u8]) -> bool;

    /// Records a token before it is signed, and returns its `jti`; `None` if it needs no entry.
    async fn record_token(&self, author: &Author, namespace: &str, account: &str, spec: &Value) -> Answer<Option<String>>;
}

/// Who has sent a request, whomever it impersonates.
#[derive(Clone, Debug, Default)]
pub struct Author {
    /// The authenticated user.
    pub user: User,
    /// The key that their credential's entry would have. `None` for a kubeconfig.
    pub entry: Option<Bytes>,
    /// The users and keys that their API key stems from.
    pub creators: Vec<String>,
    /// They restore an object that somebody else may have created.
    pub is_restore: bool,
}

/// The key of the entry of the object that is stored at `key`.
pub fn key_of_object(key: &[u8]) -> Bytes {
    Bytes::from([PREFIX.as_bytes(), key].concat())
}

/// Where a token Secret's entry moves from `key` when a namesake holds another account's token.
pub fn key_of_displaced(key: &[u8], account_uid: &str) -> Bytes {
    Bytes::from([key, b"/", account_uid.as_bytes()].concat())
}

/// The key of the entry of one account's token in the Secret whose own entry is at `key`.
pub fn key_of_token_secret(state: &Snapshot, key: Bytes, account_uid: &str) -> Bytes {
    Some(key_of_displaced(&key, account_uid)).filter(|displaced| state.get(displaced).is_some()).unwrap_or(key)
}

/// The key of the entry of a kubeconfig, if `user` is the name in one's certificate.
pub fn key_of_kubeconfig(user: &str) -> Option<Bytes> {
    Some(key_of_object(object_key("", "secrets", "kube-system", &authn::credential::secret_name(user)?).as_bytes()))
}

/// By serial number and not by fingerprint, which the holder of an ECDSA signature can change.
pub fn key_of_certificate(certificate: &CertificateInfo) -> Bytes {
    Bytes::from(format!("{PREFIX}/certificates/{}", URL_SAFE_NO_PAD.encode(&certificate.serial)))
}

/// A recorded token's `jti` is a UUID of version 8, whose first half names the entry. Pods' tokens
/// have version 4, and so cost no lookup.
pub fn key_of_jti(jti: &str) -> Option<Bytes> {
    jti.get(..18).filter(|half| half.as_bytes()[14] == b'8').map(|half| Bytes::from(format!("{PREFIX}/tokens/{half}")))
}

/// For an accepted token. One without claims is a bootstrap token.
pub(super) fn key_of_token(state: &Snapshot, token: &str, claims: Option<&Claims>) -> Option<Bytes> {
    let of_secret = |namespace: &str, name: &str| key_of_object(object_key("", "secrets", namespace, name).as_bytes());
    match claims {
        Some(claims) if !claims.jti.is_empty() => key_of_jti(&claims.jti),
        Some(claims) => {
            let key = of_secret(&claims.kubernetes.namespace, &claims.kubernetes.secret.as_ref()?.name);
            Some(key_of_token_secret(state, key, &claims.kubernetes.serviceaccount.uid))
        }
        None => Some(of_secret("kube-system", &format!("bootstrap-token-{}", token.split_once('.')?.0))),
    }
}

/// Whether the entry at `key` is revoked.
pub fn is_revoked(state: &Snapshot, key: &[u8]) -> bool {
    state.get(key).is_some_and(|entry| entry.value.starts_with(REVOKED))
}

/// Resolves when the entry at `key` is revoked, or when the store stops.
pub async fn until_revoked(store: Arc<dyn Store>, key: Bytes) {
    loop {
        let after = {
            let state = store.snapshot();
            if is_revoked(&state, &key) {
                return;
            }
            state.revision()
        };
        let changed = match store.watch(KeyRange::key(key.clone()), after) {
            Ok(mut watch) => watch.next().await.map(drop),
            Err(error) => Err(error),
        };
        if matches!(changed, Err(WatchError::Stopped)) {
            return;
        }
    }
}

/// Resolves a moment after this certificate's kubeconfig is revoked, or the store stops. `None` for another certificate, and for one that is
/// revoked already, which keeps its connection so that its requests get a 401.
pub fn until_kubeconfig_ends(store: Arc<dyn Store>, certificate: &[u8]) -> Option<impl Future<Output = ()> + Send + use<>> {
    let user = CertificateInfo::parse(certificate).ok()?.subject.common_name;
    let (entry, state) = (key_of_kubeconfig(&user)?, store.snapshot());
    let (secret, mut after) = (KeyRange::key(entry.slice(PREFIX.len()..)), state.revision());
    // A finalizer or a webhook may keep the Secret of a kubeconfig whose entry is marked.
    let marked = (!is_revoked(&state, &entry)).then(|| until_revoked(Arc::clone(&store), entry))?;
    let deleted = async move {
        loop {
            let changed = async { store.watch(secret.clone(), after)?.next().await };
            if matches!(changed.await, Err(WatchError::Stopped)) {
                return;
            }
            let state = store.snapshot();
            after = state.revision();
            if !authn::credential::is_alive(&user, &SnapshotLookups(state)) {
                return;
            }
        }
    };
    Some(async move {
        tokio::select! {
            () = marked => {}
            () = deleted => {}
        }
        tokio::time::sleep(KUBECONFIG_GRACE).await;
    })
}

/// Whether the [`Ledger`] must see the write of this stored value.
pub fn may_grant_access(plural: &str, value: &[u8]) -> bool {
    let is_credential = |secret: Value| {
        let types = ["kubernetes.io/service-account-token", "bootstrap.kubernetes.io/token", authn::credential::SECRET_TYPE];
        types.iter().any(|name| secret["type"] == *name)
    };
    match plural {
        "secrets" => !value.ends_with(b"\"type\":\"Opaque\"}") && partial::decode(value, &["type"]).is_none_or(is_credential),
        "certificatesigningrequests" | "rolebindings" | "clusterrolebindings" => true,
        _ => false,
    }
}

/// Whether the [`Ledger`] must see the deletion of the object at `key`.
pub(crate) fn may_withdraw_token(plural: &str, base: &Snapshot, key: &[u8]) -> bool {
    plural == "serviceaccounts" || (plural == "secrets" && base.get(key).is_some_and(|old| may_grant_access(plural, &old.value)))
}

impl Security {
    /// Whether the credential with this entry is revoked, in the cluster or in its account.
    pub fn has_ended(&self, state: &Snapshot, key: &[u8]) -> bool {
        is_revoked(state, key) || self.ledger.get().is_some_and(|ledger| ledger.has_ended(state, key))
    }

    /// The same for the kubeconfig of this connection. It reads the entry once for each revocation in the account.
    pub(super) fn has_kubeconfig_ended(&self, connection: &ConnectionInfo, user: &str) -> bool {
        let Some(members) = self.members.get() else { return false };
        let stamp = members.account.settings.borrow().object.spec.last_stamp().as_micros();
        if connection.cleared_at.load(Ordering::Relaxed) == stamp {
            return false;
        }
        let has_ended = key_of_kubeconfig(user).is_some_and(|key| self.has_ended(&self.store.snapshot(), &key));
        if !has_ended {
            connection.cleared_at.store(stamp, Ordering::Relaxed);
        }
        has_ended
    }

    /// Refuses a revoked credential, and closes the connection once a recorded one is revoked.
    pub(super) fn check_ledger(&self, key: Option<&Bytes>, connection: &ConnectionInfo, trail: &AuditTrail) -> Answer<()> {
        let Some(key) = key.filter(|_| self.ledger.get().is_some()) else { return Ok(()) };
        trail.seen().ledger_entry = Some(key.clone());
        let state = self.store.snapshot();
        if self.has_ended(&state, key) {
            return Err(Box::new(Status::unauthorized()));
        }
        if state.get(key).is_none() {
            return Ok(());
        }
        let mut guarded = connection.guarded.lock();
        if let Some(closer) = &connection.closer
            && !guarded.iter().any(|(known, _)| known == key)
        {
            // The first guard is part of the connection's own cost.
            let payer = self.members.get().filter(|_| !guarded.is_empty());
            let charge = payer.map(|members| members.memory.try_charge(GUARD_BYTES)).transpose().map_err(too_many_requests)?;
            guarded.push((key.clone(), charge));
            // Not among the replica's tasks: it ends with the connection, even an upgraded one.
            tokio::spawn(inherit(closer.close_when(until_revoked(Arc::clone(&self.store), key.clone()))));
        }
        Ok(())
    }
}
