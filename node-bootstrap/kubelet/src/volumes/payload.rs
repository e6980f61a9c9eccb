//! The files of configMap, secret, downwardAPI and projected volumes.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{DownwardAPIVolumeFile, KeyToPath, Pod, ServiceAccountTokenProjection, Volume, VolumeProjection};

use crate::lifecycle::all_containers;
use crate::spec::{ConfigError, NodeFacts, References, SourceId, fields, meta};

/// The API's default of `defaultMode`.
const DEFAULT_MODE: u32 = 0o644;
/// A projected token's default life, in seconds.
pub const TOKEN_SECONDS: i64 = 3600;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    pub bytes: Vec<u8>,
    pub mode: u32,
    /// The user that owns the file, if not the kubelet's.
    pub owner: Option<u32>,
}

/// Files by relative path.
pub type Payload = BTreeMap<String, File>;

/// A token to ask for: audience (empty for the API server's) and seconds.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TokenWish {
    pub audience: String,
    pub seconds: i64,
}

/// Each token of a pod, or why its request failed.
pub type Tokens = BTreeMap<TokenWish, Result<String, String>>;

/// What files are made of.
pub struct Inputs<'a> {
    pub pod: &'a Pod,
    pub node: &'a NodeFacts,
    pub ips: &'a [String],
    pub references: &'a References,
    pub tokens: &'a Tokens,
}

/// Whether the volume consists of files that the kubelet writes.
pub fn is_payload(volume: &Volume) -> bool {
    volume.config_map.is_some() || volume.secret.is_some() || volume.downward_api.is_some() || volume.projected.is_some()
}

/// The tokens that a pod's projected volumes hold.
pub fn token_wishes(pod: &Pod) -> Vec<TokenWish> {
    projections(pod).filter_map(|(_, source)| source.service_account_token.as_ref()).map(wish).collect()
}

/// The sources of all projected volumes of the pod.
pub fn projections(pod: &Pod) -> impl Iterator<Item = (SourceId, &VolumeProjection)> {
    let volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
    volumes.flat_map(|volume| sources(volume).enumerate().map(move |(index, source)| ((volume.name.clone(), index), source)))
}

/// Whether the volume holds a private key that the kubelet generated.
pub fn has_key(volume: &Volume) -> bool {
    sources(volume).any(|source| source.pod_certificate.is_some())
}

fn sources(volume: &Volume) -> impl Iterator<Item = &VolumeProjection> {
    volume.projected.iter().flat_map(|projected| projected.sources.iter().flatten())
}

fn wish(projection: &ServiceAccountTokenProjection) -> TokenWish {
    TokenWish { audience: projection.audience.clone().unwrap_or_default(), seconds: projection.expiration_seconds.unwrap_or(TOKEN_SECONDS) }
}

pub fn files(volume: &Volume, inputs: &Inputs<'_>) -> Result<Payload, ConfigError> {
    let mut payload = Payload::new();
    if let Some(source) = &volume.config_map {
        let mode = mode(source.default_mode);
        config_map(&mut payload, inputs, &source.name, &source.items, source.optional, mode)?;
    }
    if let Some(source) = &volume.secret {
        secret(&mut payload, inputs, meta(&source.secret_name), &source.items, source.optional, mode(source.default_mode))?;
    }
    if let Some(source) = &volume.downward_api {
        downward(&mut payload, inputs, source.items.as_deref(), mode(source.default_mode))?;
    }
    if let Some(projected) = &volume.projected {
        let mode = mode(projected.default_mode);
        for (index, source) in sources(volume).enumerate() {
            if let Some(s) = &source.config_map {
                config_map(&mut payload, inputs, &s.name, &s.items, s.optional, mode)?;
            }
            if let Some(s) = &source.secret {
                secret(&mut payload, inputs, &s.name, &s.items, s.optional, mode)?;
            }
            if let Some(s) = &source.downward_api {
                downward(&mut payload, inputs, s.items.as_deref(), mode)?;
            }
            if let Some(s) = &source.service_account_token {
                let token = inputs.tokens.get(&wish(s)).ok_or_else(|| ConfigError("failed to fetch token".into()))?;
                let token = token.as_ref().map_err(|error| ConfigError(format!("failed to fetch token: {error}")))?;
                payload.insert(checked(&s.path)?, credential(inputs.pod, token, mode));
            }
            if source.cluster_trust_bundle.is_some() || source.pod_certificate.is_some() {
                let files = inputs.references.certificates.get(&(volume.name.clone(), index));
                let files = files.ok_or_else(|| ConfigError("no credentials yet".into()))?.as_ref().map_err(|error| ConfigError(error.clone()))?;
                for (path, content) in &files.0 {
                    payload.insert(checked(path)?, credential(inputs.pod, content, mode));
                }
            }
        }
    }
    Ok(payload)
}

/// A token, key or certificate. The container's user must be able to read it, others need not.
fn credential(pod: &Pod, content: &str, default_mode: u32) -> File {
    let group = pod.spec.as_ref().and_then(|spec| spec.security_context.as_ref()).and_then(|context| context.fs_group);
    let owner = common_user(pod);
    let mode = match (group, owner) {
        (Some(_), _) => 0o640,
        (None, Some(_)) => 0o600,
        (None, None) => default_mode,
    };
    File { bytes: content.as_bytes().to_vec(), mode, owner }
}

/// The effective `runAsUser`, if all containers of the pod have the same one.
fn common_user(pod: &Pod) -> Option<u32> {
    let spec = pod.spec.as_ref()?;
    let default = spec.security_context.as_ref().and_then(|context| context.run_as_user);
    let mut users = all_containers(spec).map(|(container, _)| container.security_context.and_then(|context| context.run_as_user).or(default));
    let first = users.next()??;
    if users.all(|user| user == Some(first)) { u32::try_from(first).ok() } else { None }
}

fn mode(mode: Option<i32>) -> u32 {
    mode.and_then(|mode| u32::try_from(mode).ok()).unwrap_or(DEFAULT_MODE) & 0o777
}

fn config_map(
    payload: &mut Payload,
    inputs: &Inputs<'_>,
    name: &str,
    items: &Option<Vec<KeyToPath>>,
    optional: Option<bool>,
    mode: u32,
) -> Result<(), ConfigError> {
    let Some(map) = inputs.references.config_maps.get(name) else { return absent("configmap", name, optional) };
    let text = map.data.iter().flatten().map(|(key, value)| (key.as_str(), value.as_bytes().to_vec()));
    let binary = map.binary_data.iter().flatten().map(|(key, value)| (key.as_str(), value.0.clone()));
    select(payload, text.chain(binary).collect(), items, optional, mode, "configmap references non-existent config key")
}

fn secret(
    payload: &mut Payload,
    inputs: &Inputs<'_>,
    name: &str,
    items: &Option<Vec<KeyToPath>>,
    optional: Option<bool>,
    mode: u32,
) -> Result<(), ConfigError> {
    let Some(secret) = inputs.references.secrets.get(name) else { return absent("secret", name, optional) };
    let data = secret.data.iter().flatten().map(|(key, value)| (key.as_str(), value.0.clone())).collect();
    select(payload, data, items, optional, mode, "references non-existent secret key")
}

fn absent(kind: &str, name: &str, optional: Option<bool>) -> Result<(), ConfigError> {
    if optional == Some(true) { Ok(()) } else { Err(ConfigError(format!("{kind} \"{name}\" not found"))) }
}

/// All keys, or those that `items` names under the paths it gives. `missing` is the kubelet's message for an absent key, which programs match.
fn select(
    payload: &mut Payload,
    data: BTreeMap<&str, Vec<u8>>,
    items: &Option<Vec<KeyToPath>>,
    optional: Option<bool>,
    default: u32,
    missing: &str,
) -> Result<(), ConfigError> {
    let Some(items) = items.as_ref().filter(|items| !items.is_empty()) else {
        for (key, bytes) in data {
            payload.insert(checked(key)?, File { bytes, mode: default, owner: None });
        }
        return Ok(());
    };
    for item in items {
        match data.get(item.key.as_str()) {
            Some(bytes) => {
                let mode = item.mode.map_or(default, |own| mode(Some(own)));
                payload.insert(checked(&item.path)?, File { bytes: bytes.clone(), mode, owner: None });
            }
            None if optional == Some(true) => {}
            None => return Err(ConfigError(format!("{missing}: {}", item.key))),
        }
    }
    Ok(())
}

fn downward(payload: &mut Payload, inputs: &Inputs<'_>, items: Option<&[DownwardAPIVolumeFile]>, default: u32) -> Result<(), ConfigError> {
    for item in items.unwrap_or_default() {
        let text = if let Some(selector) = &item.field_ref {
            fields::field(inputs.pod, inputs.node, inputs.ips, selector)?
        } else if let Some(selector) = &item.resource_field_ref {
            fields::resource(inputs.pod, inputs.node, None, selector)?
        } else {
            String::new()
        };
        let mode = item.mode.map_or(default, |own| mode(Some(own)));
        payload.insert(checked(&item.path)?, File { bytes: text.into_bytes(), mode, owner: None });
    }
    Ok(())
}

/// A path that stays inside the volume and does not meet the names of the atomic update.
fn checked(path: &str) -> Result<String, ConfigError> {
    let parts: Vec<&str> = path.split('/').filter(|part| !matches!(*part, "" | ".")).collect();
    if path.starts_with('/') || parts.contains(&"..") || parts.first().is_none_or(|first| first.starts_with("..")) {
        return Err(ConfigError(format!("invalid path in a volume: {path:?}")));
    }
    Ok(parts.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_projected_volume_of_every_pod_comes_together() {
        let volume: Volume = serde_json::from_value(json!({"name": "kube-api-access", "projected": {"defaultMode": 420, "sources": [
            {"serviceAccountToken": {"path": "token", "expirationSeconds": 3607}},
            {"configMap": {"name": "kube-root-ca.crt", "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
            {"downwardAPI": {"items": [{"path": "namespace", "fieldRef": {"fieldPath": "metadata.namespace"}}]}}]}}))
        .unwrap();
        let pod: Pod = serde_json::from_value(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": "ns"},
            "spec": {"containers": [], "volumes": [volume]}}))
        .unwrap();
        assert_eq!(token_wishes(&pod), [TokenWish { audience: String::new(), seconds: 3607 }]);
        let map =
            serde_json::from_value(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {}, "data": {"ca.crt": "CA", "other": "x"}})).unwrap();
        let references = References { config_maps: [("kube-root-ca.crt".to_owned(), map)].into(), ..References::default() };
        let tokens = [(TokenWish { audience: String::new(), seconds: 3607 }, Ok("jwt".to_owned()))].into();
        let node = NodeFacts::default();
        let payload = files(&volume, &Inputs { pod: &pod, node: &node, ips: &[], references: &references, tokens: &tokens }).unwrap();
        let all: Vec<String> =
            payload.iter().map(|(path, file)| format!("{path} {:o} {}", file.mode, String::from_utf8_lossy(&file.bytes))).collect();
        assert_eq!(all, ["ca.crt 644 CA", "namespace 644 ns", "token 644 jwt"]);
    }

    #[test]
    fn paths_stay_inside() {
        for bad in ["", "/a", "a/../b", "..data", "./..data", "."] {
            assert!(checked(bad).is_err(), "{bad}");
        }
        assert_eq!(["a/b..c", "./a", "a//b", "a/./b/"].map(|path| checked(path).unwrap()), ["a/b..c", "a", "a/b", "a/b"]);
    }

    #[test]
    fn the_mode_and_owner_of_a_token_follow_run_as_user_and_fs_group() {
        let volume: Volume =
            serde_json::from_value(json!({"name": "v", "projected": {"sources": [{"serviceAccountToken": {"path": "token"}}]}})).unwrap();
        let tokens = Tokens::from([(TokenWish { audience: String::new(), seconds: TOKEN_SECONDS }, Ok("jwt".to_owned()))]);
        let node = NodeFacts::default();
        let references = References::default();
        let user = |id: u32| json!({"runAsUser": id});
        // The security contexts of the pod, its init container and its container.
        let cases = [
            ([json!({}), json!({}), json!({})], (0o644, None)),
            ([user(7), json!({}), json!({})], (0o600, Some(7))),
            ([user(7), user(8), user(8)], (0o600, Some(8))),
            ([user(7), user(8), json!({})], (0o644, None)),
            ([json!({}), user(7), json!({})], (0o644, None)),
            ([json!({"fsGroup": 9}), json!({}), json!({})], (0o640, None)),
            ([json!({"fsGroup": 9}), user(7), user(7)], (0o640, Some(7))),
        ];
        for (contexts, expected) in cases {
            let pod: Pod = serde_json::from_value(json!({"metadata": {}, "spec": {"securityContext": contexts[0],
                "initContainers": [{"name": "i", "securityContext": contexts[1]}], "containers": [{"name": "c", "securityContext": contexts[2]}]}}))
            .unwrap();
            let payload = files(&volume, &Inputs { pod: &pod, node: &node, ips: &[], references: &references, tokens: &tokens }).unwrap();
            assert_eq!((payload["token"].mode, payload["token"].owner), expected, "{contexts:?}");
        }
    }
}
