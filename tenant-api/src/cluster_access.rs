//! Acting inside a tenant's cluster: the cluster's keys, and a client through the endpoint.
//!
//! A cluster's key bundle is a Secret of the system control plane, sealed with the operator's key. It is opened for the length of one request and
//! never kept.
//!
//! A caller acts there with a cluster token, so that RBAC and the audit log see the key or person.

pub(crate) mod availability;
pub(crate) mod reader;
pub(crate) mod starting;

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::http::header::AUTHORIZATION;
use axum::http::{HeaderValue, Request, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::Value;
use wheelhouse_access::authn::cluster_token::{ClusterToken, LIFE, TokenKey};
use wheelhouse_base::Timestamp;
use wheelhouse_client::{Client, HttpsTransport, ResponseBody, Target, TlsOptions, Transport, TransportError};
use wheelhouse_kinds::fleet::{Cluster, SYSTEM_NAMESPACE};
use wheelhouse_pki::{ClusterBundle, Subject};
use wheelhouse_runtime::trace_context;

use crate::auth::{Caller, lineage};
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
    let Some(secret) = secret else { return Err(Problem::conflict(starting::message(cluster))) };
    let sealed = secret["data"]["bundle"].as_str().and_then(|text| STANDARD.decode(text).ok());
    let sealed = sealed.ok_or_else(|| Problem::internal("the cluster's key bundle is damaged"))?;
    if let Ok(bundle) = ClusterBundle::unwrap(&sealed, &cluster.cluster_id(), &app.operator_key) {
        return Ok(bundle);
    }
    let rotated = crate::state::operator_key::current(app).await;
    rotated.and_then(|key| Ok(ClusterBundle::unwrap(&sealed, &cluster.cluster_id(), &key)?)).map_err(|error| {
        tracing::error!(error = format!("{error:#}"), cluster = cluster.name(), "failed to decrypt a key bundle");
        Problem::internal("failed to decrypt the cluster's key bundle")
    })
}

/// A client of the tenant's cluster, through the endpoint, as this service. It does not check any caller's address.
pub fn client(app: &App, cluster: &Cluster, bundle: &ClusterBundle) -> Result<Client, Problem> {
    refuse_suspended(cluster)?;
    Ok(Connection::as_service(app, cluster, bundle, "")?.into_client())
}

/// A client of the tenant's cluster, as the caller.
pub(crate) fn client_as(app: &App, caller: &Caller, cluster: &Cluster, bundle: &ClusterBundle) -> Result<Client, Problem> {
    refuse_suspended(cluster)?;
    Ok(Connection::as_caller(app, caller, cluster, bundle)?.into_client())
}

/// A client of the caller's cluster of that name, as the caller.
pub async fn open(app: &App, caller: &Caller, name: &str) -> Result<Client, Problem> {
    let cluster = clusters::find(caller, name).await?;
    client_as(app, caller, &cluster, &bundle(app, &cluster).await?)
}

pub(crate) fn refuse_suspended(cluster: &Cluster) -> Result<(), Problem> {
    if cluster.spec.suspended && !cluster.is_ready() { availability::refuse_lasting_state(cluster) } else { Ok(()) }
}

/// A connection to a cluster, with its credential.
pub(crate) struct Connection {
    transport: Arc<dyn Transport>,
    /// `None` if the transport has this service's certificate.
    authorization: Option<HeaderValue>,
}

impl Connection {
    /// Fails with 403 if the cluster does not allow the caller's address. A cluster that has no role bindings yet answers 409.
    pub fn as_caller(app: &App, caller: &Caller, cluster: &Cluster, bundle: &ClusterBundle) -> Result<Self, Problem> {
        caller.check_address(cluster)?;
        let (token, _) = seal_token(caller, cluster, bundle, app.clock.now())?;
        let mut authorization = HeaderValue::from_str(&format!("Bearer {token}")).expect("a token is base64url");
        authorization.set_sensitive(true);
        Ok(Self { transport: starting::guard(cluster, transport(app, cluster, bundle, "", None)?), authorization: Some(authorization) })
    }

    /// `prefix` goes before the cluster's server name: `r2.` selects replica 2.
    pub fn as_service(app: &App, cluster: &Cluster, bundle: &ClusterBundle, prefix: &str) -> Result<Self, Problem> {
        let subject = Subject::new("wheelhouse:tenant-api", &[ADMINS_GROUP]);
        let (certificate, key) =
            bundle.issue_client(subject, OWN_LIFE, app.clock.now()).map_err(|_| Problem::internal("failed to issue a client certificate"))?;
        let chain = certificates(&certificate, "failed to parse the issued certificate")?;
        let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|_| Problem::internal("failed to parse the issued key"))?;
        Ok(Self { transport: transport(app, cluster, bundle, prefix, Some((chain, key)))?, authorization: None })
    }

    pub async fn send(&self, mut request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        request.headers_mut().extend(self.authorization.clone().map(|value| (AUTHORIZATION, value)));
        wheelhouse_client::continue_trace(&mut request, trace_context::current());
        self.transport.send(request).await
    }

    pub fn into_client(self) -> Client {
        let client = Client::new(self.transport).user_agent("wheelhouse-api").traced(trace_context::current);
        self.authorization.into_iter().fold(client, |client, value| client.header(AUTHORIZATION, value))
    }
}

type Certified = (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>);

fn transport(app: &App, cluster: &Cluster, bundle: &ClusterBundle, prefix: &str, identity: Option<Certified>) -> Result<Arc<dyn Transport>, Problem> {
    let roots = certificates(&bundle.trusted_cas(), "failed to parse the cluster's CA")?;
    let target = Target { address: app.internal_endpoint.clone(), server_name: format!("{prefix}{}.{}", cluster.cluster_id(), app.base_domain) };
    let transport = HttpsTransport::new(target, TlsOptions { roots, identity });
    let transport = transport.map_err(|error| Problem::internal(format!("failed to set up the connection to the cluster: {error}")))?;
    Ok(Arc::new(transport))
}

fn certificates(pem: &str, failure: &str) -> Result<Vec<CertificateDer<'static>>, Problem> {
    CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<_, _>>().map_err(|_| Problem::internal(failure))
}

/// The caller's token for `cluster`, and its expiry.
pub(crate) fn seal_token(caller: &Caller, cluster: &Cluster, bundle: &ClusterBundle, now: Timestamp) -> Result<(String, Timestamp), Problem> {
    let (key, life_ends) = (caller.stored_key(), Timestamp::from_secs(now.plus(LIFE).as_secs()));
    let token = ClusterToken {
        user: caller.user().to_owned(),
        groups: key.spec.groups.clone(),
        key_id: caller.key().id.clone(),
        is_login: key.is_login(),
        role: caller.role_on(cluster.name()).ok_or_else(|| Problem::not_found("cluster", cluster.name()))?,
        settings_revision: caller.settings_revision(),
        expires: key.expires_at().map_or(life_ends, |at| at.min(life_ends)),
        key_expires: key.expires_at(),
    };
    let sealed = TokenKey::of(bundle).seal(&token, &lineage::behind(key)).map_err(|_| Problem::internal("failed to encrypt the cluster token"))?;
    Ok((sealed, token.expires))
}
