//! Decides which requests run in a CPU slot ([`wheelhouse_runtime::cpu`]) instead of on the workers that all clusters share.

pub mod write;

use http::{HeaderMap, Response};
use wheelhouse_mvcc::Snapshot;
use wheelhouse_mvcc::command::prefix_end;
use wheelhouse_objects::definition;
use wheelhouse_objects::resource::{Catalogue, Resource};
use wheelhouse_runtime::cpu::{CpuShare, HEAVY_BYTES};

use crate::body::Body;
use crate::custom::CustomResources;
use crate::nodes::accept;
use crate::request::path::RequestInfo;
use crate::request::query::Query;
use crate::server::ApiServer;
use crate::storage::Storage;
use crate::{conversion, health};

/// The [`reason`] of a request to a group and version that is not built in.
pub const CUSTOM_RESOURCE: &str = "custom_resource";

pub const MUTATING_BINDINGS: &[u8] = b"/registry/admissionregistration.k8s.io/mutatingadmissionpolicybindings/";
pub const VALIDATING_BINDINGS: &[u8] = b"/registry/admissionregistration.k8s.io/validatingadmissionpolicybindings/";

/// Why the request may compute for long, as a metric label; `None` for an ordinary request.
pub fn reason(catalogue: &Catalogue, info: &RequestInfo, body_bytes: usize, has_definitions: impl FnOnce() -> bool) -> Option<&'static str> {
    if info.is_resource && info.group == "apiextensions.k8s.io" {
        return Some("definition");
    }
    if body_bytes >= HEAVY_BYTES {
        return Some("large_body");
    }
    // Any request that looks at the cluster's custom kinds may have to compile them first, or wait for another request that does.
    let reason = if info.is_resource {
        (!catalogue.serves(&info.group, &info.version)).then_some(CUSTOM_RESOURCE)
    } else if is_built_in_document(catalogue, &info.path) {
        None
    } else if info.path.starts_with("/openapi") {
        Some("openapi")
    } else {
        (health::Endpoint::of(&info.path).is_none() && !accept::is_tunnel(&info.path)).then_some("discovery")
    };
    reason.filter(|_| has_definitions())
}

/// Whether the path names a discovery or OpenAPI document that no definition can change.
fn is_built_in_document(catalogue: &Catalogue, path: &str) -> bool {
    let described = path.strip_prefix("/openapi/v3").unwrap_or(path);
    let group_version = described.strip_prefix("/apis/").and_then(|rest| rest.split_once('/')).filter(|(group, _)| !group.is_empty());
    matches!(described, "/api" | "/api/v1" | "/version") || group_version.is_some_and(|(group, version)| catalogue.serves(group, version))
}

/// The cluster's definitions, if a get or list of a custom resource needs no slot with them.
///
/// The request must be routed by this snapshot, because a later one may need compiling.
pub fn light_read(server: &ApiServer, catalogue: &Catalogue, info: &RequestInfo, query: &Query) -> Option<CustomResources> {
    // A field selector can decode every object, unless it also names one.
    let decodes_many = !query.text("fieldSelector").is_empty() && (info.name.is_empty() || info.namespace.is_empty());
    if !matches!(info.verb.as_str(), "get" | "list") || decodes_many {
        return None;
    }
    let custom = server.custom(catalogue.minor());
    let resource = custom.find_compiled(&info.group, &info.version, &info.resource)?;
    let is_heavy = conversion::is_needed(resource) || names_large_object(resource, info, &server.storage);
    (!is_heavy).then_some(custom)
}

/// Whether the request patches, replaces or deletes a large object, which must be decoded however small the request is.
pub fn changes_large_object(catalogue: &Catalogue, info: &RequestInfo, storage: &Storage) -> bool {
    if !matches!(info.verb.as_str(), "patch" | "update" | "delete") {
        return false;
    }
    catalogue.find(&info.group, &info.version, &info.resource).is_some_and(|resource| names_large_object(resource, info, storage))
}

fn names_large_object(resource: &Resource, info: &RequestInfo, storage: &Storage) -> bool {
    storage.local().entry(&resource.key(info.object_namespace(), &info.name)).is_some_and(|entry| entry.value_len() >= HEAVY_BYTES)
}

/// Whether the cluster has any CustomResourceDefinition.
pub fn has_definitions(snapshot: &Snapshot) -> bool {
    has_any(snapshot, definition::PREFIX.as_bytes())
}

/// Runs an admission phase, in a slot if the cluster has a binding under `bindings_prefix`: a policy's CEL may compute for a second.
pub async fn admission<F: Future>(server: &ApiServer, bindings_prefix: &[u8], phase: F) -> F::Output {
    let phase = std::pin::pin!(phase);
    if has_any(&server.storage.local(), bindings_prefix) { server.cpu().run("admission", phase).await } else { phase.await }
}

fn has_any(snapshot: &Snapshot, prefix: &[u8]) -> bool {
    let end = prefix_end(prefix);
    snapshot.entries(prefix, Some(&end)).next().is_some()
}

/// Compresses a large response if the client accepts gzip. A body that is complete, such as an OpenAPI document of several megabytes, is compressed
/// in one step, which therefore runs in a slot. Lists are compressed in small pieces while they are sent.
pub async fn compress(cpu: &CpuShare, request: &HeaderMap, response: &mut Response<Body>) {
    let is_complete = response.body().as_bytes().is_some();
    crate::compress::maybe(request, response);
    if !is_complete {
        return;
    }
    let pending = std::mem::replace(response.body_mut(), Body::empty()).into_pieces();
    *response.body_mut() = match pending {
        Ok(pieces) => cpu.compute("gzip", move || Body::pieces(pieces.collect::<Vec<_>>().into_iter())).await,
        Err(uncompressed) => uncompressed,
    };
}

#[cfg(test)]
mod tests {
    use http::Method;
    use wheelhouse_kinds::registry::{Profile, Registry};
    use wheelhouse_runtime::Metrics;
    use wheelhouse_runtime::cpu::CpuPool;

    use super::*;

    #[tokio::test]
    async fn a_large_document_is_compressed_in_a_slot() {
        let metrics = Metrics::default();
        let cpu = CpuPool::default().share(metrics.clone());
        let document = "a".repeat(1 << 20);
        let mut response = Response::new(Body::from(document.clone()));
        let mut request = HeaderMap::new();
        compress(&cpu, &request, &mut response).await;
        assert_eq!(response.body().as_bytes(), Some(document.as_bytes()));

        request.insert(http::header::ACCEPT_ENCODING, "gzip".parse().unwrap());
        compress(&cpu, &request, &mut response).await;
        assert!(metrics.render().contains("wheelhouse_cpu_slot_seconds_count{reason=\"gzip\"} 1\n"));
        let sent: Vec<u8> = response.into_body().into_pieces().ok().unwrap().flatten().collect();
        assert_eq!(std::io::read_to_string(flate2::read::GzDecoder::new(&sent[..])).unwrap(), document);
    }

    #[test]
    fn only_large_bodies_and_requests_that_touch_definitions_are_heavy() {
        let catalogue = Catalogue::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED));
        for (path, bytes, without_definitions, with_definitions) in [
            ("/api/v1/namespaces/a/configmaps/b", HEAVY_BYTES - 1, None, None),
            ("/api/v1/namespaces/a/configmaps/b", HEAVY_BYTES, Some("large_body"), Some("large_body")),
            ("/apis/apiextensions.k8s.io/v1/customresourcedefinitions/b/status", 10, Some("definition"), Some("definition")),
            ("/apis/example.org/v1/things/b", 10, None, Some("custom_resource")),
            ("/apis", 0, None, Some("discovery")),
            ("/openapi/v3", 0, None, Some("openapi")),
            ("/apis/apps", 0, None, Some("discovery")),
            ("/apis/apps/v9", 0, None, Some("discovery")),
            ("/apis/apps/v1", 0, None, None),
            ("/openapi/v3/api/v1", 0, None, None),
            ("/readyz", 0, None, None),
        ] {
            let method = if bytes == 0 { Method::GET } else { Method::PUT };
            let info = RequestInfo::parse(&method, path, &Query::parse(""));
            assert_eq!(reason(&catalogue, &info, bytes, || false), without_definitions, "{path}");
            assert_eq!(reason(&catalogue, &info, bytes, || true), with_definitions, "{path}");
        }
    }
}
