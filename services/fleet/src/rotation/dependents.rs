//! Decides whether an object of a cluster depends on an old key. Each function returns the line that the operator reads.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use wheelhouse_access::authn::credential::SECRET_PREFIX;
use wheelhouse_access::token::Issuer;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::secret::bootstrap_token;
use wheelhouse_kinds::time::api_time;
use wheelhouse_meta::object::Object;
use wheelhouse_meta::time::parse;
use wheelhouse_pki::{SIGNING_CAS_ANNOTATION, TRUSTED_CAS_ANNOTATION};

/// A kubelet renews a token after four fifths of its life, and after a day at the latest.
const TOKEN_RENEWED_AFTER: Duration = Duration::from_secs(24 * 3600);
/// The kubelet then writes the file within a minute, and client-go reads it within another.
const TOKEN_RELOAD: Duration = Duration::from_secs(120);

/// The tenant writes descriptions, and the status must fit an annotation.
const DESCRIPTION_CHARS: usize = 60;

/// A node that does not trust the CA with the hash `ca`.
pub(super) fn distrusting_node(node: &Value, ca: &str) -> Option<String> {
    let trusted = text(&node["metadata"]["annotations"][TRUSTED_CAS_ANNOTATION]);
    (!trusted.split(',').any(|hash| hash == ca)).then(|| format!("node {}, which does not trust the new CA", node.name()))
}

/// A node with a certificate of another CA than `ca`.
pub(super) fn node(node: &Value, ca: &str) -> Option<String> {
    (node["metadata"]["annotations"][SIGNING_CAS_ANNOTATION] != ca).then(|| format!("node {}, which has not renewed its certificates", node.name()))
}

/// A kubeconfig of the CA with the hash `old`, which is valid from `old_since`. Kubeconfigs name their CA only from a cluster's first rotation on.
pub(super) fn kubeconfig(secret: &Value, old: &str, old_since: Timestamp, now: Timestamp) -> Option<String> {
    let id = secret.name().strip_prefix(SECRET_PREFIX)?;
    let ca = field(secret, "ca");
    let depends = if ca.is_empty() { !predates(secret, old_since) } else { ca == old };
    depends.then(|| credential("kubeconfig", id, secret, "expires", now))?
}

/// A token whose join command has the old CA's hash.
pub(super) fn node_token(secret: &Value, active_since: Timestamp, now: Timestamp) -> Option<String> {
    let id = secret.name().strip_prefix(bootstrap_token::NAME_PREFIX)?;
    predates(secret, active_since).then(|| credential("node token", id, secret, "expiration", now))?
}

/// A pod that may have loaded only the old CA: most clients read `ca.crt` once.
pub(super) fn pod_with_ca(pod: &Value, active_since: Timestamp) -> Option<String> {
    let is_root_ca = |source: &Value| source["configMap"]["name"] == "kube-root-ca.crt";
    let mounts_ca = items(&pod["spec"]["volumes"]).chain(projections(pod)).any(is_root_ca);
    (mounts_ca && was_running(pod, active_since)).then(|| format!("pod {}: started with the old CA; recreate it", full_name(pod)))
}

/// A pod whose kubelet may not have replaced its token yet.
pub(super) fn pod_with_token(pod: &Value, active_since: Timestamp, now: Timestamp) -> Option<String> {
    let seconds = projections(pod).filter_map(|source| source["serviceAccountToken"]["expirationSeconds"].as_u64()).max()?;
    let renewed = active_since.plus(Duration::from_secs(seconds / 5 * 4).min(TOKEN_RENEWED_AFTER) + TOKEN_RELOAD);
    let depends = now < renewed && was_running(pod, active_since);
    depends.then(|| format!("pod {}: its token is renewed by {}", full_name(pod), api_time(renewed).0))
}

/// A Secret whose token `old` has signed. Its copies outside the cluster are never renewed.
pub(super) fn token_secret(secret: &Value, old: &Issuer) -> Option<String> {
    old.verify(&field(secret, "token")).is_ok().then(|| format!("token Secret {}: signed with the old key; replace it", full_name(secret)))
}

/// `None` once the credential has expired.
fn credential(what: &str, id: &str, secret: &Value, expiry_field: &str, now: Timestamp) -> Option<String> {
    let expires = parse(&field(secret, expiry_field));
    if expires.is_some_and(|expires| expires <= now) {
        return None;
    }
    let description: String = field(secret, "description").chars().filter(|c| !c.is_control()).take(DESCRIPTION_CHARS).collect();
    let description = if description.is_empty() { description } else { format!(" ({description})") };
    let expires = expires.map_or_else(|| "never".to_owned(), |at| api_time(at).0.to_string());
    Some(format!("{what} {id}{description}: expires {expires}"))
}

fn was_running(pod: &Value, at: Timestamp) -> bool {
    let finished = matches!(text(&pod["status"]["phase"]), "Succeeded" | "Failed");
    predates(pod, at) && !finished && !text(&pod["spec"]["nodeName"]).is_empty()
}

/// Times have whole seconds, so the same second counts as before.
fn predates(object: &Value, at: Timestamp) -> bool {
    parse(text(&object["metadata"]["creationTimestamp"])).is_none_or(|created| created <= at)
}

fn projections(pod: &Value) -> impl Iterator<Item = &Value> {
    items(&pod["spec"]["volumes"]).flat_map(|volume| items(&volume["projected"]["sources"]))
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn field(secret: &Value, key: &str) -> String {
    String::from_utf8_lossy(&STANDARD.decode(text(&secret["data"][key])).unwrap_or_default()).into_owned()
}

fn full_name(object: &Value) -> String {
    format!("{}/{}", object.namespace(), object.name())
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_access::token::SigningKey;
    use wheelhouse_pki::EcKey;

    use super::*;

    fn at(time: &str) -> Timestamp {
        parse(&format!("2026-01-01T{time}Z")).unwrap()
    }

    #[test]
    fn kubeconfig_depends_on_the_old_ca_until_it_expires() {
        let data = json!({"expires": STANDARD.encode("2026-01-01T12:00:00Z"), "description": STANDARD.encode("CI\u{1b}")});
        let mut secret = json!({"metadata": {"name": "wheelhouse-credential-abc", "creationTimestamp": "2026-01-01T09:00:00Z"}, "data": data});
        let old_since = at("08:00:00");
        assert_eq!(kubeconfig(&secret, "old", old_since, at("11:00:00")).unwrap(), "kubeconfig abc (CI): expires 2026-01-01T12:00:00Z");
        assert_eq!(kubeconfig(&secret, "old", old_since, at("12:00:00")), None);
        assert_eq!(kubeconfig(&secret, "old", at("10:00:00"), at("11:00:00")), None, "its CA was retired earlier");
        secret["data"]["ca"] = STANDARD.encode("new").into();
        assert_eq!(kubeconfig(&secret, "old", old_since, at("11:00:00")), None);
        secret["data"]["ca"] = STANDARD.encode("old").into();
        assert!(kubeconfig(&secret, "old", old_since, at("11:00:00")).is_some());
    }

    #[test]
    fn token_secret_depends_only_on_the_key_that_signed_it() {
        let [old, other] = [(); 2].map(|()| {
            let signing = SigningKey::from_pem(EcKey::generate().unwrap().to_pem().as_bytes()).unwrap();
            Issuer { url: String::new(), audiences: Vec::new(), signing, retired: Vec::new() }
        });
        let token = old.sign_for_secret("shop", "ci", "robot", "uid", "1").unwrap();
        let secret = json!({"metadata": {"name": "ci", "namespace": "shop"}, "data": {"token": STANDARD.encode(token)}});
        assert_eq!(token_secret(&secret, &old).unwrap(), "token Secret shop/ci: signed with the old key; replace it");
        assert_eq!(token_secret(&secret, &other), None);
    }

    #[test]
    fn pod_depends_on_the_old_token_until_the_kubelet_has_renewed_it() {
        let volumes = json!([{"projected": {"sources": [{"serviceAccountToken": {"expirationSeconds": 3600}}]}}]);
        let metadata = json!({"name": "web", "namespace": "shop", "creationTimestamp": "2026-01-01T09:00:00Z"});
        let mut pod = json!({"metadata": metadata, "spec": {"nodeName": "a", "volumes": volumes}});
        let active = at("10:00:00");
        assert_eq!(pod_with_token(&pod, active, at("10:49:59")).unwrap(), "pod shop/web: its token is renewed by 2026-01-01T10:50:00Z");
        assert_eq!(pod_with_token(&pod, active, at("10:50:00")), None);
        assert_eq!(pod_with_token(&pod, at("08:59:00"), at("09:00:00")), None, "created after the activation");
        assert_eq!(pod_with_ca(&pod, active), None, "it does not mount the CA");
        pod["status"] = json!({"phase": "Succeeded"});
        assert_eq!(pod_with_token(&pod, active, active), None);
    }
}
