//! `wheelhouse cluster …`

use std::io::{BufRead, IsTerminal};
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_base::ClusterId;
use wheelhouse_base::text::trim;
use wheelhouse_kinds::fleet;
use wheelhouse_kinds::fleet::cluster::backup::RestorePhase;
use wheelhouse_tenant_client::{Api, Reply, resolve};
use wheelhouse_tenant_types::{
    self as types, CloneSource, ClusterPatch, ClusterRequest, ClusterState, Condition, Credential, CredentialRequest, NetworkRequest, NewKubeconfig,
    parse,
};

use crate::api;
use crate::args::{Cluster, ClusterName, Connection, Output};
use crate::commands::{backup, cluster_access, etcd, events, expiry, token, upgrade};
use crate::error::CliError;
use crate::kubeconfig;
use crate::output::{self, Progress, since, text};
use crate::server_name;
use crate::server_name::Url;

const COLUMNS: [output::Column<Reply<types::Cluster>>; 6] = [
    ("NAME", |c| c.name.clone()),
    ("STATE", |c| c.state.to_string()),
    ("REPLICAS", |c| format!("{}/{}", c.ready_replicas, c.replicas)),
    ("VERSION", |c| c.version.clone()),
    ("ID", |c| c.id.clone()),
    ("AGE", |c| since(c.created_at.as_deref())),
];

const WIDE: [output::Column<Reply<types::Cluster>>; 2] = [("ENDPOINT", |c| c.endpoint.clone()), ("SERVER NAME", |c| c.server_name.clone())];

/// Of kubeconfigs and node tokens.
pub const CREDENTIAL_COLUMNS: [output::Column<Reply<Credential>>; 4] = [
    ("ID", |c| c.id.clone()),
    ("EXPIRES", |c| c.expires_at.clone()),
    ("DESCRIPTION", |c| c.description.clone()),
    ("AGE", |c| since(c.created_at.as_deref())),
];

pub async fn run(connection: &Connection, output: Output, command: Cluster) -> Result<(), CliError> {
    // A cached token needs no client, and kubectl waits for it.
    if let Cluster::Token(options) = command {
        return token::run(connection, output, options).await;
    }
    let profile = resolve(&connection.into())?;
    let api = api::with_key(&profile)?;
    let has_role = parse::api_key(&profile.api_key).is_ok_and(|key| key.has_role());
    match command {
        Cluster::Token(_) => unreachable!("it has returned above"),
        Cluster::Audit(args) => super::audit::of_cluster(&api, output, *args).await?,
        Cluster::AuditPolicy(options) => super::audit_policy::run(&api, output, options).await?,
        Cluster::Issuer(options) => cluster_access::issuer(&api, output, options).await?,
        Cluster::Allow(options) => cluster_access::allow(&api, output, options).await?,
        Cluster::Agents(ClusterName { name }) => super::agents::show(&api, output, &name).await?,
        Cluster::Settings(options) => super::cluster_settings::run(&api, output, options).await?,
        Cluster::Create { name, replicas, version, from, pod_cidr, service_cidr, dns, dual_stack, allow, deletion_protection, ttl, set, wait } => {
            let pod_cidr: Vec<String> = pod_cidr.iter().map(|text| range("--pod-cidr", text, fleet::cluster::pod_cidr)).collect::<Result<_, _>>()?;
            let service_cidr = service_cidr.map(|text| range("--service-cidr", &text, fleet::cluster::service_cidr)).transpose()?;
            let network = NetworkRequest { pod_cidr: pod_cidr.first().cloned(), service_cidr, dns };
            let mut settings = super::cluster_settings::combined(set, Vec::new())?;
            if dual_stack {
                let mut seed = [0; 16];
                aws_lc_rs::rand::fill(&mut seed).map_err(|_| CliError::Failed("failed to draw a random IPv6 range".to_owned()))?;
                settings.make_dual_stack(&seed);
            }
            let mut request = ClusterRequest {
                name: name.clone(),
                replicas: Some(replicas.into()),
                version: version.as_deref().map(parse::version),
                network: (network != NetworkRequest::default()).then_some(network),
                additional_pod_cidrs: (pod_cidr.len() > 1).then(|| pod_cidr[1..].to_vec()),
                from: from.map(|from| CloneSource { cluster: from.cluster, at: Some(from.at.to_string()) }),
                deletion_protection: deletion_protection.then_some(true),
                allowed_addresses: (!allow.is_empty()).then_some(allow),
                settings: Some(settings),
                ..ClusterRequest::default()
            };
            ttl.map_or(Ok(()), |ttl| ttl.add_to(&mut request))?;
            let mut cluster = api.create_cluster(&request).await?;
            // Before the wait, which may fail or be interrupted.
            expiry::notice(&cluster).inspect(|notice| output::hint(notice));
            if let Some(limit) = wait.wait {
                cluster = ready(&api, &name, limit).await?;
            }
            backup::show_new(output, &cluster);
            if output.is_table() {
                output::hint(&format!("Next: wheelhouse cluster kubeconfig {name} --save && kubectl get ns"));
            }
        }
        Cluster::Extend(options) => expiry::run(&api, output, options).await?,
        Cluster::Maintenance(ClusterName { name }) => super::maintenance::show(&api, output, &name).await?,
        Cluster::Paths(options) => super::paths::show(&api, output, options).await?,
        Cluster::Import(import) => super::import::run(&api, output, import).await?,
        Cluster::Upgrade(args) => upgrade::upgrade(&api, output, args).await?,
        Cluster::Rollback(args) => upgrade::rollback(&api, output, args).await?,
        Cluster::Backup(command) => backup::run(&api, output, command).await?,
        Cluster::List { deleted: true } => backup::deleted::list(&api, output).await?,
        Cluster::List { deleted: false } => {
            let clusters = api.clusters().await?;
            output::list(output, &clusters, &columns(output, &clusters), "There are no clusters. `wheelhouse cluster create NAME` creates one.");
        }
        Cluster::Get { name, wait } => {
            let cluster = match wait.wait {
                Some(limit) if name.parse::<ClusterId>().is_ok() => ready(&api, &api.cluster_by_name_or_id(&name).await?.name, limit).await?,
                Some(limit) => ready(&api, &name, limit).await?,
                None => api.cluster_by_name_or_id(&name).await?,
            };
            show(output, &cluster);
            if output.is_table() {
                output::print_text(&format!("\nEndpoint: {} (TLS server name {})\n", cluster.endpoint, cluster.server_name));
                output::print_text(&format!("Pod ranges: {}\n", pod_cidrs(&cluster)));
                output::print_text(&cluster_access::summary(&cluster));
                output::print_text(&backup::summary(&cluster));
                output::print_text(&upgrade::summary(&cluster));
                output::print_text(&expiry::notice(&cluster).map(|notice| output::printable(&notice) + "\n").unwrap_or_default());
                conditions(&cluster.conditions);
            }
        }
        Cluster::Delete { name, yes, wait } => {
            let effect = format!("This deletes cluster {name} and everything in it, and terminates the machines of its node groups.");
            let effect = format!("{effect} If the service keeps backups, it can be undeleted for 7 days.");
            let groups = async || api.node_groups(&name).await.into_iter().flatten().map(|group| group.value).collect();
            let ask = || if yes { Ok(()) } else { confirm(&name, &effect) };
            let send = async |shown: String| api.showing(&shown)?.delete_cluster(&name).await;
            super::node_group::agree(groups, types::group_volumes::deletion_warning, ask, send).await?;
            if let Some(limit) = wait.wait {
                let what = format!("cluster {name} still exists");
                let mut progress = Progress::default();
                let tell = |cluster: &Reply<types::Cluster>| {
                    archive_problem(cluster)
                        .or_else(|| awaited_copies(cluster))
                        .into_iter()
                        .for_each(|problem| progress.say(&format!("cluster {name}: {problem}")))
                };
                let followed = api.follow_cluster(&name, limit, &what, tell, |cluster| cluster.is_none()).await;
                progress.finish(followed.is_ok());
                followed?;
                output::result(output, &json!({"name": name, "state": "Deleted"}), &format!("Cluster {name} deleted."));
            } else {
                output::result(output, &json!({"name": name, "state": "Deleting"}), &format!("Cluster {name} is being deleted."));
            }
        }
        Cluster::Scale { name, replicas, wait } => {
            let mut cluster = api.patch_cluster(&name, &ClusterPatch { replicas: Some(replicas.into()), ..ClusterPatch::default() }).await?;
            if let Some(limit) = wait.wait {
                cluster = wait_for(&api, &name, limit, |cluster| has_all_replicas(cluster)).await?;
            }
            show(output, &cluster);
        }
        Cluster::AddPodCidr { name, cidr } => {
            let patch = ClusterPatch::adding_pod_cidr(api.cluster(&name).await?.value.additional_pod_cidrs, &cidr);
            let cluster = api.patch_cluster(&name, &patch.map_err(|rule| CliError::Failed(format!("{cidr:?} {rule}")))?).await?;
            output::result(output, &cluster, &format!("Cluster {name} has the pod ranges {}.", pod_cidrs(&cluster)));
        }
        Cluster::Suspend(ClusterName { name }) => {
            show(output, &api.patch_cluster(&name, &ClusterPatch { suspended: Some(true), ..ClusterPatch::default() }).await?)
        }
        Cluster::Resume { name, wait } => {
            let mut cluster = api.patch_cluster(&name, &ClusterPatch { suspended: Some(false), ..ClusterPatch::default() }).await?;
            if let Some(limit) = wait.wait {
                cluster = ready(&api, &name, limit).await?;
            }
            show(output, &cluster);
        }
        Cluster::Monitoring(ClusterName { name }) => super::monitoring::values(&api, output, &name).await?,
        Cluster::Events { name, namespace, warnings } => events::list(&api, output, &name, &namespace.unwrap_or_default(), warnings).await?,
        Cluster::Kubeconfig { name, exec, by_name, by_path, save, certificate: false, ttl: None, list: false, revoke: None } if exec || has_role => {
            let file = save.map(|file| file.map_or_else(kubeconfig::default_path, Ok)).transpose()?;
            token::kubeconfig::run(&api, connection, output, &name, Url::from_flags(by_name, by_path), file).await?;
        }
        Cluster::Kubeconfig { name, ttl, by_name, by_path, save: Some(file), .. } => {
            let url = Url::from_flags(by_name, by_path);
            save_kubeconfig(&api, output, &name, ttl, url, &file.map_or_else(kubeconfig::default_path, Ok)?).await?;
        }
        Cluster::Kubeconfig { name, ttl, by_name, by_path, list, revoke, save: None, .. } => {
            if let Some(id) = revoke {
                api.revoke_kubeconfig(&name, &id).await?;
                output::result(output, &json!({"id": id, "state": "Revoked"}), &format!("Kubeconfig {id} revoked."));
            } else if list {
                output::list_shortened(output, &api.kubeconfigs(&name).await?, &CREDENTIAL_COLUMNS, "DESCRIPTION", "There are no kubeconfigs.");
            } else {
                let mut issued = issue(&api, &name, ttl).await?;
                let kubeconfig = server_name::apply(&issued.kubeconfig, Url::from_flags(by_name, by_path))?;
                issued.json["kubeconfig"] = json!(kubeconfig);
                output::credential(output, &issued, &kubeconfig);
            }
        }
        Cluster::Etcd { name, listen, reads_for_all, snapshots_for_all } => {
            let kubeconfig = issue(&api, &name, Some(etcd::CREDENTIAL_LIFE)).await?;
            etcd::serve(&kubeconfig.kubeconfig, listen, &name, reads_for_all, snapshots_for_all).await?;
        }
    }
    Ok(())
}

/// The last column appears only if a cluster expires, so that scripts find the others where they were.
fn columns(output: Output, clusters: &[Reply<types::Cluster>]) -> Vec<output::Column<Reply<types::Cluster>>> {
    let expires: output::Column<Reply<types::Cluster>> = ("EXPIRES IN", |c| c.expires_at.as_deref().map(expiry::left).unwrap_or_default());
    output.columns(&COLUMNS, &WIDE).into_iter().chain(clusters.iter().any(|cluster| cluster.expires_at.is_some()).then_some(expires)).collect()
}

/// All pod ranges, in the order of their use.
fn pod_cidrs(cluster: &types::Cluster) -> String {
    [std::slice::from_ref(&cluster.network.pod_cidr), &cluster.additional_pod_cidrs].concat().join(", ")
}

pub async fn issue(api: &Api, name: &str, ttl: Option<Duration>) -> Result<Reply<NewKubeconfig>, CliError> {
    let request = CredentialRequest { ttl_seconds: ttl.map(|ttl| ttl.as_secs()), description: "wheelhouse CLI".into() };
    let issued = api.create_kubeconfig(name, &request).await?;
    let times = [issued.credential.created_at.as_deref().unwrap_or_default(), &issued.credential.expires_at].map(str::parse::<jiff::Timestamp>);
    // The two times are from different hosts' clocks.
    if let (Some(asked), [Ok(created), Ok(expires)]) = (ttl, times)
        && expires.duration_since(created).unsigned_abs() + Duration::from_secs(60) < asked
    {
        output::warn(&format!("the kubeconfig expires with your API key, at {expires}"));
    }
    Ok(issued)
}

/// Issues a kubeconfig and merges it into `file`.
async fn save_kubeconfig(api: &Api, output: Output, name: &str, ttl: Option<Duration>, url: Url, file: &Path) -> Result<(), CliError> {
    // The id keeps apart clusters of the same name in different accounts or services.
    let context = format!("wheelhouse-{name}-{}", api.cluster(name).await?.id);
    let issued = issue(api, name, ttl).await?;
    if let Err(error) = kubeconfig::save(file, &context, &server_name::apply(&issued.kubeconfig, url)?) {
        discard(api, name, &issued).await;
        return Err(error);
    }
    let saved = json!({"name": context, "file": file.display().to_string(), "id": issued.credential.id, "expiresAt": issued.credential.expires_at});
    output::result(output, &saved, &format!("Saved context {context} in {} and made it the current context.", file.display()));
    Ok(())
}

/// Revokes a kubeconfig that never left this process. If that fails it is only listed, so the error is ignored.
pub async fn discard(api: &Api, name: &str, issued: &NewKubeconfig) {
    let _ = api.revoke_kubeconfig(name, &issued.credential.id).await;
}

/// The value of a flag for a CIDR. An empty one selects the default.
fn range(flag: &str, text: &str, check: fn(&str) -> Result<&str, String>) -> Result<String, CliError> {
    match trim(text) {
        "" => Ok(String::new()),
        text => check(text).map(str::to_owned).map_err(|rule| CliError::Failed(format!("{flag}: {text:?} {rule}"))),
    }
}

/// `wheelhouse versions`
pub async fn versions(connection: &Connection, output: Output) -> Result<(), CliError> {
    let versions = api::connect(connection)?.versions().await?;
    let mut rows = versions.json["items"].as_array().cloned().unwrap_or_default();
    rows.iter_mut().zip(&versions.items).for_each(|(row, item)| row["default"] = (item.version == versions.default).into());
    let columns: [output::Column<Value>; 5] = [
        ("VERSION", |v| text(v, "version")),
        ("DEFAULT", |v| text(v, "default")),
        ("STATE", |v| text(v, "state")),
        ("DEPRECATED", |v| text(v, "deprecatedOn")),
        ("EXPIRES", |v| text(v, "expiresOn")),
    ];
    output::list(output, &rows, &columns, "");
    Ok(())
}

/// Waits until the cluster accepts writes, with every replica whose host is up.
pub async fn ready(api: &Api, name: &str, limit: Duration) -> Result<Reply<types::Cluster>, CliError> {
    wait_for(api, name, limit, |c| !is_restoring(c) && (has_all_replicas(c) || lacks_hosts(c) || c.is_settled_but_degraded())).await
}

/// A deletion waits for the last upload, or has given up on it.
fn archive_problem(cluster: &types::Cluster) -> Option<&str> {
    Some(&wheelhouse_kinds::fleet::conditions::archived(&cluster.conditions).filter(|archived| archived.status == "False")?.message)
}

/// What a deletion waits for, while the cluster's node groups may still be copying their volumes.
fn awaited_copies(cluster: &types::Cluster) -> Option<&str> {
    let find = |kind: &str| cluster.conditions.iter().find(|condition| condition.type_ == kind);
    find("VolumesCopied").and(find("Progressing")).map(|progressing| progressing.message.as_str()).filter(|message| !message.is_empty())
}

fn is_restoring(cluster: &types::Cluster) -> bool {
    cluster.restore.as_ref().is_some_and(|restore| restore.phase == RestorePhase::Running)
}

fn has_all_replicas(cluster: &types::Cluster) -> bool {
    cluster.state == ClusterState::Ready && cluster.ready_replicas as i64 == cluster.replicas
}

/// Whether the cluster wants five replicas and has settled at three for lack of hosts.
fn lacks_hosts(cluster: &types::Cluster) -> bool {
    let has_reason = |reason: &str| cluster.conditions.iter().any(|condition| condition.reason == reason);
    cluster.state == ClusterState::Ready && cluster.replicas == 5 && cluster.ready_replicas == 3 && has_reason("NoHost") && has_reason("Settled")
}

async fn wait_for(api: &Api, name: &str, limit: Duration, is_done: fn(&Reply<types::Cluster>) -> bool) -> Result<Reply<types::Cluster>, CliError> {
    let mut progress = Progress::default();
    let what = format!("cluster {name} is not ready");
    let done = |cluster: Option<&Reply<types::Cluster>>| cluster.is_some_and(|cluster| is_done(cluster) || cluster.load_failure().is_some());
    let followed = api.follow_cluster(name, limit, &what, |cluster| progress.say(&format!("cluster {name}: {}", telling(cluster))), done).await;
    progress.finish(followed.is_ok());
    let cluster = followed?.unwrap_or_default();
    match cluster.load_failure() {
        Some(reason) => Err(CliError::Failed(format!("cannot load cluster {name}: {reason}\n  {}", backup::load_advice(&cluster)))),
        None => Ok(cluster),
    }
}

/// The condition that says most about why a cluster is not ready.
fn telling(cluster: &types::Cluster) -> String {
    let conditions = &cluster.conditions;
    let problem = conditions.iter().find(|c| c.status != "True" && c.type_ != "Progressing").or(conditions.first());
    match problem {
        _ if is_restoring(cluster) => backup::activity(cluster),
        Some(_) if has_all_replicas(cluster) => "ready".to_owned(),
        Some(condition) if condition.status == "True" => "waiting for replicas".to_owned(),
        // The endpoint learns of a resumed cluster a moment after its replicas have started.
        Some(condition) if condition.reason == "ProbeFailed" => format!("waiting until it answers through the endpoint ({})", condition.message),
        Some(condition) => condition.message.clone(),
        None => "waiting to be scheduled".to_owned(),
    }
}

pub fn show(output: Output, cluster: &Reply<types::Cluster>) {
    output::one(output, cluster, &columns(output, std::slice::from_ref(cluster)));
    if lacks_hosts(cluster) {
        eprintln!("warning: the cluster runs with 3 of 5 replicas because the service has too few hosts; it grows when hosts are added");
    }
    upgrade::warn_of_state(cluster);
    if cluster.is_settled_but_degraded() {
        eprintln!("warning: a replica of the cluster is down; it catches up or is replaced by itself");
    }
}

/// A healthy condition has an empty message, and its reason alone means little to a user.
fn explanation(condition: &Condition) -> String {
    match (condition.reason.as_str(), condition.message.as_str()) {
        ("Placed", "") => "every replica has a host".to_owned(),
        ("Proven", "") => "the Kubernetes API accepts reads and writes".to_owned(),
        ("Settled", "") => "no change is in progress".to_owned(),
        _ => condition.message.clone(),
    }
}

pub fn conditions(conditions: &[Condition]) {
    let columns: [output::Column<Condition>; 4] =
        [("CONDITION", |c| c.type_.clone()), ("STATUS", |c| c.status.clone()), ("REASON", |c| c.reason.clone()), ("MESSAGE", explanation)];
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
    eprint!("{}", output::printable(&format!("{warning} Type {name} to continue: ")));
    let mut line = String::new();
    let read = std::io::stdin().lock().read_line(&mut line);
    if read.is_ok() && line.trim() == name { Ok(()) } else { Err(CliError::Failed("cancelled".into())) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn condition(kind: &str, status: &str, reason: &str, message: &str) -> Condition {
        let json = json!({"type": kind, "status": status, "reason": reason, "message": message, "lastTransitionTime": "2026-12-01T00:00:00Z"});
        serde_json::from_value(json).unwrap()
    }

    #[test]
    fn only_an_empty_message_is_replaced() {
        assert_eq!(explanation(&condition("Ready", "True", "Proven", "")), "the Kubernetes API accepts reads and writes");
        assert_eq!(explanation(&condition("Progressing", "False", "Settled", "3 of 5")), "3 of 5");
    }

    #[test]
    fn the_condition_that_is_wrong_is_told_first() {
        let conditions = vec![condition("Placed", "True", "Placed", ""), condition("Ready", "False", "NoHost", "because NoHost")];
        assert_eq!(telling(&types::Cluster { conditions, ..types::Cluster::default() }), "because NoHost");
        assert_eq!(telling(&types::Cluster::default()), "waiting to be scheduled");
    }
}
