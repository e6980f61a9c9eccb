//! A cluster that machines join, and builders for the pods that run on them.

use std::time::Duration;

use serde_json::{Value, json};

use crate::images::{self, BUSYBOX};
use crate::{Kubectl, Lan, Options, Service, Tenant, Vm, can_run, holds, until};

pub const TIMEOUT: Duration = Duration::from_secs(90);

/// A cluster without nodes. Declare machines after it, so that they are dropped first.
pub struct Cluster {
    pub kubectl: Kubectl,
    pub join_command: String,
    pub service: Service,
    pub lan: Lan,
}

impl Cluster {
    /// `None` without root.
    pub fn start() -> Option<Self> {
        Self::start_with_tenant().map(|(cluster, _)| cluster)
    }

    /// Also returns the owner's command line. The cluster's name is `demo`.
    pub fn start_with_tenant() -> Option<(Self, Tenant)> {
        let lan = can_run().then(Lan::new)?;
        let service = Service::start_with(Options { address: Some(lan.host()), ..Options::default() });
        let tenant = service.tenant("workloads");
        tenant.run(&["cluster", "create", "demo", "--wait=120s"]).ok();
        let join_command =
            tenant.run(&["node-token", "create", "demo", "-o", "json"]).json()["joinCommand"].as_str().expect("a join command").to_owned();
        Some((Self { kubectl: tenant.kubectl("demo"), join_command, service, lan }, tenant))
    }

    pub fn add_node(&self, name: &str) -> Vm {
        let mut node = Vm::new(&self.lan, name);
        self.join(&mut node, &[]);
        node
    }

    pub fn join(&self, node: &mut Vm, flags: &[&str]) {
        std::fs::create_dir_all(node.at("state/images")).expect("the directory is created");
        std::fs::write(node.at("state/images/busybox.tar"), images::busybox()).expect("the image is written");
        node.join(&self.join_command, flags);
        self.ready(&format!("node/{}", node.name));
    }

    /// Runs kubectl with arguments that contain no spaces.
    pub fn run(&self, arguments: &str) -> String {
        self.kubectl.run(&arguments.split(' ').collect::<Vec<_>>()).ok()
    }

    pub fn create(&self, object: &Value) {
        self.kubectl.feed(&["create", "--validate=false", "-f", "-"], &object.to_string()).ok();
    }

    /// Waits until the object, or null if it does not exist, satisfies the condition.
    pub fn wait(&self, object: &str, what: &str, condition: impl Fn(&Value) -> bool) -> Value {
        until(&format!("{object} {what}"), TIMEOUT, || Some(self.kubectl.object(&[object])).filter(&condition))
    }

    pub fn ready(&self, object: &str) -> Value {
        self.wait(object, "is ready", |object| holds(object, "Ready"))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.kubectl.run(&["get", "pods,pvc,pv,services,events"]).out);
        }
    }
}

pub fn container(name: &str, script: &str) -> Value {
    json!({"name": name, "image": BUSYBOX, "command": ["sh", "-c", script]})
}

pub fn pod(name: &str, script: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": name}},
        "spec": {"terminationGracePeriodSeconds": 1, "containers": [container("main", script)]}})
}

/// Mounts a volume at `/data` in every container of the pod.
pub fn mount(pod: &mut Value, mut source: Value) {
    source["name"] = "data".into();
    pod["spec"]["volumes"] = json!([source]);
    for container in pod["spec"]["containers"].as_array_mut().expect("a pod has containers") {
        container["volumeMounts"] = json!([{"name": "data", "mountPath": "/data"}]);
    }
}

pub fn condition<'a>(object: &'a Value, kind: &str) -> &'a Value {
    object["status"]["conditions"].as_array().into_iter().flatten().find(|condition| condition["type"] == kind).unwrap_or(&Value::Null)
}
