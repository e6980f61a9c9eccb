//! OwnerReferencesPermissionEnforcement: an owner reference makes the garbage collector act, so setting one needs the right to do that oneself.
//!
//! As in Kubernetes, the plugin is off by default. Operators' suites turn it on to check their roles. The messages are Kubernetes'.

use serde_json::Value;

use super::{Operation, Request};
use crate::attributes::{Attributes, Target};
use crate::lookups::Answer;

pub fn validate(request: &Request<'_>, object: &Value) -> Answer<()> {
    let (old, new) = (request.old.map(references).unwrap_or_default(), references(object));
    let is_pod_status = (request.group(), request.resource(), request.subresource()) == ("", "pods", "status");
    if old == new || is_pod_status || !matches!(request.operation, Operation::Create | Operation::Update) {
        return Ok(());
    }
    let decide = |verb: &str, target: Target<'_>| request.server.authorize(&Attributes::new(request.attributes.user, verb, target));
    let require = |verb: &str, target: Target<'_>, refusal: &str| match decide(verb, target) {
        decision if decision.allowed() => Ok(()),
        decision => Err(request.forbidden(Some(object), format!("{refusal}: {}, <nil>", decision.reason()))),
    };
    if request.operation == Operation::Update {
        require("delete", request.attributes.target.clone(), "cannot set an ownerRef on a resource you can't delete")?;
    }
    let blocks = |owner: &&Value| owner["blockOwnerDeletion"] == true;
    let mut added = new.iter().filter(blocks).filter(|owner| !old.iter().filter(blocks).any(|before| before["uid"] == owner["uid"])).peekable();
    let any = Target::Resource { group: "*", version: "*", resource: "*", subresource: "finalizers", namespace: "", name: "*" };
    if added.peek().is_none() || decide("update", any).allowed() {
        return Ok(());
    }
    for owner in added {
        let [api_version, kind, name] = ["apiVersion", "kind", "name"].map(|field| owner[field].as_str().unwrap_or_default());
        let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
        let Some((resource, is_namespaced)) = request.server.resource_of_kind(group, version, kind) else {
            let cause =
                format!("cannot find RESTMapping for APIVersion {api_version} Kind {kind}: no matches for kind {kind:?} in version {api_version:?}");
            return Err(request.forbidden(Some(object), format!("cannot set blockOwnerDeletion in this case because {cause}")));
        };
        let namespace = if is_namespaced { request.attributes.namespace() } else { "" };
        let finalizers = Target::Resource { group, version, resource: &resource, subresource: "finalizers", namespace, name };
        require("update", finalizers, "cannot set blockOwnerDeletion if an ownerReference refers to a resource you can't set finalizers on")?;
    }
    Ok(())
}

fn references(object: &Value) -> &[Value] {
    object["metadata"]["ownerReferences"].as_array().map(Vec::as_slice).unwrap_or_default()
}
