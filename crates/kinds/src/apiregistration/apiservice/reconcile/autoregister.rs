//! `autoregister-controller`: keeps a local APIService for each built-in group version, and for each one that a CRD serves.
//!
//! Only clients read these objects; routing and discovery do not. They are not part of the bootstrap, so a new cluster does not wait for them, and a
//! webhook that refuses them cannot keep an imported cluster from starting. `metrics.k8s.io` gets none, because metrics-server must be able to create it.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use k8s_openapi::kube_aggregator::pkg::apis::apiregistration::v1::{APIService, APIServiceSpec};
use serde_json::json;
use wheelhouse_schema::Minor;

use super::super::{AUTOMANAGED, is_automanaged};
use crate::apiextensions::customresourcedefinition::Summary;
use crate::apiextensions::customresourcedefinition::reconcile::DEFINITIONS;
use crate::plan::{DeleteOptions, Operation, Plan};
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::registry::Registry;
use crate::view::{Key, ObjectChange, ResourceName, View};

const GROUP: &str = "apiregistration.k8s.io";
const API_SERVICES: ResourceName = ResourceName::new(GROUP, "apiservices");
const NAMESPACES: ResourceName = ResourceName::new("", "namespaces");

const CUSTOM_GROUP_PRIORITY: i32 = 1000;
const CUSTOM_VERSION_PRIORITY: i32 = 100;

/// By name. As in Kubernetes, the aggregator's own group is not registered.
fn builtin(minor: Minor) -> &'static BTreeMap<String, APIServiceSpec> {
    static SPECS: [OnceLock<BTreeMap<String, APIServiceSpec>>; Minor::COUNT] = [const { OnceLock::new() }; Minor::COUNT];
    SPECS[minor.index()].get_or_init(|| {
        let mut specs = BTreeMap::new();
        for group in Registry::builtin(minor).groups().into_iter().filter(|group| group.name != GROUP) {
            for (version, priority) in group.versions {
                specs.insert(format!("{version}.{}", group.name), local(group.name, version, group.priority, priority));
            }
        }
        specs
    })
}

/// Keyed by the APIService.
pub struct AutoRegisterController;

impl Reconciler for AutoRegisterController {
    type Memory = ();

    fn name(&self) -> &'static str {
        "autoregister-controller"
    }

    fn is_part_of_the_server(&self) -> bool {
        true
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![
            Trigger::itself(API_SERVICES),
            Trigger { resource: NAMESPACES, keys: builtin_keys },
            Trigger { resource: DEFINITIONS, keys: custom_keys },
        ]
    }

    fn reconcile(&self, key: &Key, view: &View, _: &Context<'_>, _: &mut ()) -> Plan {
        Plan { operations: operation(key, view).into_iter().collect(), ..Plan::default() }
    }
}

/// Every cluster has `kube-system`, so each new leader queues these keys.
fn builtin_keys(view: &View, change: &ObjectChange) -> Vec<Key> {
    if &*change.reference.key.name == "kube-system" {
        builtin(view.minor()).keys().map(|name| Key::cluster(name.as_str())).collect()
    } else {
        Vec::new()
    }
}

fn custom_keys(_: &View, change: &ObjectChange) -> Vec<Key> {
    let mut keys = Vec::new();
    for definition in change.old.iter().chain(&change.new).filter_map(|record| Summary::of(record)) {
        keys.extend(definition.spec.versions.iter().map(|version| Key::cluster(format!("{}.{}", version.name, definition.spec.group))));
    }
    keys
}

fn operation(key: &Key, view: &View) -> Option<Operation> {
    let desired = desired(&key.name, view);
    let Some(record) = view.record(&API_SERVICES, key) else {
        let (label, spec) = desired?;
        let metadata = json!({"name": &*key.name, "labels": {AUTOMANAGED: label}});
        let object = json!({"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": metadata, "spec": spec});
        return Some(Operation::Create { resource: API_SERVICES, namespace: String::new(), object });
    };
    if record.deleting() || !is_automanaged(record.label(AUTOMANAGED)) {
        return None;
    }
    let Some((_, spec)) = desired else {
        // The precondition spares an APIService whose label a user has just removed.
        let options = DeleteOptions { resource_version: Some(record.revision.to_string()), ..DeleteOptions::default() };
        return Some(Operation::Delete { resource: API_SERVICES, key: key.clone(), options });
    };
    let current = record.typed::<APIService>().filter(|current| current.spec.as_ref() != Some(&spec))?;
    let corrected = APIService { spec: Some(spec), ..(*current).clone() };
    Some(Operation::Update { resource: API_SERVICES, subresource: "", object: json!(corrected) })
}

/// The value of the label, and the spec.
fn desired(name: &str, view: &View) -> Option<(&'static str, APIServiceSpec)> {
    if let Some(spec) = builtin(view.minor()).get(name) {
        return Some(("onstart", spec.clone()));
    }
    let (version, group) = name.split_once('.')?;
    let mut definitions = view.records(&DEFINITIONS, None).filter(|record| record.key.name.ends_with(group)).filter_map(|record| Summary::of(record));
    let is_served =
        definitions.any(|crd| crd.spec.group == group && crd.spec.versions.iter().any(|defined| defined.served && defined.name == version));
    is_served.then(|| ("true", local(group, version, CUSTOM_GROUP_PRIORITY, CUSTOM_VERSION_PRIORITY)))
}

fn local(group: &str, version: &str, group_priority_minimum: i32, version_priority: i32) -> APIServiceSpec {
    let group = (!group.is_empty()).then(|| group.to_owned());
    APIServiceSpec { group, version: Some(version.to_owned()), group_priority_minimum, version_priority, ..APIServiceSpec::default() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backup::{self, Meaning};
    use crate::reconciler::testing::World;

    #[test]
    fn a_rollback_deletes_the_service_of_a_group_that_it_ends() {
        let mut world = World::of(Minor::NEWEST);
        let key = Key::cluster("v1.storagemigration.k8s.io");
        let Some(Operation::Create { object, .. }) = operation(&key, world.view()) else { panic!("not created") };
        assert_eq!([&object["spec"]["groupPriorityMinimum"], &object["spec"]["versionPriority"]], [15_800, 15]);
        world.put(object);
        assert_eq!(operation(&key, world.view()), None);
        assert!(matches!(operation(&key, world.in_minor(Minor::UNRECORDED).view()), Some(Operation::Delete { .. })));
    }

    #[test]
    fn a_registered_service_is_corrected_unless_its_label_is_removed() {
        let mut world = World::new();
        let key = Key::cluster("v1.");
        let Some(Operation::Create { mut object, .. }) = operation(&key, world.view()) else { panic!("not created") };
        assert_eq!(object["spec"], json!({"version": "v1", "groupPriorityMinimum": 18000, "versionPriority": 1}));
        assert_eq!(backup::meaning(&object), Meaning::Observation);
        object["metadata"]["uid"] = json!("u");
        world.put(object.clone());
        assert_eq!(operation(&key, world.view()), None);

        object["spec"]["versionPriority"] = json!(7);
        world.put(object.clone());
        assert!(matches!(operation(&key, world.view()), Some(Operation::Update { object, .. }) if object["spec"]["versionPriority"] == 1));

        object["metadata"]["labels"] = json!({});
        assert_eq!(backup::meaning(&object), Meaning::Intent);
        world.put(object);
        assert_eq!(operation(&key, world.view()), None);
    }
}
