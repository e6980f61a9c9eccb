//! Acting inside a tenant's cluster: the cluster's keys, and a client through the endpoint.
//!
//! A cluster's key bundle is a Secret of the system control plane, sealed with the operator's key. It is opened for the length of one request and
//! never kept.

use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::Value;
use wheelhouse_client::{Client, HttpsTransport, Target, TlsOptions};
use wheelhouse_kinds::fleet::{Cluster, SYSTEM_NAMESPACE};
use wheelhouse_pki::{ClusterBundle, Subject};

use crate::auth::Caller;
use crate::clusters;
use crate::problem::Problem;
use crate::state::App;

/// The group that is bound to cluster-admin in every cluster.
pub const ADMINS_GROUP: &str = "wheelhouse:cluster-admins";

/// This service's own credential in a tenant's cluster lasts for one request; clocks may differ by some minutes.
const OWN_LIFE: Duration = Duration::from_secs(600);

/// The name of the Secret that holds a cluster's sealed bundle; its data key is `bundle`.
pub fn bundle_secret(cluster: &Cluster) -> String {
    format!("bundle-{}", cluster.cluster_id())
}

/// The cluster's keys. A cluster that is still being made has none yet: 409, try again.
pub async fn bundle(app: &App, cluster: &Cluster) -> Result<ClusterBundle, Problem> {
    let secret: Option<Value> = app
        .system
        .api("", "v1", "secrets", SYSTEM_NAMESPACE)
        .find(&bundle_secret(cluster))
        .await
        .map_err(|error| Problem::from_client("cluster", cluster.name(), &error))?;
    let Some(secret) = secret else {
        let detail = format!("cluster {:?} is still being created; wait with `wheelhouse cluster get {} --wait`", cluster.name(), cluster.name());
        return Err(Problem::conflict(detail));
    };
    let sealed = secret["data"]["bundle"].as_str().and_then(|text| STANDARD.decode(text).ok());
    let sealed = sealed.ok_or_else(|| Problem::internal("the cluster's key bundle is damaged"))?;
    if let Ok(bundle) = ClusterBundle::unwrap(&sealed, &cluster.cluster_id(), &app.operator_key) {
        return Ok(bundle);
    }
    let rotated = crate::operator_key::current(app).await;
    rotated.and_then(|key| Ok(ClusterBundle::unwrap(&sealed, &cluster.cluster_id(), &key)?)).map_err(|error| {
        tracing::error!(error = format!("{error:#}"), cluster = cluster.name(), "failed to decrypt a key bundle");
        Problem::internal("failed to decrypt the cluster's key bundle")
    })
}

/// A client of the tenant's cluster, through the endpoint, as this service.
pub fn client(app: &App, cluster: &Cluster, bundle: &ClusterBundle) -> Result<Client, Problem> {
    if cluster.spec.suspended && !cluster.is_ready() {
        crate::availability::refuse_lasting_state(cluster)?;
    }
    Ok(Client::new(Arc::new(transport(app, cluster, bundle, "")?)).user_agent("wheelhouse-api"))
}

/// The connection behind [`client`]. `prefix` goes before the cluster's server name: `r2.` selects replica 2.
pub(crate) fn transport(app: &App, cluster: &Cluster, bundle: &ClusterBundle, prefix: &str) -> Result<HttpsTransport, Problem> {
    let failed = |what: &'static str| move |_| Problem::internal(what);
    let subject = Subject::new("wheelhouse:tenant-api", &[ADMINS_GROUP]);
    let (certificate, key) =
        bundle.issue_client(subject, OWN_LIFE, app.clock.now()).map_err(|_| Problem::internal("failed to issue a client certificate"))?;
    let certificates = |pem: &str| CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>();
    let roots = certificates(&bundle.trusted_cas()).map_err(failed("failed to parse the cluster's CA"))?;
    let chain = certificates(&certificate).map_err(failed("failed to parse the issued certificate"))?;
    let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(failed("failed to parse the issued key"))?;
    let target = Target { address: app.internal_endpoint.clone(), server_name: format!("{prefix}{}.{}", cluster.cluster_id(), app.base_domain) };
    let transport = HttpsTransport::new(target, TlsOptions { roots, identity: Some((chain, key)) });
    transport.map_err(|error| Problem::internal(format!("failed to set up the connection to the cluster: {error}")))
}

/// This service's client of the caller's cluster of that name.
pub async fn open(app: &App, caller: &Caller, name: &str) -> Result<Client, Problem> {
    let cluster = clusters::find(caller, name).await?;
    client(app, &cluster, &bundle(app, &cluster).await?)
}
