//! Closes a connection when its kubeconfig is revoked, and with it the watches and sessions that run on it.

use std::sync::Arc;

use wheelhouse_apiserver::security::{Closer, ledger};
use wheelhouse_pki::CertificateInfo;
use wheelhouse_replication::ReplicatedStore;
use wheelhouse_runtime::Tasks;
use wheelhouse_store::Store;

/// Watches for revocations from now on.
pub fn watch(closer: &Closer, certificate: Option<&[u8]>, store: &ReplicatedStore, tasks: &Tasks) {
    let Some(revoked) = certificate.and_then(|leaf| ledger::until_kubeconfig_ends(Arc::new(store.clone()), leaf)) else { return };
    let mut stop = tasks.stop_signal();
    let ended = async move {
        // An upgraded connection must not outlive the replica that watches its credential.
        if stop.or(revoked).await.is_none() {
            tokio::time::sleep(ledger::KUBECONFIG_GRACE).await;
        }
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
