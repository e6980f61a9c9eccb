//! Resource lists and what a whole pod asks for.

use std::collections::BTreeMap;

use serde_json::Value;
use wheelhouse_schema::quantity::Quantity;

use super::pod::{containers, text};

/// A resource list: name to quantity.
pub type Resources = BTreeMap<String, Quantity>;

/// Reads a resource list. Entries that are no quantities are validation's to refuse.
pub fn read(list: &Value) -> Resources {
    list.as_object().into_iter().flatten().filter_map(|(name, value)| Some((name.clone(), Quantity::from_json(value).ok()?))).collect()
}

pub fn add(sum: &mut Resources, more: &Resources) {
    for (name, value) in more {
        match sum.get_mut(name) {
            Some(total) => total.add(value),
            None => {
                sum.insert(name.clone(), value.clone());
            }
        }
    }
}

pub(super) fn raise(top: &mut Resources, other: &Resources) {
    for (name, value) in other {
        if top.get(name).is_none_or(|known| known < value) {
            top.insert(name.clone(), value.clone());
        }
    }
}

/// What a pod asks for: `part` is `requests` or `limits`. Containers run together; init containers run one after another, those that
/// restart always run on beside everything that starts later (KEP-753). What the pod itself states replaces the sum (KEP-2837).
/// Overhead is not included.
pub fn of_pod(pod: &Value, part: &str) -> Resources {
    aggregate(pod, part, |container| read(&container["resources"][part]))
}

/// Like [`of_pod`], with the larger of each container's spec and status: it keeps its resources until the node has resized it (KEP-1287).
///
/// Unlike in Kubernetes, the spec also counts while a resize is infeasible. Otherwise the next resize would not be checked against quotas.
pub(super) fn held_by_pod(pod: &Value, part: &str) -> Resources {
    let statuses: BTreeMap<&str, &Value> = container_statuses(pod).map(|status| (text(status, "name"), status)).collect();
    aggregate(pod, part, |container| {
        let mut held = read(&container["resources"][part]);
        if let Some(&status) = statuses.get(text(container, "name")) {
            raise(&mut held, &read(&status["resources"][part]));
            if part == "requests" {
                raise(&mut held, &read(&status["allocatedResources"]));
            }
        }
        held
    })
}

/// The fields of a pod's status that [`held_by_pod`] reads.
pub(super) fn reported(pod: &Value) -> impl Iterator<Item = [&Value; 3]> {
    container_statuses(pod).map(|status| [&status["name"], &status["resources"], &status["allocatedResources"]])
}

/// The statuses of the containers for which the node reports resources.
fn container_statuses(pod: &Value) -> impl Iterator<Item = &Value> {
    let lists = [&pod["status"]["containerStatuses"], &pod["status"]["initContainerStatuses"]];
    lists.into_iter().filter_map(Value::as_array).flatten().filter(|status| status["resources"].is_object())
}

fn aggregate(pod: &Value, part: &str, of: impl Fn(&Value) -> Resources) -> Resources {
    let mut total = Resources::new();
    for container in containers(pod, "containers") {
        add(&mut total, &of(container));
    }
    let (mut sidecars, mut peak) = (Resources::new(), Resources::new());
    for container in containers(pod, "initContainers") {
        let mut during = of(container);
        if text(container, "restartPolicy") == "Always" {
            add(&mut total, &during);
            add(&mut sidecars, &during);
            during = sidecars.clone();
        } else {
            add(&mut during, &sidecars);
        }
        raise(&mut peak, &during);
    }
    raise(&mut total, &peak);
    total.extend(read(&pod["spec"]["resources"][part]));
    total
}
