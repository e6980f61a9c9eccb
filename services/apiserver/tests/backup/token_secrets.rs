//! Token Secrets with their controller running: their life cycle, and restores.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::*;

const ACCOUNTS: &str = "/api/v1/namespaces/web/serviceaccounts";
const ACCOUNT: &str = "/api/v1/namespaces/web/serviceaccounts/robot";
const SECRET: &str = "/api/v1/namespaces/web/secrets/robot-token";

impl Cluster {
    /// Creates `account`, which is named `robot`, and its Secret. Returns the token.
    async fn create_robot(&self, account: Value) -> String {
        self.create(ACCOUNTS, account).await;
        let metadata = json!({"name": "robot-token", "annotations": {"kubernetes.io/service-account.name": "robot"}});
        self.create("/api/v1/namespaces/web/secrets", json!({"metadata": metadata, "type": "kubernetes.io/service-account-token"})).await;
        self.robot_token().await
    }

    async fn robot_token(&self) -> String {
        let secret = self.until(SECRET, |secret| secret["data"]["token"].is_string()).await;
        String::from_utf8(STANDARD.decode(text(&secret["data"]["token"])).expect("base64")).expect("a token is ASCII")
    }

    async fn remove_robot(&self) {
        self.remove(ACCOUNT).await;
        self.until(SECRET, |body| body["code"] == 404).await;
    }

    async fn is_robot(&self, token: &str) -> bool {
        let review = json!({"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": {"token": token}});
        let review = self.create("/apis/authentication.k8s.io/v1/tokenreviews", review).await;
        review["status"]["user"]["username"] == "system:serviceaccount:web:robot"
    }
}

#[tokio::test]
async fn deleting_a_token_secret_revokes_the_token_and_drops_the_reference() {
    let cluster = Cluster::with_controllers(&[TokenController::NAME]).await;
    let token = cluster.create_robot(json!({"metadata": {"name": "robot"}, "secrets": [{"name": "robot-token"}, {"name": "other"}]})).await;
    assert!(cluster.is_robot(&token).await);
    cluster.remove(SECRET).await;
    assert!(!cluster.is_robot(&token).await);
    cluster.until(ACCOUNT, |account| account["secrets"] == json!([{"name": "other"}])).await;

    let metadata = json!({"name": "robot-token", "annotations": {"kubernetes.io/service-account.name": "robot"}});
    cluster.create("/api/v1/namespaces/web/secrets", json!({"metadata": metadata, "type": "kubernetes.io/service-account-token"})).await;
    let next = cluster.robot_token().await;
    assert_eq!([cluster.is_robot(&token).await, cluster.is_robot(&next).await], [false, true], "the same name gets another token");
}

#[tokio::test]
async fn token_secret_is_restored_after_an_account_that_waits_for_its_owner() {
    let cluster = Cluster::with_controllers(&[TokenController::NAME]).await;
    let owner = cluster.create(MAPS, config_map("owner", "a")).await;
    let owners = json!([{"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": uid(&owner)}]);
    let token = cluster.create_robot(json!({"metadata": {"name": "robot", "ownerReferences": owners}})).await;
    let at = cluster.revision();
    cluster.remove_robot().await;

    for dry_run in [true, false] {
        let report = cluster.restore(at, json!({"kinds": ["configmaps", "sa", "secrets"], "dryRun": dry_run})).await;
        assert_eq!(report.lines(), ["Unchanged ConfigMap/owner", "Create ServiceAccount/robot", "Create Secret/robot-token"]);
    }
    assert!(cluster.is_robot(&token).await);
}

#[tokio::test]
async fn restored_token_secret_needs_an_account_and_follows_its_new_uid() {
    let cluster = Cluster::with_controllers(&[TokenController::NAME]).await;
    cluster.create_robot(named("robot")).await;
    let at = cluster.revision();
    cluster.remove_robot().await;
    let restore = || cluster.restore(at, json!({"kinds": ["secrets"]}));
    assert_eq!(restore().await.lines(), ["Failed Secret/robot-token"]);

    cluster.create(ACCOUNTS, named("robot")).await;
    assert_eq!(restore().await.lines(), ["Create Secret/robot-token"]);
    let token = cluster.robot_token().await;
    assert!(cluster.is_robot(&token).await);
    assert_eq!(restore().await.lines(), ["Unchanged Secret/robot-token"], "the token and the day of its last use stay");
    assert!(cluster.is_robot(&token).await);
}
