//! Secrets and service account tokens for a driver's calls.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use k8s_openapi::api::core::v1::{Pod, Secret, SecretReference};
use k8s_openapi::api::storage::v1::TokenRequest;
use parking_lot::Mutex;
use serde_json::{Map, Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_client::Client;

use crate::spec::meta;

/// The key under which a driver receives its tokens.
pub(super) const TOKENS: &str = "csi.storage.k8s.io/serviceAccount.tokens";
/// The API's default lifetime of a token.
const DEFAULT_SECONDS: i64 = 3600;
/// The kubelet renews a token after a day at the latest.
const MAX_AGE: Duration = Duration::from_secs(24 * 3600);

/// Pod uid, audience and lifetime.
type TokenKey = (String, String, i64);

pub(super) struct Credentials {
    client: Client,
    /// The status of each TokenRequest, and when to renew it.
    tokens: Mutex<BTreeMap<TokenKey, (Value, Timestamp)>>,
}

impl Credentials {
    pub(super) fn new(client: Client) -> Self {
        Self { client, tokens: Mutex::default() }
    }

    pub(super) async fn secret(&self, reference: Option<&SecretReference>) -> Result<HashMap<String, String>, String> {
        let Some(reference) = reference else { return Ok(HashMap::new()) };
        let (namespace, name) = (meta(&reference.namespace), meta(&reference.name));
        let secret = self.client.api("", "v1", "secrets", namespace).get::<Secret>(name).await;
        let secret = secret.map_err(|error| format!("failed to fetch secret {namespace}/{name}: {error}"))?;
        let entries = secret.data.into_iter().flatten().map(|(key, value)| match String::from_utf8(value.0) {
            Ok(value) => Ok((key, value)),
            Err(_) => Err(format!("key {key:?} of secret {namespace}/{name} is not UTF-8, which CSI requires")),
        });
        entries.collect()
    }

    /// A JSON object with a token for each audience. A token is reused for four fifths of its lifetime.
    pub(super) async fn tokens(&self, pod: &Pod, requests: &[TokenRequest], now: Timestamp) -> Result<String, String> {
        let mut tokens = Map::new();
        for request in requests {
            let seconds = request.expiration_seconds.unwrap_or(DEFAULT_SECONDS);
            let key = (meta(&pod.metadata.uid).to_owned(), request.audience.clone(), seconds);
            let cached = self.tokens.lock().get(&key).filter(|(_, renew_at)| *renew_at > now).map(|(status, _)| status.clone());
            let status = match cached {
                Some(status) => status,
                None => {
                    let status = self.request(pod, &request.audience, seconds).await?;
                    let lifetime = Duration::from_secs(u64::try_from(seconds).unwrap_or(0));
                    self.tokens.lock().insert(key, (status.clone(), now.plus((lifetime / 5 * 4).min(MAX_AGE))));
                    status
                }
            };
            tokens.insert(request.audience.clone(), status);
        }
        Ok(Value::Object(tokens).to_string())
    }

    pub(super) fn forget(&self, pod_uid: &str) {
        self.tokens.lock().retain(|(uid, _, _), _| uid != pod_uid);
    }

    async fn request(&self, pod: &Pod, audience: &str, seconds: i64) -> Result<Value, String> {
        let account = pod.spec.as_ref().and_then(|spec| spec.service_account_name.as_deref()).unwrap_or("default");
        let audiences = if audience.is_empty() { json!([]) } else { json!([audience]) };
        let bound = json!({"apiVersion": "v1", "kind": "Pod", "name": pod.metadata.name, "uid": pod.metadata.uid});
        let request = json!({"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest",
            "spec": {"audiences": audiences, "expirationSeconds": seconds, "boundObjectRef": bound}});
        let response = self.client.api("", "v1", "serviceaccounts", meta(&pod.metadata.namespace)).post::<Value>(account, "token", &request).await;
        Ok(response.map_err(|error| format!("failed to fetch a token for the audience {audience:?}: {error}"))?["status"].take())
    }
}
