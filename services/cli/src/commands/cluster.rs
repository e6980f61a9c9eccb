//! `wheelhouse cluster …`

use std::io::{BufRead, IsTerminal};
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_tenant_client::{is_settled_but_degraded, load_failure};

use crate::api::{self, Api};
use crate::args::{Cluster, Connection, Output};
use crate::commands::{backup, etcd, events};
use crate::error::CliError;
use crate::kubeconfig;
use crate::output::{self, Progress, age, text};
use crate::server_name;

const COLUMNS: [output::Column; 6] = [
    ("NAME", |c| text(c, "name")),
    ("STATE", |c| text(c, "state")),
    ("REPLICAS", |c| format!("{}/{}", text(c, "readyReplicas"), text(c, "replicas"))),
    ("VERSION", |c| text(c, "version")),
    ("ID", |c| text(c, "id")),
    ("AGE", |c| age(c, "createdAt")),
];

const WIDE: [output::Column; 2] = [("ENDPOINT", |c| text(c, "endpoint")), ("SERVER NAME", |c| text(c, "serverName"))];

pub async fn run(connection: &Connection, output: Output, command: Cluster) -> Result<(), CliError> {
    let api = api::connect(connection)?;
    match command {
        Cluster::Create { name, replicas, version, from, pod_cidr, deletion_protection, wait } => {
            let mut body = json!({"name": name, "replicas": replicas});
            if let Some(version) = version {
                body["version"] = json!(version);
            }
            if let Some(from) = from {
                body["from"] = json!({"cluster": from.cluster, "at": from.at});
            }
            if let Some((first, additional)) = pod_cidr.split_first() {
                body["network"] = json!({"podCIDR": first});
                // An older service refuses the field.
                if !additional.is_empty() {
                    body["additionalPodCIDRs"] = json!(additional);
                }
            }
            if deletion_protection {
                body["deletionProtection"] = json!(true);
            }
            let mut cluster = api.post("/v1/clusters", &body).await?;
            if let Some(limit) = wait.wait {
                cluster = ready(&api, &name, limit).await?;
            }
            backup::show_new(output, &cluster);
            if output.is_table() {
                output::hint(&format!("Next: wheelhouse cluster kubeconfig {name} --save && kubectl get ns"));
            }
        }
        Cluster::Import(import) => super::import::run(&api, output, import).await?,
        Cluster::Backup(command) => backup::run(&api, output, command).await?,
        Cluster::List { deleted: true } => backup::deleted::list(&api, output).await?,
        Cluster::List { deleted: false } => {
            let clusters = api.list("/v1/clusters").await?;
            output::list(output, &clusters, &output.columns(&COLUMNS, &WIDE), "There are no clusters. `wheelhouse cluster create NAME` creates one.");
        }
        Cluster::Get { name, wait } => {
            let cluster = match wait.wait {
                Some(limit) => ready(&api, &name, limit).await?,
                None => api.get(&format!("/v1/clusters/{name}")).await?,
            };
            show(output, &cluster);
            if output.is_table() {
                output::print_text(&format!("\nEndpoint: {} (TLS server name {})\n", text(&cluster, "endpoint"), text(&cluster, "serverName")));
                output::print_text(&format!("Pod ranges: {}\n", pod_cidrs(&cluster)));
                output::print_text(&backup::summary(&cluster));
                conditions(&cluster);
            }
        }
        Cluster::Delete { name, yes, wait } => {
            if !yes {
                let effect = format!("This deletes cluster {name} and everything in it, and terminates the machines of its node groups.");
                confirm(&name, &format!("{effect} If the service keeps backups, its objects can be undeleted for 7 days."))?;
            }
            api.delete(&format!("/v1/clusters/{name}")).await?;
            if let Some(limit) = wait.wait {
                let what = format!("cluster {name} still exists");
                let mut progress = Progress::default();
                let tell = |cluster: &Value| archive_problem(cluster).into_iter().for_each(|problem| progress.say(&format!("cluster {name}: {problem}")));
                let followed = api.follow(&format!("/v1/clusters/{name}"), limit, &what, tell, |cluster| cluster.is_none()).await;
                progress.finish(followed.is_ok());
                followed?;
                output::result(output, &json!({"name": name, "state": "Deleted"}), &format!("Cluster {name} deleted."));
            } else {
                output::result(output, &json!({"name": name, "state": "Deleting"}), &format!("Cluster {name} is being deleted."));
            }
        }
        Cluster::Scale { name, replicas, wait } => {
            let mut cluster = api.patch(&format!("/v1/clusters/{name}"), &json!({"replicas": replicas})).await?;
            if let Some(limit) = wait.wait {
                cluster = wait_for(&api, &name, limit, has_all_replicas).await?;
            }
            show(output, &cluster);
        }
        Cluster::AddPodCidr { name, cidr } => {
            let path = format!("/v1/clusters/{name}");
            let mut ranges = api.get(&path).await?["additionalPodCIDRs"].as_array().cloned().unwrap_or_default();
            if !ranges.iter().any(|range| *range == cidr) {
                ranges.push(cidr.into());
            }
            let cluster = api.patch(&path, &json!({"additionalPodCIDRs": ranges})).await?;
            output::result(output, &cluster, &format!("Cluster {name} has the pod ranges {}.", pod_cidrs(&cluster)));
        }
        Cluster::Suspend { name } => show(output, &api.patch(&format!("/v1/clusters/{name}"), &json!({"suspended": true})).await?),
        Cluster::Resume { name, wait } => {
            let mut cluster = api.patch(&format!("/v1/clusters/{name}"), &json!({"suspended": false})).await?;
            if let Some(limit) = wait.wait {
                cluster = ready(&api, &name, limit).await?;
            }
            show(output, &cluster);
        }
        Cluster::Events { name, namespace, warnings } => events::list(&api, output, &name, &namespace.unwrap_or_default(), warnings).await?,
        Cluster::Kubeconfig { name, ttl, by_name, save: Some(file), .. } => {
            save_kubeconfig(&api, output, &name, ttl, by_name, &file.map_or_else(kubeconfig::default_path, Ok)?).await?;
        }
        Cluster::Kubeconfig { name, ttl, by_name, list, revoke, save: None } => {
            let path = format!("/v1/clusters/{name}/kubeconfigs");
            if let Some(id) = revoke {
                api.delete(&format!("{path}/{id}")).await?;
                output::result(output, &json!({"id": id, "state": "Revoked"}), &format!("Kubeconfig {id} revoked."));
            } else if list {
                let columns: [output::Column; 4] = [
                    ("ID", |k| text(k, "id")),
                    ("EXPIRES", |k| text(k, "expiresAt")),
                    ("DESCRIPTION", |k| text(k, "description")),
                    ("AGE", |k| age(k, "createdAt")),
                ];
                output::list(output, &api.list(&path).await?, &columns, "There are no kubeconfigs.");
            } else {
                let kubeconfig = server_name::apply(issue(&api, &name, ttl).await?, by_name)?;
                output::credential(output, &kubeconfig, kubeconfig["kubeconfig"].as_str().unwrap_or_default());
            }
        }
        Cluster::Etcd { name, listen, snapshots_for_all } => {
            let kubeconfig = issue(&api, &name, Some(etcd::CREDENTIAL_LIFE)).await?;
            etcd::serve(kubeconfig["kubeconfig"].as_str().unwrap_or_default(), listen, &name, snapshots_for_all).await?;
        }
    }
    Ok(())
}

/// All pod ranges, in the order of their use.
pub fn pod_cidrs(cluster: &Value) -> String {
    let additional = cluster["additionalPodCIDRs"].as_array().into_iter().flatten();
    std::iter::once(&cluster["network"]["podCIDR"]).chain(additional).filter_map(Value::as_str).collect::<Vec<_>>().join(", ")
}

pub async fn issue(api: &Api, name: &str, ttl: Option<Duration>) -> Result<Value, CliError> {
    let mut body = json!({"description": "wheelhouse CLI"});
    if let Some(ttl) = ttl {
        body["ttlSeconds"] = json!(ttl.as_secs());
    }
    Ok(api.post(&format!("/v1/clusters/{name}/kubeconfigs"), &body).await?)
}

/// Issues a kubeconfig and merges it into `file`.
async fn save_kubeconfig(api: &Api, output: Output, name: &str, ttl: Option<Duration>, by_name: bool, file: &Path) -> Result<(), CliError> {
    // The id keeps apart clusters of the same name in different accounts or services.
    let context = format!("wheelhouse-{name}-{}", text(&api.get(&format!("/v1/clusters/{name}")).await?, "id"));
    let issued = server_name::apply(issue(api, name, ttl).await?, by_name)?;
    if let Err(error) = kubeconfig::save(file, &context, issued["kubeconfig"].as_str().unwrap_or_default()) {
        discard(api, name, &issued).await;
        return Err(error);
    }
    let saved = json!({"name": context, "file": file.display().to_string(), "id": issued["id"], "expiresAt": issued["expiresAt"]});
    output::result(output, &saved, &format!("Saved context {context} in {} and made it the current context.", file.display()));
    Ok(())
}

/// Revokes a kubeconfig that never left this process. If that fails it is only listed, so the error is ignored.
pub async fn discard(api: &Api, name: &str, issued: &Value) {
    let _ = api.delete(&format!("/v1/clusters/{name}/kubeconfigs/{}", text(issued, "id"))).await;
}

/// `wheelhouse versions`
pub async fn versions(connection: &Connection, output: Output) -> Result<(), CliError> {
    let versions = api::connect(connection)?.get("/v1/versions").await?;
    let row = |item: &Value| json!({"version": item["version"], "default": item["version"] == versions["default"]});
    let rows: Vec<Value> = versions["items"].as_array().into_iter().flatten().map(row).collect();
    output::list(output, &rows, &[("VERSION", |v| text(v, "version")), ("DEFAULT", |v| text(v, "default"))], "");
    Ok(())
}

/// Waits until the cluster accepts writes, with every replica whose host is up.
pub async fn ready(api: &Api, name: &str, limit: Duration) -> Result<Value, CliError> {
    wait_for(api, name, limit, |cluster| !is_restoring(cluster) && (has_all_replicas(cluster) || lacks_hosts(cluster) || is_settled_but_degraded(cluster))).await
}

/// A deletion waits for the last upload, or has given up on it.
fn archive_problem(cluster: &Value) -> Option<&str> {
    cluster["conditions"].as_array()?.iter().find(|condition| condition["type"] == "Archived" && condition["status"] == "False")?["message"].as_str()
}

fn is_restoring(cluster: &Value) -> bool {
    cluster["restore"]["phase"] == "Running"
}

fn has_all_replicas(cluster: &Value) -> bool {
    cluster["state"] == "Ready" && cluster["readyReplicas"] == cluster["replicas"]
}

/// Whether the cluster wants five replicas and has settled at three for lack of hosts.
fn lacks_hosts(cluster: &Value) -> bool {
    let has_reason = |reason: &str| cluster["conditions"].as_array().into_iter().flatten().any(|condition| condition["reason"] == reason);
    cluster["state"] == "Ready" && cluster["replicas"] == 5 && cluster["readyReplicas"] == 3 && has_reason("NoHost") && has_reason("Settled")
}

async fn wait_for(api: &Api, name: &str, limit: Duration, is_done: fn(&Value) -> bool) -> Result<Value, CliError> {
    let mut progress = Progress::default();
    let what = format!("cluster {name} is not ready");
    let done = |cluster: Option<&Value>| cluster.is_some_and(|cluster| is_done(cluster) || load_failure(cluster).is_some());
    let followed = api
        .follow(&format!("/v1/clusters/{name}"), limit, &what, |cluster| progress.say(&format!("cluster {name}: {}", telling(cluster))), done)
        .await;
    progress.finish(followed.is_ok());
    let cluster = followed?.unwrap_or_default();
    match load_failure(&cluster) {
        Some(reason) => Err(CliError::Failed(format!("cannot load cluster {name}: {reason}\n  {}", backup::load_advice(&cluster)))),
        None => Ok(cluster),
    }
}

/// The condition that says most about why a cluster is not ready.
fn telling(cluster: &Value) -> String {
    let conditions = cluster["conditions"].as_array().map(Vec::as_slice).unwrap_or_default();
    let problem = conditions.iter().find(|c| c["status"] != "True" && c["type"] != "Progressing").or(conditions.first());
    match problem {
        _ if is_restoring(cluster) => backup::activity(&cluster["restore"]),
        Some(_) if has_all_replicas(cluster) => "ready".to_owned(),
        Some(condition) if condition["status"] == "True" => "waiting for replicas".to_owned(),
        Some(condition) => text(condition, "message"),
        None => "waiting to be scheduled".to_owned(),
    }
}

pub fn show(output: Output, cluster: &Value) {
    output::one(output, cluster, &output.columns(&COLUMNS, &WIDE));
    if lacks_hosts(cluster) {
        eprintln!("warning: the cluster runs with 3 of 5 replicas because the service has too few hosts; it grows when hosts are added");
    }
    if is_settled_but_degraded(cluster) {
        eprintln!("warning: a replica of the cluster is down; it catches up or is replaced by itself");
    }
}

/// A healthy condition has an empty message, and its reason alone means little to a user.
fn explanation(condition: &Value) -> String {
    match (condition["reason"].as_str(), condition["message"].as_str().unwrap_or_default()) {
        (Some("Placed"), "") => "every replica has a host".to_owned(),
        (Some("Proven"), "") => "the Kubernetes API accepts reads and writes".to_owned(),
        (Some("Settled"), "") => "no change is in progress".to_owned(),
        _ => text(condition, "message"),
    }
}

pub fn conditions(cluster: &Value) {
    let columns: [output::Column; 4] =
        [("CONDITION", |c| text(c, "type")), ("STATUS", |c| text(c, "status")), ("REASON", |c| text(c, "reason")), ("MESSAGE", explanation)];
    let conditions = cluster["conditions"].as_array().map(Vec::as_slice).unwrap_or_default();
    if !conditions.is_empty() {
        output::print_text("\n");
        output::list(Output::Table, conditions, &columns, "");
    }
}

/// Has the name typed, where somebody is there to type it.
pub fn confirm(name: &str, warning: &str) -> Result<(), CliError> {
    if !std::io::stdin().is_terminal() {
        return Err(CliError::Usage(format!("cannot ask for confirmation without a terminal; pass --yes\n  {warning}")));
    }
    eprint!("{warning} Type {name} to continue: ");
    let mut line = String::new();
    let read = std::io::stdin().lock().read_line(&mut line);
    if read.is_ok() && line.trim() == name { Ok(()) } else { Err(CliError::Failed("cancelled".into())) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_empty_message_is_replaced() {
        assert_eq!(explanation(&json!({"reason": "Proven", "message": ""})), "the Kubernetes API accepts reads and writes");
        assert_eq!(explanation(&json!({"reason": "Settled", "message": "3 of 5"})), "3 of 5");
    }

    #[test]
    fn the_condition_that_is_wrong_is_told_first() {
        let condition = |kind: &str, status: &str, reason: &str| json!({"type": kind, "status": status, "reason": reason, "message": format!("because {reason}")});
        let cluster = json!({"conditions": [condition("Placed", "True", "Placed"), condition("Ready", "False", "NoHost")]});
        assert_eq!(telling(&cluster), "because NoHost");
        assert_eq!(telling(&json!({})), "waiting to be scheduled");
    }
}
