//! One certificate: a new key, its PodCertificateRequest, and the signer's answer.
//!
//! The request is polled. A signer answers within moments, once for each certificate, which is not worth a watch on every node.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::{Pod, PodCertificateProjection};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use serde_json::Value;
use tokio::sync::Semaphore;
use wheelhouse_base::{Backoff, Timestamp};
use wheelhouse_client::{Api, Client, ClientError, ListOptions};
use wheelhouse_kinds::certificates::podcertificaterequest::{DENIED, ISSUED, PodCertificateRequest, PodCertificateRequestSpec};
use wheelhouse_kinds::time::timestamp;
use wheelhouse_pki::{PodKey, certificates_to_pem, pem_blocks};

use crate::node::heartbeat::answered;
use crate::pods::executor::text;
use crate::spec::meta;

/// Between polls of a pending request.
const POLL: Backoff = Backoff { first: Duration::from_millis(100), max: Duration::from_secs(15) };
/// After a request that could not be created, or that was deleted without an answer.
const RETRY: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(60) };

pub(super) enum Answer {
    /// The key and the chain are PEM.
    Issued { key: String, chain: String, refresh_at: Timestamp, not_after: Timestamp },
    /// `condition` is `Denied` or `Failed`.
    Refused { condition: String, message: String },
}

#[derive(Clone)]
pub(super) struct Requester {
    pub(super) client: Client,
    pub(super) node: String,
    /// Limits the keys that are generated at once.
    pub(super) keys: Arc<Semaphore>,
}

impl Requester {
    /// Retries until a signer answers. `failed` gets the errors that a user can act on.
    pub(super) async fn request(&self, pod: &Pod, source: &PodCertificateProjection, failed: impl Fn(String)) -> Answer {
        let key = match self.key(&source.key_type).await {
            Ok(key) => key,
            Err(error) => {
                return Answer::Refused { condition: "Failed".to_owned(), message: format!("cannot generate a {} key: {error}", source.key_type) };
            }
        };
        let mut wait = RETRY.first;
        loop {
            match answered(self.create(pod, source, &key)).await {
                Ok(created) => {
                    if let Some(answer) = self.poll(pod, meta(&created.metadata.name), &key).await {
                        return answer;
                    }
                }
                Err(error) if error.is_unavailable() => {}
                Err(error) => failed(format!("failed to create a PodCertificateRequest for signer {}: {}", source.signer_name, text(error))),
            }
            tokio::time::sleep(wait).await;
            wait = RETRY.after(wait);
        }
    }

    async fn key(&self, key_type: &str) -> Result<PodKey, String> {
        let (turn, key_type) = (Arc::clone(&self.keys).acquire_owned().await, key_type.to_owned());
        let generated = tokio::task::spawn_blocking(move || {
            // Held here, because the work continues when the pod is deleted.
            let _turn = turn;
            PodKey::generate(&key_type)
        });
        generated.await.map_err(text)?.map_err(text)
    }

    async fn create(&self, pod: &Pod, source: &PodCertificateProjection, key: &PodKey) -> Result<PodCertificateRequest, ClientError> {
        let (name, uid) = (meta(&pod.metadata.name).to_owned(), meta(&pod.metadata.uid).to_owned());
        let account = pod.spec.as_ref().and_then(|spec| spec.service_account_name.as_deref()).unwrap_or("default");
        let owner = OwnerReference { api_version: "v1".into(), kind: "Pod".into(), name: name.clone(), uid: uid.clone(), ..Default::default() };
        let spec = PodCertificateRequestSpec {
            signer_name: source.signer_name.clone(),
            pod_name: name,
            pod_uid: uid,
            service_account_name: account.to_owned(),
            service_account_uid: self.uid_of("serviceaccounts", meta(&pod.metadata.namespace), account).await?,
            node_name: self.node.clone(),
            node_uid: self.uid_of("nodes", "", &self.node).await?,
            max_expiration_seconds: source.max_expiration_seconds,
            stub_pkcs10_request: ByteString(key.request.clone()),
            unverified_user_annotations: source.user_annotations.clone(),
        };
        let metadata = ObjectMeta { generate_name: Some("req-".into()), owner_references: Some(vec![owner]), ..ObjectMeta::default() };
        self.requests(pod).create(&PodCertificateRequest { metadata, spec, status: None }).await
    }

    async fn uid_of(&self, plural: &str, namespace: &str, name: &str) -> Result<String, ClientError> {
        let object: Value = self.client.api("", "v1", plural, namespace).get(name).await?;
        Ok(object["metadata"]["uid"].as_str().unwrap_or_default().to_owned())
    }

    /// `None` if the request was deleted: by its cleaner, a restore or a rollback.
    async fn poll(&self, pod: &Pod, name: &str, key: &PodKey) -> Option<Answer> {
        // A list, because the Node authorizer answers a GET of a deleted request with 403.
        let options = ListOptions { field_selector: format!("spec.nodeName={},metadata.name={name}", self.node), ..ListOptions::default() };
        let mut wait = POLL.first;
        loop {
            tokio::time::sleep(wait).await;
            wait = POLL.after(wait);
            match answered(self.requests(pod).items::<PodCertificateRequest>(&options)).await {
                Ok(found) => {
                    if let Some(answer) = answer(found.first()?, key) {
                        return Some(answer);
                    }
                }
                Err(error) if matches!(error.code(), 403 | 404) => return None,
                Err(error) => tracing::debug!(name, error = &error as &dyn std::error::Error, "failed to read a PodCertificateRequest; retrying"),
            }
        }
    }

    fn requests(&self, pod: &Pod) -> Api<'_> {
        self.client.api("certificates.k8s.io", "v1", "podcertificaterequests", meta(&pod.metadata.namespace))
    }
}

/// `None` while the request is pending. The API has checked that an issued certificate is for the request's key.
fn answer(request: &PodCertificateRequest, key: &PodKey) -> Option<Answer> {
    let (outcome, status) = (request.outcome()?, request.status.as_ref()?);
    if outcome.type_ != ISSUED {
        let verb = if outcome.type_ == DENIED { "denied" } else { "failed" };
        let message = format!("PodCertificateRequest was permanently {verb}: reason={:?} message={:?}", outcome.reason, outcome.message);
        return Some(Answer::Refused { condition: outcome.type_.clone(), message });
    }
    let chain = certificates_to_pem(pem_blocks(meta(&status.certificate_chain)).iter().map(|block| block.der.as_slice()));
    let (refresh_at, not_after) = (timestamp(status.begin_refresh_at.as_ref()?), timestamp(status.not_after.as_ref()?));
    Some(Answer::Issued { key: key.pem.clone(), chain, refresh_at, not_after })
}
