//! `wheelhouse node-group …`

use std::time::Duration;

use serde_json::{Map, Value, json};

use super::cluster::{conditions, confirm};
use crate::api::{self, Api};
use crate::args::{Connection, Machine, NodeGroup, Output};
use crate::error::CliError;
use crate::output::{self, Progress, age, text};

const COLUMNS: [output::Column; 8] = [
    ("NAME", |g| text(g, "name")),
    ("PROVIDER", |g| text(g, "provider")),
    ("STATE", |g| text(g, "state")),
    ("READY", |g| format!("{}/{}", text(g, "ready"), text(g, "desired"))),
    ("UPDATED", |g| text(g, "updated")),
    ("RANGE", |g| format!("{}-{}", text(g, "min"), text(g, "max"))),
    ("BLOCKED BY", |g| text(&g["blockedBy"][0], "reason")),
    ("AGE", |g| age(g, "createdAt")),
];

const WIDE: [output::Column; 4] = [
    ("INSTANCE TYPES", |g| g["instanceTypes"].as_array().into_iter().flatten().filter_map(Value::as_str).collect::<Vec<_>>().join(",")),
    ("SPOT", |g| text(g, "spot")),
    ("AUTOSCALING", |g| text(g, "autoscaling")),
    ("IMAGE", |g| text(g, "image")),
];

pub async fn run(connection: &Connection, output: Output, command: NodeGroup) -> Result<(), CliError> {
    let api = api::connect(connection)?;
    match command {
        NodeGroup::Create { cluster, name, provider, desired, min, max, machine, wait } => {
            let mut body = settings(&machine)?;
            body.extend([("name".to_owned(), json!(name)), ("provider".to_owned(), json!(provider))]);
            body.extend(sizes(min, desired, max));
            let group = api.post(&groups(&cluster), &Value::Object(body)).await?;
            settled(&api, output, &cluster, &name, group, wait.wait).await?;
        }
        NodeGroup::List { cluster } => {
            let all = api.list(&groups(&cluster)).await?;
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
                None => api.get(&path(&cluster, &name)).await?,
            };
            show(output, &group);
            if output.is_table() {
                details(&group);
            }
        }
        NodeGroup::Scale { cluster, name, desired, min, max, wait } => {
            let group = api.patch(&path(&cluster, &name), &Value::Object(sizes(min, Some(desired), max).collect())).await?;
            settled(&api, output, &cluster, &name, group, wait.wait).await?;
        }
        NodeGroup::Update { cluster, name, min, max, machine, wait } => {
            let mut body = settings(&machine)?;
            body.extend(sizes(min, None, max));
            if body.is_empty() {
                return Err(CliError::Usage("nothing to update; see `wheelhouse node-group update --help`".into()));
            }
            let group = api.patch(&path(&cluster, &name), &Value::Object(body)).await?;
            settled(&api, output, &cluster, &name, group, wait.wait).await?;
        }
        NodeGroup::Externalgrpc { cluster, listen } => super::autoscaler_provider::run(api, &cluster, listen).await?,
        NodeGroup::Delete { cluster, name, yes, wait } => {
            if !yes {
                confirm(&name, &format!("This drains and terminates the machines of node group {name}."))?;
            }
            let path = path(&cluster, &name);
            api.delete(&path).await?;
            if let Some(limit) = wait.wait {
                let mut progress = Progress::default();
                let what = format!("node group {name} still exists");
                let say = |group: &Value| progress.say(&format!("node group {name}: {}", telling(group)));
                let followed = api.follow(&path, limit, &what, say, |group| group.is_none()).await;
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

fn groups(cluster: &str) -> String {
    format!("/v1/clusters/{cluster}/node-groups")
}

fn path(cluster: &str, name: &str) -> String {
    format!("/v1/clusters/{cluster}/node-groups/{name}")
}

fn sizes(min: Option<u32>, desired: Option<u32>, max: Option<u32>) -> impl Iterator<Item = (String, Value)> {
    [("min", min), ("desired", desired), ("max", max)].into_iter().filter_map(|(field, size)| Some((field.to_owned(), json!(size?))))
}

/// The fields of the API that the flags stand for.
fn settings(machine: &Machine) -> Result<Map<String, Value>, CliError> {
    let taints = match &machine.taints {
        Some(taints) => Some(taints.iter().map(|text| taint(text)).collect::<Result<Vec<_>, _>>().map_err(CliError::Usage)?),
        None => None,
    };
    let labels: Option<Map<String, Value>> = machine.labels.as_ref().map(|all| all.iter().map(|(key, value)| (key.clone(), json!(value))).collect());
    let seconds = |duration: Option<Duration>| duration.map(|duration| duration.as_secs());
    let given = [
        ("instanceTypes", machine.instance_types.as_ref().map(|list| json!(list))),
        ("subnets", machine.subnets.as_ref().map(|list| json!(list))),
        ("image", machine.image.as_ref().map(|image| json!(image))),
        ("diskGiB", machine.disk.map(|disk| json!(disk))),
        ("labels", labels.map(Value::Object)),
        ("taints", taints.map(Value::Array)),
        ("spot", machine.spot.map(|spot| json!(spot))),
        ("maxUnavailable", machine.max_unavailable.map(|number| json!(number))),
        ("joinDeadlineSeconds", seconds(machine.join_deadline).map(|number| json!(number))),
        ("drainTimeoutSeconds", seconds(machine.drain_timeout).map(|number| json!(number))),
        ("autoscaling", machine.autoscaling.map(|enabled| json!(enabled))),
        ("scaleDownDelaySeconds", seconds(machine.scale_down_delay).map(|number| json!(number))),
    ];
    Ok(given.into_iter().filter_map(|(field, value)| Some((field.to_owned(), value?))).collect())
}

/// `key=value:Effect` or `key:Effect`.
fn taint(text: &str) -> Result<Value, String> {
    let (rest, effect) = text.rsplit_once(':').ok_or_else(|| format!("{text:?} is not a taint; write it like key=value:NoSchedule"))?;
    let (key, value) = rest.split_once('=').unwrap_or((rest, ""));
    let mut taint = json!({"key": key, "effect": effect});
    if !value.is_empty() {
        taint["value"] = json!(value);
    }
    Ok(taint)
}

/// Shows a changed group, at once or when it is as it shall be.
async fn settled(api: &Api, output: Output, cluster: &str, name: &str, group: Value, wait: Option<Duration>) -> Result<(), CliError> {
    let group = match wait {
        Some(limit) => ready(api, cluster, name, limit).await?,
        None => group,
    };
    show(output, &group);
    Ok(())
}

/// Waits until every machine is a ready node and as the spec wants it.
pub async fn ready(api: &Api, cluster: &str, name: &str, limit: Duration) -> Result<Value, CliError> {
    let mut progress = Progress::default();
    let what = format!("node group {name} is not ready");
    let say = |group: &Value| progress.say(&format!("node group {name}: {}", telling(group)));
    let done = |group: Option<&Value>| group.is_some_and(|group| group["state"] == "Ready");
    let followed = api.follow(&path(cluster, name), limit, &what, say, done).await;
    progress.finish(followed.is_ok());
    Ok(followed?.unwrap_or_default())
}

/// What holds a group back, else how far it is.
fn telling(group: &Value) -> String {
    let blocker = &group["blockedBy"][0];
    // Every new group has this reason for a moment.
    if blocker["reason"] == "NotSeen" {
        return format!("waiting for a controller of provider {}", text(group, "provider"));
    }
    if blocker.is_object() {
        return format!("{} ({})", text(blocker, "reason"), text(blocker, "message"));
    }
    format!("{}/{} ready, {} updated", text(group, "ready"), text(group, "desired"), text(group, "updated"))
}

fn show(output: Output, group: &Value) {
    output::one(output, group, &output.columns(&COLUMNS, &WIDE));
}

fn details(group: &Value) {
    let columns: [output::Column; 6] = [
        ("INSTANCE", |i| text(i, "id")),
        ("NODE", |i| text(i, "node")),
        ("STATE", |i| text(i, "state")),
        ("TYPE", |i| text(i, "instanceType")),
        ("ZONE", |i| text(i, "zone")),
        ("REASON", |i| text(i, "reason")),
    ];
    let instances = group["instances"].as_array().map(Vec::as_slice).unwrap_or_default();
    if !instances.is_empty() {
        output::print_text("\n");
        output::list(Output::Table, instances, &columns, "");
    }
    if group["autoscaling"] == true {
        let delay = text(group, "scaleDownDelaySeconds");
        output::print_text(&format!("\nautoscaling: on; removes nodes that have been unneeded for {delay} s\n"));
    }
    let blockers = group["blockedBy"].as_array().map(Vec::as_slice).unwrap_or_default();
    for blocker in blockers {
        output::print_text(&format!("\nblocked by {}: {}\n", text(blocker, "reason"), text(blocker, "message")));
    }
    let failure = &group["lastFailure"];
    if failure.is_object() {
        output::print_text(&format!("\nlast failure: {} ({} ago): {}\n", text(failure, "instance"), age(failure, "at"), text(failure, "message")));
    }
    conditions(group);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_given_is_sent() {
        assert!(settings(&Machine::default()).unwrap().is_empty());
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
        assert_eq!(Value::Object(settings(&machine).unwrap()), expected);
        assert!(taint("k=v").is_err());
    }

    #[test]
    fn what_blocks_is_told_first() {
        let mut group = json!({"ready": 1, "desired": 3, "updated": 1, "blockedBy": []});
        assert_eq!(telling(&group), "1/3 ready, 1 updated");
        group["blockedBy"] = json!([{"reason": "InsufficientCapacity", "message": "m"}]);
        assert_eq!(telling(&group), "InsufficientCapacity (m)");
    }
}
