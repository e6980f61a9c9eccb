//! NodeRestriction: a node writes its own objects only, and of those only what a node has to say.
//!
//! The Node authorizer lets a kubelet write Nodes, pods' status, leases and tokens at all; which of them is decided here, where the object is known. The
//! texts are upstream's.

use serde_json::Value;
use wheelhouse_kinds::fleet::node_group::LOAD_BALANCER_ADDRESSES_LABEL;
use wheelhouse_meta::{GroupResource, Status, gotext};
use wheelhouse_schema::Gate;

use super::pod::{is_mirror, text};
use super::pod_certificates::{self, projected_sources};
use super::{Operation, Request, certificates};
use crate::attributes::{Attributes, Target};
use crate::authorizer::node::{is_node, node_name};
use crate::lookups::{Answer, Lookups};

const LEASE_NAMESPACE: &str = "kube-node-lease";
/// Labels in Kubernetes' own namespaces that a kubelet may set on its Node, beside those under the two prefixes.
const OWN_LABELS: &[&str] = &[
    "kubernetes.io/hostname",
    "kubernetes.io/arch",
    "kubernetes.io/os",
    "beta.kubernetes.io/arch",
    "beta.kubernetes.io/os",
    "beta.kubernetes.io/instance-type",
    "node.kubernetes.io/instance-type",
    "failure-domain.beta.kubernetes.io/region",
    "failure-domain.beta.kubernetes.io/zone",
    "failure-domain.kubernetes.io/region",
    "failure-domain.kubernetes.io/zone",
    "topology.kubernetes.io/region",
    "topology.kubernetes.io/zone",
];
const OWN_PREFIXES: &[&str] = &["kubelet.kubernetes.io", "node.kubernetes.io"];
/// In-tree volume sources, and the CSI drivers that a kubelet passes them to.
const MIGRATED_VOLUMES: [(&str, &str); 7] = [
    ("awsElasticBlockStore", "ebs.csi.aws.com"),
    ("azureDisk", "disk.csi.azure.com"),
    ("azureFile", "file.csi.azure.com"),
    ("cinder", "cinder.csi.openstack.org"),
    ("gcePersistentDisk", "pd.csi.storage.gke.io"),
    ("portworxVolume", "pxd.portworx.com"),
    ("vsphereVolume", "csi.vsphere.vmware.com"),
];

/// Refuses what a node may not write. `object` is `None` for deletes and connections.
pub fn validate(request: &Request<'_>, object: Option<&Value>, lookups: &dyn Lookups) -> Answer<()> {
    let user = request.attributes.user;
    if !is_node(user) {
        return Ok(());
    }
    let node = node_name(user);
    let check = Check { request, object, lookups, node };
    match (request.group(), request.resource(), request.subresource()) {
        ("", "pods", "") => check.pod(),
        ("", "pods", "status") => check.pod_status(),
        ("", "pods", "eviction") => check.eviction(),
        ("", "nodes", _) => check.node(),
        ("", "persistentvolumeclaims", "status") => check.claim_status(),
        ("resource.k8s.io", "resourceslices", _) => check.resource_slice(),
        ("", "serviceaccounts", "token") => check.token(),
        ("coordination.k8s.io", "leases", _) => check.lease(),
        ("storage.k8s.io", "csinodes", _) => check.csi_node(),
        ("certificates.k8s.io", "certificatesigningrequests", "") => check.signing_request(),
        ("certificates.k8s.io", "podcertificaterequests", _) if request.has(Gate::PodCertificateRequest) => {
            pod_certificates::validate(request, object, lookups, node)
        }
        _ => Ok(()),
    }
}

struct Check<'a> {
    request: &'a Request<'a>,
    object: Option<&'a Value>,
    lookups: &'a dyn Lookups,
    node: &'a str,
}

impl Check<'_> {
    fn refuse(&self, why: impl std::fmt::Display) -> Answer<()> {
        Err(self.request.forbidden(self.object, why))
    }

    fn namespace(&self) -> &str {
        self.request.attributes.namespace()
    }

    fn stored(&self, resource: &str, name: &str) -> Option<Value> {
        self.lookups.get("", resource, self.namespace(), name)
    }

    fn pod(&self) -> Answer<()> {
        match self.request.operation {
            Operation::Create => self.mirror_pod(),
            Operation::Delete => {
                let name = self.request.attributes.name();
                let bound = self.request.old.cloned().or_else(|| self.stored("pods", name));
                match bound {
                    Some(pod) if pod["spec"]["nodeName"] == self.node => Ok(()),
                    // What is not there is not found, which the deletion itself says.
                    None => Ok(()),
                    Some(_) => self.refuse(format!("node {:?} can only delete pods with spec.nodeName set to itself", self.node)),
                }
            }
            operation => self.refuse(format!("unexpected operation {operation:?}, node {:?} can only create and delete mirror pods", self.node)),
        }
    }

    /// A node makes the API's copy of a pod that it runs from a file, and no other.
    fn mirror_pod(&self) -> Answer<()> {
        let Some(pod) = self.object else { return Ok(()) };
        if !is_mirror(pod) {
            return self
                .refuse(format!("pod does not have \"kubernetes.io/config.mirror\" annotation, node {:?} can only create mirror pods", self.node));
        }
        if pod["spec"]["nodeName"] != self.node {
            return self.refuse(format!("node {:?} can only create pods with spec.nodeName set to itself", self.node));
        }
        let owners = pod["metadata"]["ownerReferences"].as_array().map_or(&[][..], Vec::as_slice);
        let [owner] = owners else {
            return self.refuse(format!("node {:?} can only create pods with a single owner reference set to itself", self.node));
        };
        let own = owner["apiVersion"] == "v1" && owner["kind"] == "Node" && owner["name"] == self.node;
        let uid = self.lookups.identity("", "nodes", "", self.node).map(|identity| identity.uid);
        if !own || uid.as_deref() != owner["uid"].as_str() {
            return self.refuse(format!("node {:?} can only create pods with an owner reference set to itself", self.node));
        }
        if owner["blockOwnerDeletion"] == true {
            return self.refuse(format!("node {:?} must not set blockOwnerDeletion on an owner reference", self.node));
        }
        if owner["controller"] != true {
            return self.refuse(format!("node {:?} must set controller on an owner reference to itself", self.node));
        }
        self.no_references(pod)
    }

    /// Or it could read any secret by making a pod that names it.
    fn no_references(&self, pod: &Value) -> Answer<()> {
        let spec = &pod["spec"];
        if !text(spec, "serviceAccountName").is_empty() {
            return self.refuse(format!("node {:?} can not create pods that reference a service account", self.node));
        }
        let mut found = None;
        crate::authorizer::node::each_reference(pod, &mut |kind, _| found = Some(kind));
        for (field, kind) in [("clusterTrustBundle", "clustertrustbundles"), ("podCertificate", "podcertificates")] {
            if projected_sources(pod).any(|source| source[field].is_object()) {
                found = Some(kind);
            }
        }
        match found {
            Some(kind) => self.refuse(format!("node {:?} can not create pods that reference {kind}", self.node)),
            None => Ok(()),
        }
    }

    fn pod_status(&self) -> Answer<()> {
        let Some(old) = self.request.old else { return Ok(()) };
        if old["spec"]["nodeName"] != self.node {
            return self.refuse(format!("node {:?} can only update pod status for pods with spec.nodeName set to itself", self.node));
        }
        let labels = |pod: &Value| pod["metadata"]["labels"].clone();
        if self.object.is_some_and(|new| labels(new) != labels(old)) {
            return self.refuse(format!("node {:?} cannot update labels through pod status", self.node));
        }
        // These fields decide which ResourceClaims the node may read.
        for (field, what) in [("resourceClaimStatuses", "resource claim statuses"), ("extendedResourceClaimStatus", "extended resource claim status")]
        {
            if self.object.is_some_and(|new| new["status"][field] != old["status"][field]) {
                return self.refuse(format!("node {:?} cannot update {what}", self.node));
            }
        }
        Ok(())
    }

    /// A node reports only the progress of an expansion.
    fn claim_status(&self) -> Answer<()> {
        let (Some(old), Some(new)) = (self.request.old, self.object) else { return Ok(()) };
        let protected = |claim: &Value| {
            let mut status = claim["status"].as_object().cloned().unwrap_or_default();
            status.retain(|field, _| !matches!(field.as_str(), "capacity" | "conditions" | "allocatedResources" | "allocatedResourceStatuses"));
            (status, ["labels", "annotations", "finalizers", "ownerReferences"].map(|field| claim["metadata"][field].clone()))
        };
        if protected(old) == protected(new) {
            return Ok(());
        }
        self.refuse(format!("node {:?} is not allowed to update fields other than status.quantity and status.conditions", self.node))
    }

    fn resource_slice(&self) -> Answer<()> {
        let (verb, slice) = match self.request.operation {
            Operation::Create => ("create", self.object),
            Operation::Delete => ("delete", self.request.old),
            // The node name is immutable.
            _ => return Ok(()),
        };
        if slice.is_some_and(|slice| slice["spec"]["nodeName"] != self.node) {
            return self.refuse(format!("can only {verb} ResourceSlice with the same NodeName as the requesting node"));
        }
        Ok(())
    }

    fn eviction(&self) -> Answer<()> {
        let name = self.request.attributes.name();
        let pod = self.stored("pods", name);
        match pod {
            Some(pod) if pod["spec"]["nodeName"] != self.node => {
                self.refuse(format!("node {:?} can only evict pods with spec.nodeName set to itself", self.node))
            }
            Some(_) => Ok(()),
            // This replica may not have seen another node's pod yet.
            None => Err(Status::not_found(&GroupResource::new("", "pods"), name).into()),
        }
    }

    fn node(&self) -> Answer<()> {
        let named = self.request.name_of(self.object);
        if named != self.node {
            return self.refuse(format!("node {:?} is not allowed to modify node {named:?}", self.node));
        }
        let Some(new) = self.object else { return Ok(()) };
        if self.request.operation == Operation::Create {
            if new["spec"]["configSource"].is_object() {
                return self.refuse(format!("node {:?} is not allowed to create pods with a non-nil configSource", self.node));
            }
            return self.labels(new, &Value::Null);
        }
        let Some(old) = self.request.old else { return Ok(()) };
        let empty = |value: &Value| value.is_null() || value.as_array().is_some_and(Vec::is_empty);
        let (before, after) = (&old["spec"]["taints"], &new["spec"]["taints"]);
        if before != after && !(empty(before) && empty(after)) {
            return self.refuse(format!("node {:?} is not allowed to modify taints", self.node));
        }
        let owners = |node: &Value| node["metadata"]["ownerReferences"].clone();
        if owners(new) != owners(old) {
            return self.refuse(format!("node {:?} is not allowed to modify ownerReferences", self.node));
        }
        self.labels(new, old)
    }

    /// Labels that place workloads are others' to give: those under `node-restriction.kubernetes.io`, and Kubernetes' own but for a few.
    fn labels(&self, new: &Value, old: &Value) -> Answer<()> {
        let map = |node: &Value| node["metadata"]["labels"].as_object().cloned().unwrap_or_default();
        let (before, after) = (map(old), map(new));
        let mut changed: Vec<&String> = after.iter().filter(|(key, value)| before.get(*key) != Some(*value)).map(|(key, _)| key).collect();
        changed.extend(before.keys().filter(|key| !after.contains_key(*key)));
        let mut forbidden: Vec<&str> = changed.into_iter().filter(|key| !is_own_label(key)).map(String::as_str).collect();
        if forbidden.is_empty() {
            return Ok(());
        }
        forbidden.sort_unstable();
        self.refuse(format!("is not allowed to modify labels: {}", forbidden.join(", ")))
    }

    fn token(&self) -> Answer<()> {
        let Some(token) = self.object else { return Ok(()) };
        let bound = &token["spec"]["boundObjectRef"];
        if !bound.is_object() {
            return self.refuse("node requested token not bound to a pod");
        }
        if bound["kind"] != "Pod" || !matches!(text(bound, "apiVersion"), "" | "v1") {
            return self.refuse("node requested token not bound to a pod");
        }
        let name = text(bound, "name");
        if text(bound, "uid").is_empty() {
            return self.refuse("node requested token with a pod binding without a uid");
        }
        let pod = self.stored("pods", name).ok_or_else(|| Box::new(Status::not_found(&GroupResource::new("", "pods"), name)))?;
        if pod["metadata"]["uid"] != bound["uid"] {
            return self.refuse(format!(
                "the UID in the bound object reference ({}) does not match the UID in record. The object might have been deleted and then recreated",
                text(bound, "uid")
            ));
        }
        if pod["spec"]["nodeName"] != self.node {
            return self.refuse("node requested token bound to a pod scheduled on a different node");
        }
        self.audience(token, &pod)
    }

    /// A node asks for the audiences that its pods or their CSI drivers ask for, or that RBAC grants it (`ServiceAccountNodeAudienceRestriction`).
    fn audience(&self, token: &Value, pod: &Value) -> Answer<()> {
        let mut asked: Vec<&str> = token["spec"]["audiences"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        // The request is already defaulted. A pod asks for the default with an empty audience.
        if asked.is_empty() || self.request.server.default_audiences() == asked {
            asked = if let [only] = asked[..] { vec!["", only] } else { vec![""] };
        } else if asked.len() > 1 {
            return self.refuse("node may only request 0 or 1 audiences");
        }
        let is_asked = |wish: &Value| wish.is_object() && asked.iter().any(|audience| *audience == text(wish, "audience"));
        if projected_sources(pod).any(|source| is_asked(&source["serviceAccountToken"])) {
            return Ok(());
        }
        let mut missing: Vec<String> = Vec::new();
        for volume in pod["spec"]["volumes"].as_array().into_iter().flatten() {
            match self.csi_driver(pod, volume) {
                Ok(Some(driver)) if driver["spec"]["tokenRequests"].as_array().into_iter().flatten().any(is_asked) => return Ok(()),
                Err(why) if !missing.contains(&why) => missing.push(why),
                _ => {}
            }
        }
        let (user, namespace, name) = (self.request.attributes.user, self.namespace(), self.request.attributes.name());
        for &audience in &asked {
            let target = Target::Resource { group: "", version: "v1", resource: audience, subresource: "", namespace, name };
            if self.request.server.authorize(&Attributes::new(user, "request-serviceaccounts-token-audience", target)).allowed() {
                return Ok(());
            }
        }
        let audience = asked[0];
        self.refuse(match missing.as_slice() {
            [] => format!("audience {audience:?} not found in pod spec volume, {} is not authorized to request tokens for this audience", user.name),
            reasons => format!("error validating audience {audience:?}: {}", gotext::aggregate(reasons)),
        })
    }

    /// The CSIDriver of an inline volume, or of the volume that a claim is bound to. The error names
    /// the object that is missing on the way.
    fn csi_driver(&self, pod: &Value, volume: &Value) -> Result<Option<Value>, String> {
        let driver = |source: &Value| -> Result<Option<Value>, String> {
            let migrated = MIGRATED_VOLUMES.into_iter().find_map(|(field, driver)| source[field].is_object().then_some(driver));
            let Some(name) = source["csi"]["driver"].as_str().or(migrated) else { return Ok(None) };
            self.lookups.get("storage.k8s.io", "csidrivers", "", name).map(Some).ok_or_else(|| format!("csidriver.storage.k8s.io {name:?} not found"))
        };
        let claim = match volume["persistentVolumeClaim"]["claimName"].as_str() {
            Some(claim) => claim.to_owned(),
            None if volume["ephemeral"].is_object() => format!("{}-{}", text(&pod["metadata"], "name"), text(volume, "name")),
            None => return driver(volume),
        };
        let claim = self.stored("persistentvolumeclaims", &claim).ok_or_else(|| format!("persistentvolumeclaim {claim:?} not found"))?;
        let name = text(&claim["spec"], "volumeName");
        driver(&self.lookups.get("", "persistentvolumes", "", name).ok_or_else(|| format!("persistentvolume {name:?} not found"))?["spec"])
    }

    /// A careless approver would otherwise give one node the identity of another.
    fn signing_request(&self) -> Answer<()> {
        let Some(request) = self.object.filter(|_| self.request.operation == Operation::Create) else { return Ok(()) };
        let is_for_kubelet =
            matches!(text(&request["spec"], "signerName"), "kubernetes.io/kubelet-serving" | "kubernetes.io/kube-apiserver-client-kubelet");
        let own = format!("system:node:{}", self.node);
        if is_for_kubelet && certificates::subject(request).0 != [own.as_str()] {
            return self.refuse(format!("can only create a node CSR with CN={own}"));
        }
        Ok(())
    }

    fn lease(&self) -> Answer<()> {
        if self.namespace() != LEASE_NAMESPACE {
            return self.refuse(format!("can only access leases in the {LEASE_NAMESPACE:?} system namespace"));
        }
        self.own_name("lease")
    }

    fn csi_node(&self) -> Answer<()> {
        self.own_name("CSINode")
    }

    /// The name is in the path, or of a create in the object.
    fn own_name(&self, what: &str) -> Answer<()> {
        let named = self.request.name_of(self.object);
        if named == self.node {
            return Ok(());
        }
        self.refuse(format!("can only access {}{what} with the same name as the requesting node", if what == "lease" { "node " } else { "" }))
    }
}

fn is_own_label(key: &str) -> bool {
    let domain = key.split_once('/').map_or("", |(domain, _)| domain);
    let within = |parent: &str| domain == parent || domain.strip_suffix(parent).is_some_and(|rest| rest.ends_with('.'));
    if within("node-restriction.kubernetes.io") || key == LOAD_BALANCER_ADDRESSES_LABEL {
        return false;
    }
    if !within("kubernetes.io") && !within("k8s.io") {
        return true;
    }
    OWN_LABELS.contains(&key) || OWN_PREFIXES.iter().any(|prefix| within(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admission::server::Alone;
    use crate::lookups::MemoryLookups;
    use crate::user::User;
    use serde_json::json;
    use wheelhouse_base::Timestamp;

    fn world() -> MemoryLookups {
        let pod = |name: &str, node: &str| {
            json!({"metadata": {"name": name, "namespace": "ns", "uid": format!("u-{name}")}, "spec": {"nodeName": node,
            "volumes": [{"projected": {"sources": [{"serviceAccountToken": {"audience": "vault"}}]}},
                {"csi": {"driver": "inline"}}, {"name": "disk", "ephemeral": {}}]}})
        };
        let driver = |name: &str| json!({"metadata": {"name": name}, "spec": {"tokenRequests": [{"audience": name}]}});
        let world = MemoryLookups::default()
            .with("", "pods", pod("mine", "n1"))
            .with("", "pods", pod("other", "n2"))
            .with("", "nodes", json!({"metadata": {"name": "n1", "uid": "u-n1"}}))
            .with("", "persistentvolumeclaims", json!({"metadata": {"name": "mine-disk", "namespace": "ns"}, "spec": {"volumeName": "pv"}}))
            .with("", "persistentvolumes", json!({"metadata": {"name": "pv"}, "spec": {"csi": {"driver": "bound"}}}));
        ["inline", "bound", "unused"].into_iter().fold(world, |world, name| world.with("storage.k8s.io", "csidrivers", driver(name)))
    }

    fn check(
        operation: Operation,
        (group, resource, subresource): (&str, &str, &str),
        (namespace, name): (&str, &str),
        old: Option<&Value>,
        object: Option<&Value>,
    ) -> Result<(), String> {
        let user = User { name: "system:node:n1".into(), groups: vec!["system:nodes".into()], ..User::default() };
        let attributes = Attributes::new(&user, "update", Target::Resource { group, version: "v1", resource, subresource, namespace, name });
        let request = Request { attributes: &attributes, operation, old, dry_run: false, now: Timestamp::from_secs(0), seed: 0, server: &Alone };
        validate(&request, object, &world()).map_err(|status| status.message)
    }

    #[test]
    fn a_node_keeps_to_its_own_node() {
        let nodes = ("", "nodes", "");
        let node = |name: &str, labels: Value| json!({"metadata": {"name": name, "labels": labels}, "spec": {}});
        let create = |node: &Value| check(Operation::Create, nodes, ("", ""), None, Some(node));
        assert_eq!(create(&node("n1", json!({"kubernetes.io/hostname": "n1", "example.com/x": "y", "node.kubernetes.io/z": ""}))), Ok(()));
        assert_eq!(create(&node("n2", json!({}))).unwrap_err(), "nodes \"n2\" is forbidden: node \"n1\" is not allowed to modify node \"n2\"");
        let refused = create(&node("n1", json!({"node-role.kubernetes.io/control-plane": "", "node-restriction.kubernetes.io/x": ""}))).unwrap_err();
        assert_eq!(
            refused,
            "nodes \"n1\" is forbidden: is not allowed to modify labels: node-restriction.kubernetes.io/x, node-role.kubernetes.io/control-plane"
        );
        let refused = create(&node("n1", json!({LOAD_BALANCER_ADDRESSES_LABEL: "192.0.2.1-192.0.2.8"}))).unwrap_err();
        assert!(refused.ends_with("labels: wheelhouse.dev/load-balancer-addresses"), "{refused}");
        let (old, mut new) = (node("n1", json!({})), node("n1", json!({})));
        new["spec"]["taints"] = json!([{"key": "k"}]);
        assert!(check(Operation::Update, nodes, ("", "n1"), Some(&old), Some(&new)).unwrap_err().ends_with("is not allowed to modify taints"));
    }

    #[test]
    fn a_node_touches_its_own_pods_only() {
        let world = world();
        let pod = |name: &str| crate::lookups::Lookups::get(&world, "", "pods", "ns", name).unwrap();
        for (name, allowed) in [("mine", true), ("other", false)] {
            let old = pod(name);
            assert_eq!(check(Operation::Update, ("", "pods", "status"), ("ns", name), Some(&old), Some(&old)).is_ok(), allowed);
            assert_eq!(check(Operation::Delete, ("", "pods", ""), ("ns", name), Some(&old), None).is_ok(), allowed);
            assert_eq!(check(Operation::Create, ("", "pods", "eviction"), ("ns", name), None, None).is_ok(), allowed);
        }
        assert!(check(Operation::Create, ("", "pods", "eviction"), ("ns", "unseen"), None, None).is_err());
        let mut relabelled = pod("mine");
        relabelled["metadata"]["labels"] = json!({"a": "b"});
        assert!(check(Operation::Update, ("", "pods", "status"), ("ns", "mine"), Some(&pod("mine")), Some(&relabelled)).is_err());
    }

    #[test]
    fn only_mirror_pods_without_references_are_made() {
        let create = |pod: &Value| check(Operation::Create, ("", "pods", ""), ("ns", ""), None, Some(pod));
        let owner = json!([{"apiVersion": "v1", "kind": "Node", "name": "n1", "uid": "u-n1", "controller": true}]);
        let mut pod = json!({"metadata": {"name": "m", "annotations": {"kubernetes.io/config.mirror": "h"}, "ownerReferences": owner}, "spec": {"nodeName": "n1"}});
        assert_eq!(create(&pod), Ok(()));
        pod["spec"]["volumes"] = json!([{"name": "s", "secret": {"secretName": "x"}}]);
        assert!(create(&pod).unwrap_err().contains("can not create pods that reference"));
        pod["spec"] = json!({"nodeName": "n2"});
        assert!(create(&pod).is_err());
        assert!(create(&json!({"metadata": {"name": "m"}, "spec": {"nodeName": "n1"}})).unwrap_err().contains("can only create mirror pods"));
    }

    #[test]
    fn tokens_are_for_pods_of_the_node_and_their_audiences() {
        let ask = |bound: Value, audiences: Value| {
            let token = json!({"spec": {"boundObjectRef": bound, "audiences": audiences}});
            check(Operation::Create, ("", "serviceaccounts", "token"), ("ns", "default"), None, Some(&token)).is_ok()
        };
        let bound = |name: &str| json!({"kind": "Pod", "apiVersion": "v1", "name": name, "uid": format!("u-{name}")});
        assert!(!ask(bound("mine"), json!([])) && ask(bound("mine"), json!(["vault"])));
        assert!(!ask(bound("mine"), json!(["sts"])) && !ask(bound("other"), json!([])) && !ask(Value::Null, json!([])));
        assert!(!ask(json!({"kind": "Pod", "name": "mine", "uid": "another"}), json!([])));
        assert!(ask(bound("mine"), json!(["inline"])) && ask(bound("mine"), json!(["bound"])) && !ask(bound("mine"), json!(["unused"])));
    }

    #[test]
    fn a_node_writes_only_the_expansion_fields_of_a_claim() {
        let old = json!({"status": {"phase": "Bound", "capacity": {"storage": "1Gi"}, "conditions": [{"type": "FileSystemResizePending"}]}});
        let write = |new: Value| check(Operation::Update, ("", "persistentvolumeclaims", "status"), ("ns", "c"), Some(&old), Some(&new)).is_ok();
        assert!(write(json!({"status": {"phase": "Bound", "capacity": {"storage": "2Gi"}}})));
        assert!(!write(json!({"status": {"phase": "Lost"}})));
    }

    #[test]
    fn a_node_cannot_give_itself_claims_or_publish_slices_of_others() {
        let old = json!({"spec": {"nodeName": "n1"}});
        let new = json!({"spec": {"nodeName": "n1"}, "status": {"resourceClaimStatuses": [{"name": "a", "resourceClaimName": "b"}]}});
        assert!(check(Operation::Update, ("", "pods", "status"), ("ns", "mine"), Some(&old), Some(&new)).is_err());
        for (node, allowed) in [("n1", true), ("n2", false)] {
            let slice = json!({"spec": {"nodeName": node}});
            assert_eq!(check(Operation::Create, ("resource.k8s.io", "resourceslices", ""), ("", ""), None, Some(&slice)).is_ok(), allowed);
        }
    }

    #[test]
    fn leases_are_the_nodes_own() {
        let lease = |namespace: &str, name: &str| {
            let object = json!({"metadata": {"name": name}});
            check(Operation::Create, ("coordination.k8s.io", "leases", ""), (namespace, ""), None, Some(&object)).is_ok()
        };
        assert!(lease("kube-node-lease", "n1") && !lease("kube-node-lease", "n2") && !lease("default", "n1"));
    }
}
