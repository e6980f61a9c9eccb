//! Data source `wheelhouse_cluster`: a cluster that something else made. It issues no credential: the ephemeral resource `wheelhouse_kubeconfig` does.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use crate::framework::{Attribute, Context, DataSource, Failure, Kind, Schema};
use crate::resources::cluster::{CLUSTER_NAME, Cluster, Network, network};
use crate::service::{SHORT, explain_at, patiently};

pub struct ClusterData;

#[derive(Default, Serialize, Deserialize)]
pub struct Looked {
    pub name: String,
    pub id: Option<String>,
    pub state: Option<String>,
    pub replicas: Option<i64>,
    pub ready_replicas: Option<i64>,
    pub version: Option<String>,
    pub network: Option<Network>,
    pub additional_pod_cidrs: Option<Vec<String>>,
    pub endpoint: Option<String>,
    pub tls_server_name: Option<String>,
    pub issuer: Option<String>,
    pub created_at: Option<String>,
}

#[async_trait]
impl DataSource for ClusterData {
    const NAME: &'static str = "cluster";
    type State = Looked;

    fn schema() -> Schema {
        let network = network().into_iter().map(|range| Attribute::text(range.name, range.description).computed()).collect();
        Schema::new(
            "Looks up a cluster by name.",
            vec![
                Attribute::text("name", "Name of the cluster.").required().check(CLUSTER_NAME),
                Attribute::text("id", "Globally unique ID of the cluster.").computed(),
                Attribute::text("state", "`Pending`, `Ready`, `Suspended` or `Deleting`.").computed(),
                Attribute::number("replicas", "Desired number of control plane replicas.").computed(),
                Attribute::number("ready_replicas", "Number of ready replicas.").computed(),
                Attribute::text("version", "Kubernetes version.").computed(),
                Attribute::new("network", Kind::Object(network), "Pod and Service networks.").computed(),
                Attribute::new("additional_pod_cidrs", Kind::Texts, "CIDRs for pod IPs, used in order once `network.pod_cidr` is full.").computed(),
                Attribute::text("endpoint", "URL of the cluster's API server.").computed(),
                Attribute::text("tls_server_name", "TLS server name (SNI) that clients must send to reach this cluster.").computed(),
                Attribute::text("issuer", "The `iss` of service account tokens.").computed(),
                Attribute::text("created_at", "Creation time in RFC 3339 format.").computed(),
            ],
        )
    }

    async fn read(cx: &Context, wanted: Looked) -> Result<Looked, Failure<Looked>> {
        let answer = patiently(cx, SHORT, || cx.api.cluster(&wanted.name)).await;
        let answer = answer.map_err(|error| explain_at(cx, "name", &format!("Failed to read cluster {}", wanted.name), error))?;
        let cluster = Cluster { name: wanted.name, ..Cluster::default() }.seen(&answer);
        Ok(Looked {
            name: cluster.name,
            id: cluster.id,
            state: Some(answer.state.to_string()),
            replicas: cluster.replicas,
            ready_replicas: Some(answer.ready_replicas as i64),
            version: cluster.version,
            network: cluster.network,
            additional_pod_cidrs: cluster.additional_pod_cidrs,
            endpoint: cluster.endpoint,
            tls_server_name: cluster.tls_server_name,
            issuer: cluster.issuer,
            created_at: cluster.created_at,
        })
    }
}
