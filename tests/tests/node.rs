//! A machine joins a hosted cluster and runs real containers, seen through kubectl. Needs root, containerd, runc, nftables and a static busybox
//! (`tools/setup` installs them); without root it is skipped and says so.

mod faults;
mod people;

use std::process::Command;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use wheelhouse_tests::images::{self, BUSYBOX};
use wheelhouse_tests::{Https, Kubectl, Lan, Options, Service, Vm, can_run, exec, holds, until};

/// Everything asked for here takes seconds on an idle machine.
const SOON: Duration = Duration::from_secs(60);
/// What the agent may hold without pods, beside its program's pages.
const AGENT_MEMORY: u64 = 16 << 20;

#[test]
fn a_machine_joins_and_runs_containers() {
    with_node(|kubectl, node| {
        configuration_reaches_containers(kubectl);
        let kubelet = kubelet(kubectl, node);
        logs_are_read_at_the_kubelet(kubectl, &kubelet);
        commands_run_at_the_kubelet(&kubelet);
        the_kubelet_tells_what_it_runs(kubectl, &kubelet);
        the_kubelet_serves_only_whom_the_cluster_lets(&kubelet, node);
        resources_change_while_a_container_runs(kubectl, &kubelet);
        local_volumes_are_bound_and_mounted(kubectl, node);
        crashes_are_backed_off_from(kubectl);
        what_cannot_run_says_why(kubectl);
        init_containers_and_probes(kubectl);
        static_pods_are_seen(kubectl, node);
        people::look_into(kubectl, node);
        faults::are_survived(kubectl, node);
        a_node_is_confined(kubectl, node);
    });
}

#[test]
#[ignore = "waits for real timers, which unit tests cover with a paused clock; `make soak` runs it"]
fn leases_and_grace_periods_keep_their_timing() {
    with_node(|kubectl, _| {
        the_lease_is_renewed_every_ten_seconds(kubectl);
        deletion_keeps_its_grace(kubectl);
    });
}

/// Joins a machine, starts pods on it, runs `cases`, and leaves the cluster.
fn with_node(cases: impl FnOnce(&Kubectl, &mut Vm)) {
    if !can_run() {
        return;
    }
    let lan = Lan::new();
    let service = Service::start_with(Options { address: Some(lan.host()), ..Options::default() });
    let tenant = service.tenant("nodes");
    tenant.run(&["cluster", "create", "demo", "--wait=120s"]).ok();
    let kubectl = tenant.kubectl("demo");
    let token = tenant.run(&["node-token", "create", "demo", "-o", "json"]).json();
    let command = token["joinCommand"].as_str().expect("a join command").to_owned();

    refuses_what_is_wrong(&command);
    let started = Instant::now();
    let mut node = Vm::new(&lan, "vm-1");
    node.join(&command, &["--labels", "example.com/rack=a"]);
    let joined = until("the node is ready", SOON, || Some(kubectl.object(&["node", "vm-1"])).filter(|object| holds(object, "Ready")));
    let took = started.elapsed();
    eprintln!("token to Ready: {took:?}");
    assert_eq!(joined["metadata"]["labels"]["example.com/rack"], "a");
    assert!(joined["spec"]["podCIDR"].as_str().is_some_and(|range| range.starts_with("10.244.")), "{}", joined["spec"]);
    let resident = node.agent().anonymous().expect("the agent runs");
    eprintln!("the agent without pods: {} MiB", resident >> 20);
    assert!(resident <= AGENT_MEMORY, "{resident}");
    assert!(node.join_again(&command).contains("is already running"));
    let archive = node.at("busybox.tar");
    std::fs::write(&archive, images::busybox()).expect("the image is written");
    node.import(&archive);

    deployments_run(&kubectl);
    cases(&kubectl, &mut node);

    start_container_that_the_cri_does_not_list(&node);
    let left = node.leave(&["--timeout", "60"]).ok();
    assert!(left.contains("node vm-1 has left"), "{left}");
    until("the node is gone", SOON, || kubectl.object(&["node", "vm-1"]).is_null().then_some(()));
    node.until_clean();
}

/// Stands for a shim that containerd leaked.
fn start_container_that_the_cri_does_not_list(node: &Vm) {
    let (cgroup, state) = (format!("{}/stray", node.cgroup()), node.at("run/containerd/runc").display().to_string());
    node.ctr(&["run", "--detach", "--null-io", "--cgroup", &cgroup, "--runc-root", &state, BUSYBOX, "stray", "/bin/sleep", "100000"]);
}

/// Each mistake is told apart, and nothing is left behind by it.
fn refuses_what_is_wrong(command: &str) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let at = |name: &str| folder.path().join(name).display().to_string();
    let place = [
        "--state-dir".to_owned(),
        at("state"),
        "--run-dir".to_owned(),
        at("run"),
        "--node-name".into(),
        "vm-x".into(),
        "--port".into(),
        "20251".into(),
    ];
    let run = |command: &str| {
        let words: Vec<&str> = command.split_whitespace().skip(1).collect();
        let ran = Command::new(wheelhouse_tests::binary("wheelhouse-node")).args(words).args(&place).output().expect("wheelhouse-node runs");
        assert!(!ran.status.success());
        String::from_utf8_lossy(&ran.stderr).into_owned()
    };
    let after = |flag: &str| command.split_whitespace().skip_while(|word| *word != flag).nth(1).expect("the command has the flag");
    let hash = after("--ca-cert-hash");
    let wrong = run(&command.replace(hash, &format!("sha256:{}", "0".repeat(64))));
    assert!(wrong.contains("does not match --ca-cert-hash"), "{wrong}");
    let wrong = run(&command.replace(after("--token"), "abcdef.0123456789abcdef"));
    assert!(wrong.contains("the token is not valid"), "{wrong}");
    let wrong = run(&command.replace(after("join"), "https://127.0.0.1:1 --timeout 2"));
    assert!(wrong.contains("cannot connect to"), "{wrong}");
    assert!(!folder.path().join("state/client.pem").exists());
}

fn deployments_run(kubectl: &Kubectl) {
    kubectl.run(&["create", "deployment", "web", &format!("--image={BUSYBOX}"), "--replicas=3", "--", "/bin/sleep", "100000"]).ok();
    let deployment = until("the deployment is available", SOON, || {
        Some(kubectl.object(&["deployment", "web"])).filter(|deployment| deployment["status"]["availableReplicas"] == 3)
    });
    assert_eq!(deployment["status"]["readyReplicas"], 3);
    let pods = kubectl.object(&["pods", "-l", "app=web"]);
    for pod in pods["items"].as_array().expect("pods") {
        assert_eq!(pod["status"]["phase"], "Running");
        assert!(pod["status"]["podIP"].as_str().is_some_and(|ip| ip.starts_with("10.244.")), "{}", pod["status"]);
        assert!(pod["status"]["containerStatuses"][0]["containerID"].as_str().is_some_and(|id| id.starts_with("containerd://")));
    }
    let started = Instant::now();
    kubectl.run(&["run", "one", &format!("--image={BUSYBOX}"), "--restart=Never", "--", "/bin/sleep", "100000"]).ok();
    until("the pod runs", SOON, || (kubectl.object(&["pod", "one"])["status"]["phase"] == "Running").then_some(()));
    eprintln!("pod create to Running, kubectl included: {:?}", started.elapsed());
}

/// Environment, files, tokens and identity, told by the container itself through its termination message.
fn configuration_reaches_containers(kubectl: &Kubectl) {
    kubectl.run(&["create", "configmap", "settings", "--from-literal=colour=green"]).ok();
    kubectl.run(&["create", "secret", "generic", "hidden", "--from-literal=word=sesame"]).ok();
    let script = "{ echo $COLOUR $WORD $NODE $LIMIT; cat /config/colour /projected/word; echo; cat /var/run/secrets/kubernetes.io/serviceaccount/namespace; \
                  echo; id -u; cat /etc/hostname; echo $KUBERNETES_SERVICE_PORT; test -s /var/run/secrets/kubernetes.io/serviceaccount/token && echo token; \
                  touch /scratch/x && echo scratch; } > /dev/termination-log";
    let from = |source: Value| json!({"valueFrom": source});
    let env = |name: &str, source: Value| {
        let mut env = from(source);
        env["name"] = name.into();
        env
    };
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "teller"}, "spec": {
        "restartPolicy": "Never", "securityContext": {"runAsUser": 1234, "fsGroup": 4321},
        "containers": [{"name": "c", "image": BUSYBOX, "command": ["/bin/sh", "-c", script], "resources": {"limits": {"memory": "64Mi", "cpu": "500m"}},
            "env": [env("COLOUR", json!({"configMapKeyRef": {"name": "settings", "key": "colour"}})), env("WORD", json!({"secretKeyRef": {"name": "hidden", "key": "word"}})),
                    env("NODE", json!({"fieldRef": {"fieldPath": "spec.nodeName"}})), env("LIMIT", json!({"resourceFieldRef": {"resource": "limits.memory", "divisor": "1Mi"}}))],
            "volumeMounts": [{"name": "config", "mountPath": "/config"}, {"name": "all", "mountPath": "/projected"}, {"name": "scratch", "mountPath": "/scratch"}]}],
        "volumes": [{"name": "config", "configMap": {"name": "settings"}}, {"name": "all", "projected": {"sources": [{"secret": {"name": "hidden"}}]}},
                    {"name": "scratch", "emptyDir": {"medium": "Memory", "sizeLimit": "1Mi"}}]}});
    kubectl.feed(&["create", "-f", "-"], &pod.to_string()).ok();
    let ended = until("the pod ends", SOON, || {
        Some(kubectl.object(&["pod", "teller"])).filter(|pod| matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed")))
    });
    let message = ended["status"]["containerStatuses"][0]["state"]["terminated"]["message"].as_str().unwrap_or_default();
    assert_eq!(message, "green sesame vm-1 64\ngreensesame\ndefault\n1234\nteller\n443\ntoken\nscratch\n", "{}", ended["status"]);
}

/// The kubelet's port, as a user with a certificate of the cluster's CA who may use nodes' APIs.
fn kubelet(kubectl: &Kubectl, node: &Vm) -> Https {
    let key = wheelhouse_pki::EcKey::generate().expect("a key");
    let subject = wheelhouse_pki::Subject::new("kubelet-user", &[]);
    let request = wheelhouse_pki::CertificateRequest::create(&subject, &[], &key).expect("a request");
    let spec = json!({"request": STANDARD.encode(request), "signerName": "kubernetes.io/kube-apiserver-client", "usages": ["digital signature", "client auth"]});
    let csr =
        json!({"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": {"name": "kubelet-user"}, "spec": spec});
    kubectl.feed(&["create", "-f", "-"], &csr.to_string()).ok();
    kubectl.run(&["certificate", "approve", "kubelet-user"]).ok();
    let certificate =
        until("the certificate is signed", SOON, || kubectl.object(&["csr", "kubelet-user"])["status"]["certificate"].as_str().map(str::to_owned));
    let certificate = STANDARD.decode(certificate).expect("base64");
    kubectl.run(&["create", "clusterrolebinding", "kubelet-user", "--clusterrole=system:kubelet-api-admin", "--user=kubelet-user"]).ok();
    let pem = node.at("kubelet-user.pem");
    std::fs::write(&pem, String::from_utf8_lossy(&certificate).into_owned() + &key.to_pem()).expect("the certificate is written");
    let status = kubectl.object(&["node", "vm-1"])["status"].clone();
    assert_eq!(status["daemonEndpoints"]["kubeletEndpoint"]["Port"], 10250);
    let addresses = status["addresses"].as_array().cloned().unwrap_or_default();
    let ip = addresses.iter().find(|address| address["type"] == "InternalIP").and_then(|address| address["address"].as_str()).expect("an address");
    let kubelet = Https {
        address: format!("{ip}:10250"),
        // The serving certificate is for the address itself: nothing else is needed to trust it.
        server_name: ip.to_owned(),
        ca: node.at("state/ca.crt"),
        certificate: Some((pem.clone(), pem)),
        headers: Vec::new(),
        http2: false,
    };
    let started = Instant::now();
    until("the kubelet serves", SOON, || (kubelet.get("/healthz").body == "ok").then_some(()));
    eprintln!("the kubelet serves, after waiting {:?}", started.elapsed());
    kubelet
}

fn logs_are_read_at_the_kubelet(kubectl: &Kubectl, kubelet: &Https) {
    // Lines of the two streams have an order only with time between them.
    let script = "echo one; sleep 1; echo two >&2; sleep 1; echo three; sleep 10; echo last";
    kubectl.run(&["run", "talker", &format!("--image={BUSYBOX}"), "--restart=Never", "--", "/bin/sh", "-c", script]).ok();
    until("the pod runs", SOON, || (kubectl.object(&["pod", "talker"])["status"]["phase"] == "Running").then_some(()));
    let log = |query: &str| kubelet.get(format!("/containerLogs/default/talker/talker?{query}"));
    until("the lines are there", SOON, || log("").body.starts_with("one\ntwo\nthree\n").then_some(()));
    // Asked for while the container runs; it ends with the container.
    let followed = log("follow=true");
    assert_eq!((followed.status, followed.body.as_str()), (200, "one\ntwo\nthree\nlast\n"));
    assert_eq!(log("tailLines=2").body, "three\nlast\n");
    assert_eq!(log("stream=Stderr").body, "two\n");
    assert_eq!(log("limitBytes=5").body, "one\nt");
    let stamped = log("timestamps=true&tailLines=1").body;
    assert!(stamped.starts_with("20") && stamped.ends_with("Z last\n"), "{stamped}");
    assert_eq!(log("sinceTime=2100-01-01T00:00:00Z").body, "");
    let previous = log("previous=true");
    assert_eq!((previous.status, previous.body.as_str()), (400, "previous terminated container \"talker\" in pod \"talker\" not found"));
    assert_eq!(kubelet.get("/containerLogs/default/none/c").status, 404);
    assert_eq!(log("tailLines=-1").status, 422);
    kubectl.run(&["delete", "pod", "talker", "--wait=false"]).ok();
}

fn commands_run_at_the_kubelet(kubelet: &Https) {
    let started = Instant::now();
    let command = "command=/bin/sh&command=-c&command=echo+out%3B+echo+err+%3E%262%3B+exit+3";
    let ended = exec(kubelet, &format!("/exec/default/one/one?{command}&output=1&error=1")).expect("the stream is upgraded");
    eprintln!("exec at the kubelet: {:?}", started.elapsed());
    assert_eq!((ended.stdout.as_str(), ended.stderr.as_str()), ("out\n", "err\n"));
    assert_eq!(ended.status["details"]["causes"][0]["message"], "3", "{ended:?}");
    let refused = exec(kubelet, "/exec/default/one/other?command=ls&output=1").expect_err("there is no such container");
    assert!(refused.starts_with("HTTP/1.1 500"), "{refused}");
    let plain = kubelet.get("/exec/default/one/one?command=ls&output=1");
    assert_eq!((plain.status, plain.body.as_str()), (400, "Upgrade request required"));
    assert_eq!(kubelet.get("/exec/default/one/one?command=ls").status, 400, "no stream is asked for");
    let ran = kubelet.send(&wheelhouse_tests::Request::new("POST", "/run/default/one/one?cmd=echo+hello", ""));
    assert_eq!((ran.status, ran.body.as_str()), (200, "hello\n"));
}

fn the_kubelet_tells_what_it_runs(kubectl: &Kubectl, kubelet: &Https) {
    let pods = kubelet.get("/pods").json();
    assert!(
        pods["items"].as_array().is_some_and(|items| items.iter().any(|pod| pod["metadata"]["name"] == "one" && pod["status"]["phase"] == "Running"))
    );
    assert!(kubelet.get("/runningpods/").json()["items"].as_array().is_some_and(|items| items.iter().any(|pod| pod["metadata"]["name"] == "one")));
    assert_eq!(kubelet.get("/configz").json()["kubeletconfig"]["port"], 10250);
    let summary = kubelet.get("/stats/summary").json();
    let pod = summary["pods"].as_array().expect("pods").iter().find(|pod| pod["podRef"]["name"] == "one").expect("the pod is measured").clone();
    assert!(pod["memory"]["workingSetBytes"].as_u64().is_some_and(|bytes| bytes > 0), "{pod}");
    assert!(pod["containers"][0]["cpu"]["usageCoreNanoSeconds"].as_u64().is_some_and(|nanos| nanos > 0), "{pod}");
    assert!(pod["network"]["rxBytes"].is_u64(), "{pod}");
    assert!(summary["node"]["cpu"]["usageCoreNanoSeconds"].as_u64().is_some_and(|nanos| nanos > 0));
    let page = kubelet.get("/metrics/resource").body;
    assert!(page.contains("container_memory_working_set_bytes{container=\"one\",namespace=\"default\",pod=\"one\"} "), "{page}");
    assert!(kubelet.get("/metrics").body.contains("kubelet_running_containers{container_state=\"running\"} "));
    assert!(kubelet.get("/metrics/cadvisor").body.contains("container_cpu_usage_seconds_total{container=\"one\""));
    assert_eq!(kubelet.get("/metrics/probes").status, 200);
    assert_eq!(kubelet.get("/nowhere").status, 404);
    let csi = kubectl.object(&["csinode", "vm-1"]);
    assert_eq!(csi["metadata"]["ownerReferences"][0]["kind"], "Node", "{csi}");
}

fn the_kubelet_serves_only_whom_the_cluster_lets(kubelet: &Https, node: &Vm) {
    assert_eq!(kubelet.anonymous().get("/pods").status, 401);
    assert_eq!(kubelet.with_bearer("nonsense").get("/metrics").status, 401);
    // The node's own certificate says who it is, which gives it nothing here.
    let pem = node.at("state/client.pem");
    let own = Https { certificate: Some((pem.clone(), pem)), ..kubelet.clone() };
    let refused = own.get("/containerLogs/default/one/one");
    assert_eq!(refused.status, 403);
    assert!(refused.body.starts_with("Forbidden (user=system:node:vm-1, verb=get, resource=nodes, subresource(s)=[proxy])"), "{refused:?}");
}

fn resources_change_while_a_container_runs(kubectl: &Kubectl, kubelet: &Https) {
    let resources = |memory: &str| json!({"requests": {"cpu": "10m", "memory": memory}, "limits": {"memory": memory}});
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "grower"}, "spec": {"terminationGracePeriodSeconds": 1,
        "containers": [{"name": "c", "image": BUSYBOX, "command": ["/bin/sleep", "100000"], "resources": resources("32Mi")}]}});
    kubectl.feed(&["create", "-f", "-"], &pod.to_string()).ok();
    until("the pod runs", SOON, || (kubectl.object(&["pod", "grower"])["status"]["phase"] == "Running").then_some(()));
    let patch = json!({"spec": {"containers": [{"name": "c", "resources": resources("64Mi")}]}});
    kubectl.run(&["patch", "pod", "grower", "--subresource=resize", "-p", &patch.to_string()]).ok();
    let status = until("the container has more", SOON, || {
        let status = kubectl.object(&["pod", "grower"])["status"]["containerStatuses"][0].clone();
        (status["resources"]["limits"]["memory"] == "64Mi").then_some(status)
    });
    assert_eq!((&status["restartCount"], &status["allocatedResources"]["memory"]), (&json!(0), &json!("64Mi")));
    let command = "command=/bin/sh&command=-c&command=cat+/sys/fs/cgroup/memory/memory.limit_in_bytes+%7C%7C+cat+/sys/fs/cgroup/memory.max";
    let seen = exec(kubelet, &format!("/exec/default/grower/c?{command}&output=1&error=1")).expect("the stream is upgraded");
    assert_eq!(seen.stdout.trim(), (64 << 20).to_string(), "{seen:?}");
    // More than the machine has is refused, and what it has stays.
    let patch = json!({"spec": {"containers": [{"name": "c", "resources": resources("900Gi")}]}});
    let refused = kubectl.run(&["patch", "pod", "grower", "--subresource=resize", "-p", &patch.to_string()]);
    assert!(refused.err.contains("node didn't have enough allocatable resources: memory"), "{}", refused.err);
    let pod = kubectl.object(&["pod", "grower"]);
    assert_eq!(pod["status"]["containerStatuses"][0]["resources"]["limits"]["memory"], "64Mi");
    kubectl.run(&["delete", "pod", "grower", "--wait=false"]).ok();
}

/// A class that waits for the first consumer: the scheduler chooses, the binder binds, the kubelet mounts.
fn local_volumes_are_bound_and_mounted(kubectl: &Kubectl, node: &Vm) {
    let disk = node.at("disk");
    std::fs::create_dir(&disk).expect("a folder");
    let class = json!({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "local"},
        "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"});
    let term = json!({"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["vm-1"]}]});
    let volume = json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "disk"}, "spec": {"capacity": {"storage": "1Gi"},
        "accessModes": ["ReadWriteOnce"], "storageClassName": "local", "local": {"path": disk}, "persistentVolumeReclaimPolicy": "Retain",
        "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}});
    let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"],
        "storageClassName": "local", "resources": {"requests": {"storage": "500Mi"}}}});
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "keeper"}, "spec": {"restartPolicy": "Never",
        "volumes": [{"name": "d", "persistentVolumeClaim": {"claimName": "data"}}],
        "containers": [{"name": "c", "image": BUSYBOX, "command": ["/bin/sh", "-c", "echo kept > /d/file"], "volumeMounts": [{"name": "d", "mountPath": "/d"}]}]}});
    let phase = |kind: &str, name: &str| kubectl.object(&[kind, name])["status"]["phase"].as_str().unwrap_or_default().to_owned();
    for object in [class, volume, claim] {
        kubectl.feed(&["create", "-f", "-"], &object.to_string()).ok();
    }
    until("the volume is free", SOON, || (phase("pv", "disk") == "Available").then_some(()));
    assert_eq!(phase("pvc", "data"), "Pending", "it waits for its pod");
    let started = Instant::now();
    kubectl.feed(&["create", "-f", "-"], &pod.to_string()).ok();
    until("the pod wrote", SOON, || (phase("pod", "keeper") == "Succeeded").then_some(()));
    eprintln!("a pod with a claim that waited for it, to its end: {:?}", started.elapsed());
    assert_eq!((phase("pvc", "data").as_str(), phase("pv", "disk").as_str()), ("Bound", "Bound"));
    assert_eq!(std::fs::read_to_string(disk.join("file")).expect("the file is there"), "kept\n");
    kubectl.run(&["delete", "pod/keeper", "pvc/data", "--wait=true", "--timeout=60s"]).ok();
    until("the volume is left", SOON, || (phase("pv", "disk") == "Released").then_some(()));
    assert!(disk.join("file").exists(), "what was written stays");
}

fn the_lease_is_renewed_every_ten_seconds(kubectl: &Kubectl) {
    let renewed = || {
        let lease = kubectl.object(&["lease", "-n", "kube-node-lease", "vm-1"]);
        lease["spec"]["renewTime"].as_str().and_then(|time| time.parse::<jiff::Timestamp>().ok())
    };
    let first = until("the lease is there", SOON, renewed);
    let second = until("the lease is renewed", SOON, || renewed().filter(|time| *time != first));
    let took = second.duration_since(first).as_secs_f64();
    eprintln!("lease renewed after {took:.1} s");
    assert!((9.5..15.0).contains(&took), "{took}");
}

fn crashes_are_backed_off_from(kubectl: &Kubectl) {
    kubectl.run(&["run", "crash", &format!("--image={BUSYBOX}"), "--", "/bin/false"]).ok();
    let pod = until("the pod is backed off from", SOON, || {
        Some(kubectl.object(&["pod", "crash"]))
            .filter(|pod| pod["status"]["containerStatuses"][0]["state"]["waiting"]["reason"] == "CrashLoopBackOff")
    });
    let status = &pod["status"]["containerStatuses"][0];
    assert!(status["restartCount"].as_i64().is_some_and(|count| count >= 1), "{status}");
    assert_eq!(status["lastState"]["terminated"]["exitCode"], 1);
    kubectl.run(&["run", "absent", "--image=wheelhouse.local/absent:1"]).ok();
    until("the missing image is told", SOON, || {
        let reason = kubectl.object(&["pod", "absent"])["status"]["containerStatuses"][0]["state"]["waiting"]["reason"].clone();
        matches!(reason.as_str(), Some("ErrImagePull" | "ImagePullBackOff")).then_some(())
    });
    kubectl.run(&["delete", "pod", "crash", "absent", "--wait=true", "--timeout=60s"]).ok();
}

/// A command that is not in the image, and one that wants more memory than it may have.
fn what_cannot_run_says_why(kubectl: &Kubectl) {
    let pod = |name: &str, command: Value| {
        json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {"terminationGracePeriodSeconds": 1, "containers": [
            {"name": "c", "image": BUSYBOX, "command": command, "resources": {"limits": {"memory": "32Mi"}}}]}})
    };
    kubectl.apply(&pod("nothing", json!(["/bin/nothing"])));
    // Twice as much each time. It waits for a file first: containerd 1.6 misses an OOM kill that comes before it has finished the start.
    kubectl.apply(&pod("greedy", json!(["/bin/sh", "-c", "until [ -e /go ]; do sleep 0.1; done; x=xxxxxxxx; while :; do x=$x$x; done"])));
    let status = |name: &str| kubectl.object(&["pod", name])["status"]["containerStatuses"][0].clone();
    let ended = |status: &Value| [&status["state"]["terminated"], &status["lastState"]["terminated"]].into_iter().find(|end| !end.is_null()).cloned();
    let nothing = until("the missing command is told", SOON, || ended(&status("nothing")));
    assert_eq!((nothing["reason"].as_str(), nothing["exitCode"].as_i64()), (Some("StartError"), Some(128)), "{nothing}");
    assert!(nothing["message"].as_str().is_some_and(|message| message.contains("/bin/nothing")), "{nothing}");
    until("the greedy one runs", SOON, || status("greedy")["state"]["running"].is_object().then_some(()));
    // This command may die with the container.
    let _ = kubectl.run(&["exec", "greedy", "--", "/bin/sh", "-c", ": >/go"]);
    let greedy = until("the greedy one is ended", SOON, || ended(&status("greedy")));
    assert_eq!((greedy["reason"].as_str(), greedy["exitCode"].as_i64()), (Some("OOMKilled"), Some(137)), "{greedy}");
    kubectl.run(&["delete", "pod", "nothing", "greedy", "--wait=true", "--timeout=60s"]).ok();
}

fn init_containers_and_probes(kubectl: &Kubectl) {
    let shell = |script: &str| json!(["/bin/sh", "-c", script]);
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "steps"}, "spec": {
        "terminationGracePeriodSeconds": 1,
        "volumes": [{"name": "v", "emptyDir": {}}],
        "initContainers": [
            {"name": "first", "image": BUSYBOX, "command": shell("echo one > /v/order"), "volumeMounts": [{"name": "v", "mountPath": "/v"}]},
            {"name": "side", "image": BUSYBOX, "command": shell("sleep 100000"), "restartPolicy": "Always"},
            {"name": "second", "image": BUSYBOX, "command": shell("cat /v/order && echo two >> /v/order"), "volumeMounts": [{"name": "v", "mountPath": "/v"}]}],
        "containers": [{"name": "main", "image": BUSYBOX, "command": shell("sleep 2; touch /v/ready; sleep 100000"), "volumeMounts": [{"name": "v", "mountPath": "/v"}],
            "readinessProbe": {"exec": {"command": ["/bin/cat", "/v/ready"]}, "periodSeconds": 1},
            "livenessProbe": {"exec": {"command": ["/bin/cat", "/v/order"]}, "periodSeconds": 1}}]}});
    kubectl.feed(&["create", "-f", "-"], &pod.to_string()).ok();
    until("the pod runs", SOON, || (kubectl.object(&["pod", "steps"])["status"]["phase"] == "Running").then_some(()));
    let steps = until("the pod is ready", SOON, || Some(kubectl.object(&["pod", "steps"])).filter(|object| holds(object, "Ready")));
    let inits = steps["status"]["initContainerStatuses"].as_array().expect("init containers");
    assert!(inits[0]["state"]["terminated"]["exitCode"] == 0 && inits[1]["started"] == true && inits[2]["ready"] == true, "{inits:?}");
    assert_eq!(steps["status"]["containerStatuses"][0]["restartCount"], 0);
    kubectl.run(&["delete", "pod", "steps", "--wait=true", "--timeout=60s"]).ok();
}

fn static_pods_are_seen(kubectl: &Kubectl, node: &Vm) {
    let folder = node.at("manifests");
    std::fs::create_dir_all(&folder).expect("a folder");
    let manifest = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "fixed", "namespace": "kube-system"},
        "spec": {"terminationGracePeriodSeconds": 1, "containers": [{"name": "c", "image": BUSYBOX, "command": ["/bin/sleep", "100000"]}]}});
    std::fs::write(folder.join("fixed.json"), manifest.to_string()).expect("the manifest is written");
    let name = ["pod", "-n", "kube-system", "fixed-vm-1"];
    until("the static pod runs", SOON, || (kubectl.object(&name)["status"]["phase"] == "Running").then_some(()));
    std::fs::remove_file(folder.join("fixed.json")).expect("the manifest is removed");
    until("the static pod is gone", SOON, || kubectl.object(&name).is_null().then_some(()));
}

fn deletion_keeps_its_grace(kubectl: &Kubectl) {
    // A shell waits for its trap, so it ends by itself after two seconds; one that ignores the signal is killed after three.
    for (name, script, least, most) in
        [("polite", "trap 'sleep 2; exit 0' TERM; while :; do sleep 1; done", 2, 20), ("stubborn", "trap '' TERM; while :; do sleep 1; done", 3, 20)]
    {
        let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {"terminationGracePeriodSeconds": 3,
            "containers": [{"name": "c", "image": BUSYBOX, "command": ["/bin/sh", "-c", script]}]}});
        kubectl.feed(&["create", "-f", "-"], &pod.to_string()).ok();
        until("the pod runs", SOON, || (kubectl.object(&["pod", name])["status"]["phase"] == "Running").then_some(()));
        let started = Instant::now();
        kubectl.run(&["delete", "pod", name, "--wait=true", "--timeout=60s"]).ok();
        let took = started.elapsed();
        eprintln!("{name}: gone after {took:?}");
        assert!(took >= Duration::from_secs(least) && took < Duration::from_secs(most), "{name}: {took:?}");
    }
}

/// With the node's own credential: its own things, and nobody else's.
fn a_node_is_confined(kubectl: &Kubectl, node: &Vm) {
    let state = node.at("state");
    let pem = state.join("client.pem");
    let mut https = kubectl.https();
    https.ca = state.join("ca.crt");
    https.certificate = Some((pem.clone(), pem));
    let status = |method: &str, path: &str, body: &str| https.send(&wheelhouse_tests::Request::new(method, path, body)).status;
    assert_eq!(status("GET", "/api/v1/nodes/vm-1", ""), 200);
    // Its network parts need the other nodes' addresses; changing one is another matter.
    assert_eq!(status("GET", "/api/v1/nodes", ""), 200);
    assert_eq!(status("GET", "/api/v1/namespaces/default/configmaps", ""), 403);
    assert_eq!(status("GET", "/api/v1/namespaces/default/secrets", ""), 403);
    assert_eq!(status("GET", "/api/v1/namespaces/kube-system/secrets/x", ""), 403);
    assert_eq!(status("POST", "/api/v1/nodes", r#"{"apiVersion":"v1","kind":"Node","metadata":{"name":"vm-2"}}"#), 403);
    let pod = r#"{"apiVersion":"v1","kind":"Pod","metadata":{"name":"x"},"spec":{"nodeName":"vm-1","containers":[{"name":"c","image":"i"}]}}"#;
    assert_eq!(status("POST", "/api/v1/namespaces/default/pods", pod), 403);
    assert_eq!(
        status(
            "POST",
            "/api/v1/namespaces/default/serviceaccounts/default/token",
            r#"{"apiVersion":"authentication.k8s.io/v1","kind":"TokenRequest","spec":{}}"#
        ),
        403
    );
}
