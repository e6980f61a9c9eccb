//! The API's OpenAPI 3.1 document, derived from the routes and from the types of `wheelhouse-tenant-types`.

#[cfg(test)]
mod manual;
#[cfg(test)]
mod released;

use std::sync::LazyLock;

use axum::Json;
use serde_json::{Value, json};

use crate::schemas::components;

pub async fn document() -> Json<&'static Value> {
    Json(render())
}

/// The whole document.
pub fn render() -> &'static Value {
    static DOCUMENT: LazyLock<Value> = LazyLock::new(|| {
        let routes = crate::rest::all();
        let mut paths = json!({});
        for route in &routes {
            paths[route.path][route.method] = route.operation.clone();
        }
        json!({
            "openapi": "3.1.0",
            "info": {"title": "Wheelhouse tenant API", "version": "v1", "description": "Hosted Kubernetes control planes."},
            "paths": paths,
            "components": {
                "securitySchemes": {"apiKey": {"type": "http", "scheme": "bearer", "bearerFormat": "whk_<id>_<secret>"}},
                "schemas": components::of(routes.iter().flat_map(|route| &route.schemas)),
            },
        })
    });
    &DOCUMENT
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use wheelhouse_kinds::fleet::cluster::{self, pod_ranges};
    use wheelhouse_kinds::fleet::node_group;
    use wheelhouse_tenant_types::scaling::{DEFAULT_DELAY_SECONDS, DELAY_SECONDS};

    use super::*;
    use crate::schemas::objects;
    use crate::{kubeconfigs, node_tokens, pages, rest};

    #[test]
    fn every_reference_resolves() {
        let document = render();
        let text = document.to_string();
        let mut checked = 0;
        for part in text.split("\"#/components/schemas/").skip(1) {
            let name = part.split('"').next().unwrap_or_default();
            assert!(document["components"]["schemas"].get(name).is_some(), "{name}");
            checked += 1;
        }
        assert!(checked > rest::all().len(), "each operation refers to its problem at least");
    }

    #[test]
    fn every_route_has_its_own_id_and_a_response_unless_its_status_has_none() {
        let mut ids = BTreeSet::new();
        for route in rest::all() {
            let id = route.operation["operationId"].as_str().unwrap_or_else(|| panic!("{} {} is not named", route.method, route.path));
            assert!(ids.insert(id.to_owned()), "{id}");
            let has_response = route.operation["responses"][route.status.to_string()]["content"].is_object();
            assert_eq!(has_response, route.method != "delete" && route.status != 204, "{id}");
        }
    }

    #[test]
    fn every_route_declares_its_least_role_and_takes_a_caller_unless_it_is_open() {
        for route in rest::all() {
            let what = format!("{} {}", route.method, route.path);
            let declared = &route.operation["x-role"];
            assert_eq!(declared.is_null(), route.operation["security"].is_null(), "{what} needs both a `Caller` and `.needs(…)`, or neither");
            assert_eq!(declared["on"] == "cluster", route.path.starts_with("/v1/clusters/{name}"), "{what}");
        }
    }

    fn published(schema: &str, field: &str) -> Value {
        let schemas = &render()["components"]["schemas"];
        objects::structural(&schemas[schema]["properties"][field], schemas)
    }

    #[test]
    fn the_kubernetes_api_takes_its_fields_from_the_schemas_of_the_document() {
        for (name, schema) in objects::SCHEMAS.as_object().unwrap() {
            assert_eq!(*schema, render()["components"]["schemas"][name], "{name}");
        }
    }

    /// Attributes and doc comments take only literals.
    #[test]
    fn published_limits_and_defaults_are_the_servers() {
        let most_ranges = json!(pod_ranges::MAX_ADDITIONAL_POD_CIDRS);
        for (schema, field, keyword, limit) in [
            ("ClusterRequest", "additionalPodCIDRs", "maxItems", most_ranges),
            ("CredentialRequest", "ttlSeconds", "minimum", json!(kubeconfigs::TTL.min)),
            ("CredentialRequest", "ttlSeconds", "maximum", json!(kubeconfigs::TTL.max)),
            ("NodeTokenRequest", "ttlSeconds", "minimum", json!(node_tokens::TTL.min)),
            ("NodeTokenRequest", "ttlSeconds", "maximum", json!(node_tokens::TTL.max)),
            ("NodeGroupRequest", "name", "maxLength", json!(node_group::MAX_GROUP_NAME)),
            ("NodeGroupRequest", "max", "maximum", json!(node_group::MAX_SIZE)),
            ("NodeGroupRequest", "scaleDownDelaySeconds", "maximum", json!(DELAY_SECONDS.end())),
        ] {
            assert_eq!(published(schema, field)[keyword], limit, "{schema}.{field}");
        }
        for (schema, field, value) in [
            ("ClusterRequest", "replicas", cluster::DEFAULT_REPLICAS.to_string()),
            ("ClusterRequest", "additionalPodCIDRs", pod_ranges::DEFAULT_ADDITIONAL_POD_CIDRS.join("` and `")),
            ("NetworkRequest", "podCIDR", cluster::DEFAULT_POD_CIDR.to_owned()),
            ("NetworkRequest", "serviceCIDR", cluster::DEFAULT_SERVICE_CIDR.to_owned()),
            ("CredentialRequest", "ttlSeconds", kubeconfigs::TTL.default.to_string()),
            ("NodeTokenRequest", "ttlSeconds", node_tokens::TTL.default.to_string()),
            ("NodeGroupRequest", "diskGiB", node_group::DEFAULT_DISK_GIB.to_string()),
            ("NodeGroupRequest", "max", node_group::MAX_LOCAL_SIZE.to_string()),
            ("NodeGroupRequest", "joinDeadlineSeconds", node_group::DEFAULT_JOIN_DEADLINE_SECONDS.to_string()),
            ("NodeGroupRequest", "scaleDownDelaySeconds", DEFAULT_DELAY_SECONDS.to_string()),
        ] {
            assert!(published(schema, field)["description"].to_string().contains(&value), "{schema}.{field}: {value}");
        }
        assert_eq!(render()["paths"]["/v1/clusters"]["get"]["parameters"][0]["schema"]["maximum"], pages::MAX_LIMIT);
    }
}
