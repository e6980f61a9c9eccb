//! A real Prometheus scrapes a cluster as `wheelhouse cluster monitoring` configures it, and evaluates kube-prometheus's control-plane rules.

// Peer: Prometheus (prometheus): It scrapes a cluster's control plane

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use tempfile::TempDir;
use wheelhouse_test_support::{installed, skip};
use wheelhouse_tests::{Https, Kubectl, Request, Service, Spawned, free_port, observe, until};

use super::SOON;

/// The path of kube-prometheus's `manifests/kubernetesControlPlane-prometheusRule.yaml`.
const RULES: &str = "WHEELHOUSE_KUBE_PROMETHEUS_RULES";

const PODS: &str = "/api/v1/namespaces/default/pods";

pub struct Prometheus {
    address: String,
    _process: Spawned,
    _folder: TempDir,
}

impl Prometheus {
    pub fn start(program: &Path, flags: &[&str], jobs: &[Value], groups: &[Value]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let config = json!({"global": {"scrape_interval": "3s", "scrape_timeout": "3s"}, "rule_files": ["rules.yaml"], "scrape_configs": jobs});
        std::fs::write(folder.path().join("prometheus.yml"), config.to_string()).unwrap();
        std::fs::write(folder.path().join("rules.yaml"), json!({"groups": groups}).to_string()).unwrap();
        let address = format!("127.0.0.1:{}", free_port());
        let mut command = Command::new(program);
        command.args(["--log.level=warn", "--web.listen-address", &address]).args(flags).current_dir(folder.path()).env_clear().stdin(Stdio::null());
        Self { _process: Spawned(command.spawn().unwrap()), address, _folder: folder }
    }

    /// The series that an instant query returns; empty while Prometheus starts.
    pub fn query(&self, expression: &str) -> Vec<Value> {
        let (query, url) = (format!("query={expression}"), format!("http://{}/api/v1/query", self.address));
        let ran =
            Command::new("curl").args(["--disable", "--silent", "--noproxy", "*", "--max-time", "10", "--data-urlencode", &query, &url]).output();
        let answer: Value = serde_json::from_slice(&ran.unwrap().stdout).unwrap_or_default();
        answer["data"]["result"].as_array().cloned().unwrap_or_default()
    }

    fn has_value(&self, expression: &str) -> bool {
        self.query(expression).iter().any(|series| series["value"][1] != "NaN")
    }

    fn alerts(&self, expression: &str) -> BTreeSet<String> {
        let names: BTreeSet<String> =
            self.query(expression).iter().filter_map(|series| Some(series["metric"]["alertname"].as_str()?.into())).collect();
        observe(|| format!("{expression}: {names:?}"));
        names
    }
}

/// The groups about the API server, the scheduler and the controllers. Only their intervals and `for` are shortened.
fn control_plane_groups(file: &Path) -> Vec<Value> {
    let manifest: Value = serde_norway::from_str(&std::fs::read_to_string(file).unwrap()).unwrap();
    let mut groups = manifest["spec"]["groups"].as_array().cloned().unwrap();
    groups.retain(|group| {
        let name = group["name"].as_str().unwrap();
        name == "kubernetes-system" || ["apiserver", "scheduler", "controller-manager"].iter().any(|component| name.contains(component))
    });
    for group in &mut groups {
        group["interval"] = "2s".into();
        for rule in group["rules"].as_array_mut().unwrap().iter_mut().filter(|rule| rule["for"].is_string()) {
            rule["for"] = "2s".into();
        }
    }
    groups
}

/// The job that the Prometheus operator generates from a ServiceMonitor, with the cluster's endpoint in place of the Service's.
fn job(monitor: &Value, cluster: &Https, token: &str) -> Value {
    let endpoint = &monitor["endpoints"][0];
    let relabeling = &endpoint["relabelings"][0];
    json!({
        "job_name": monitor["name"],
        "scheme": endpoint["scheme"],
        "params": endpoint["params"],
        "bearer_token": token,
        "tls_config": {"ca_file": cluster.ca, "server_name": cluster.server_name},
        "static_configs": [{"targets": [cluster.address], "labels": {"namespace": "default", "service": "kubernetes", "endpoint": endpoint["port"]}}],
        "relabel_configs": [{"action": relabeling["action"], "target_label": relabeling["targetLabel"], "replacement": relabeling["replacement"]}],
    })
}

/// A token with the chart's permission for `/metrics`. Also checks that the monitors select the Service and name its port.
fn scraper_token(kubectl: &Kubectl, monitors: &[Value]) -> String {
    let service = kubectl.object(&["service", "kubernetes"]);
    for monitor in monitors {
        assert_eq!(monitor["selector"]["matchLabels"], service["metadata"]["labels"]);
        assert_eq!(monitor["endpoints"][0]["port"], service["spec"]["ports"][0]["name"]);
    }
    kubectl.run(&["create", "serviceaccount", "prometheus"]).ok();
    kubectl.run(&["create", "clusterrole", "prometheus", "--verb=get", "--non-resource-url=/metrics"]).ok();
    kubectl.run(&["create", "clusterrolebinding", "prometheus", "--clusterrole=prometheus", "--serviceaccount=default:prometheus"]).ok();
    kubectl.run(&["create", "token", "prometheus"]).ok().trim().to_owned()
}

/// A Node without a kubelet, and requests that read in every scope and create a pod for it.
fn workload(kubectl: &Kubectl, cluster: &Https) -> Vec<Request> {
    let room = json!({"cpu": "4", "memory": "4Gi", "pods": "10000"});
    let node = json!({"metadata": {"name": "one"}, "status": {"capacity": room, "allocatable": room}});
    cluster.send(&Request::new("POST", "/api/v1/nodes", node.to_string())).json();
    until("pods have an account", SOON, || kubectl.object(&["serviceaccount", "default"]).is_object().then_some(()));
    let spec = json!({"containers": [{"name": "a", "image": "a"}], "tolerations": [{"operator": "Exists"}]});
    let pod = json!({"metadata": {"generateName": "a-"}, "spec": spec});
    let reads = ["/api/v1/nodes/one", "/api/v1/nodes", "/api/v1/namespaces/default/configmaps"].map(Request::get);
    reads.into_iter().chain([Request::new("POST", PODS, pod.to_string())]).collect()
}

#[test]
fn kube_prometheus_rules_have_values_and_alert_only_on_faults() {
    let Some(rules) = std::env::var_os(RULES) else { return skip(&format!("needs kube-prometheus's rules in {RULES}")) };
    let Some(program) = installed("prometheus", &[]) else { return };
    let groups = control_plane_groups(Path::new(&rules));
    let service = Service::start();
    let tenant = service.tenant("prometheus");
    let kubectl = tenant.create_cluster("shop");
    let cluster = kubectl.https();
    let values = tenant.run(&["cluster", "monitoring", "shop", "-o", "json"]).json();
    let monitors = values["prometheus"]["additionalServiceMonitors"].as_array().unwrap();
    let token = scraper_token(&kubectl, monitors);
    let requests = workload(&kubectl, &cluster);
    let jobs: Vec<Value> = monitors.iter().map(|monitor| job(monitor, &cluster, &token)).collect();
    let prometheus = Prometheus::start(&program, &[], &jobs, &groups);

    // Several rules record under one name, so each one's expression must have a value too.
    let recording = groups.iter().flat_map(|group| group["rules"].as_array().unwrap()).filter(|rule| rule["record"].is_string());
    let mut missing: Vec<&str> = recording.flat_map(|rule| [&rule["record"], &rule["expr"]]).filter_map(Value::as_str).collect();
    assert!(missing.len() > 60, "the file has the recording rules: {missing:?}");
    missing.extend([
        "sum(up) == 3",
        "sum(wheelhouse_replica_up) == 9",
        r#"rate(process_cpu_seconds_total{job="apiserver"}[1m]) > 0"#,
        r#"rate(rest_client_requests_total{job="kube-scheduler",code=~"2.."}[1m]) > 0"#,
        r#"rate(workqueue_queue_duration_seconds_count{job="kube-controller-manager"}[1m]) > 0"#,
    ]);
    until("every recording rule has a value", SOON, || {
        cluster.send_all(&requests);
        while missing.last().is_some_and(|expression| prometheus.has_value(expression)) {
            missing.pop();
        }
        observe(|| format!("{} are left; the next is {:?}", missing.len(), missing.last()));
        missing.is_empty().then_some(())
    });

    // Until the first scrape of its job, an alert such as KubeAPIDown is right.
    until("the alerts have seen all jobs", SOON, || prometheus.alerts(r#"ALERTS{alertname=~".*Down"}"#).is_empty().then_some(()));
    assert_eq!(prometheus.alerts(r#"ALERTS or max_over_time(ALERTS{alertname!~".*Down"}[1h])"#), BTreeSet::new());

    let firing = || prometheus.alerts(r#"ALERTS{alertstate="firing"}"#);
    let expiring = tenant.kubectl_with("shop", &["--ttl", "1h"]).https();
    let alerts = until("an expiring certificate is reported", SOON, || {
        expiring.send_all(&requests);
        Some(firing()).filter(|alerts| !alerts.is_empty())
    });
    assert_eq!(alerts, BTreeSet::from(["KubeClientCertificateExpiration".to_owned()]));

    kubectl.apply(&json!({
        "apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": "v1.example.com"},
        "spec": {
            "group": "example.com", "version": "v1", "groupPriorityMinimum": 100, "versionPriority": 10,
            "service": {"namespace": "default", "name": "absent"}, "insecureSkipTLSVerify": true,
        },
    }));
    until("an APIService without its Service is reported", SOON, || firing().contains("KubeAggregatedAPIDown").then_some(()));
}
