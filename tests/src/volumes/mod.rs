//! Databases on node-disk volumes, for the tests and the benchmark of their copies.
//!
//! The pods run this machine's PostgreSQL and Python, which they mount, because there is no registry.

use std::path::Path;

use serde_json::{Value, json};

use crate::workload::{Cluster, container, pod};
use crate::{Tenant, Vm};

/// Debian 12's.
pub const POSTGRES: &str = "/usr/lib/postgresql/15/bin";

/// A cluster whose claims are in the namespace `default`.
pub struct Volumes {
    pub cluster: Cluster,
    pub tenant: Tenant,
}

impl Volumes {
    /// `None` without root.
    pub fn start() -> Option<Self> {
        let (cluster, tenant) = Cluster::start_with_tenant()?;
        cluster.create(&json!({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "scratch"},
            "provisioner": "wheelhouse.dev/node-disk", "volumeBindingMode": "WaitForFirstConsumer", "parameters": {"keepDeleted": "false"}}));
        Some(Self { cluster, tenant })
    }

    /// A node whose volumes have a disk of their own. `filesystem` is `ext4` or `xfs`.
    pub fn add_node_with_disk(&self, name: &str, filesystem: &str, mebibytes: u64) -> Vm {
        let mut node = Vm::new(&self.cluster.lan, name);
        let [image, volumes] = ["disk", "state/volumes"].map(|path| node.at(path).display().to_string());
        std::fs::File::create(&image).and_then(|file| file.set_len(mebibytes << 20)).expect("the disk is created");
        std::fs::create_dir_all(&volumes).expect("the directory is created");
        let inodes: &[&str] = if filesystem == "ext4" { &["-i", "4096"] } else { &["-i", "maxpct=50"] };
        node.namespace.run(&format!("mkfs.{filesystem}"), &[inodes, &["-q", &image]].concat(), "");
        node.namespace.run("mount", &["-o", "loop,discard", &image, &volumes], "");
        self.cluster.join(&mut node, &[]);
        node
    }

    /// Runs `wheelhouse` with arguments that contain no spaces.
    pub fn wheelhouse(&self, arguments: &str) -> crate::Ran {
        self.tenant.run(&arguments.split(' ').collect::<Vec<_>>())
    }

    /// Takes a copy of the claim now, and returns its `lastCopy`.
    pub fn copy(&self, claim: &str) -> Value {
        self.wheelhouse(&format!("cluster backup-volumes demo default/{claim} --wait=10m -o json")).json()["items"][0]["lastCopy"].take()
    }

    /// Starts to fill a claim `check` from `copy`, for a pod that runs `script` on it as root.
    pub fn begin_check(&self, copy: &Value, script: &str) {
        let source = json!({"apiGroup": "storage.wheelhouse.dev", "kind": "VolumeCopy", "name": copy["id"]});
        let mut claim = claim("check");
        claim["spec"]["dataSourceRef"] = source;
        claim["spec"]["storageClassName"] = "scratch".into();
        claim["metadata"]["annotations"] = json!({"storage.wheelhouse.dev/backup": "off"});
        self.cluster.create(&claim);
        let mut checker = with_programs(pod("check", script));
        checker["spec"]["restartPolicy"] = "Never".into();
        checker["spec"]["volumes"].as_array_mut().expect("a list").push(json!({"name": "data", "persistentVolumeClaim": {"claimName": "check"}}));
        self.cluster.create(&checker);
    }

    /// Returns the script's output, as an error if it has failed, and deletes the claim.
    pub fn end_check(&self) -> Result<String, String> {
        let has_ended = |pod: &Value| pod["status"]["phase"] == "Succeeded" || pod["status"]["phase"] == "Failed";
        let ended = self.cluster.wait("pod/check", "has ended", has_ended);
        let output = self.cluster.run("logs check");
        self.cluster.run("delete pod/check pvc/check");
        if ended["status"]["phase"] == "Succeeded" { Ok(output) } else { Err(output) }
    }

    pub fn check(&self, copy: &Value, script: &str) -> Result<String, String> {
        self.begin_check(copy, script);
        self.end_check()
    }
}

pub fn has_postgres() -> bool {
    Path::new(POSTGRES).join("pg_amcheck").exists()
}

pub fn claim(name: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
}

/// Its pod `NAME-0` runs `script` with the claim `data-NAME-0` at `/data`, and is ready once `/tmp/ready` exists.
pub fn stateful_set(name: &str, script: &str) -> Value {
    let mut pod = with_programs(pod(name, script));
    pod["spec"]["containers"][0]["readinessProbe"] =
        json!({"exec": {"command": ["test", "-f", "/tmp/ready"]}, "periodSeconds": 1, "failureThreshold": 10});
    json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name}, "spec": {"selector": {"matchLabels": {"app": name}},
        "template": {"metadata": pod["metadata"], "spec": pod["spec"]}, "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim("")["spec"]}]}})
}

/// A script that serves a database of 15 MiB for each unit of `scale`, under pgbench.
pub fn postgres(scale: u32) -> String {
    format!("export SCALE={scale}; {}", check_postgres())
}

/// A script that recovers and checks the database of [`postgres`], and prints the number of its transactions last.
pub fn check_postgres() -> String {
    // PostgreSQL refuses to run as root.
    let script = include_str!("postgres.sh");
    format!("cat > /tmp/script <<'SCRIPT'\n{script}SCRIPT\nexec setpriv --reuid 65534 --regid 65534 --clear-groups /bin/sh /tmp/script")
}

/// Gives a pod this machine's programs, and mounts its volume `data`.
fn with_programs(mut pod: Value) -> Value {
    let paths = ["/usr", "/lib", "/lib64", "/etc/passwd"].into_iter().filter(|path| Path::new(path).exists());
    let (mut volumes, mut mounts) = (vec![json!({"name": "tmp", "emptyDir": {}})], vec![json!({"name": "tmp", "mountPath": "/tmp"})]);
    for (number, path) in paths.enumerate() {
        volumes.push(json!({"name": format!("host-{number}"), "hostPath": {"path": path}}));
        mounts.push(json!({"name": format!("host-{number}"), "mountPath": path, "readOnly": true}));
    }
    mounts.push(json!({"name": "data", "mountPath": "/data"}));
    let mut main = container("main", pod["spec"]["containers"][0]["command"][2].as_str().unwrap_or_default());
    let variables =
        [("PATH", format!("{POSTGRES}:/usr/bin:/bin")), ("PGDATA", "/data/pg".into()), ("PGHOST", "/tmp".into()), ("PGDATABASE", "postgres".into())];
    main["env"] = variables.map(|(name, value)| json!({"name": name, "value": value})).into();
    main["volumeMounts"] = mounts.into();
    (pod["spec"]["containers"][0], pod["spec"]["volumes"]) = (main, volumes.into());
    pod
}
