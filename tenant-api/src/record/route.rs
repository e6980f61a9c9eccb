//! Turns a route of REST, console or GitOps into a verb and an object, so that one search finds all three.

use wheelhouse_access::audit::ObjectRef;

/// Deleting one of these takes access away.
const REVOCABLE: [&str; 7] = ["api-keys", "credentials", "whoami", "members", "identity-providers", "kubeconfigs", "node-tokens"];

/// Deleting one of these ends its cost, and may free the disk that the log lacks.
const METERED: [&str; 3] = ["clusters", "node-groups", "tenants"];

/// Collections below a cluster. Other paths there are subresources of the cluster.
const OF_CLUSTER: [&str; 4] = ["kubeconfigs", "node-groups", "node-tokens", "new-node-group"];

const LOGINS: [&str; 2] = ["/sign-in", "/oauth/token"];

const MAX_NAME_CHARS: usize = 253;

/// Decides whether a request waits for its event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Effect {
    /// Stores nothing.
    Read,
    #[default]
    Change,
    /// A change that waits for its event, but also runs if that cannot be stored.
    Release,
    /// A change that must work while the log does not.
    Revocation,
}

#[derive(Debug, Default)]
pub(super) struct Target {
    pub verb: &'static str,
    pub object: ObjectRef,
    /// Empty unless the request is about one cluster.
    pub cluster: String,
    pub effect: Effect,
}

impl Target {
    /// `route` is the router's pattern, and `parameters` are the values of its placeholders.
    pub fn of(method: &str, route: &str, parameters: &[(&str, &str)]) -> Self {
        let value = |segment: &str| {
            let found = parameters.iter().find(|(name, _)| segment.trim_matches(['{', '}']) == *name);
            found.map(|(_, value)| short(value)).unwrap_or_default()
        };
        let object = |resource: &str, name: String| ObjectRef { resource: resource.to_owned(), name, ..ObjectRef::default() };
        if route.ends_with("/callback") || (method == "POST" && LOGINS.contains(&route)) {
            return Self { verb: "login", object: object("logins", String::new()), cluster: String::new(), effect: Effect::Read };
        }
        if route.contains("{kind}") {
            let (kind, name) = (value("kind"), value("name"));
            let cluster = if kind == "clusters" { name.as_str() } else { name.rsplit_once('.').map_or("", |(cluster, _)| cluster) }.to_owned();
            return Self::new(method, object(if kind == "nodegroups" { "node-groups" } else { kind.as_str() }, name), cluster);
        }
        let is_console = !route.starts_with("/v1/");
        let mut segments: Vec<&str> = route.split('/').skip_while(|segment| ["", "v1", "live"].contains(segment)).collect();
        let cluster = if segments.starts_with(&["clusters", "{name}"]) { value("name") } else { String::new() };
        if !cluster.is_empty() && segments.get(2).is_some_and(|segment| OF_CLUSTER.contains(segment)) {
            segments.drain(..2);
        }
        // The console has only forms, which are all POSTs.
        let deletes = method == "POST" && segments.last().is_some_and(|last| ["delete", "revoke", "remove"].contains(last));
        segments.truncate(segments.len() - usize::from(deletes));
        let resource = match segments.first().copied().unwrap_or_default() {
            "new-cluster" => "clusters",
            "new-node-group" => "node-groups",
            resource => resource,
        };
        let (names, rest): (Vec<&str>, Vec<&str>) = segments.iter().copied().skip(1).partition(|segment| segment.starts_with('{'));
        let object = ObjectRef { subresource: rest.join("/"), ..object(resource, names.first().copied().map(value).unwrap_or_default()) };
        let method = match method {
            "POST" if deletes => "DELETE",
            "POST" if is_console && !object.name.is_empty() => "PUT",
            method => method,
        };
        Self::new(method, object, cluster)
    }

    fn new(method: &str, object: ObjectRef, cluster: String) -> Self {
        let verb = match method {
            "GET" if object.name.is_empty() => "list",
            "GET" => "get",
            "POST" => "create",
            "PUT" => "update",
            "PATCH" => "patch",
            "DELETE" => "delete",
            _ => "other",
        };
        let effect = match verb {
            "get" | "list" => Effect::Read,
            "delete" if REVOCABLE.contains(&object.resource.as_str()) => Effect::Revocation,
            "delete" if METERED.contains(&object.resource.as_str()) && object.subresource.is_empty() => Effect::Release,
            _ if ["tokens", "test"].contains(&object.subresource.as_str()) => Effect::Read,
            _ => Effect::Change,
        };
        Self { verb, object, cluster, effect }
    }

    /// Keeps a cluster that the path names, such as the source of a clone.
    pub fn name_cluster(&mut self, name: &str) {
        if self.cluster.is_empty() {
            self.cluster = short(name);
        }
        if self.object.name.is_empty() && self.object.resource == "clusters" {
            self.object.name = short(name);
        }
    }
}

pub(super) fn short(name: &str) -> String {
    super::call::cleaned(name, MAX_NAME_CHARS)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn described(request: &str) -> String {
        let (method, route) = request.split_once(' ').unwrap();
        let Target { verb, object, cluster, effect } = Target::of(method, route, &[("name", "shop"), ("id", "k1"), ("kind", "clusters")]);
        format!("{effect:?} {verb} {}/{}/{} {cluster}", object.resource, object.name, object.subresource)
    }

    #[test]
    fn rest_console_and_gitops_name_the_same_action_alike() {
        let gitops = "DELETE /apis/fleet.wheelhouse.dev/v1/namespaces/{namespace}/{kind}/{name}";
        for (requests, expected) in [
            (&["DELETE /v1/clusters/{name}", "POST /clusters/{name}/delete", gitops][..], "Release delete clusters/shop/ shop"),
            (&["DELETE /v1/clusters/{name}/audit-policy"], "Change delete clusters/shop/audit-policy shop"),
            (&["POST /v1/clusters", "POST /new-cluster"], "Change create clusters// "),
            (&["DELETE /v1/api-keys/{id}", "POST /api-keys/{id}/revoke"], "Revocation delete api-keys/k1/ "),
            (&["DELETE /v1/clusters/{name}/kubeconfigs/{id}"], "Revocation delete kubeconfigs/k1/ shop"),
            (&["POST /clusters/{name}/kubeconfigs/{id}/revoke"], "Revocation delete kubeconfigs/k1/ shop"),
            (&["POST /clusters/{name}/access/addresses"], "Change update clusters/shop/access/addresses shop"),
            (&["POST /v1/clusters/{name}/tokens"], "Read create clusters/shop/tokens shop"),
            (&["GET /clusters/{name}/delete"], "Read get clusters/shop/delete shop"),
            (&["POST /oauth/token", "GET /sign-in/{account}/{provider}/callback"], "Read login logins// "),
            (&["POST /v1/credentials/revoke", "POST /credentials/revoke"], "Revocation delete credentials// "),
            (&["GET /"], "Read list // "),
        ] {
            for request in requests {
                assert_eq!(described(request), expected, "{request}");
            }
        }
    }
}
