//! What a cluster has besides a scenario's extreme objects.

use std::fmt;

use anyhow::{Context, Result};
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use wheelhouse_client::{Client, PatchKind};

use super::api::{NAMESPACE, api, create, create_all, name, until};
use super::dice::Dice;
use super::fields::address;
use super::subject::Subject;

/// The pods that controllers may create take at most about this much in JSON.
const POD_BYTES: usize = 1 << 20;

pub struct Surroundings {
    nodes: usize,
    /// The starting objects' selectors match them.
    ready_pods: usize,
    /// Each has a claim that binds to it.
    volumes: usize,
    /// The pods and claims that the quota leaves to the controllers. There is always a quota, or a million replicas would rightly fill the memory.
    pub room: usize,
    /// The resource whose creation by a controller a webhook refuses.
    refused: Option<&'static str>,
}

impl Surroundings {
    pub fn draw(dice: Dice, workload: &Subject) -> Self {
        let nodes = *dice.of("nodes").pick(&[0, 3, 3, 100]);
        Self {
            nodes,
            ready_pods: if nodes == 0 { 0 } else { *dice.of("pods").pick(&[0, 0, 10, 150]) },
            volumes: *dice.of("volumes").pick(&[0, 0, 0, 50]),
            room: (POD_BYTES / workload.stored_bytes).min(*dice.of("room").pick(&[0, 10, 10, 150])),
            refused: *dice.of("webhook").pick(&[None, None, None, None, Some("pods"), Some("*")]),
        }
    }

    /// The quota also has room for the objects of `subject`.
    pub async fn create(&self, client: &Client, subject: &Subject) -> Result<()> {
        let pods = || (0..self.ready_pods).map(|number| pod(number, self.nodes));
        let nodes = (0..self.nodes).map(|number| node(&format!("node-{number}")));
        if let Some(error) = create_all(client, nodes.chain(pods()).chain((0..self.volumes).flat_map(volume_and_claim))).await.pop() {
            return Err(error).context("creating the surroundings");
        }
        for (number, pod) in pods().enumerate() {
            let ready = json!({"type": "Ready", "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z"});
            let status =
                json!({"status": {"phase": "Running", "podIP": address(number), "podIPs": [{"ip": address(number)}], "conditions": [ready]}});
            api(client, &pod).patch::<IgnoredAny>(name(&pod), "status", PatchKind::Merge, "", &status).await.context("making a pod ready")?;
        }

        let limit = |kind: &str, present: usize| (present + self.room + if subject.object["kind"] == kind { subject.count } else { 0 }).to_string();
        let hard = json!({
            "pods": limit("Pod", self.ready_pods),
            "persistentvolumeclaims": limit("PersistentVolumeClaim", self.volumes),
            "count/resourceclaims.resource.k8s.io": limit("ResourceClaim", 0),
        });
        create(client, &json!({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "room"}, "spec": {"hard": hard}})).await?;
        let quota = format!("/api/v1/namespaces/{NAMESPACE}/resourcequotas/room");
        until(client, "the quota is counted", &quota, |quota| quota["status"]["used"].is_object()).await?;

        if let Some(resource) = self.refused {
            // Its Service does not exist, so every call fails at once.
            let mut refusing = webhook("refusing", &[resource], json!({"service": {"namespace": NAMESPACE, "name": "absent"}}));
            let expression = "request.userInfo.username.startsWith('system:serviceaccount:kube-system:')";
            refusing["webhooks"][0]["matchConditions"] = json!([{"name": "controllers", "expression": expression}]);
            create(client, &refusing).await?;
        }
        Ok(())
    }
}

impl fmt::Display for Surroundings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { nodes, ready_pods, volumes, room, refused } = self;
        write!(f, "  beside {nodes} nodes, {ready_pods} ready pods and {volumes} volumes, under a quota with room for {room} pods")?;
        refused.iter().try_for_each(|resource| write!(f, "; a webhook refuses the controllers' creations of {resource}"))
    }
}

/// A validating webhook for creations in [`NAMESPACE`].
pub fn webhook(name: &str, resources: &[&str], client_config: Value) -> Value {
    let (selector, rules) = in_namespace(resources);
    let webhook = json!({
        "name": format!("{name}.example.test"), "admissionReviewVersions": ["v1"], "sideEffects": "None",
        "clientConfig": client_config, "namespaceSelector": selector, "rules": rules,
    });
    json!({"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": name}, "webhooks": [webhook]})
}

/// The namespace selector and the admission rules that match creations in [`NAMESPACE`].
pub fn in_namespace(resources: &[&str]) -> (Value, Value) {
    let rule = json!({"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["CREATE"], "resources": resources, "scope": "Namespaced"});
    (json!({"matchLabels": {"kubernetes.io/metadata.name": NAMESPACE}}), json!([rule]))
}

/// A ready node without a kubelet.
pub fn node(name: &str) -> Value {
    let resources = json!({"cpu": "64", "memory": "256Gi", "pods": "110"});
    json!({
        "apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, "zone": "a"}},
        "status": {"capacity": resources, "allocatable": resources, "conditions": [{"type": "Ready", "status": "True"}]},
    })
}

fn pod(number: usize, nodes: usize) -> Value {
    let spec = json!({"nodeName": format!("node-{}", number % nodes), "containers": [{"name": "c", "image": "a:1"}]});
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": format!("ready-{number}"), "labels": {"app": "a"}}, "spec": spec})
}

fn volume_and_claim(number: usize) -> [Value; 2] {
    let name = format!("volume-{number}");
    let object = |kind: &str, spec: Value| json!({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, "spec": spec});
    let (modes, size, csi) = (["ReadWriteOnce"], json!({"storage": "1Gi"}), json!({"driver": "d.example.test", "volumeHandle": name}));
    [
        object("PersistentVolume", json!({"accessModes": modes, "capacity": size, "csi": csi})),
        object("PersistentVolumeClaim", json!({"accessModes": modes, "resources": {"requests": size}, "storageClassName": ""})),
    ]
}
