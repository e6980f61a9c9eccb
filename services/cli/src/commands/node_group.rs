//! `wheelhouse node-group …`

use std::time::Duration;

use serde_json::json;
use wheelhouse_tenant_client::{Api, ApiError, Reply};
use wheelhouse_tenant_types::group_volumes::{self, HOLDS_VOLUMES, MACHINES_RETAINED, RETAINED_PREFIX};
use wheelhouse_tenant_types::offer::Offer;
use wheelhouse_tenant_types::{self as types, Instance, NodeGroupPatch, NodeGroupRequest, NodeGroupState, Taint, consent};

use super::cluster::{conditions, confirm};
use crate::api;
use crate::args::{Connection, Machine, NodeGroup, Output};
use crate::error::CliError;
use crate::output::{self, Progress, printable_lines, since};

type Group = Reply<types::NodeGroup>;

const COLUMNS: [output::Column<Group>; 8] = [
    ("NAME", |g| g.name.clone()),
    ("PROVIDER", |g| g.provider.clone()),
    ("STATE", |g| g.state.to_string()),
    ("READY", |g| format!("{}/{}", g.ready, g.desired)),
    ("UPDATED", |g| g.updated.to_string()),
    ("RANGE", |g| format!("{}-{}", g.min, g.max)),
    ("BLOCKED BY", |g| g.blocked_by.first().map(|blocker| blocker.reason.clone()).unwrap_or_default()),
    ("AGE", |g| since(g.created_at.as_deref())),
];

const WIDE: [output::Column<Group>; 4] = [
    ("INSTANCE TYPES", |g| g.instance_types.join(",")),
    ("SPOT", |g| g.spot.to_string()),
    ("AUTOSCALING", |g| g.autoscaling.to_string()),
    ("IMAGE", |g| g.image.clone()),
];

const PROVIDERS: [output::Column<Offer>; 3] = [
    ("NAME", |p| p.name.clone()),
    ("TYPES", |p| if p.name.starts_with("ec2") { "any".to_owned() } else { p.describe_types() }),
    ("IMAGES", |p| p.images.join(", ")),
];

pub async fn run(connection: &Connection, output: Output, command: NodeGroup) -> Result<(), CliError> {
    let api = api::connect(connection)?;
    match command {
        NodeGroup::Create { cluster, name, provider, desired, min, max, machine, wait } => {
            let request = NodeGroupRequest { name: name.clone(), provider: Some(provider), settings: settings(min, desired, max, machine)? };
            let group = api.create_node_group(&cluster, &request).await?;
            settled(&api, output, &cluster, &name, group, wait.wait).await?;
        }
        NodeGroup::List { cluster } => {
            let all = api.node_groups(&cluster).await?;
            output::list(
                output,
                &all,
                &output.columns(&COLUMNS, &WIDE),
                "There are no node groups. `wheelhouse node-group create CLUSTER NAME` creates one.",
            );
        }
        NodeGroup::Get { cluster, name, wait } => {
            let group = match wait.wait {
                Some(limit) => ready(&api, &cluster, &name, limit).await?,
                None => api.node_group(&cluster, &name).await?,
            };
            show(output, &group);
            if output.is_table() {
                details(&group);
            }
        }
        NodeGroup::Scale { cluster, name, desired, min, max, wait } => {
            let patch = settings(min, Some(desired), max, Machine::default())?;
            let warning = |group: &types::NodeGroup| group_volumes::resize_warning(group, desired.into());
            let group = change(&api, &cluster, &name, &patch, warning, || Ok(())).await?;
            settled(&api, output, &cluster, &name, group, wait.wait).await?;
        }
        NodeGroup::Update { cluster, name, min, max, machine, wait } => {
            let patch = settings(min, None, max, machine)?;
            if patch == NodeGroupPatch::default() {
                return Err(CliError::Usage("nothing to update; see `wheelhouse node-group update --help`".into()));
            }
            // Without autoscaling, the service refuses a maximum below the size.
            let shrinks = |group: &types::NodeGroup| group.autoscaling || patch.autoscaling == Some(true);
            let warning = |group: &types::NodeGroup| group_volumes::shrink_warning(group, patch.max?).filter(|_| shrinks(group));
            let group = change(&api, &cluster, &name, &patch, warning, || Ok(())).await?;
            settled(&api, output, &cluster, &name, group, wait.wait).await?;
        }
        NodeGroup::Roll { cluster, name, cancel, wait } => {
            let group = if cancel {
                api.cancel_node_group_roll(&cluster, &name).await?;
                api.node_group(&cluster, &name).await?
            } else {
                api.roll_node_group(&cluster, &name).await?
            };
            settled(&api, output, &cluster, &name, group, wait.wait).await?;
        }
        NodeGroup::Providers => {
            let offers = api.providers().await?;
            output::list(output, &offers.items, &PROVIDERS, "No provider is available to this account. Ask the operator for one.");
        }
        NodeGroup::Discard { cluster, name, instance, yes } => {
            let effect = format!("This terminates machine {instance} and erases its volumes, including deleted ones.");
            let patch = NodeGroupPatch { remove_instances: Some(vec![format!("{RETAINED_PREFIX}{instance}")]), ..NodeGroupPatch::default() };
            let ask = || if yes { Ok(()) } else { confirm(&instance, &effect) };
            change(&api, &cluster, &name, &patch, |group| discard_warning(group, &instance), ask).await?;
            output::result(output, &json!({"id": instance, "state": "Terminating"}), &format!("Machine {instance} is being terminated."));
        }
        NodeGroup::Externalgrpc { cluster, listen } => super::autoscaler_provider::run(api, &cluster, listen).await?,
        NodeGroup::Delete { cluster, name, yes, wait } => {
            let effect = format!("This drains and terminates the machines of node group {name}.");
            let ask = || if yes { Ok(()) } else { confirm(&name, &effect) };
            let send = async |shown: String| api.showing(&shown)?.delete_node_group(&cluster, &name).await;
            agree(async || read(&api, &cluster, &name).await, group_volumes::deletion_warning, ask, send).await?;
            if let Some(limit) = wait.wait {
                let mut progress = Progress::default();
                let what = format!("node group {name} still exists");
                let say = |group: &Group| progress.say(&format!("node group {name}: {}", telling(group)));
                let followed = api.follow_node_group(&cluster, &name, limit, &what, say, |group| group.is_none()).await;
                progress.finish(followed.is_ok());
                followed?;
                output::result(output, &json!({"name": name, "state": "Deleted"}), &format!("Node group {name} deleted."));
            } else {
                output::result(output, &json!({"name": name, "state": "Deleting"}), &format!("Node group {name} is being deleted."));
            }
        }
    }
    Ok(())
}

/// Sends `patch` through [`agree`].
async fn change(
    api: &Api,
    cluster: &str,
    name: &str,
    patch: &NodeGroupPatch,
    warning: impl Fn(&types::NodeGroup) -> Option<String>,
    ask: impl FnMut() -> Result<(), CliError>,
) -> Result<Group, CliError> {
    let send = async |shown: String| api.showing(&shown)?.patch_node_group(cluster, name, patch).await;
    agree(async || read(api, cluster, name).await, warning, ask, send).await
}

/// Empty if the group cannot be read, because the command's own request then reports why.
async fn read(api: &Api, cluster: &str, name: &str) -> Vec<types::NodeGroup> {
    api.node_group(cluster, name).await.into_iter().map(|group| group.value).collect()
}

/// Prints the warning of each group, asks, and sends the request with what was shown. If the
/// service refuses it because the volumes have changed meanwhile, shows them and asks again.
pub(super) async fn agree<T>(
    groups: impl AsyncFn() -> Vec<types::NodeGroup>,
    warning: impl Fn(&types::NodeGroup) -> Option<String>,
    mut ask: impl FnMut() -> Result<(), CliError>,
    send: impl AsyncFn(String) -> Result<T, ApiError>,
) -> Result<T, CliError> {
    let mut shown = groups().await;
    loop {
        for warning in shown.iter().filter_map(&warning) {
            eprintln!("warning: {}", output::printable(&warning));
        }
        ask()?;
        let sent = consent::shown(&shown);
        let conflict = match send(sent.clone()).await {
            Err(error) if error.code() == 409 => error,
            result => return Ok(result?),
        };
        shown = groups().await;
        if consent::shown(&shown) == sent {
            return Err(conflict.into());
        }
        eprintln!("The service has read the volumes again, and they have changed.");
    }
}

fn discard_warning(group: &types::NodeGroup, id: &str) -> Option<String> {
    let find = |kind, name: &str| group_volumes::entries(&group.conditions, kind).find(|entry| entry.starts_with(&format!("{name} ")));
    if let Some(entry) = find(MACHINES_RETAINED, id) {
        return Some(format!("This ends the retention of {entry}."));
    }
    let instance = group.instances.iter().find(|instance| instance.id == id)?;
    Some(format!("This gives up the volumes of {}.", find(HOLDS_VOLUMES, &instance.node)?))
}

/// The fields of the API that the flags stand for.
fn settings(min: Option<u32>, desired: Option<u32>, max: Option<u32>, machine: Machine) -> Result<NodeGroupPatch, CliError> {
    let seconds = |duration: Option<Duration>| duration.map(|duration| i64::try_from(duration.as_secs()).unwrap_or(i64::MAX));
    Ok(NodeGroupPatch {
        instance_types: machine.instance_types,
        subnets: machine.subnets,
        image: machine.image,
        disk_gib: machine.disk.map(i64::from),
        min: min.map(i64::from),
        desired: desired.map(i64::from),
        max: max.map(i64::from),
        labels: machine.labels.map(|labels| labels.into_iter().collect()),
        taints: machine.taints.map(|taints| taints.iter().map(|text| taint(text)).collect()).transpose().map_err(CliError::Usage)?,
        max_unavailable: machine.max_unavailable.map(i64::from),
        spot: machine.spot,
        join_deadline_seconds: seconds(machine.join_deadline),
        drain_timeout_seconds: seconds(machine.drain_timeout),
        autoscaling: machine.autoscaling,
        scale_down_delay_seconds: seconds(machine.scale_down_delay),
        remove_instances: None,
    })
}

/// `key=value:Effect` or `key:Effect`.
fn taint(text: &str) -> Result<Taint, String> {
    let (rest, effect) = text.rsplit_once(':').ok_or_else(|| format!("{text:?} is not a taint; write it like key=value:NoSchedule"))?;
    let (key, value) = rest.split_once('=').unwrap_or((rest, ""));
    Ok(Taint { key: key.into(), value: (!value.is_empty()).then(|| value.into()), effect: effect.into(), ..Taint::default() })
}

/// Shows a changed group, at once or when it is as it shall be.
async fn settled(api: &Api, output: Output, cluster: &str, name: &str, group: Group, wait: Option<Duration>) -> Result<(), CliError> {
    let group = match wait {
        Some(limit) => ready(api, cluster, name, limit).await?,
        None => group,
    };
    show(output, &group);
    Ok(())
}

/// Waits until every machine is a ready node and as the spec wants it.
pub async fn ready(api: &Api, cluster: &str, name: &str, limit: Duration) -> Result<Group, CliError> {
    let mut progress = Progress::default();
    let what = format!("node group {name} is not ready");
    let say = |group: &Group| progress.say(&format!("node group {name}: {}", telling(group)));
    let done = |group: Option<&Group>| group.is_some_and(|group| group.state == NodeGroupState::Ready);
    let followed = api.follow_node_group(cluster, name, limit, &what, say, done).await;
    progress.finish(followed.is_ok());
    Ok(followed?.unwrap_or_default())
}

/// What holds a group back, else how far it is.
fn telling(group: &types::NodeGroup) -> String {
    match group.blocked_by.first() {
        // Every new group has this reason for a moment.
        Some(blocker) if blocker.reason == "NotSeen" => format!("waiting for a controller of provider {}", group.provider),
        Some(blocker) => format!("{} ({})", blocker.reason, blocker.message),
        None => format!("{}/{} ready, {} updated", group.ready, group.desired, group.updated),
    }
}

fn show(output: Output, group: &Group) {
    output::one(output, group, &output.columns(&COLUMNS, &WIDE));
}

fn details(group: &types::NodeGroup) {
    let columns: [output::Column<Instance>; 6] = [
        ("INSTANCE", |i| i.id.clone()),
        ("NODE", |i| i.node.clone()),
        ("STATE", |i| i.state.to_string()),
        ("TYPE", |i| i.instance_type.clone()),
        ("ZONE", |i| i.zone.clone()),
        ("REASON", |i| i.reason.clone()),
    ];
    if !group.instances.is_empty() {
        output::print_text("\n");
        output::list(Output::Table, &group.instances, &columns, "");
    }
    if group.autoscaling {
        let delay = group.scale_down_delay_seconds;
        output::print_text(&format!("\nautoscaling: on; removes nodes that have been unneeded for {delay} s\n"));
    }
    for blocker in &group.blocked_by {
        output::print_text(&printable_lines(&format!("\nblocked by {}: {}\n", blocker.reason, blocker.message)));
    }
    if let Some(failure) = &group.last_failure {
        let age = since(failure.at.as_deref());
        output::print_text(&printable_lines(&format!("\nlast failure: {} ({age} ago): {}\n", failure.instance, failure.message)));
    }
    conditions(&group.conditions);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_given_is_sent() {
        assert_eq!(json!(settings(None, None, None, Machine::default()).unwrap()), json!({}));
        let machine = Machine {
            instance_types: Some(vec!["m7g.large".into()]),
            labels: Some(vec![("a".into(), "b".into())]),
            taints: Some(vec!["k=v:NoSchedule".into(), "l:NoExecute".into()]),
            spot: Some(false),
            drain_timeout: Some(Duration::ZERO),
            ..Machine::default()
        };
        let expected = json!({
            "instanceTypes": ["m7g.large"], "labels": {"a": "b"}, "spot": false, "drainTimeoutSeconds": 0,
            "taints": [{"key": "k", "value": "v", "effect": "NoSchedule"}, {"key": "l", "effect": "NoExecute"}],
        });
        assert_eq!(json!(settings(None, None, None, machine).unwrap()), expected);
        assert!(taint("k=v").is_err());
    }

    #[tokio::test]
    async fn a_volume_that_appears_during_the_question_is_asked_about_again() {
        let group = |second: u8| {
            let time = format!("2026-01-01T00:00:0{second}Z");
            let condition = json!({"type": HOLDS_VOLUMES, "status": "True", "reason": "R", "message": "", "lastTransitionTime": time});
            serde_json::from_value(json!({"name": "pool", "conditions": [condition]})).unwrap()
        };
        let readings = std::cell::RefCell::new(vec![group(2), group(1)]);
        let mut questions = 0;
        let ask = || {
            questions += 1;
            Ok(())
        };
        let refusal = || ApiError::Refused { code: 409, problem: Default::default(), retry_after: None };
        let send = async |shown: String| if shown == "pool=2026-01-01T00:00:02Z" { Ok(()) } else { Err(refusal()) };
        agree(async || vec![readings.borrow_mut().pop().unwrap()], |_| None, ask, send).await.unwrap();
        assert_eq!(questions, 2);
        assert!(agree(async || vec![group(1)], |_| None, || Ok(()), send).await.is_err(), "another conflict is not retried");
    }

    #[test]
    fn what_blocks_is_told_first() {
        let mut group = types::NodeGroup { ready: 1, desired: 3, updated: 1, ..types::NodeGroup::default() };
        assert_eq!(telling(&group), "1/3 ready, 1 updated");
        group.blocked_by.push(types::Blocker { reason: "InsufficientCapacity".into(), message: "m".into() });
        assert_eq!(telling(&group), "InsufficientCapacity (m)");
    }
}
