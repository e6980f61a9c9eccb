//! Imports a cluster from the records of its etcd and from its keys.
//!
//! ```text
//! POST /v1/imports ──▶ Cluster with an Import origin and sealed keys
//! POST /v1/clusters/{name}/import/{start, objects …, finish} ──▶ the cluster's own API server, which decodes and stores the records
//! ```
//!
//! The client reads the snapshot file. This process serves all tenants, so it only checks the keys, and relays batches without parsing them.

use std::time::Duration;

use axum::Json;
use axum::body::{Body, Bytes};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http_body_util::{BodyExt, LengthLimitError, Limited};
use serde_json::json;
use wheelhouse_base::limits::MAX_REQUEST_BYTES;
use wheelhouse_kinds::fleet::cluster::backup::OriginKind;
use wheelhouse_kinds::fleet::cluster::settings::table::IPV6_CIDRS;
use wheelhouse_kinds::fleet::{self, Cluster, Role, annotations};
use wheelhouse_pki::ImportedKeys;
use wheelhouse_tenant_types::{Import, ImportAttempt, ImportKeys, ImportRequest, ImportStart, parse};

use crate::auth::Caller;
use crate::cluster_access::reader::unreachable;
use crate::cluster_access::{Connection, availability, bundle};
use crate::draw::sha256;
use crate::pages::Sent;
use crate::problem::Problem;
use crate::state::{App, operator_key};
use crate::{clusters, host_routes, versions};

/// For receiving a batch, and again for storing it. Both together stay below the client's limit of a minute.
const STEP_TIMEOUT: Duration = Duration::from_secs(28);

pub async fn create(State(app): State<App>, caller: Caller, sent: Sent<ImportRequest>) -> Result<(StatusCode, Json<Import>), Problem> {
    let mut request = sent.read()?;
    // Whoever has the CA's key can issue certificates, which is an owner's right.
    caller.require(if request.keys.is_some() { Role::Owner } else { Role::Admin }, &request.name)?;
    // The hash leaves the version out, so that a client that sends one can repeat the import of a client that did not.
    let version = request.version.take().as_deref().map(parse::version).unwrap_or_default();
    versions::require_for_new_cluster(&app, Some(&version))?;
    crate::clusters::issuer::check_imported(&app, request.issuer.as_deref().unwrap_or_default())?;
    let hash = sha256(&json!(request).to_string());
    // Zero values get the defaults of a Cluster.
    let mut object = json!({
        "apiVersion": fleet::API_VERSION, "kind": "Cluster",
        "metadata": {"name": request.name, "namespace": caller.namespace(), "finalizers": [fleet::cluster::FINALIZER]},
        "spec": {
            "replicas": request.replicas.unwrap_or_default(), "network": request.network.unwrap_or_default(),
            "issuer": request.issuer.unwrap_or_default(), "origin": {"kind": OriginKind::Import}, "version": version,
        },
    });
    annotations::IMPORT_REQUEST.set(&mut object, hash.as_str());
    if let Some(ranges) = request.additional_pod_cidrs {
        object["spec"]["additionalPodCIDRs"] = ranges.into();
    }
    if let Some(keys) = request.keys {
        annotations::IMPORTED_KEYS.set(&mut object, seal(&app, &caller, &request.name, keys).await?.as_str());
    }
    let settings = request.ipv6_cidrs.map(|ranges| (IPV6_CIDRS.setting.name, json!(ranges))).into_iter().collect();
    let mut fields = clusters::cluster_settings::checked(&app, &caller, &request.name, &settings)?;
    clusters::expiry::add_maximum(&app, &caller, &mut fields)?;
    wheelhouse_meta::patch::merge_value(&mut object, fleet::cluster::settings::merge_patch(&fields));
    clusters::sign(&caller, &fields, &mut object);
    fields["version"] = version.as_str().into();
    crate::level::require(&app.system, &fields).await?;
    crate::record::about_cluster(&request.name);
    // The cluster of an earlier attempt counts against the quota, so a creation can fail with either error.
    let cluster: Cluster = match caller.clusters().create(&object).await {
        Ok(cluster) => cluster,
        Err(error) => match clusters::find(&caller, &request.name).await {
            Ok(cluster) if annotations::IMPORT_REQUEST.text(&cluster.metadata) == Some(&hash) && !cluster.is_deleting() => cluster,
            Ok(_) => return Err(name_taken(&request.name)),
            Err(_) => return Err(clusters::quota(&caller, &error).unwrap_or_else(|| Problem::from_client("cluster", &request.name, &error))),
        },
    };
    // An earlier attempt may have had an older snapshot. A newer version than asked for takes the objects too.
    if parse::minor(&cluster.spec.version) < parse::minor(&version).or(parse::minor(fleet::cluster::DEFAULT_VERSION)) {
        let (name, has) = (&request.name, &cluster.spec.version);
        return Err(Problem::conflict(format!(
            "the import {name:?} was begun with the older Kubernetes {has}; delete the cluster, and import again"
        )));
    }
    let server = app.kubeconfig_server.server(&cluster.cluster_id(), &app.base_domain, &app.endpoint).await;
    Ok((
        StatusCode::ACCEPTED,
        Json(Import { cluster: clusters::public(&app, &cluster), server: server.url, tls_server_name: server.tls_server_name }),
    ))
}

async fn seal(app: &App, caller: &Caller, name: &str, keys: ImportKeys) -> Result<String, Problem> {
    let ImportKeys { ca_certificate, ca_key, client_ca_certificates, service_account_key } = keys;
    let keys = ImportedKeys { ca_certificate, ca_key, client_ca_certificates, service_account_key };
    let keys = keys.check(app.clock.now()).map_err(|error| {
        let field = json!(error.field);
        Problem::invalid(&format!("keys.{}", field.as_str().unwrap_or_default()), error.to_string())
    })?;
    let sealed = operator_key::current(app).await.and_then(|key| Ok(keys.seal(&key, &caller.namespace(), name)?));
    sealed.map(|sealed| STANDARD.encode(sealed)).map_err(|error| {
        tracing::error!(error = format!("{error:#}"), cluster = name, "failed to encrypt imported keys");
        Problem::internal("failed to encrypt the cluster's keys")
    })
}

fn name_taken(name: &str) -> Problem {
    Problem::conflict(format!("cluster {name:?} already exists, and not as an import with these keys and settings; delete it or choose another name"))
}

pub async fn start(State(app): State<App>, caller: Caller, Path(name): Path<String>, sent: Sent<ImportStart>) -> Result<Response, Problem> {
    relay(&app, &find(&caller, &name).await?, "start", sent.bytes).await
}

pub async fn finish(State(app): State<App>, caller: Caller, Path(name): Path<String>, sent: Sent<ImportAttempt>) -> Result<StatusCode, Problem> {
    relay(&app, &find(&caller, &name).await?, "finish", sent.bytes).await.map(|_| StatusCode::NO_CONTENT)
}

/// Reads its own body, once the caller is known.
pub async fn objects(State(app): State<App>, caller: Caller, Path(name): Path<String>, batch: Body) -> Result<Response, Problem> {
    let cluster = find(&caller, &name).await?;
    // One batch at a time bounds the memory that an account takes here.
    let upload = app.uploads.limited_to(cluster.namespace(), 1).try_acquire_owned();
    let _upload = upload.map_err(|_| Problem::too_many("this account is already sending a batch; try again", 1))?;
    let batch = match tokio::time::timeout(STEP_TIMEOUT, Limited::new(batch, MAX_REQUEST_BYTES).collect()).await {
        Ok(Ok(batch)) => batch.to_bytes(),
        Ok(Err(error)) if error.is::<LengthLimitError>() => return Err(Problem::too_large(MAX_REQUEST_BYTES)),
        Ok(Err(_)) => return Err(Problem::bad_request("the request body is incomplete")),
        Err(_) => return Err(Problem::new(StatusCode::REQUEST_TIMEOUT, "timeout", "Request timeout", "timed out reading the request body")),
    };
    relay(&app, &cluster, "objects", batch).await
}

async fn find(caller: &Caller, name: &str) -> Result<Cluster, Problem> {
    let cluster = clusters::find(caller, name).await?;
    caller.check_address(&cluster)?;
    if cluster.spec.origin.as_ref().is_none_or(|origin| origin.kind != OriginKind::Import) {
        return Err(closed(&cluster));
    }
    if cluster.is_deleting() || cluster.spec.suspended {
        return Err(Problem::conflict(format!("cluster {name:?} is suspended or being deleted")));
    }
    Ok(cluster)
}

async fn relay(app: &App, cluster: &Cluster, step: &str, body: Bytes) -> Result<Response, Problem> {
    // The fleet stores the bundle a moment after the cluster's creation. Until then no attempt exists, so the other steps keep the 409.
    let starting = |problem: Problem| if problem.status == StatusCode::CONFLICT && step == "start" { unreachable() } else { problem };
    let connection = Connection::as_service(app, cluster, &bundle(app, cluster).await.map_err(starting)?, "")?;
    let client = connection.into_client().patient(availability::TIMEOUT);
    let path = format!("/wheelhouse/import/{step}");
    let answer = tokio::time::timeout(STEP_TIMEOUT, host_routes::call(&client, &path, Some(body), MAX_REQUEST_BYTES)).await;
    let (status, body) = answer.ok().and_then(Result::ok).ok_or_else(unreachable)?;
    if status.is_success() {
        return Ok(([(CONTENT_TYPE, "application/json")], body).into_response());
    }
    let message = host_routes::message(&body).unwrap_or_else(|| format!("the cluster returned {status}"));
    Err(match status {
        StatusCode::GONE => closed(cluster),
        StatusCode::BAD_REQUEST | StatusCode::PAYLOAD_TOO_LARGE => Problem { status, ..Problem::bad_request(message) },
        StatusCode::TOO_MANY_REQUESTS => Problem::too_many(message, 1),
        StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT => Problem::unavailable(message),
        // Another attempt has started, or the cluster is out of space.
        _ => Problem::conflict(message),
    })
}

fn closed(cluster: &Cluster) -> Problem {
    let detail = format!("cluster {:?} is already in use and cannot be imported into; delete it or choose another name", cluster.name());
    Problem::new(StatusCode::GONE, "import-closed", "The import is closed", detail)
}
