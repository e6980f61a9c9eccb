//! Closes a connection when its kubeconfig is revoked, and with it the watches and sessions that run on it.

use std::sync::Arc;
use std::time::Duration;

use wheelhouse_access::authn::credential;
use wheelhouse_apiserver::security::{Closer, SnapshotLookups, ledger};
use wheelhouse_mvcc::KeyRange;
use wheelhouse_pki::CertificateInfo;
use wheelhouse_replication::ReplicatedStore;
use wheelhouse_runtime::Tasks;
use wheelhouse_store::{Store, WatchError};

/// The store's key of a credential's Secret, without the credential's id.
const SECRET_PREFIX: &str = "/registry/core/secrets/kube-system/wheelhouse-credential-";

/// Lets requests in flight finish, among them the one that revokes.
const GRACE: Duration = Duration::from_secs(1);

/// Watches for revocations from now on. A certificate that is already revoked keeps its connection, so that its requests get a 401.
pub fn watch(closer: &Closer, certificate: Option<&[u8]>, store: &ReplicatedStore, tasks: &Tasks) {
    let user = certificate.and_then(|der| CertificateInfo::parse(der).ok()).map(|info| info.subject.common_name).unwrap_or_default();
    let Some(id) = credential::id_of(&user) else { return };
    let secret = KeyRange::key(format!("{SECRET_PREFIX}{id}"));
    let state = store.snapshot();
    let Some(entry) = ledger::key_of_kubeconfig(&user).filter(|entry| !ledger::is_revoked(&state, entry)) else { return };
    // A finalizer or a webhook may keep the Secret of a kubeconfig whose entry is marked.
    let (marked, deleted) = (ledger::until_revoked(Arc::new(store.clone()), entry), until_revoked(store.clone(), user, secret, state.revision()));
    let revoked = async move {
        tokio::select! {
            () = marked => {}
            () = deleted => {}
        }
    };
    let mut stop = tasks.stop_signal();
    let ended = async move {
        // An upgraded connection must not outlive the replica that watches its credential.
        stop.or(revoked).await;
        tokio::time::sleep(GRACE).await;
    };
    tasks.spawn("revocation", closer.close_when(ended));
}

/// For a connection to the etcd API. The API server guards its own.
pub fn watch_ledger(closer: &Closer, certificate: &[u8], store: &ReplicatedStore, tasks: &Tasks) {
    let Ok(info) = CertificateInfo::parse(certificate) else { return };
    let entry = ledger::key_of_certificate(&info);
    if store.snapshot().get(&entry).is_some() {
        let (revoked, mut stop) = (ledger::until_revoked(Arc::new(store.clone()), entry), tasks.stop_signal());
        let ended = async move {
            stop.or(revoked).await;
        };
        tasks.spawn("revocation", closer.close_when(ended));
    }
}

/// Resolves when a change of `secret` after the revision `after` invalidates `user`, or when the store stops.
async fn until_revoked(store: ReplicatedStore, user: String, secret: KeyRange, mut after: u64) {
    loop {
        let changed = async { store.watch(secret.clone(), after)?.next().await };
        if matches!(changed.await, Err(WatchError::Stopped)) {
            return;
        }
        let snapshot = store.snapshot();
        after = snapshot.revision();
        if !credential::is_alive(&user, &SnapshotLookups(snapshot)) {
            return;
        }
    }
}
