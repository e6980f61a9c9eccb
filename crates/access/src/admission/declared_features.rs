//! NodeDeclaredFeatureValidator (KEP-5328): refuses an update of a bound pod that needs a feature which its node does not declare.

use serde::Deserialize;
use serde_json::Value;
use wheelhouse_kinds::core::node::declared_features::{missing, needed_by_update, of_node};
use wheelhouse_schema::Gate;

use super::Request;
use super::pod::text;
use crate::lookups::{Answer, Lookups};

pub(super) fn validate(request: &Request<'_>, pod: &Value, lookups: &dyn Lookups) -> Answer<()> {
    if !matches!((request.group(), request.resource(), request.subresource()), ("", "pods", "" | "resize"))
        || !request.has(Gate::NodeDeclaredFeatures)
    {
        return Ok(());
    }
    let name = text(&pod["spec"], "nodeName");
    let Some(old) = request.old.filter(|old| !name.is_empty() && old["spec"] != pod["spec"]) else { return Ok(()) };
    let spec = |pod: &Value| Deserialize::deserialize(&pod["spec"]).unwrap_or_default();
    let needed = needed_by_update(&spec(old), &spec(pod));
    if needed.is_empty() {
        return Ok(());
    }
    let Some(node) = lookups.get_fields("", "nodes", "", name, &["status.declaredFeatures", "status.nodeInfo"]) else {
        return Err(request.forbidden(Some(pod), format!("node {name:?} not found")));
    };
    let missing = missing(&needed, &of_node(&Deserialize::deserialize(&node).unwrap_or_default()));
    if missing.is_empty() {
        return Ok(());
    }
    Err(request.forbidden(Some(pod), format!("pod update requires features {} which are not available on node {name:?}", missing.join(", "))))
}
