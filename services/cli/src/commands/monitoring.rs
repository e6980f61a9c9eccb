//! `wheelhouse cluster monitoring`: values for the Helm chart kube-prometheus-stack.
//!
//! The chart looks for pods of the scheduler, the controller manager, etcd and kube-proxy, which do not exist. Its monitor of the API server cannot
//! send query parameters. So these monitors are off, and three others scrape the Service `kubernetes` under the job names that the rules expect.

use serde_json::{Value, json};
use wheelhouse_tenant_client::Api;

use crate::args::Output;
use crate::error::CliError;
use crate::output;

/// Each component, and its job in kubernetes-mixin.
const JOBS: [(&str, &str); 3] = [("apiserver", "apiserver"), ("scheduler", "kube-scheduler"), ("controller-manager", "kube-controller-manager")];

const SERVICE_ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

pub async fn values(api: &Api, output: Output, cluster: &str) -> Result<(), CliError> {
    api.cluster(cluster).await?;
    // `enabled` stays true for these components, because it also selects their rules and dashboards.
    let hosted = json!({"service": {"enabled": false}, "serviceMonitor": {"enabled": false}});
    let monitors = JOBS.map(monitor);
    let values = json!({
        "kubeApiServer": {"serviceMonitor": {"enabled": false}},
        "kubeControllerManager": hosted,
        "kubeScheduler": hosted,
        "kubeEtcd": {"enabled": false},
        "kubeProxy": {"enabled": false},
        "prometheus": {"additionalServiceMonitors": monitors},
    });
    output::result(if matches!(output, Output::Json) { output } else { Output::Yaml }, &values, "");
    if output.is_table() {
        output::hint("Save this as values.yaml, and pass it to helm with --values when you install kube-prometheus-stack.");
    }
    Ok(())
}

fn monitor((component, job): (&str, &str)) -> Value {
    json!({
        "name": format!("wheelhouse-{component}"),
        "namespaceSelector": {"matchNames": ["default"]},
        "selector": {"matchLabels": {"component": "apiserver", "provider": "kubernetes"}},
        "endpoints": [{
            "port": "https",
            "scheme": "https",
            "params": {"component": [component]},
            "bearerTokenFile": format!("{SERVICE_ACCOUNT}/token"),
            "tlsConfig": {"caFile": format!("{SERVICE_ACCOUNT}/ca.crt"), "serverName": "kubernetes"},
            "relabelings": [{"action": "replace", "targetLabel": "job", "replacement": job}],
        }],
    })
}
