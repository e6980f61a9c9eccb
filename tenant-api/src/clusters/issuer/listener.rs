//! Serves each cluster's discovery document and key set to anyone (OpenID Connect Discovery 1.0, section 4).
//!
//! It answers from memory, so it outlasts an outage of the system cluster and wakes no cluster. It has no limit per address: all tenants share the
//! clouds' fetchers, and a limit would let one tenant lock the others out.

use anyhow::Context;
use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use serde_json::{Value, json};
use wheelhouse_kinds::fleet::cluster::IssuerKey;
use wheelhouse_kinds::fleet::tenant_namespace;
use wheelhouse_runtime::handover::Handover;
use wheelhouse_runtime::tls::{CertificateSlot, web_server_config};
use wheelhouse_runtime::{CertificateFiles, Tasks};

use crate::config::Config;
use crate::problem::Problem;
use crate::serve::serve;
use crate::state::App;

const KEYS_PATH: &str = "/openid/v1/jwks";

/// Well below the hour for which a new key is published before it signs.
const CACHE: &str = "public, max-age=300";

/// Serves until `tasks` stop, if the service has an issuer. The tenant API's own listener passes the socket on, through `handover`.
///
/// Returns the issuer's certificate.
pub(crate) fn start(app: &App, config: &Config, handover: &Handover, tasks: &Tasks) -> anyhow::Result<Option<CertificateSlot>> {
    let flags = &config.issuer;
    let Some(url) = &flags.issuer_url else { return Ok(None) };
    let files = CertificateFiles {
        certificate: flags.issuer_cert.clone().unwrap_or_else(|| config.tls_cert.clone()),
        key: flags.issuer_key.clone().unwrap_or_else(|| config.tls_key.clone()),
    };
    let certificate = files.load().context("--issuer-cert and --issuer-key")?;
    let tls = web_server_config(certificate.clone(), &[b"h2", b"http/1.1"])?;
    let listener = handover.bind(flags.issuer_listen).with_context(|| format!("cannot listen on {}", flags.issuer_listen))?;
    tasks.spawn("issuer-certificate", files.follow(certificate.clone(), tasks.stop_signal()));
    let router = Router::new()
        .route("/{account}/{cluster}/.well-known/openid-configuration", get(discovery))
        .route(&format!("/{{account}}/{{cluster}}{KEYS_PATH}"), get(key_set))
        .with_state(app.clone());
    tasks.spawn_until_stopped("issuer", async move { serve(listener, &Handover::default(), &[], tls, router, std::future::pending()).await });
    tracing::info!(address = %flags.issuer_listen, url, "serving the public issuer");
    Ok(Some(certificate))
}

async fn discovery(State(app): State<App>, Path((account, cluster)): Path<(String, String)>) -> Result<Response, Problem> {
    let (url, _) = published(&app, &account, &cluster)?;
    let document = json!({
        "issuer": url,
        "jwks_uri": format!("{url}{KEYS_PATH}"),
        "response_types_supported": ["id_token"],
        "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": ["RS256"],
        "claims_supported": ["aud", "exp", "iat", "iss", "jti", "nbf", "sub"],
    });
    Ok(cached(&document))
}

async fn key_set(State(app): State<App>, Path((account, cluster)): Path<(String, String)>) -> Result<Response, Problem> {
    let (_, keys) = published(&app, &account, &cluster)?;
    let jwk = |IssuerKey { kid, n, e }| json!({"use": "sig", "kty": "RSA", "alg": "RS256", "kid": kid, "n": n, "e": e});
    Ok(cached(&json!({"keys": keys.into_iter().map(jwk).collect::<Vec<_>>()})))
}

/// The issuer's URL and keys. What is not known yet is a 503, which a verifier does not take for an answer.
fn published(app: &App, account: &str, id: &str) -> Result<(String, Vec<IssuerKey>), Problem> {
    let not_yet = || Problem::unavailable("the issuer's keys are not known yet; try again");
    let clusters = app.live.clusters_of(&tenant_namespace(account)).ok_or_else(not_yet)?;
    let cluster = clusters.iter().find(|cluster| !cluster.is_deleting() && cluster.cluster_id().as_str() == id);
    let found = cluster.and_then(|cluster| Some((cluster.public_issuer_url()?, cluster.status.as_ref())));
    let (url, status) = found.ok_or_else(|| Problem::new(StatusCode::NOT_FOUND, "not-found", "Not found", "no public issuer has this URL"))?;
    let keys = status.map(|status| status.issuer_keys.clone()).filter(|keys| !keys.is_empty()).ok_or_else(not_yet)?;
    Ok((url, keys))
}

fn cached(document: &Value) -> Response {
    ([(CONTENT_TYPE, "application/json"), (CACHE_CONTROL, CACHE)], document.to_string()).into_response()
}
