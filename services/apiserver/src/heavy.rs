//! Decides which requests run in a CPU slot ([`wheelhouse_runtime::cpu`]) instead of on the workers that all clusters share.

use wheelhouse_mvcc::Snapshot;
use wheelhouse_mvcc::command::prefix_end;
use wheelhouse_runtime::cpu::HEAVY_BYTES;

use crate::health;
use crate::nodes::accept;
use crate::request::path::RequestInfo;
use crate::resource::Catalogue;

const DEFINITIONS_PREFIX: &[u8] = b"/registry/apiextensions.k8s.io/customresourcedefinitions/";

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
        (!catalogue.serves(&info.group, &info.version)).then_some("custom_resource")
    } else if info.path.starts_with("/openapi") {
        Some("openapi")
    } else {
        (health::Endpoint::of(&info.path).is_none() && !accept::is_tunnel(&info.path)).then_some("discovery")
    };
    reason.filter(|_| has_definitions())
}

/// Whether the cluster has any CustomResourceDefinition.
pub fn has_definitions(snapshot: &Snapshot) -> bool {
    let end = prefix_end(DEFINITIONS_PREFIX);
    snapshot.range(DEFINITIONS_PREFIX, Some(&end)).next().is_some()
}

#[cfg(test)]
mod tests {
    use http::Method;
    use wheelhouse_kinds::registry::{Profile, Registry};

    use super::*;
    use crate::request::query::Query;

    #[test]
    fn only_large_bodies_and_requests_that_touch_definitions_are_heavy() {
        let catalogue = Catalogue::new(Registry::new(Profile::Tenant));
        for (path, bytes, without_definitions, with_definitions) in [
            ("/api/v1/namespaces/a/configmaps/b", HEAVY_BYTES - 1, None, None),
            ("/api/v1/namespaces/a/configmaps/b", HEAVY_BYTES, Some("large_body"), Some("large_body")),
            ("/apis/apiextensions.k8s.io/v1/customresourcedefinitions/b/status", 10, Some("definition"), Some("definition")),
            ("/apis/example.org/v1/things/b", 10, None, Some("custom_resource")),
            ("/apis", 0, None, Some("discovery")),
            ("/openapi/v3", 0, None, Some("openapi")),
            ("/readyz", 0, None, None),
        ] {
            let method = if bytes == 0 { Method::GET } else { Method::PUT };
            let info = RequestInfo::parse(&method, path, &Query::parse(""));
            assert_eq!(reason(&catalogue, &info, bytes, || false), without_definitions, "{path}");
            assert_eq!(reason(&catalogue, &info, bytes, || true), with_definitions, "{path}");
        }
    }
}
