//! A tenant and the operator, as clients of the two APIs.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_client::{Client, ListOptions, PatchKind};
use wheelhouse_tenant_client::{Api, Config, Overrides};
use wheelhouse_tenant_types::{ClusterRequest, ClusterState, CredentialRequest, NetworkRequest, NodeTokenRequest, UpgradeRequest};
use wheelhouse_tests::{Kubectl, Service, Tenant};

/// Between two looks at a cluster that is being made: well under what is measured, and no load worth mentioning.
const LOOK: Duration = Duration::from_millis(20);

/// The same where many are made: the tenant API limits the requests of one address.
const LOOK_AT_MANY: Duration = Duration::from_millis(100);

/// A cluster that is not Ready by then will not become so.
const READY_LIMIT: Duration = Duration::from_secs(60);

/// More clusters than any part makes; a new tenant may have fewer.
const QUOTA: u32 = 200;

const FLEET: (&str, &str) = ("fleet.wheelhouse.dev", "v1");

/// A tenant with its key for the tenant API.
pub struct Account {
    api: Api,
    tenant: Tenant,
}

/// How long a cluster took, from before the request was sent.
pub struct Created {
    pub ready: Duration,
    /// Until a list of its namespaces was answered, with a kubeconfig made after it was Ready.
    pub usable: Duration,
}

/// An upgrade or a rollback.
#[derive(Clone, Copy)]
pub enum Way {
    Up,
    Back,
}

impl Account {
    pub fn sign_up(service: &Service, name: &str) -> Result<Self> {
        Self::of(service.tenant(name))
    }

    pub fn of(tenant: Tenant) -> Result<Self> {
        let config: Config = serde_json::from_slice(&std::fs::read(tenant.config().join("wheelhouse/config.json"))?)?;
        Ok(Self { api: Api::with_profile(&config.profile(&Overrides::default())?)?, tenant })
    }

    pub fn api(&self) -> &Api {
        &self.api
    }

    pub fn kubectl(&self, cluster: &str) -> Kubectl {
        self.tenant.kubectl(cluster)
    }

    /// Runs the CLI, and answers its time and output.
    pub fn time(&self, arguments: &[&str]) -> Result<(Duration, String)> {
        let started = Instant::now();
        let ran = tokio::task::block_in_place(|| self.tenant.run(arguments));
        anyhow::ensure!(ran.code == 0, "wheelhouse {}: {}", arguments.join(" "), ran.err);
        Ok((started.elapsed(), ran.out))
    }

    pub async fn create(&self, name: &str) -> Result<Created> {
        let started = Instant::now();
        self.ask_for(name, None).await?;
        self.until_ready(name, LOOK).await?;
        let ready = started.elapsed();
        let client = self.connection(name).await?.client()?;
        client.api("", "v1", "namespaces", "").list::<Value>(&ListOptions::default()).await.context("listing the new cluster's namespaces")?;
        Ok(Created { ready, usable: started.elapsed() })
    }

    /// Asks for all of them, then waits for each; answers how long it took until the last one was Ready.
    pub async fn create_at_once(&self, names: &[String]) -> Result<Duration> {
        self.create_with_versions(names, &[]).await
    }

    /// Like [`Self::create_at_once`]. The clusters take `versions` in turn, or the default if it is empty.
    pub async fn create_with_versions(&self, names: &[String], versions: &[&str]) -> Result<Duration> {
        let started = Instant::now();
        let mut versions = versions.iter().copied().cycle();
        futures::future::try_join_all(names.iter().map(|name| self.ask_for(name, versions.next()))).await?;
        for name in names {
            self.until_ready(name, LOOK_AT_MANY).await?;
        }
        Ok(started.elapsed())
    }

    async fn ask_for(&self, name: &str, version: Option<&str>) -> Result<()> {
        let request = ClusterRequest { name: name.into(), version: version.map(str::to_owned), ..ClusterRequest::default() };
        self.api.create_cluster(&request).await.context("creating a cluster").map(drop)
    }

    /// Returns the time of the request, which runs the check and places the order, and the time from then until all replicas have switched.
    pub async fn change_version(&self, name: &str, way: Way) -> Result<(Duration, Duration)> {
        let (request, started) = (UpgradeRequest::default(), Instant::now());
        let accepted = match way {
            Way::Up => self.api.upgrade(name, &request).await?,
            Way::Back => self.api.rollback(name, &request).await?,
        };
        let check = started.elapsed();
        self.api.follow_upgrade(&accepted.cluster, READY_LIMIT, |_| {}).await?;
        Ok((check, started.elapsed() - check))
    }

    async fn until_ready(&self, name: &str, look: Duration) -> Result<()> {
        let started = Instant::now();
        while self.api.cluster(name).await?.state != ClusterState::Ready {
            if started.elapsed() > READY_LIMIT {
                bail!("cluster {name} is not Ready within {READY_LIMIT:?}");
            }
            tokio::time::sleep(look).await;
        }
        Ok(())
    }

    /// Deletes a cluster and waits until it is gone.
    pub async fn delete(&self, name: &str) -> Result<()> {
        self.api.delete_cluster(name).await?;
        let started = Instant::now();
        while self.cluster(name).await.is_ok() {
            if started.elapsed() > READY_LIMIT {
                bail!("cluster {name} is not deleted within {READY_LIMIT:?}");
            }
            tokio::time::sleep(LOOK_AT_MANY).await;
        }
        Ok(())
    }

    pub async fn cluster(&self, name: &str) -> Result<Value> {
        Ok(self.api.cluster(name).await?.json)
    }

    /// The command that joins a machine.
    pub async fn join_command(&self, name: &str) -> Result<String> {
        Ok(self.api.create_node_token(name, &NodeTokenRequest::default()).await.context("making a token")?.value.join_command)
    }

    /// A cluster whose pods' networks suffice for this many nodes.
    pub async fn create_for_nodes(&self, name: &str, pod_cidr: &str) -> Result<()> {
        let network = Some(NetworkRequest { pod_cidr: Some(pod_cidr.into()), ..NetworkRequest::default() });
        self.api.create_cluster(&ClusterRequest { name: name.into(), network, ..ClusterRequest::default() }).await.context("creating a cluster")?;
        self.until_ready(name, LOOK).await
    }

    /// A fresh kubeconfig's server and credential.
    pub async fn connection(&self, name: &str) -> Result<Connection> {
        let answer = self.api.create_kubeconfig(name, &CredentialRequest::default()).await.context("making a kubeconfig")?;
        Ok(Connection::parse(&answer.kubeconfig)?)
    }
}

/// The operator of the service, on the system control plane.
pub struct Operator {
    client: Client,
}

impl Operator {
    pub fn of(service: &Service) -> Result<Self> {
        let text = std::fs::read_to_string(service.data().join("system.kubeconfig")).context("the operator's kubeconfig")?;
        Ok(Self { client: wheelhouse_client::kubeconfig::client(&text)? })
    }

    /// Lets every tenant have as many clusters as a part makes.
    pub async fn lift_quotas(&self) -> Result<()> {
        self.set_quotas(json!({"clusters": QUOTA})).await
    }

    /// Lets the limits of every tenant's clusters grow with up to this many nodes.
    pub async fn allow_nodes(&self, nodes: u32) -> Result<()> {
        self.set_quotas(json!({"nodes": nodes})).await
    }

    async fn set_quotas(&self, quota: Value) -> Result<()> {
        let tenants = self.client.api(FLEET.0, FLEET.1, "tenants", "");
        let list: Value = tenants.list(&ListOptions::default()).await?;
        for tenant in list["items"].as_array().into_iter().flatten() {
            let name = tenant["metadata"]["name"].as_str().unwrap_or_default();
            tenants.patch::<Value>(name, "", PatchKind::Merge, "", &json!({"spec": {"quota": quota}})).await?;
        }
        Ok(())
    }

    /// Changes a setting of the cluster with this name.
    pub async fn set(&self, cluster: &str, setting: &str, value: &str) -> Result<()> {
        self.patch(cluster, &json!({"metadata": {"annotations": {format!("settings.{}/{setting}", FLEET.0): value}}})).await
    }

    /// Sets the CPU budget of the cluster with this name. `None` restores the default.
    pub async fn set_millicores(&self, cluster: &str, millicores: Option<u32>) -> Result<()> {
        self.patch(cluster, &json!({"spec": {"limits": {"cpuMillicores": millicores}}})).await
    }

    async fn patch(&self, cluster: &str, patch: &Value) -> Result<()> {
        let all: Vec<Value> = self.client.api(FLEET.0, FLEET.1, "clusters", "").items(&ListOptions::default()).await?;
        let namespace = all.iter().find(|found| found["metadata"]["name"] == cluster).and_then(|found| found["metadata"]["namespace"].as_str());
        let clusters = self.client.api(FLEET.0, FLEET.1, "clusters", namespace.with_context(|| format!("there is no cluster {cluster}"))?);
        clusters.patch::<Value>(cluster, "", PatchKind::Merge, "", patch).await?;
        Ok(())
    }

    /// The Cluster with this id. `None` while the system control plane does not answer.
    pub async fn cluster(&self, id: &str) -> Option<Value> {
        let list: Value = self.client.api(FLEET.0, FLEET.1, "clusters", "").list(&ListOptions::default()).await.ok()?;
        list["items"].as_array()?.iter().find(|cluster| cluster["status"]["clusterID"] == id).cloned()
    }

    /// The host that leads a cluster, and how many of its replicas are ready. `None` while the system control plane does not answer.
    pub async fn leadership(&self, id: &str) -> Option<(String, usize)> {
        let cluster = self.cluster(id).await?;
        let ready = cluster["status"]["members"].as_array()?.iter().filter(|member| member["ready"] == true).count();
        Some((cluster["status"]["leader"].as_str().filter(|host| !host.is_empty())?.to_owned(), ready))
    }
}
