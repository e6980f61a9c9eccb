//! The tenants' work: accounts whose clusters come and go, and one account whose clusters stay.
//!
//! Work is counted, and paced by a schedule. So every fifth does the same, and catches up after a fault.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures::future::join_all;
use http::Method;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::Semaphore;
use tokio::time::{Interval, interval};
use wheelhouse_tests::{Service, string};

use super::caller::{Caller, Failures};
use super::plan::Contents;
use super::standing::Standing;

/// Clusters that are being created or used at once. More would overload a small machine that is behind the schedule.
const CREATIONS_AT_ONCE: usize = 4;

/// The clusters that stay, and whether each is large. An account may have five.
const STANDING: [(&str, bool); 5] = [("large-1", true), ("large-2", true), ("large-3", true), ("small-1", false), ("small-2", false)];

/// A cluster's first time to live outlasts any fault. Once its job is done, it gets the shortest.
const FIRST_TTL_SECONDS: u64 = 3600;
const LAST_TTL_SECONDS: u64 = 60;

pub struct Tenants {
    /// The tenant API's URL and CA, as in a kubeconfig.
    server: Value,
    expires: bool,
    pub failures: Failures,
    /// The IDs of the deleted clusters and accounts.
    pub deleted: Mutex<Vec<String>>,
    creations: Semaphore,
    created: AtomicUsize,
}

impl Tenants {
    /// With `expires`, clusters end by their time to live instead of a deletion.
    pub fn of(service: &Service, expires: bool) -> Self {
        let config: Value = serde_json::from_slice(&std::fs::read(service.visitor("year").config().join("wheelhouse/config.json")).unwrap()).unwrap();
        let ca = config["profiles"][config["current"].as_str().unwrap()]["ca"].as_str().unwrap();
        let server = json!({"server": service.api_url(), "certificate-authority-data": STANDARD.encode(ca)});
        let creations = Semaphore::new(CREATIONS_AT_ONCE);
        Self { server, expires, failures: Failures::default(), deleted: Mutex::default(), creations, created: 0.into() }
    }

    /// The clusters that `churn` has created and used so far.
    pub fn created(&self) -> usize {
        self.created.load(Ordering::Relaxed)
    }

    pub async fn create_standing(&self, large: Contents) -> Vec<Arc<Standing>> {
        let (_, account) = self.sign_up("standing").await;
        let create = async |(name, is_large)| {
            let (_, mut caller) = self.create_cluster(&account, name, None).await;
            caller.is_large = is_large;
            Arc::new(Standing::fill(caller, if is_large { large } else { Contents::SMALL }).await)
        };
        join_all(STANDING.map(create)).await
    }

    /// Each of the accounts signs up, has its share of the clusters one after another, and leaves.
    pub async fn churn(self: Arc<Self>, accounts: Range<usize>, clusters: usize, length: Duration) {
        let (schedule, count) = (tokio::sync::Mutex::new(interval(length / clusters as u32)), accounts.len());
        let share = |account: usize| (clusters + account % count) / count;
        join_all(accounts.map(|account| self.live(account, share(account), &schedule))).await;
    }

    async fn live(&self, number: usize, clusters: usize, schedule: &tokio::sync::Mutex<Interval>) {
        let turn = self.creations.acquire().await;
        let (id, account) = self.sign_up(&format!("account-{number}")).await;
        drop(turn);
        for left in (0..clusters).rev() {
            schedule.lock().await.tick().await;
            // A pipeline uses the same names again. While some clusters wait for their expiry, it uses its whole quota.
            let name = if self.expires { format!("ci-{}", left % STANDING.len()) } else { "ci".to_owned() };
            let path = format!("/v1/clusters/{name}");
            if self.expires {
                account.follow(&path, "expired", Value::is_null).await;
            }
            let turn = self.creations.acquire().await;
            let (id, cluster) = self.create_cluster(&account, &name, Some(FIRST_TTL_SECONDS)).await;
            deploy(&cluster).await;
            drop((cluster, turn));
            self.created.fetch_add(1, Ordering::Relaxed);
            self.deleted.lock().push(id);
            // The last one goes with its account.
            if left > 0 && self.expires {
                account.call(Method::POST, &format!("{path}/extend"), &json!({"ttlSeconds": LAST_TTL_SECONDS}), None).await;
            } else if left > 0 {
                account.call(Method::DELETE, &path, &Value::Null, Some(404)).await;
                account.follow(&path, "deleted", Value::is_null).await;
            }
        }
        account.call(Method::DELETE, "/v1/tenants/me", &Value::Null, Some(401)).await;
        self.deleted.lock().push(id);
    }

    async fn sign_up(&self, name: &str) -> (String, Caller) {
        let request = json!({"name": name, "email": format!("{name}@example.com")});
        let account = self.api(name, "").call(Method::POST, "/v1/tenants", &request, None).await;
        (string(&account["id"]), self.api(name, &string(&account["apiKey"]["key"])))
    }

    async fn create_cluster(&self, account: &Caller, name: &str, ttl_seconds: Option<u64>) -> (String, Caller) {
        let path = format!("/v1/clusters/{name}");
        account.create("/v1/clusters", &json!({"name": name, "ttlSeconds": ttl_seconds})).await;
        let id = string(&account.follow(&path, "ready", |cluster| cluster["state"] == "Ready").await["id"]);
        let credential = account.call(Method::POST, &format!("{path}/kubeconfigs"), &json!({}), None).await;
        let cluster = Caller::new(&format!("{name} ({id})"), &string(&credential["kubeconfig"]), &self.failures);
        (id, cluster)
    }

    fn api(&self, account: &str, key: &str) -> Caller {
        let kubeconfig = json!({
            "current-context": "api",
            "contexts": [{"name": "api", "context": {"cluster": "api", "user": "api"}}],
            "clusters": [{"name": "api", "cluster": self.server}],
            "users": [{"name": "api", "user": {"token": key}}],
        });
        Caller::new(account, &kubeconfig.to_string(), &self.failures)
    }
}

/// Uses the store, the controllers and the audit log of a new cluster.
async fn deploy(cluster: &Caller) {
    let metadata = json!({"name": "web", "labels": {"app": "web"}});
    let template = json!({"metadata": metadata, "spec": {"containers": [{"name": "web", "image": "web"}]}});
    let deployment = json!({"metadata": metadata, "spec": {"selector": {"matchLabels": metadata["labels"]}, "template": template}});
    cluster.create("/api/v1/namespaces/default/secrets", &json!({"metadata": metadata, "stringData": {"password": "only-for-tests"}})).await;
    cluster.create("/apis/apps/v1/namespaces/default/deployments", &deployment).await;
    cluster.until("/api/v1/namespaces/default/pods", "filled", |pods| pods["items"][0].is_object()).await;
}
