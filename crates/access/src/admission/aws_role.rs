//! Gives the pods of a service account with `eks.amazonaws.com/role-arn` the token and the variables that AWS's SDKs look for.
//!
//! Names and defaults are those of EKS's pod identity webhook, so charts written for IRSA work unchanged. A cluster without a public issuer is
//! left alone: AWS could not verify its tokens, and its tenant may run that webhook.

use serde_json::{Value, json};

use super::Request;
use super::pod::{containers, containers_mut, list_mut, text};
use crate::token::MAX_OUTSIDE_LIFE;

const ROLE: &str = "eks.amazonaws.com/role-arn";
const AUDIENCE: &str = "eks.amazonaws.com/audience";
const REGIONAL: &str = "eks.amazonaws.com/sts-regional-endpoints";
/// On the pod or its service account.
const EXPIRATION: &str = "eks.amazonaws.com/token-expiration";
/// On the pod.
const SKIP: &str = "eks.amazonaws.com/skip-containers";

const DEFAULT_AUDIENCE: &str = "sts.amazonaws.com";
const VOLUME: &str = "aws-iam-token";
const MOUNT_PATH: &str = "/var/run/secrets/eks.amazonaws.com/serviceaccount";
/// Seconds; the least that a projected token may ask for.
const MIN_EXPIRATION: u64 = 600;

/// `account` is the new pod's service account.
pub(super) fn mutate(request: &Request<'_>, pod: &mut Value, account: &Value) {
    let annotations = &account["metadata"]["annotations"];
    if !text(annotations, ROLE).is_empty() && request.server.has_public_issuer() {
        inject(pod, annotations);
    }
}

/// Keeps what the pod sets itself, so a second run changes nothing.
fn inject(pod: &mut Value, annotations: &Value) {
    let own = pod["metadata"]["annotations"].clone();
    let mut needed = false;
    for list in ["initContainers", "containers"] {
        for container in containers_mut(pod, list) {
            if !text(&own, SKIP).split(',').any(|skipped| skipped.trim() == text(container, "name")) {
                needed |= configure(container, annotations);
            }
        }
    }
    if needed && !containers(pod, "volumes").iter().any(|volume| volume["name"] == VOLUME) {
        let asked = [&own, annotations].into_iter().find_map(|annotations| text(annotations, EXPIRATION).parse::<u64>().ok());
        let seconds = asked.unwrap_or(u64::MAX).clamp(MIN_EXPIRATION, MAX_OUTSIDE_LIFE.as_secs());
        let audience = Some(text(annotations, AUDIENCE)).filter(|audience| !audience.is_empty()).unwrap_or(DEFAULT_AUDIENCE);
        let sources = json!([{"serviceAccountToken": {"audience": audience, "expirationSeconds": seconds, "path": "token"}}]);
        list_mut(&mut pod["spec"], "volumes").push(json!({"name": VOLUME, "projected": {"defaultMode": 0o644, "sources": sources}}));
    }
}

/// Returns whether it added the token's mount.
fn configure(container: &mut Value, annotations: &Value) -> bool {
    let token_file = format!("{MOUNT_PATH}/token");
    let mut variables = vec![("AWS_ROLE_ARN", text(annotations, ROLE)), ("AWS_WEB_IDENTITY_TOKEN_FILE", token_file.as_str())];
    if text(annotations, REGIONAL) == "true" {
        variables.push(("AWS_STS_REGIONAL_ENDPOINTS", "regional"));
    }
    let env = list_mut(container, "env");
    for (name, value) in variables {
        if !env.iter().any(|variable| variable["name"] == name) {
            env.push(json!({"name": name, "value": value}));
        }
    }
    let mounts = list_mut(container, "volumeMounts");
    let is_missing = !mounts.iter().any(|mount| mount["mountPath"] == MOUNT_PATH);
    if is_missing {
        mounts.push(json!({"name": VOLUME, "readOnly": true, "mountPath": MOUNT_PATH}));
    }
    is_missing
}

#[cfg(test)]
mod tests {
    use super::*;

    fn injected(mut pod: Value, annotations: &Value) -> Value {
        inject(&mut pod, annotations);
        pod
    }

    #[test]
    fn containers_get_the_token_once_unless_skipped_and_keep_their_own_variables() {
        let own_role = json!({"name": "AWS_ROLE_ARN", "value": "own"});
        let spec = json!({"initContainers": [{"name": "git"}], "containers": [{"name": "web"}, {"name": "other", "env": [own_role]}]});
        let account = json!({ROLE: "arn:aws:iam::1:role/r"});
        let pod = injected(json!({"metadata": {"annotations": {SKIP: "x, git"}}, "spec": spec}), &account);
        let file = json!({"name": "AWS_WEB_IDENTITY_TOKEN_FILE", "value": "/var/run/secrets/eks.amazonaws.com/serviceaccount/token"});
        assert_eq!(pod["spec"]["initContainers"], json!([{"name": "git"}]));
        assert_eq!(pod["spec"]["containers"][0]["env"], json!([{"name": "AWS_ROLE_ARN", "value": "arn:aws:iam::1:role/r"}, file]));
        assert_eq!(pod["spec"]["containers"][1]["env"], json!([own_role, file]));
        let token = json!({"audience": "sts.amazonaws.com", "expirationSeconds": 86_400, "path": "token"});
        assert_eq!(pod["spec"]["volumes"][0]["projected"]["sources"], json!([{"serviceAccountToken": token}]));
        assert_eq!(injected(pod.clone(), &account), pod);
    }

    #[test]
    fn expiration_of_the_pod_wins_and_stays_within_the_limits() {
        let seconds = |of_pod: &str, of_account: &str| {
            let pod = json!({"metadata": {"annotations": {EXPIRATION: of_pod}}, "spec": {"containers": [{"name": "web"}]}});
            let pod = injected(pod, &json!({ROLE: "r", EXPIRATION: of_account}));
            pod["spec"]["volumes"][0]["projected"]["sources"][0]["serviceAccountToken"]["expirationSeconds"].as_u64().unwrap()
        };
        assert_eq!([seconds("1200", "3600"), seconds("soon", "3600"), seconds("0", ""), seconds("", "999999")], [1200, 3600, 600, 86_400]);
    }
}
