//! `wheelhouse_node_token`: what machines join a cluster with.
//!
//! Nothing of a token can change, so every change makes a new one. A token that has expired or was revoked is gone, and the next apply makes
//! another. The secret is told once, at creation: an imported token has none.

mod state;

use std::time::Duration;

use async_trait::async_trait;
use wheelhouse_tenant_types::Cluster;

use crate::framework::{Attribute, Change, Check, Context, Diagnostic, Failure, Path, Resource, Schema, Value};
use crate::replacements;
use crate::resources::cluster::CLUSTER_NAME;
use crate::service::{CallError, LONG, SHORT, explain, list, parent, patiently, remove, running};

pub use state::NodeToken;

/// Of a token, as the tenant API has them.
const LIFE: (Duration, Duration) = (Duration::from_secs(60), Duration::from_secs(30 * 24 * 3600));

/// Longer than anybody writes, and well below what a request may hold.
const MAX_DESCRIPTION: usize = 256;

pub struct NodeTokenResource;

/// The attributes of the resource and of the ephemeral resource, which differ in what a change means.
pub fn attributes(default_life: &'static str) -> Vec<Attribute> {
    vec![
        Attribute::text("cluster", "Name of the cluster.").required().replaces().check(CLUSTER_NAME),
        Attribute::text("ttl", "Lifetime of the token, from `1m` to `30d`.").default(default_life).replaces().check(Check::Duration(LIFE.0, LIFE.1)),
        Attribute::text("description", "Free-form description of at most 256 characters.")
            .default("")
            .replaces()
            .check(Check::Length(0, MAX_DESCRIPTION)),
        Attribute::text("id", "Public ID of the token.").computed(),
        Attribute::text("token", "The secret token, `<id>.<secret>`.").computed().sensitive(),
        Attribute::text("ca_cert_hash", "Hash of the cluster's CA, which a joining machine checks before it sends the token.").computed(),
        Attribute::text("join_command", "Command that joins a machine to the cluster.").computed().sensitive(),
        Attribute::text("created_at", "Creation time in RFC 3339 format.").computed(),
        Attribute::text("expires_at", "Expiry time of the credential in RFC 3339 format.").computed(),
    ]
}

#[async_trait]
impl Resource for NodeTokenResource {
    const NAME: &'static str = "node_token";
    const IDENTITY: &'static [&'static str] = &["cluster", "id"];
    type State = NodeToken;

    fn schema() -> Schema {
        let attributes = [attributes("24h"), vec![replacements::attribute()]].concat();
        Schema::new("Manages a node join token. After an import, `token`, `ca_cert_hash` and `join_command` are null.", attributes)
    }

    /// The API does not report a token's `ttl`, so it is null after an import. Setting it must not revoke the token.
    fn plan(change: &mut Change) {
        if change.prior.get("ttl").is_null() {
            change.replace.retain(|path| *path != Path::attribute("ttl"));
        }
    }

    async fn create(cx: &Context, wanted: NodeToken) -> Result<NodeToken, Failure<NodeToken>> {
        let cluster = patiently(cx, LONG, || cx.api.cluster(&wanted.cluster)).await.map_err(|error| refused(cx, &wanted, error))?;
        Ok(create(cx, &cluster, wanted).await?)
    }

    async fn read(cx: &Context, state: NodeToken) -> Result<Option<NodeToken>, Failure<NodeToken>> {
        let failed = |error| explain(cx, &format!("Failed to list the node tokens of cluster {}", state.cluster), error);
        let Some(cluster) = parent(cx, &state.cluster, state.cluster_id.as_deref()).await.map_err(failed)? else { return Ok(None) };
        let known = NodeToken { cluster_id: Some(cluster.id), ..state.clone() };
        if cluster.suspended {
            // Only an import lacks the expiry. Without its description, the next plan would replace the token.
            if state.expires_at.is_none() {
                return Err(Diagnostic::error("Failed to import the node token", format!("Cluster {} is suspended.", state.cluster)).into());
            }
            cx.warn(Diagnostic::warning(format!("Cluster {} is suspended", state.cluster), "Its node tokens are not refreshed until it is resumed."));
            return Ok(Some(known));
        }
        match patiently(cx, SHORT, || cx.api.node_tokens(&state.cluster)).await {
            Ok(listed) => Ok(listed.into_iter().find(|token| state.is(token)).map(|token| known.seen(token.value))),
            // The cluster is gone, and its tokens with it.
            Err(error) if error.code() == 404 => Ok(None),
            Err(error) => Err(failed(error).into()),
        }
    }

    /// Only records the `ttl` of an imported token.
    async fn update(_: &Context, _: NodeToken, wanted: NodeToken) -> Result<NodeToken, Failure<NodeToken>> {
        Ok(wanted)
    }

    async fn delete(cx: &Context, state: NodeToken) -> Result<(), Failure<NodeToken>> {
        let summary = "Failed to revoke the node token";
        let failed = |error| explain(cx, summary, error);
        let id = state.id.unwrap_or_default();
        let Some(cluster) = parent(cx, &state.cluster, state.cluster_id.as_deref()).await.map_err(failed)? else { return Ok(()) };
        // An error would keep `terraform destroy` from reaching the cluster.
        if cluster.suspended {
            let name = cluster.name;
            let detail = format!("Cluster {name} is suspended. If you resume it, run `wheelhouse node-token revoke {name} {id}`.");
            cx.warn(Diagnostic::warning(format!("Node token {id} was not revoked"), detail));
            return Ok(());
        }
        Ok(remove(cx, SHORT, summary, || cx.api.revoke_node_token(&state.cluster, &id)).await?)
    }

    async fn list(cx: &Context, parents: &Value) -> Result<Vec<NodeToken>, Vec<Diagnostic>> {
        let blank = NodeToken { cluster: parents.get("cluster").text().unwrap_or_default().to_owned(), ..NodeToken::default() };
        let tokens = list(cx, "node tokens", || cx.api.node_tokens(&blank.cluster)).await?;
        Ok(tokens.into_iter().map(|token| blank.clone().seen(token)).collect())
    }
}

/// Makes a token.
pub async fn create(cx: &Context, cluster: &Cluster, wanted: NodeToken) -> Result<NodeToken, Vec<Diagnostic>> {
    running(cluster).map_err(|error| refused(cx, &wanted, error))?;
    let body = wanted.request();
    match patiently(cx, LONG, || async { cx.api.once(&cx.creation)?.create_node_token(&cluster.name, &body).await }).await {
        Ok(answer) => Ok(NodeToken { cluster_id: Some(cluster.id.clone()), ..wanted }.made(answer.value)),
        Err(error) => Err(refused(cx, &wanted, error)),
    }
}

/// The path of the API's field `ttlSeconds` is our `ttl`; a cluster that is not there is at `cluster`.
fn refused(cx: &Context, wanted: &NodeToken, error: CallError) -> Vec<Diagnostic> {
    let code = error.code();
    let mut told = explain(cx, &format!("Failed to create a node token for cluster {}", wanted.cluster), error);
    for diagnostic in &mut told {
        if code == 404 {
            diagnostic.path = Path::attribute("cluster");
        } else if diagnostic.path == Path::attribute("ttl_seconds") {
            diagnostic.path = Path::attribute("ttl");
        }
    }
    told
}
