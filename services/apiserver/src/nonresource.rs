//! Paths outside the API groups: discovery, OpenAPI, version, health, metrics, issuer documents.

mod zpages;

use http::header::HeaderValue;
use http::{Method, header, request};
use serde_json::json;
use wheelhouse_maintenance::{scrape, usage_history};
use wheelhouse_meta::Status;
use wheelhouse_schema::{Gate, Minor};

use crate::aggregation;
use crate::discovery::extra::{ExtraGroup, ExtraGroups, METRICS_GROUP};
use crate::discovery::{self, Others};
use crate::health;
use crate::maintenance::scrape::scrape;
use crate::request::path::RequestInfo;
use crate::request::query::Query;
use crate::request::{Answer, host, media};
use crate::respond::{Reply, page_not_found};
use crate::server::ApiServer;

/// Verifiers may keep the issuer's documents this long; upstream's value.
const ISSUER_CACHE: &str = "public, max-age=3600";

/// Answers a path outside the API groups.
pub async fn serve(server: &ApiServer, minor: Minor, parts: &request::Parts, info: &RequestInfo, query: &Query) -> Answer<Reply> {
    let (method, headers, path) = (&parts.method, &parts.headers, info.path.as_str());
    if let Some(checked) = health::Endpoint::of(path) {
        return Ok(health::answer(server, checked, query).await);
    }
    if *method == Method::DELETE && path == "/metrics" && server.security.resets_metrics() {
        server.metrics.reset();
        return Ok(Reply::ok("text/plain; charset=utf-8", "metrics reset\n".to_owned()));
    }
    let documents = server.shared.documents_of(minor);
    if !matches!(*method, Method::GET | Method::HEAD) {
        return if known(server, minor, path).await { Err(Status::method_not_allowed().into()) } else { Ok(page_not_found()) };
    }
    match path {
        "/" => {
            let mut paths = documents.paths.clone();
            paths.extend(server.custom(minor).paths());
            paths.extend(extra_groups(server, minor).await.paths());
            paths.sort();
            let body = json!({"paths": paths});
            return Ok(Reply::ok(media::JSON, body.to_string()));
        }
        "/version" | "/version/" => return Ok(discovery::version(minor)),
        "/statusz" if minor.has(Gate::ComponentStatusz) => return zpages::statusz(server, minor, headers),
        "/flagz" if minor.has(Gate::ComponentFlagz) => return zpages::flagz(server, headers),
        "/metrics" | "/metrics/slis" => return Ok(Reply::ok(scrape::CONTENT_TYPE, scrape(server).answer(path, query).await?)),
        usage_history::PATH => return Ok(Reply::ok(media::JSON, server.usage_history.report(&server.store().snapshot()).to_string())),
        crate::nodes::tunnels::SOURCES_PATH => return Ok(Reply::ok(media::JSON, json!(server.nodes().tunnels().sources()).to_string())),
        "/openid/v1/jwks" | "/openid/v1/jwks/" => return Ok(issuer("application/jwk-set+json", server.security.jwks().to_string())),
        "/.well-known/openid-configuration" | "/.well-known/openid-configuration/" => {
            let host = host(headers, &parts.uri).unwrap_or("kubernetes.default.svc");
            let document = server.security.openid_configuration(&format!("https://{host}/openid/v1/jwks"));
            return Ok(issuer(media::JSON, document.to_string()));
        }
        _ => {}
    }
    let others = match path.trim_end_matches('/') {
        "/openapi/v2" => Others { swagger: aggregation::openapi::swagger(server, documents.described()).await, ..Others::default() },
        "/openapi/v3" => Others { index: aggregation::openapi::index(server).await, ..Others::default() },
        _ => Others::default(),
    };
    if let Some(reply) = documents.openapi(path, query, headers, &server.custom(minor), &others).await {
        return Ok(reply);
    }
    let extra = if path.starts_with("/apis") { extra_groups(server, minor).await } else { ExtraGroups::default() };
    if let Some(reply) = documents.discovery(path, headers, &server.custom(minor), &extra)? {
        return Ok(reply);
    }
    // A built-in group's router answers for the versions that it lacks.
    let group = path.strip_prefix("/apis/").and_then(|rest| rest.split_once('/')).map(|(group, _)| group);
    if path.starts_with("/api/") || group.is_some_and(|group| server.shared.catalogue_of(minor).knows(group)) {
        return Err(Status::path_not_found().into());
    }
    Ok(page_not_found())
}

async fn known(server: &ApiServer, minor: Minor, path: &str) -> bool {
    let is_among = |paths: &[String]| paths.iter().any(|known| known == path.trim_end_matches('/'));
    path == "/"
        || is_among(&server.shared.documents_of(minor).paths)
        || is_among(&server.custom(minor).paths())
        || is_among(&extra_groups(server, minor).await.paths())
}

fn issuer(content_type: &'static str, body: String) -> Reply {
    Reply::ok(content_type, body).with_header(header::CACHE_CONTROL, HeaderValue::from_static(ISSUER_CACHE))
}

/// Groups beside the built-in and the cluster's own.
async fn extra_groups(server: &ApiServer, minor: Minor) -> ExtraGroups {
    let mut groups = aggregation::groups(server).await;
    // Whoever brings a metrics server of their own means it.
    if server.serves_node_metrics() && !groups.0.iter().any(|group| group.name == METRICS_GROUP) {
        groups.0.push(ExtraGroup::metrics(minor));
    }
    groups
}
