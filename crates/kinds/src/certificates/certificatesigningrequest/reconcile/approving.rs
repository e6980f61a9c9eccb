//! `certificatesigningrequest-approving-controller`: approves what nodes need to join and to stay.
//!
//! ```text
//! client certificate  asked by the node itself -> may it create `selfnodeclient`? --\
//!                     asked by a token         -> may it create `nodeclient`?     ----> Approved
//! serving certificate asked by the node itself -> are all names its own addresses? -/
//! ```
//!
//! The first two are upstream's. Upstream leaves serving certificates to the operator, since it cannot know a machine's addresses; here they are approved
//! for exactly the addresses that the Node object names, and wait until it does. `serving_names` has the exceptions.

use k8s_openapi::api::certificates::v1::{CertificateSigningRequest, CertificateSigningRequestCondition};
use k8s_openapi::api::core::v1::Node;
use serde_json::{Value, json};
use wheelhouse_pki::{AltName, CertificateRequest};

use super::{KUBELET_SERVING, REQUESTS, RequestController, has, issued, node_request, serving_names};
use crate::plan::{Effect, EffectKind, EventNote, EventType, Operation, Plan};
use crate::reconciler::{Context, Trigger};
use crate::time::api_time;
use crate::validation::text;
use crate::view::{Key, ResourceName, View};

const NODES: ResourceName = ResourceName::new("", "nodes");

#[derive(Default)]
pub struct Approver {
    /// The names in the API server's certificate, which no node may have.
    pub server_names: Vec<AltName>,
}

/// An [`Approver`] for an API server that has no certificate of the cluster's CA.
pub struct ApprovingController;

/// A right to ask for, and what is written when it is there.
struct Recognized {
    subresource: &'static str,
    message: &'static str,
}

const SELF_NODE_CLIENT: Recognized =
    Recognized { subresource: "selfnodeclient", message: "Auto approving self kubelet client certificate after SubjectAccessReview." };
const NODE_CLIENT: Recognized =
    Recognized { subresource: "nodeclient", message: "Auto approving kubelet client certificate after SubjectAccessReview." };
const SERVING: &str = "Auto approving kubelet serving certificate for the addresses of its Node.";

impl RequestController for ApprovingController {
    const NAME: &'static str = Approver::NAME;

    fn also(&self) -> Vec<Trigger> {
        Approver::default().also()
    }

    fn decide(&self, csr: &CertificateSigningRequest, key: &Key, view: &View, cx: &Context<'_>) -> Plan {
        Approver::default().decide(csr, key, view, cx)
    }
}

impl RequestController for Approver {
    const NAME: &'static str = "certificatesigningrequest-approving-controller";

    fn also(&self) -> Vec<Trigger> {
        // A serving request may wait for its node to report an address, or for another node to give it up.
        let nodes = Trigger {
            resource: NODES,
            keys: |view, change| {
                let old = change.old.as_ref().and_then(|node| node.typed::<Node>());
                let new = change.new.as_ref().and_then(|node| node.typed::<Node>());
                if old.as_deref().map(serving_names::addresses) == new.as_deref().map(serving_names::addresses) {
                    return Vec::new();
                }
                let waiting = view.list::<CertificateSigningRequest>(None).filter(|csr| csr.spec.signer_name == KUBELET_SERVING && is_open(csr));
                waiting.map(|csr| Key::cluster(text(&csr.metadata.name))).collect()
            },
        };
        vec![nodes]
    }

    fn decide(&self, csr: &CertificateSigningRequest, _: &Key, view: &View, cx: &Context<'_>) -> Plan {
        let mut plan = Plan::default();
        if !is_open(csr) {
            return plan;
        }
        let Ok(request) = CertificateRequest::parse_pem(&String::from_utf8_lossy(&csr.spec.request.0)) else { return plan };
        if node_request::is_own_serving(csr, &request) {
            let node = node_request::node_name(&request).and_then(|name| view.get::<Node>("", name));
            let Some(node) = node.filter(|node| names_are_the_nodes(&request, node)) else { return plan };
            match request.alt_names.iter().find_map(|name| serving_names::conflict(name, text(&node.metadata.name), &self.server_names, view)) {
                None => plan.operations.push(approve(csr, SERVING, cx)),
                Some(why) => {
                    let message = format!("The serving certificate needs manual approval: {why}");
                    plan.events.push(EventNote::about::<Node>(&node.metadata, EventType::Warning, "ServingCertificateNotApproved", message));
                }
            }
            return plan;
        }
        if !node_request::is_client(csr, &request) {
            return plan;
        }
        let own = csr.spec.username.as_deref() == Some(request.subject.common_name.as_str());
        let candidates: &[Recognized] = if own { &[SELF_NODE_CLIENT, NODE_CLIENT] } else { &[NODE_CLIENT] };
        for candidate in candidates {
            let id = format!("{}/{}", text(&csr.metadata.uid), candidate.subresource);
            match cx.effects.get(&(EffectKind::ReviewAccess, id.clone())) {
                None => {
                    plan.effects.push(Effect { kind: EffectKind::ReviewAccess, id, input: review(csr, candidate.subresource) });
                    return plan;
                }
                Some(Ok(answer)) if answer["allowed"] == true => {
                    plan.operations.push(approve(csr, candidate.message, cx));
                    return plan;
                }
                Some(Ok(_)) => {}
                // Upstream's retry of a review that failed.
                Some(Err(_)) => {
                    plan.requeue_at = Some(cx.now.plus(std::time::Duration::from_secs(1)));
                    return plan;
                }
            }
        }
        plan
    }
}

fn is_open(csr: &CertificateSigningRequest) -> bool {
    issued(csr).is_none() && !["Approved", "Denied", "Failed"].iter().any(|condition| has(csr, condition))
}

/// Every name asked for is an address of the Node whose user asks.
fn names_are_the_nodes(request: &CertificateRequest, node: &Node) -> bool {
    let addresses = serving_names::addresses(node);
    request.alt_names.iter().all(|name| match name {
        AltName::Dns(name) => addresses.iter().any(|a| matches!(a.type_.as_str(), "Hostname" | "InternalDNS" | "ExternalDNS") && a.address == *name),
        AltName::Ip(ip) => addresses.iter().any(|a| matches!(a.type_.as_str(), "InternalIP" | "ExternalIP") && a.address.parse() == Ok(*ip)),
    })
}

/// The spec of a SubjectAccessReview.
fn review(csr: &CertificateSigningRequest, subresource: &str) -> Value {
    json!({
        "user": csr.spec.username, "uid": csr.spec.uid, "groups": csr.spec.groups, "extra": csr.spec.extra,
        "resourceAttributes": {"group": "certificates.k8s.io", "resource": "certificatesigningrequests", "verb": "create", "subresource": subresource, "version": "*"},
    })
}

fn approve(csr: &CertificateSigningRequest, message: &str, cx: &Context<'_>) -> Operation {
    let mut approved = csr.clone();
    let condition = CertificateSigningRequestCondition {
        type_: "Approved".into(),
        status: "True".into(),
        reason: Some("AutoApproved".into()),
        message: Some(message.to_owned()),
        last_update_time: Some(api_time(cx.now)),
        last_transition_time: None,
    };
    approved.status.get_or_insert_default().conditions.get_or_insert_default().push(condition);
    let object = serde_json::to_value(&approved).expect("a request for a certificate is plain data");
    Operation::Update { resource: REQUESTS, subresource: "approval", object }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reconciler::Reconciler;
    use crate::reconciler::testing::{NOW, World, context};
    use std::collections::BTreeMap;
    use wheelhouse_pki::{EcKey, Subject};

    fn csr(signer: &str, user: &str, names: &[AltName], usages: &[&str]) -> String {
        let subject = Subject::new("system:node:vm-1", &["system:nodes"]);
        let pem = CertificateRequest::create(&subject, names, &EcKey::generate().unwrap()).unwrap();
        let request = k8s_openapi::ByteString(pem.into_bytes());
        json!({"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": {"name": "c", "uid": "u"},
            "spec": {"signerName": signer, "username": user, "groups": ["system:nodes", "g"], "usages": usages, "request": request}})
        .to_string()
    }

    fn plan(world: &World, answers: &[(&str, bool)]) -> Plan {
        let effects: BTreeMap<_, _> =
            answers.iter().map(|(name, allowed)| ((EffectKind::ReviewAccess, format!("u/{name}")), Ok(json!({"allowed": allowed})))).collect();
        let cx = Context { now: NOW, failure: None, effects: &effects };
        ApprovingController.reconcile(&Key::cluster("c"), world.view(), &cx, &mut ())
    }

    const CLIENT_USAGES: &[&str] = &["digital signature", "client auth"];

    #[test]
    fn a_token_may_ask_for_a_node_if_it_has_the_right() {
        let world = World::new().with(&csr(super::super::CLIENT_KUBELET, "system:bootstrap:abc", &[], CLIENT_USAGES));
        let asked = plan(&world, &[]);
        assert_eq!(asked.effects[0].input["resourceAttributes"]["subresource"], "nodeclient");
        assert_eq!(asked.effects[0].input["user"], "system:bootstrap:abc");
        assert!(plan(&world, &[("nodeclient", false)]).is_empty());
        let Operation::Update { subresource: "approval", object, .. } = &plan(&world, &[("nodeclient", true)]).operations[0] else { panic!() };
        assert_eq!(object["status"]["conditions"][0]["reason"], "AutoApproved");
    }

    #[test]
    fn a_node_renews_its_own_by_another_right() {
        let world = World::new().with(&csr(super::super::CLIENT_KUBELET, "system:node:vm-1", &[], CLIENT_USAGES));
        assert_eq!(plan(&world, &[]).effects[0].input["resourceAttributes"]["subresource"], "selfnodeclient");
        assert_eq!(plan(&world, &[("selfnodeclient", true)]).operations.len(), 1);
        let other = plan(&world, &[("selfnodeclient", false)]);
        assert_eq!(other.effects[0].input["resourceAttributes"]["subresource"], "nodeclient");
    }

    #[test]
    fn what_is_not_a_nodes_is_left_to_people() {
        let dns = [AltName::Dns("x".into())];
        for (names, usages) in [(&dns[..], CLIENT_USAGES), (&[], &["digital signature", "server auth"][..]), (&[], &["client auth"][..])] {
            let world = World::new().with(&csr(super::super::CLIENT_KUBELET, "system:bootstrap:abc", names, usages));
            assert!(plan(&world, &[]).is_empty());
        }
    }

    #[test]
    fn a_serving_certificate_is_for_the_nodes_own_addresses() {
        let usages = ["digital signature", "server auth"];
        let names = [AltName::Dns("vm-1".into()), AltName::Ip("10.0.0.7".parse().unwrap())];
        let world = |user: &str, addresses: Value| {
            let node = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "vm-1", "uid": "n"}, "status": {"addresses": addresses}});
            World::new().with(&csr(super::super::KUBELET_SERVING, user, &names, &usages)).with(&node.to_string())
        };
        let own = json!([{"type": "InternalIP", "address": "10.0.0.7"}, {"type": "Hostname", "address": "vm-1"}]);
        let count = |world: World| ApprovingController.reconcile(&Key::cluster("c"), world.view(), &context(), &mut ()).operations.len();
        assert_eq!(count(world("system:node:vm-1", own.clone())), 1);
        assert_eq!(count(world("system:node:vm-1", json!([]))), 0, "it waits for the addresses");
        assert_eq!(
            count(world("system:node:vm-1", json!([{"type": "InternalIP", "address": "10.0.0.8"}, {"type": "Hostname", "address": "vm-1"}]))),
            0
        );
        assert_eq!(count(world("system:node:vm-2", own)), 0, "of another node");
    }

    #[test]
    fn a_node_that_reports_the_api_servers_name_gets_a_warning_and_no_approval() {
        let server_names = vec![AltName::Dns("kubernetes".into())];
        let node = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "vm-1", "uid": "n"},
            "status": {"addresses": [{"type": "Hostname", "address": "kubernetes"}]}});
        let request = csr(KUBELET_SERVING, "system:node:vm-1", &server_names, &["digital signature", "server auth"]);
        let world = World::new().with(&request).with(&node.to_string());
        let plan = Approver { server_names }.reconcile(&Key::cluster("c"), world.view(), &context(), &mut ());
        assert!(plan.operations.is_empty());
        assert_eq!(plan.events[0].message, r#"The serving certificate needs manual approval: "kubernetes" belongs to the API server"#);
    }
}
