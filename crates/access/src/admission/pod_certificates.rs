//! NodeRestriction for PodCertificateRequests: a node requests certificates only for its own pods, from the signers that those pods name.
//!
//! Signers trust every name and uid in a request, so each is compared with the stored object. An object that is missing or has another uid is
//! answered with 500 and not with 403, as in Kubernetes: the kubelet may be ahead of this server, and should retry.

use serde_json::Value;
use wheelhouse_meta::Status;

use super::pod::{is_mirror, text};
use super::{Operation, Request};
use crate::attributes::{Attributes, Target};
use crate::lookups::{Answer, Lookups};

/// Lets a node use a signer that the pod does not name. The resource is the signer's name.
const ANY_POD_VERB: &str = "request-podcertificate-signer";

/// `node` is the node that sends the request.
pub(super) fn validate(request: &Request<'_>, object: Option<&Value>, lookups: &dyn Lookups, node: &str) -> Answer<()> {
    let refuse = |why: String| -> Answer<()> { Err(request.forbidden(object, why)) };
    let mismatch = |why: String| Box::new(Status::plain(why));
    let Some(spec) = object.filter(|_| request.operation == Operation::Create).map(|object| &object["spec"]) else {
        return refuse(format!("unexpected operation {}", request.operation.name()));
    };
    let (namespace, account) = (request.attributes.namespace(), text(spec, "serviceAccountName"));
    let pod_name = format!("{namespace}/{}", text(spec, "podName"));
    let subject = format!("PodCertificateRequest for pod {pod_name:?}");
    let missing = |what: &str, shown: &str, resource: &str, name: &str| {
        mismatch(format!("while retrieving {what} {shown:?} named in the PodCertificateRequest: {resource} {name:?} not found"))
    };

    if text(spec, "nodeName") != node {
        return refuse(format!("PodCertificateRequest.Spec.NodeName={:?}, which is not the requesting node {node:?}", text(spec, "nodeName")));
    }
    let node_uid = lookups.identity("", "nodes", "", node).ok_or_else(|| missing("node", node, "node", node))?.uid;
    if text(spec, "nodeUID") != node_uid {
        return Err(mismatch(format!("{subject} names node UID {:?}, inconsistent with the running node ({node_uid:?})", text(spec, "nodeUID"))));
    }

    let pod = lookups.get("", "pods", namespace, text(spec, "podName")).ok_or_else(|| missing("pod", &pod_name, "pod", text(spec, "podName")))?;
    let pod_uid = text(&pod["metadata"], "uid");
    if text(spec, "podUID") != pod_uid {
        return Err(mismatch(format!("{subject} contains pod UID ({:?}) which differs from running pod {pod_uid:?}", text(spec, "podUID"))));
    }
    if pod["spec"]["nodeName"] != node {
        return refuse(format!("pod {pod_name:?} is not running on node {node:?} named in the PodCertificateRequest"));
    }
    if is_mirror(&pod) {
        return refuse(format!("pod {pod_name:?} is a mirror pod"));
    }

    let pod_account = text(&pod["spec"], "serviceAccountName");
    if account != pod_account {
        return refuse(format!("{subject} contains serviceAccountName ({account:?}) that differs from running pod ({pod_account:?})"));
    }
    let stored = lookups.identity("", "serviceaccounts", namespace, account);
    let account_uid = stored.ok_or_else(|| missing("service account", &format!("{namespace}/{account}"), "serviceaccount", account))?.uid;
    let named_uid = text(spec, "serviceAccountUID");
    if named_uid != account_uid {
        let why = format!("{subject} names service account UID {named_uid:?}, which differs from the running service account ({account_uid:?})");
        return Err(mismatch(why));
    }

    let (user, signer) = (request.attributes.user, text(spec, "signerName"));
    let target = Target::Resource { group: request.group(), version: "v1", resource: signer, subresource: "", namespace, name: account };
    if projected_sources(&pod).any(|source| source["podCertificate"]["signerName"] == signer)
        || request.server.authorize(&Attributes::new(user, ANY_POD_VERB, target)).allowed()
    {
        return Ok(());
    }
    refuse(format!("pod {pod_name:?} mounts no podCertificate source with signer {signer:?}, and {} is not authorized to request it", user.name))
}

/// The sources of all projected volumes of a pod.
pub(super) fn projected_sources(pod: &Value) -> impl Iterator<Item = &Value> {
    let volumes = pod["spec"]["volumes"].as_array().into_iter().flatten();
    volumes.flat_map(|volume| volume["projected"]["sources"].as_array().into_iter().flatten())
}
