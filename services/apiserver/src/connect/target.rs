//! Which pod, container and node a request is about.

use serde_json::Value;
use wheelhouse_meta::Status;
use wheelhouse_meta::gvk::GroupResource;
use wheelhouse_mvcc::Snapshot;

use crate::nodes::Kubelet;
use crate::registry::Call;
use crate::registry::write::current;
use crate::request::Answer;

/// The pod of the request's path.
pub async fn pod(call: &Call<'_>) -> Answer<(Snapshot, Value)> {
    let snapshot = call.trail.reading(call.server.storage.linearizable()).await?;
    let found = current(call.resource(), &snapshot, &call.key())?;
    let pod = found.ok_or_else(|| Status::not_found(&call.resource().group_resource, call.name()))?.object;
    Ok((snapshot, pod))
}

/// Any object by its stored kind; `None` if it is not there or its kind is not served.
pub fn object(call: &Call<'_>, snapshot: &Snapshot, group: &str, plural: &str, namespace: &str, name: &str) -> Answer<Option<Value>> {
    let Some(resource) = call.catalogue().stored(group, plural) else { return Ok(None) };
    Ok(current(resource, snapshot, &resource.key(namespace, name))?.map(|current| current.object))
}

/// Where a node's kubelet is.
pub fn kubelet(call: &Call<'_>, snapshot: &Snapshot, node: &str) -> Answer<Kubelet> {
    let found = object(call, snapshot, "", "nodes", "", node)?;
    found.map(|node| Kubelet::of(&node)).ok_or_else(|| Status::not_found(&GroupResource::new("", "nodes"), node).into())
}

/// The node of a pod; empty for one that has none yet.
pub fn node_of(pod: &Value) -> &str {
    pod["spec"]["nodeName"].as_str().unwrap_or("")
}

/// The container that is asked for, or the only one, or the one that an annotation makes the default.
pub fn container(pod: &Value, pod_name: &str, asked: &str) -> Answer<String> {
    let names = |field: &str| -> Vec<&str> {
        let containers = pod["spec"][field].as_array().into_iter().flatten();
        containers.filter_map(|container| container["name"].as_str()).collect()
    };
    let (main, init, ephemeral) = (names("containers"), names("initContainers"), names("ephemeralContainers"));
    if asked.is_empty() {
        let annotated = pod["metadata"]["annotations"]["kubectl.kubernetes.io/default-container"].as_str();
        return match (&main[..], annotated.filter(|name| main.contains(name))) {
            (_, Some(name)) => Ok(name.to_owned()),
            ([name], None) => Ok((*name).to_owned()),
            ([], None) => Err(Status::bad_request(format!("a container name must be specified for pod {pod_name}")).into()),
            _ => {
                let mut message = format!("a container name must be specified for pod {pod_name}, choose one of: [{}]", main.join(" "));
                if !init.is_empty() {
                    message.push_str(&format!(" or one of the init containers: [{}]", init.join(" ")));
                }
                Err(Status::bad_request(message).into())
            }
        };
    }
    if main.iter().chain(&init).chain(&ephemeral).any(|known| *known == asked) {
        return Ok(asked.to_owned());
    }
    Err(Status::bad_request(format!("container {asked} is not valid for pod {pod_name}")).into())
}

/// `name`, `name:port`, `http:name:port`, `https:name:` and so on: scheme, name and port; `None` for what is none of them.
pub fn split(id: &str) -> Option<(bool, &str, &str)> {
    let parts: Vec<&str> = id.split(':').collect();
    match parts[..] {
        [name] if !name.is_empty() => Some((false, name, "")),
        [name, port] if !name.is_empty() => Some((false, name, port)),
        ["http" | "", name, port] if !name.is_empty() => Some((false, name, port)),
        ["https", name, port] if !name.is_empty() => Some((true, name, port)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_container_is_chosen_as_upstream_chooses_it() {
        let two = json!({"spec": {"containers": [{"name": "a"}, {"name": "b"}], "initContainers": [{"name": "i"}], "ephemeralContainers": [{"name": "e"}]}});
        let one = json!({"spec": {"containers": [{"name": "a"}]}});
        assert_eq!(container(&one, "p", "").unwrap(), "a");
        for name in ["a", "b", "i", "e"] {
            assert_eq!(container(&two, "p", name).unwrap(), name);
        }
        let refused = |pod: &Value, asked: &str| container(pod, "p", asked).unwrap_err().message.clone();
        assert_eq!(refused(&two, ""), "a container name must be specified for pod p, choose one of: [a b] or one of the init containers: [i]");
        assert_eq!(refused(&one, "x"), "container x is not valid for pod p");
        let mut annotated = two.clone();
        annotated["metadata"] = json!({"annotations": {"kubectl.kubernetes.io/default-container": "b"}});
        assert_eq!(container(&annotated, "p", "").unwrap(), "b");
    }

    #[test]
    fn proxied_names_have_a_scheme_and_a_port() {
        let cases = [
            ("a", Some((false, "a", ""))),
            ("a:80", Some((false, "a", "80"))),
            ("http:a:80", Some((false, "a", "80"))),
            ("https:a:443", Some((true, "a", "443"))),
            ("https:a:", Some((true, "a", ""))),
            ("ftp:a:1", None),
            ("a:b:c:d", None),
            ("", None),
            (":80", None),
        ];
        for (id, expected) in cases {
            assert_eq!(split(id), expected, "{id}");
        }
    }
}
