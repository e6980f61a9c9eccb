//! The API's OpenAPI 3.1 document, from one table of operations. A test compares the table with the router.

mod backups;
mod fields;
mod import;
#[cfg(test)]
mod manual;
pub(crate) mod schemas;
pub(crate) mod types;

use axum::Json;
use serde_json::{Map, Value, json};

/// One operation.
pub struct Operation {
    pub method: &'static str,
    pub path: &'static str,
    pub id: &'static str,
    pub summary: &'static str,
    /// Schema of the request body, empty for none.
    request: &'static str,
    /// Status and schema of the answer when all is well; an empty schema for no body.
    answer: (u16, &'static str),
    /// Whether it needs an API key.
    pub authenticated: bool,
}

const fn operation(
    method: &'static str,
    path: &'static str,
    id: &'static str,
    summary: &'static str,
    request: &'static str,
    answer: (u16, &'static str),
) -> Operation {
    Operation { method, path, id, summary, request, answer, authenticated: true }
}

const CLUSTER: &str = "/v1/clusters/{name}";
const EXPORT: &str = "/v1/clusters/{name}/backup/export";
const RESTORE_OBJECTS: &str = "/v1/clusters/{name}/backup/restore-objects";
const UNDELETE: &str = "/v1/deleted-clusters/{id}/undelete";
const KUBECONFIGS: &str = "/v1/clusters/{name}/kubeconfigs";
const KUBECONFIG: &str = "/v1/clusters/{name}/kubeconfigs/{id}";
const GROUPS: &str = "/v1/clusters/{name}/node-groups";
const GROUP: &str = "/v1/clusters/{name}/node-groups/{group}";
const TOKENS: &str = "/v1/clusters/{name}/node-tokens";
const TOKEN: &str = "/v1/clusters/{name}/node-tokens/{id}";

/// Every operation for tenants.
pub const OPERATIONS: &[Operation] = &[
    Operation {
        authenticated: false,
        ..operation("post", "/v1/tenants", "signUp", "Create an account and its first API key", "SignUp", (201, "NewTenant"))
    },
    operation("get", "/v1/tenants/me", "getTenant", "Get the account", "", (200, "Tenant")),
    operation("delete", "/v1/tenants/me", "deleteTenant", "Delete the account and all its clusters", "", (202, "")),
    operation("post", "/v1/api-keys", "createApiKey", "Create an API key", "ApiKeyRequest", (201, "NewApiKey")),
    operation("get", "/v1/api-keys", "listApiKeys", "List API keys", "", (200, "ApiKeyList")),
    operation("delete", "/v1/api-keys/{id}", "revokeApiKey", "Revoke an API key, unless it is the last one", "", (204, "")),
    operation("get", "/v1/versions", "listVersions", "List the supported Kubernetes versions", "", (200, "Versions")),
    operation("get", "/v1/providers", "listProviders", "List the available node group providers", "", (200, "Providers")),
    operation("post", "/v1/clusters", "createCluster", "Create or clone a cluster", "ClusterRequest", (202, "Cluster")),
    operation("get", "/v1/clusters", "listClusters", "List clusters", "", (200, "ClusterList")),
    operation("get", CLUSTER, "getCluster", "Get a cluster, or wait for its next change", "", (200, "Cluster")),
    operation("patch", CLUSTER, "updateCluster", "Scale, protect, suspend or resume, or add pod ranges", "ClusterPatch", (200, "Cluster")),
    operation("delete", CLUSTER, "deleteCluster", "Delete a cluster and everything in it", "", (202, "")),
    operation("get", "/v1/clusters/{name}/usage", "getClusterUsage", "Get CPU, memory and requests for the last day", "", (200, "Usage")),
    operation("get", "/v1/clusters/{name}/backup", "getBackup", "Get the periods that can be restored", "", (200, "Backup")),
    operation("get", EXPORT, "exportCluster", "Export objects as they were", "", (200, "Export")),
    operation("get", "/v1/clusters/{name}/backup/diff", "diffCluster", "List what changed between two moments", "", (200, "Diff")),
    operation("post", RESTORE_OBJECTS, "restoreObjects", "Restore a namespace or kinds", "RestoreObjectsRequest", (200, "RestoredObjects")),
    operation("post", "/v1/clusters/{name}/restore", "restoreCluster", "Restore a cluster in place", "RestoreRequest", (202, "Cluster")),
    operation("post", "/v1/clusters/{name}/release", "releaseCluster", "Let a held cluster act outside itself", "", (200, "Cluster")),
    operation("get", "/v1/deleted-clusters", "listDeletedClusters", "List the clusters that can be undeleted", "", (200, "DeletedClusters")),
    operation("post", UNDELETE, "undeleteCluster", "Undelete a cluster", "UndeleteRequest", (202, "Cluster")),
    operation("post", "/v1/imports", "createImport", "Create a cluster to import into", "ImportRequest", (202, "Import")),
    operation("post", "/v1/clusters/{name}/import/start", "startImport", "Start an import, or start it again", "ImportStart", (200, "ImportAttempt")),
    operation("post", "/v1/clusters/{name}/import/objects", "importObjects", "Store records of etcd", "ImportBatch", (200, "ImportReport")),
    operation("post", "/v1/clusters/{name}/import/finish", "finishImport", "Open an imported cluster to clients", "ImportAttempt", (204, "")),
    operation("post", KUBECONFIGS, "createKubeconfig", "Create a kubeconfig", "CredentialRequest", (201, "NewKubeconfig")),
    operation("get", KUBECONFIGS, "listKubeconfigs", "List a cluster's kubeconfigs", "", (200, "CredentialList")),
    operation("delete", KUBECONFIG, "revokeKubeconfig", "Revoke a kubeconfig", "", (204, "")),
    operation("post", GROUPS, "createNodeGroup", "Create a node group", "NodeGroupRequest", (202, "NodeGroup")),
    operation("get", GROUPS, "listNodeGroups", "List a cluster's node groups", "", (200, "NodeGroupList")),
    operation("get", GROUP, "getNodeGroup", "Get a node group, or wait for its next change", "", (200, "NodeGroup")),
    operation("patch", GROUP, "updateNodeGroup", "Scale or change a node group", "NodeGroupPatch", (200, "NodeGroup")),
    operation("delete", GROUP, "deleteNodeGroup", "Drain and terminate a group's machines, then delete it", "", (202, "")),
    operation("post", TOKENS, "createNodeToken", "Create a token for joining nodes", "NodeTokenRequest", (201, "NewNodeToken")),
    operation("get", TOKENS, "listNodeTokens", "List a cluster's node tokens", "", (200, "CredentialList")),
    operation("delete", TOKEN, "revokeNodeToken", "Revoke a node token", "", (204, "")),
];

pub async fn document() -> Json<Value> {
    Json(render())
}

/// The whole document.
pub fn render() -> Value {
    let mut paths = Map::new();
    for operation in OPERATIONS {
        let path = paths.entry(operation.path).or_insert_with(|| json!({}));
        path[operation.method] = describe(operation);
    }
    json!({
        "openapi": "3.1.0",
        "info": {"title": "Wheelhouse tenant API", "version": "v1", "description": "Hosted Kubernetes control planes."},
        "paths": paths,
        "components": {
            "securitySchemes": {"apiKey": {"type": "http", "scheme": "bearer", "bearerFormat": "whk_<id>_<secret>"}},
            "schemas": schemas::all(),
        },
    })
}

fn describe(operation: &Operation) -> Value {
    let reference = |schema: &str| json!({"$ref": format!("#/components/schemas/{schema}")});
    let (status, schema) = operation.answer;
    let mut answer = json!({"description": operation.summary});
    if !schema.is_empty() {
        answer["content"] = json!({"application/json": {"schema": reference(schema)}});
    }
    let problem = json!({"description": "An error", "content": {"application/problem+json": {"schema": reference("Problem")}}});
    let mut described = json!({
        "operationId": operation.id,
        "summary": operation.summary,
        "parameters": parameters(operation),
        "responses": {status.to_string(): answer, "default": problem},
    });
    if !operation.request.is_empty() {
        let required = !["ApiKeyRequest", "CredentialRequest", "NodeTokenRequest", "UndeleteRequest"].contains(&operation.request);
        described["requestBody"] = json!({"required": required, "content": {"application/json": {"schema": reference(operation.request)}}});
    }
    if operation.authenticated {
        described["security"] = json!([{"apiKey": []}]);
    }
    described
}

fn parameters(operation: &Operation) -> Vec<Value> {
    let names = operation.path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
    let mut parameters: Vec<Value> =
        names.map(|name| json!({"name": name, "in": "path", "required": true, "schema": {"type": "string", "minLength": 1}})).collect();
    let mut query = |name: &str, schema: Value, description: &str| {
        parameters.push(json!({"name": name, "in": "query", "description": description, "schema": schema}));
    };
    if operation.method == "get" && operation.answer.1.ends_with("List") {
        query("limit", json!({"type": "integer", "minimum": 1, "maximum": crate::pages::MAX_LIMIT}), "Page size. Defaults to 50.");
        query("continue", json!({"type": "string"}), "The `continue` token of the previous page.");
    }
    if ["getCluster", "getNodeGroup"].contains(&operation.id) {
        query("after", json!({"type": "string"}), "Wait until the object's `resourceVersion` differs from this one.");
        query(
            "timeoutSeconds",
            json!({"type": "integer", "minimum": 0}),
            "How long `after` waits before it returns the unchanged object. Capped at 50, the default.",
        );
    }
    parameters.extend(backups::parameters(operation.id));
    // These two create nothing, and can be repeated without a key.
    if operation.method == "post" && !["restoreObjects", "releaseCluster"].contains(&operation.id) {
        parameters.push(json!({
            "name": "Idempotency-Key", "in": "header", "schema": {"type": "string", "minLength": 1, "maxLength": 128, "pattern": "^[!-~]([ -~]*[!-~])?$"},
            "description": "A random value, such as a UUID. A retry with the same key and body returns what the first request created.",
        }));
    }
    parameters
}

#[cfg(test)]
mod tests {
    use super::*;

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
        assert!(checked > OPERATIONS.len(), "each operation refers to its problem at least");
    }

    #[test]
    fn operations_are_told_apart() {
        let mut ids: Vec<_> = OPERATIONS.iter().map(|operation| operation.id).collect();
        ids.sort_unstable();
        ids.dedup();
        assert_eq!(ids.len(), OPERATIONS.len());
    }

    #[test]
    fn the_router_serves_every_operation_and_no_other() {
        let source = include_str!("lib.rs");
        let routes = source.lines().filter(|line| line.contains(".route(\"/v1/"));
        let mut served = 0;
        for line in routes {
            let path = line.split('"').nth(1).unwrap_or_default();
            for method in ["get", "post", "patch", "delete", "put"] {
                if line.contains(&format!("{method}(")) {
                    served += 1;
                    assert!(OPERATIONS.iter().any(|o| o.path == path && o.method == method), "{method} {path} is not in the document");
                }
            }
        }
        assert_eq!(served, OPERATIONS.len());
    }
}
