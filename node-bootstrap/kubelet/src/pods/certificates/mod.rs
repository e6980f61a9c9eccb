//! The keys and certificates of `podCertificate` volume sources (KEP-4317).
//!
//! ```text
//! one task for each source:  key -> PodCertificateRequest -> issued -> the pod's worker writes the files -> beginRefreshAt -> new key ...
//!                                                         -> denied or failed: final, and earlier files stay
//! ```
//!
//! A private key exists only in the agent's memory and in the volume's tmpfs. A restarted agent takes a running pod's files over as they are,
//! and requests a new certificate, because the signer's `beginRefreshAt` is not in them.

mod request;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{Pod, PodCertificateProjection};
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore, watch};
use tokio::task::JoinSet;
use wheelhouse_base::{Clock, Timestamp};
use wheelhouse_client::Client;
use wheelhouse_client::events::EventQueue;
use wheelhouse_kinds::plan::{EventNote, EventType};
use wheelhouse_pki::{CertificateInfo, certificates_from_pem};

use crate::spec::{SourceFiles, SourceId, meta};
use crate::volumes::{payload, projected_place, sub_path};
use request::{Answer, Requester};

/// How long a starting pod waits for its signers before it gets a `FailedMount` event and retries.
const FIRST_ANSWER: Duration = Duration::from_secs(5);
/// A renewal that takes longer gets an event, as with Kubernetes' kubelet.
const OVERDUE: Duration = Duration::from_secs(600);
/// The shortest time between two certificates, for a node whose clock is ahead. Also how often the clock is checked, since it may be set.
const MINUTE: Duration = Duration::from_secs(60);
/// Keys that are generated at once. An RSA key takes a core for seconds.
const KEYS: usize = 2;
/// Of a file that is taken over. The API limits a chain to 100 KiB.
const MAX_FILE: u64 = 1 << 20;

/// The files of a source, or why it will never have any. `None` while the first request is pending.
type State = Option<Result<SourceFiles, String>>;

pub(super) struct Certificates {
    requester: Requester,
    clock: Arc<dyn Clock>,
    events: EventQueue,
    /// By pod uid.
    pods: Mutex<BTreeMap<String, Tracked>>,
}

/// Dropping it ends the tasks, and with them the keys.
#[derive(Default)]
struct Tracked {
    sources: BTreeMap<SourceId, watch::Receiver<State>>,
    tasks: JoinSet<()>,
}

impl Certificates {
    pub(super) fn new(client: Client, node: &str, clock: Arc<dyn Clock>, events: EventQueue) -> Self {
        let requester = Requester { client, node: node.to_owned(), keys: Arc::new(Semaphore::new(KEYS)) };
        Self { requester, clock, events, pods: Mutex::default() }
    }

    /// Keeps the pod's certificates fresh until it is forgotten, and notifies `issued` of each new one. `folder` is the pod's.
    pub(super) fn track(&self, pod: &Arc<Pod>, folder: &Path, issued: &Arc<Notify>) {
        let mut tracked = Tracked::default();
        for (id, source) in payload::projections(pod) {
            let Some(source) = &source.pod_certificate else { continue };
            let written = written(&projected_place(folder, &id.0), source);
            let not_after = written.as_ref().and_then(expiry);
            let (state, receiver) = watch::channel(written.map(Ok));
            let renewal = Renewal {
                requester: self.requester.clone(),
                clock: Arc::clone(&self.clock),
                events: self.events.clone(),
                pod: Arc::clone(pod),
                source: source.clone(),
                state,
                issued: Arc::clone(issued),
            };
            tracked.tasks.spawn(renewal.run(not_after));
            tracked.sources.insert(id, receiver);
        }
        if !tracked.sources.is_empty() {
            self.pods.lock().insert(meta(&pod.metadata.uid).to_owned(), tracked);
        }
    }

    /// Waits briefly until every source of the pod has an answer.
    pub(super) async fn await_answers(&self, uid: &str) {
        let mut sources = self.sources(uid);
        let answered = async {
            for state in sources.values_mut() {
                let _ = state.wait_for(Option::is_some).await;
            }
        };
        let _ = tokio::time::timeout(FIRST_ANSWER, answered).await;
    }

    /// The current files of each source of the pod. A source without a certificate has an error message.
    pub(super) fn files(&self, uid: &str) -> BTreeMap<SourceId, Result<SourceFiles, String>> {
        let pending = || Err("credential bundle is not issued yet".to_owned());
        self.sources(uid).into_iter().map(|(id, state)| (id, state.borrow().clone().unwrap_or_else(pending))).collect()
    }

    pub(super) fn forget(&self, uid: &str) {
        self.pods.lock().remove(uid);
    }

    fn sources(&self, uid: &str) -> BTreeMap<SourceId, watch::Receiver<State>> {
        self.pods.lock().get(uid).map(|tracked| tracked.sources.clone()).unwrap_or_default()
    }
}

/// The task of one source.
struct Renewal {
    requester: Requester,
    clock: Arc<dyn Clock>,
    events: EventQueue,
    pod: Arc<Pod>,
    source: PodCertificateProjection,
    state: watch::Sender<State>,
    issued: Arc<Notify>,
}

impl Renewal {
    /// `not_after` is when the certificate in the volume expires, if it has one.
    async fn run(self, mut not_after: Option<Timestamp>) {
        loop {
            let (refresh_at, expires) = tokio::select! {
                times = self.obtain() => times,
                never = self.warn_while_late(not_after) => match never {},
            };
            not_after = Some(expires);
            self.sleep_until(refresh_at.max(self.clock.now().plus(MINUTE))).await;
        }
    }

    /// Obtains a certificate, and returns when it is due and when it expires. After a refusal it never returns.
    async fn obtain(&self) -> (Timestamp, Timestamp) {
        let failed = |message: String| self.warn("FailedPodCertificateRequest", message);
        match self.requester.request(&self.pod, &self.source, failed).await {
            Answer::Issued { key, chain, refresh_at, not_after } => {
                self.state.send_replace(Some(Ok(files(&self.source, &key, &chain))));
                self.issued.notify_one();
                (refresh_at, not_after)
            }
            Answer::Refused { condition, message } => {
                self.warn(&condition, message.clone());
                if self.state.borrow().is_none() {
                    self.state.send_replace(Some(Err(message)));
                }
                std::future::pending().await
            }
        }
    }

    /// Reports a renewal that is overdue, and then a certificate that has expired. Never returns.
    async fn warn_while_late(&self, not_after: Option<Timestamp>) -> Infallible {
        if let Some(not_after) = not_after {
            self.sleep_until(self.clock.now().plus(OVERDUE).min(not_after)).await;
            self.warn("CertificateOverdueForRefresh", "PodCertificate refresh overdue".to_owned());
            self.sleep_until(not_after).await;
            self.warn("CertificateExpired", "PodCertificate expired".to_owned());
        }
        std::future::pending().await
    }

    async fn sleep_until(&self, at: Timestamp) {
        while self.clock.now() < at {
            tokio::time::sleep(at.since(self.clock.now()).min(MINUTE)).await;
        }
    }

    fn warn(&self, reason: &str, message: String) {
        self.events.push(EventNote::about::<Pod>(&self.pod.metadata, EventType::Warning, reason, message));
    }
}

/// Each path that the source names, with its content.
fn files(source: &PodCertificateProjection, key: &str, chain: &str) -> SourceFiles {
    let contents = [format!("{key}{chain}"), key.to_owned(), chain.to_owned()];
    let files = [&source.credential_bundle_path, &source.key_path, &source.certificate_chain_path].map(meta).into_iter().zip(contents);
    SourceFiles(files.filter(|(path, _)| !path.is_empty()).map(|(path, content)| (path.to_owned(), content)).collect())
}

/// The files that an earlier agent wrote into `volume`, if all are there.
fn written(volume: &Path, source: &PodCertificateProjection) -> Option<SourceFiles> {
    let paths = files(source, "", "").0.into_iter().map(|(path, _)| path);
    paths.map(|path| sub_path::read(volume, &path, MAX_FILE).ok().map(|content| (path, content))).collect::<Option<_>>().map(SourceFiles)
}

fn expiry(files: &SourceFiles) -> Option<Timestamp> {
    let leaf = files.0.iter().flat_map(|(_, content)| certificates_from_pem(content)).next()?;
    CertificateInfo::parse(&leaf).ok().map(|info| info.validity.not_after)
}
