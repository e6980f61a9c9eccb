//! ConfigMaps, Secrets, claims and tokens that pods need, read when a pod needs them.
//!
//! A pod's start reads them fresh; the refresh of its volumes reads them again. A token is kept until four fifths of its life are over. While the API
//! does not answer, what it said last counts, older tokens too.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolume, PersistentVolumeClaim, Pod, Secret, ServiceAccount};
use k8s_openapi::api::node::v1::RuntimeClass;
use parking_lot::Mutex;
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_client::{Client, ClientError};

use super::remembered::{Freshness, Place, Remembered};
use super::trust_bundles;
use crate::spec::{References, meta};
use crate::volumes::claims::{self, Claimed};
use crate::volumes::payload::{TOKEN_SECONDS, TokenWish, projections, token_wishes};

/// Upstream renews a token after a day at the latest.
const TOKEN_KEPT: Duration = Duration::from_secs(24 * 3600);

/// The uid of the pod, that of its service account if the token must be for no other, and the wish.
type TokenKey = (String, Option<String>, TokenWish);

/// Reads for pods.
pub(super) struct ReferenceReader {
    client: Client,
    objects: Remembered,
    /// Each token and when it is to be renewed.
    tokens: Mutex<BTreeMap<TokenKey, (String, Timestamp)>>,
    /// By pod uid: the last result of `claimed`.
    claimed: Mutex<BTreeMap<String, Claimed>>,
}

/// What a pod refers to.
#[derive(Debug, Default, PartialEq, Eq)]
struct Names {
    config_maps: BTreeSet<String>,
    secrets: BTreeSet<String>,
}

impl ReferenceReader {
    pub(super) fn new(client: Client) -> Self {
        Self { objects: Remembered::new(client.clone()), client, tokens: Mutex::default(), claimed: Mutex::default() }
    }

    /// Everything that the pod refers to; what does not exist is left out.
    pub(super) async fn read(&self, pod: &Pod, freshness: Freshness) -> Result<References, ClientError> {
        let (uid, namespace) = (meta(&pod.metadata.uid), meta(&pod.metadata.namespace));
        let names = names(pod);
        let mut references = References::default();
        for name in names.config_maps {
            if let Some(map) = self.objects.find_with::<ConfigMap>(uid, &Place::new("", "configmaps", namespace, &name), freshness).await? {
                references.config_maps.insert(name, map);
            }
        }
        for name in names.secrets {
            if let Some(secret) = self.objects.find_with::<Secret>(uid, &Place::new("", "secrets", namespace, &name), freshness).await? {
                references.secrets.insert(name, secret);
            }
        }
        let bundles: Vec<_> = projections(pod).filter_map(|(id, source)| Some((id, source.cluster_trust_bundle.as_ref()?))).collect();
        for (id, source) in bundles {
            // A failure stays with its volume, so that the pod's other volumes still get their tokens.
            references.certificates.insert(id, trust_bundles::read(&self.objects, uid, source, freshness).await);
        }
        Ok(references)
    }

    /// The PersistentVolumes that the pod's claims are bound to.
    pub(super) async fn claimed(&self, pod: &Pod) -> Result<Claimed, String> {
        self.add_claimed(pod, Claimed::new()).await
    }

    /// Adds the claims that containers use and `claimed` lacks.
    pub(super) async fn add_claimed(&self, pod: &Pod, mut claimed: Claimed) -> Result<Claimed, String> {
        let used = claims::used_names(pod);
        let namespace = meta(&pod.metadata.namespace);
        for volume in pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten()) {
            let Some(name) = claims::name(pod, volume).filter(|_| used.contains(&volume.name) && !claimed.contains_key(&volume.name)) else {
                continue;
            };
            let claim = self.claim(pod, &name).await.map_err(|error| format!("failed to fetch PVC {namespace}/{name}: {error}"))?;
            let claim = claim.ok_or_else(|| format!("persistentvolumeclaim \"{name}\" not found"))?;
            let bound = claims::bound_volume(pod, volume, &claim)?;
            let found = self.volume(bound).await.map_err(|error| format!("failed to fetch PV {bound}: {error}"))?;
            let found = found.ok_or_else(|| format!("persistentvolume \"{bound}\" not found"))?;
            claims::check(pod, volume, &claim, &found)?;
            claimed.insert(volume.name.clone(), found);
        }
        self.keep_claimed(pod, &claimed);
        Ok(claimed)
    }

    pub(super) fn keep_claimed(&self, pod: &Pod, claimed: &Claimed) {
        if !claimed.is_empty() {
            self.claimed.lock().insert(meta(&pod.metadata.uid).to_owned(), claimed.clone());
        }
    }

    /// The PersistentVolumes that the pod was prepared with. They stay mounted even if a restore removes their claims.
    pub(super) async fn last_claimed(&self, pod: &Pod) -> Result<Claimed, String> {
        let known = self.claimed.lock().get(meta(&pod.metadata.uid)).cloned();
        match known {
            Some(claimed) => Ok(claimed),
            None => self.claimed(pod).await,
        }
    }

    async fn claim(&self, pod: &Pod, name: &str) -> Result<Option<PersistentVolumeClaim>, ClientError> {
        let place = Place::new("", "persistentvolumeclaims", meta(&pod.metadata.namespace), name);
        self.objects.find(meta(&pod.metadata.uid), &place).await
    }

    /// Never an older answer, which may lack the mark of a volume that is leaving.
    async fn volume(&self, name: &str) -> Result<Option<PersistentVolume>, ClientError> {
        self.client.api("", "v1", "persistentvolumes", "").find(name).await
    }

    pub(super) async fn runtime_class(&self, pod: &Pod, name: &str) -> Result<Option<RuntimeClass>, ClientError> {
        self.objects.find(meta(&pod.metadata.uid), &Place::new("node.k8s.io", "runtimeclasses", "", name)).await
    }

    /// The tokens of the pod's projected volumes, new ones where they are due.
    pub(super) async fn tokens(&self, pod: &Pod, now: Timestamp) -> BTreeMap<TokenWish, Result<String, ClientError>> {
        let mut tokens = BTreeMap::new();
        for wish in token_wishes(pod) {
            let token = self.token(pod, None, &wish, now).await;
            tokens.insert(wish, token);
        }
        tokens
    }

    /// A token for an image credential provider. The API refuses it if the pod's service account no longer has this uid.
    pub(super) async fn pull_token(&self, pod: &Pod, account_uid: &str, audience: &str, now: Timestamp) -> Result<String, ClientError> {
        self.token(pod, Some(account_uid), &TokenWish { audience: audience.to_owned(), seconds: TOKEN_SECONDS }, now).await
    }

    async fn token(&self, pod: &Pod, account_uid: Option<&str>, wish: &TokenWish, now: Timestamp) -> Result<String, ClientError> {
        let key = (meta(&pod.metadata.uid).to_owned(), account_uid.map(str::to_owned), wish.clone());
        let known = self.tokens.lock().get(&key).cloned();
        match known {
            Some((token, renew)) if renew > now => Ok(token),
            known => match (self.request(pod, account_uid, wish).await, known) {
                (Ok(token), _) => {
                    let life = Duration::from_secs(u64::try_from(wish.seconds).unwrap_or(0));
                    self.tokens.lock().insert(key, (token.clone(), now.plus((life * 4 / 5).min(TOKEN_KEPT))));
                    Ok(token)
                }
                (Err(error), Some((token, _))) if error.is_unavailable() => Ok(token),
                (Err(error), _) => Err(error),
            },
        }
    }

    pub(super) async fn service_account(&self, pod: &Pod, name: &str) -> Result<Option<ServiceAccount>, ClientError> {
        self.objects.find(meta(&pod.metadata.uid), &Place::new("", "serviceaccounts", meta(&pod.metadata.namespace), name)).await
    }

    async fn request(&self, pod: &Pod, account_uid: Option<&str>, wish: &TokenWish) -> Result<String, ClientError> {
        let account = pod.spec.as_ref().and_then(|spec| spec.service_account_name.clone()).unwrap_or_else(|| "default".to_owned());
        let audiences = if wish.audience.is_empty() { json!([]) } else { json!([wish.audience]) };
        let bound = json!({"kind": "Pod", "apiVersion": "v1", "name": pod.metadata.name, "uid": pod.metadata.uid});
        let metadata = account_uid.map_or_else(|| json!({}), |uid| json!({"uid": uid}));
        let body = json!({"kind": "TokenRequest", "apiVersion": "authentication.k8s.io/v1", "metadata": metadata,
            "spec": {"audiences": audiences, "expirationSeconds": wish.seconds, "boundObjectRef": bound}});
        let accounts = self.client.api("", "v1", "serviceaccounts", meta(&pod.metadata.namespace));
        let answer: Value = accounts.post(&account, "token", &body).await?;
        Ok(answer["status"]["token"].as_str().unwrap_or_default().to_owned())
    }

    /// A Secret for pulling, if it can be read: a pull without it may succeed.
    pub(super) async fn pull_secret(&self, pod: &Pod, name: &str) -> Option<Secret> {
        let place = Place::new("", "secrets", meta(&pod.metadata.namespace), name);
        self.objects.find(meta(&pod.metadata.uid), &place).await.ok().flatten()
    }

    pub(super) fn forget(&self, uid: &str) {
        self.objects.forget(uid);
        self.claimed.lock().remove(uid);
        self.tokens.lock().retain(|(pod, ..), _| pod != uid);
    }
}

fn names(pod: &Pod) -> Names {
    let mut names = Names::default();
    let Some(spec) = &pod.spec else { return names };
    for (container, _) in crate::lifecycle::all_containers(spec) {
        for source in container.env.iter().flatten().filter_map(|variable| variable.value_from.as_ref()) {
            names.config_maps.extend(source.config_map_key_ref.iter().map(|r| r.name.clone()));
            names.secrets.extend(source.secret_key_ref.iter().map(|r| r.name.clone()));
        }
        for source in container.env_from.iter().flatten() {
            names.config_maps.extend(source.config_map_ref.iter().map(|r| r.name.clone()));
            names.secrets.extend(source.secret_ref.iter().map(|r| r.name.clone()));
        }
    }
    for volume in spec.volumes.iter().flatten() {
        names.config_maps.extend(volume.config_map.iter().map(|s| s.name.clone()));
        names.secrets.extend(volume.secret.iter().filter_map(|s| s.secret_name.clone()));
        for source in volume.projected.iter().flat_map(|projected| projected.sources.iter().flatten()) {
            names.config_maps.extend(source.config_map.iter().map(|s| s.name.clone()));
            names.secrets.extend(source.secret.iter().map(|s| s.name.clone()));
        }
    }
    names.config_maps.remove("");
    names.secrets.remove("");
    names
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};

    use bytes::Bytes;
    use wheelhouse_client::{ResponseBody, Transport, TransportError, full_body};

    use super::*;

    #[test]
    fn every_way_to_refer_is_found() {
        let pod: Pod = serde_json::from_value(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {}, "spec": {
            "initContainers": [{"name": "i", "envFrom": [{"configMapRef": {"name": "m1"}}]}],
            "containers": [{"name": "c", "env": [{"name": "X", "valueFrom": {"secretKeyRef": {"name": "s1", "key": "k"}}}]}],
            "volumes": [{"name": "a", "secret": {"secretName": "s2"}}, {"name": "b", "projected": {"sources": [{"configMap": {"name": "m2"}}]}}]}}))
        .unwrap();
        let names = names(&pod);
        assert_eq!(names.config_maps, BTreeSet::from(["m1".to_owned(), "m2".to_owned()]));
        assert_eq!(names.secrets, BTreeSet::from(["s1".to_owned(), "s2".to_owned()]));
    }

    /// Serves one bound claim and its PersistentVolume until they are removed.
    #[derive(Default)]
    struct Api {
        removed: AtomicBool,
    }

    #[async_trait::async_trait]
    impl Transport for Api {
        async fn send(&self, request: http::Request<Bytes>) -> Result<http::Response<ResponseBody>, TransportError> {
            let (code, body): (u16, &'static str) = if self.removed.load(Ordering::Relaxed) {
                (404, r#"{"kind":"Status","apiVersion":"v1","code":404}"#)
            } else if request.uri().path().ends_with("/pv") {
                (200, r#"{"kind":"PersistentVolume","apiVersion":"v1","metadata":{"name":"pv"},"spec":{"claimRef":{"uid":"c"}}}"#)
            } else {
                (200, r#"{"kind":"PersistentVolumeClaim","apiVersion":"v1","metadata":{"uid":"c"},"spec":{"volumeName":"pv"}}"#)
            };
            Ok(http::Response::builder().status(code).body(full_body(body)).unwrap())
        }
    }

    #[tokio::test]
    async fn a_prepared_pod_keeps_the_volume_of_a_removed_claim() {
        let api = Arc::new(Api::default());
        let reader = ReferenceReader::new(Client::new(Arc::clone(&api) as Arc<dyn Transport>));
        let pod: Pod = serde_json::from_value(json!({"metadata": {"namespace": "n", "uid": "pod"},
            "spec": {"containers": [{"name": "c", "volumeMounts": [{"name": "v", "mountPath": "/v"}]}], "volumes": [
                {"name": "v", "persistentVolumeClaim": {"claimName": "data"}}, {"name": "unused", "persistentVolumeClaim": {"claimName": "data"}}]}}))
        .unwrap();
        assert_eq!(reader.claimed(&pod).await.unwrap().into_keys().collect::<Vec<_>>(), ["v"]);
        api.removed.store(true, Ordering::Relaxed);
        assert_eq!(reader.last_claimed(&pod).await.unwrap()["v"].metadata.name.as_deref(), Some("pv"));
        reader.forget("pod");
        assert_eq!(reader.last_claimed(&pod).await.unwrap_err(), r#"persistentvolumeclaim "data" not found"#);
    }
}
