//! Node tokens: Kubernetes bootstrap tokens of a cluster (`bootstrap.kubernetes.io/token` Secrets), with the command that uses them.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use serde_json::Value;
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_kinds::core::secret::bootstrap_token::BootstrapToken;
use wheelhouse_kinds::fleet::annotations::CREATED_BY;
use wheelhouse_kinds::fleet::node_group::NODE_LABEL;
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_tenant_types::{Credential as PublicCredential, CredentialRequest, Items, NewNodeToken, NodeTokenRequest};

use crate::auth::{Caller, lineage, settings_of};
use crate::cluster_access::{bundle, client, client_as};
use crate::clusters;
use crate::credentials::{KUBE_SYSTEM, NODE_TOKENS, Ttl, time_text};
use crate::draw::Draw;
use crate::idempotency::Idempotency;
use crate::pages::{MAX_LIMIT, Page, Sent};
use crate::problem::Problem;
use crate::state::App;

/// By default as long as kubeadm's `token create` gives.
pub const TTL: Ttl = Ttl { default: 24 * 3600, min: 60, max: 30 * 24 * 3600 };

/// How long the deletion of a node group waits for its cluster.
const REVOCATION_TIMEOUT: Duration = Duration::from_secs(5);

/// A warning for a join command that cannot work on another machine because it contains a loopback address.
pub fn loopback_warning(join_command: &str) -> Option<&'static str> {
    let is_loopback = |word: &str| word.starts_with("localhost:") || word.parse::<std::net::SocketAddr>().is_ok_and(|at| at.ip().is_loopback());
    join_command.split(' ').any(is_loopback).then_some(
        "This command contains a loopback address, so it only works on the service's own machine. \
         To join other machines, restart the service: add `--advertise ADDRESS` to your `wheelhouse up` command, or `ADDRESS=…` to `make up`.",
    )
}

pub async fn make(app: &App, caller: &Caller, name: &str, request: &CredentialRequest, draw: &mut Draw) -> Result<NewNodeToken, Problem> {
    let ttl = TTL.of(request)?;
    let cluster = clusters::find(caller, name).await?;
    // Shortened and not refused, because scripts ask for 30 days under any limit.
    let settings = settings_of(app, caller.id()).await?.spec;
    let ttl = settings.max_credential_lifetime().map_or(ttl, |most| most.min(ttl));
    let bundle = bundle(app, &cluster).await?;
    let (made, now) = (BootstrapToken::generate(|length| draw.bytes(length)), app.clock.now());
    let expires = time_text(now.plus(caller.life_left(now).map_or(ttl, |left| left.min(ttl))));
    let mut object = made.secret(&expires, &request.description);
    CREATED_BY.set(&mut object, &lineage::of_new(caller, &settings));
    NODE_TOKENS.refuse_revoked(&settings, &cluster, &made.id)?;
    let tenant_cluster = client_as(app, caller, &cluster, &bundle)?;
    let stored = NODE_TOKENS.create(&tenant_cluster, &made.id, &object, draw, now).await?;
    crate::record::created(&made.id);
    let authority = bundle.authority().map_err(|_| Problem::internal("failed to parse the cluster's CA"))?;
    let hash = authority.hash();
    let token = made.text();
    let join_command = format!(
        "wheelhouse-node join {} --server-name {}.{} --token {token} --ca-cert-hash {hash}",
        app.endpoint,
        cluster.cluster_id(),
        app.base_domain
    );
    let credential = NODE_TOKENS.made(&stored, expires, request, draw);
    Ok(NewNodeToken { credential, token, ca_cert_hash: hash, join_command })
}

/// The tokens that the controllers of node groups have created: the group's name by the token's id.
pub(crate) async fn of_groups(tenant_cluster: &Client) -> Result<BTreeMap<String, String>, Problem> {
    let field_selector = format!("type={}", NODE_TOKENS.secret_type);
    let options = ListOptions { label_selector: NODE_LABEL.to_owned(), field_selector, limit: MAX_LIMIT, ..ListOptions::default() };
    let secrets = tenant_cluster.api("", "v1", "secrets", KUBE_SYSTEM).items::<Value>(&options).await;
    let secrets = secrets.map_err(|error| Problem::from_client(NODE_TOKENS.what, "", &error))?;
    let group = |secret: &Value| secret["metadata"]["labels"][NODE_LABEL].as_str().unwrap_or_default().to_owned();
    Ok(secrets.iter().map(|secret| (NODE_TOKENS.public(secret).id, group(secret))).collect())
}

/// Revokes the tokens of a deleted group, which its controller may not do. A cluster that does not answer keeps them until they expire.
pub(crate) async fn revoke_of_group(app: &App, caller: &Caller, name: &str, group: &str) {
    let revoked = async {
        let cluster = clusters::find(caller, name).await?;
        let tenant_cluster = client(app, &cluster, &bundle(app, &cluster).await?)?;
        for (id, _) in of_groups(&tenant_cluster).await?.into_iter().filter(|(_, owner)| owner == group) {
            match tenant_cluster.api("", "v1", "secrets", KUBE_SYSTEM).delete(&NODE_TOKENS.secret_name(&id), &DeleteOptions::default()).await {
                Err(error) if !error.is_not_found() => return Err(Problem::from_client(NODE_TOKENS.what, &id, &error)),
                _ => {}
            }
        }
        Ok(())
    };
    let revoked = tokio::time::timeout(REVOCATION_TIMEOUT, revoked).await.unwrap_or_else(|_| Err(Problem::unknown("the cluster did not respond")));
    if let Err(problem) = revoked {
        tracing::warn!(account = caller.id(), cluster = name, group, reason = problem.detail, "failed to revoke a deleted node group's tokens");
    }
}

pub async fn create(
    State(app): State<App>,
    caller: Caller,
    Path(name): Path<String>,
    headers: HeaderMap,
    sent: Sent<NodeTokenRequest>,
) -> Result<(StatusCode, Json<NewNodeToken>), Problem> {
    let mut draw = Idempotency::of_request(&headers, &sent.bytes)?.draw_credential(&app, &caller, &format!("node token of {name}")).await?;
    let NodeTokenRequest { ttl_seconds, description } = sent.read()?;
    let made = make(&app, &caller, &name, &CredentialRequest { ttl_seconds, description }, &mut draw).await?;
    Ok((StatusCode::CREATED, Json(made)))
}

pub async fn list(
    State(app): State<App>,
    caller: Caller,
    Path(name): Path<String>,
    Query(query): Query<Page>,
) -> Result<Json<Items<PublicCredential>>, Problem> {
    NODE_TOKENS.all(&app, &caller, &name, &query).await.map(Json)
}

pub async fn revoke(State(app): State<App>, caller: Caller, Path((name, id)): Path<(String, String)>) -> Result<StatusCode, Problem> {
    NODE_TOKENS.remove(&app, &caller, &name, &id).await?;
    Ok(StatusCode::NO_CONTENT)
}
