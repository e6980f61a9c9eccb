//! Loads that need real hosts: slow webhooks, costly CEL, and compressed values that are all read at once.

use anyhow::{Context, Result};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures::future::join_all;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use wheelhouse_client::{Client, ListOptions, kubeconfig};
use wheelhouse_tests::extremes::{create, create_all, in_namespace, webhook};
use wheelhouse_tests::webhook::{Behaviour, Webhook};
use wheelhouse_tests::{Service, Tenant};

const ADMITTED: [&str; 2] = ["pods", "configmaps"];

/// What an account may have.
const CLUSTERS_PER_ACCOUNT: usize = 5;

/// A replica compresses twice as much in each pass.
const MIB_PER_FILL: usize = 8;

/// Holds each creation of a pod or a ConfigMap for two seconds, and then admits it.
pub async fn add_slow_webhook(client: &Client, listener: &Webhook) -> Result<()> {
    listener.behave("slow", Behaviour::Hang);
    listener.take_requests("slow");
    let mut slow = webhook("slow", &ADMITTED, json!({"url": listener.url("slow"), "caBundle": STANDARD.encode(listener.ca())}));
    slow["webhooks"][0]["timeoutSeconds"] = json!(2);
    slow["webhooks"][0]["failurePolicy"] = json!("Ignore");
    create(client, &slow).await?;
    send_config_maps(client).await
}

/// Spends most of an expression's cost limit on each creation of a pod or a ConfigMap.
pub async fn add_costly_policy(client: &Client) -> Result<()> {
    let object = |kind: &str, spec: Value| json!({"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind, "metadata": {"name": "costly"}, "spec": spec});
    let list = json!((0..45).collect::<Vec<_>>());
    let expression = format!("{list}.all(a, {list}.all(b, {list}.all(c, a + b + c >= 0)))");
    let (selector, rules) = in_namespace(&ADMITTED);
    let matched = json!({"namespaceSelector": selector, "resourceRules": rules});
    let policy = json!({"failurePolicy": "Ignore", "matchConstraints": matched, "validations": [{"expression": expression}]});
    create(client, &object("ValidatingAdmissionPolicy", policy)).await?;
    create(client, &object("ValidatingAdmissionPolicyBinding", json!({"policyName": "costly", "validationActions": ["Deny"]}))).await?;
    send_config_maps(client).await
}

/// The scenario's controllers may create nothing, so this makes sure that admission has work.
async fn send_config_maps(client: &Client) -> Result<()> {
    let errors = create_all(client, (0..32).map(|_| config_map(256 << 10))).await;
    errors.into_iter().next().map_or(Ok(()), Err).context("creating a ConfigMap")
}

fn config_map(bytes: usize) -> Value {
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"generateName": "text-"}, "data": {"a": "text".repeat(bytes / 4)}})
}

/// Clusters whose values take little memory until somebody reads them.
pub struct Compressed {
    /// Each with the MiB that it has yet to store.
    clusters: Vec<(Client, usize)>,
}

impl Compressed {
    /// Must be called inside a tokio runtime.
    pub fn create(service: &Service, count: usize, mib: usize) -> Self {
        let tenants: Vec<Tenant> = (0..count.div_ceil(CLUSTERS_PER_ACCOUNT)).map(|number| service.tenant(&format!("texts{number}"))).collect();
        let cluster = |number: usize| tenants[number / CLUSTERS_PER_ACCOUNT].create_cluster(&format!("texts{number}")).kubeconfig();
        Self { clusters: (0..count).map(|number| (kubeconfig::client(&cluster(number)).expect("the kubeconfig is valid"), mib)).collect() }
    }

    /// Adds to the emptiest cluster. They fill slowly, because together their values fit only when compressed.
    pub async fn fill(&mut self) -> Result<()> {
        let (client, missing) = self.clusters.iter_mut().max_by_key(|(_, missing)| *missing).context("there is no cluster")?;
        for _ in 0..MIB_PER_FILL.min(*missing) {
            for _ in 0..2 {
                client.api("", "v1", "configmaps", "default").create::<IgnoredAny>(&config_map(512 << 10)).await?;
            }
            *missing -= 1;
        }
        Ok(())
    }

    /// Lists the values of all clusters at once. Returns whether each list succeeded.
    pub async fn inflate(&self) -> Vec<bool> {
        let list = async |client: &Client| client.api("", "v1", "configmaps", "default").list::<IgnoredAny>(&ListOptions::default()).await.is_ok();
        join_all(self.clusters.iter().map(|(client, _)| list(client))).await
    }
}
