//! The requests and limits of a whole pod, as its status reports them.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{PodSpec, ResourceRequirements};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity as ApiQuantity;
use wheelhouse_meta::Quantity;

use super::containers;
use super::resources::{limit, request};
use crate::lifecycle::is_sidecar;

/// [`request`] or [`limit`].
type Amount = fn(Option<&ResourceRequirements>, &str) -> Option<Quantity>;

/// The requests of a whole pod with its overhead, for `status.allocatedResources`.
pub fn requests(spec: &PodSpec) -> BTreeMap<String, ApiQuantity> {
    let all = containers(spec).filter_map(|container| container.resources.as_ref()).chain(&spec.resources);
    let entries = all.flat_map(|resources| resources.requests.iter().flatten()).chain(spec.overhead.iter().flatten());
    entries.map(|(name, _)| (name.clone(), total(spec, name, request))).collect()
}

/// `status.resources`: `spec.resources`, with the containers' CPU and memory where it has no value.
///
/// As in the pod's cgroup, the containers' limits count only if each container has one.
pub(crate) fn resources(spec: &PodSpec) -> ResourceRequirements {
    let mut resources = spec.resources.clone().unwrap_or_default();
    let mut requested = requests(spec);
    for name in ["cpu", "memory"] {
        if let Some(sum) = requested.remove(name) {
            resources.requests.get_or_insert_default().entry(name.to_owned()).or_insert(sum);
        }
        if containers(spec).all(|container| limit(container.resources.as_ref(), name).is_some_and(|own| !own.is_zero())) {
            resources.limits.get_or_insert_default().entry(name.to_owned()).or_insert_with(|| total(spec, name, limit));
        }
    }
    resources
}

/// Recovers `spec.resources` from `status.resources`: keeps the entries that `wanted` has too.
pub(crate) fn pod_level(mut reported: ResourceRequirements, wanted: &ResourceRequirements) -> ResourceRequirements {
    for (list, names) in [(&mut reported.requests, &wanted.requests), (&mut reported.limits, &wanted.limits)] {
        *list = list.take().zip(names.as_ref()).map(|(all, names)| all.into_iter().filter(|(name, _)| names.contains_key(name)).collect());
    }
    reported
}

fn total(spec: &PodSpec, name: &str, amount: Amount) -> ApiQuantity {
    let mut total = amount(spec.resources.as_ref(), name).unwrap_or_else(|| peak(spec, name, amount));
    if let Some(overhead) = spec.overhead.as_ref().and_then(|all| Quantity::parse(&all.get(name)?.0).ok()) {
        total.add(&overhead);
    }
    ApiQuantity(total.to_string())
}

/// The largest sum over containers that run at the same time. It keeps their units.
fn peak(spec: &PodSpec, name: &str, amount: Amount) -> Quantity {
    let mut running = Quantity::default();
    let mut peak = Quantity::default();
    let init = spec.init_containers.iter().flatten().map(|container| (container, is_sidecar(container)));
    for (container, keeps_running) in init.chain(spec.containers.iter().map(|container| (container, true))) {
        let Some(own) = amount(container.resources.as_ref(), name) else { continue };
        let mut sum = running.clone();
        sum.add(&own);
        if keeps_running {
            running = sum.clone();
        }
        peak = peak.max(sum);
    }
    peak
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn spec(shared: Value) -> PodSpec {
        let both = |list: Value| json!({"requests": list, "limits": list});
        let sidecar = json!({"name": "sidecar", "restartPolicy": "Always", "resources": both(json!({"memory": "16Mi"}))});
        let init = json!({"name": "init", "resources": both(json!({"cpu": "1", "memory": "8Mi"}))});
        let main = json!({"name": "main", "resources": both(json!({"cpu": "100m", "memory": "64Mi", "example.org/gpu": "1"}))});
        from_value(json!({"initContainers": [sidecar, init], "containers": [main], "overhead": {"memory": "1Mi"}, "resources": shared})).unwrap()
    }

    #[test]
    fn a_pod_without_its_own_resources_has_the_peak_of_its_containers_and_the_overhead() {
        let spec = spec(Value::Null);
        assert_eq!(json!(requests(&spec)), json!({"cpu": "1", "memory": "81Mi", "example.org/gpu": "1"}));
        assert_eq!(json!(resources(&spec)), json!({"requests": {"cpu": "1", "memory": "81Mi"}, "limits": {"memory": "81Mi"}}));
    }

    #[test]
    fn pod_level_values_win_and_can_be_recovered_from_the_status() {
        let spec = spec(json!({"requests": {"cpu": "2"}}));
        assert_eq!(requests(&spec)["cpu"].0, "2");
        assert_eq!(json!(resources(&spec)), json!({"requests": {"cpu": "2", "memory": "81Mi"}, "limits": {"memory": "81Mi"}}));
        let wanted = from_value(json!({"requests": {"cpu": "3"}})).unwrap();
        assert_eq!(Some(pod_level(resources(&spec), &wanted)), spec.resources);
    }
}
