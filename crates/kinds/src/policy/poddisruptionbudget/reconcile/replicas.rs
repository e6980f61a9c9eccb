//! Reads a workload's desired replicas from the field that its scale subresource exposes.

use crate::apiextensions::customresourcedefinition::Summary;
use crate::view::{Record, View};

/// The value at the `specReplicasPath` of the CRD's storage version, or else at `.spec.replicas`.
pub fn desired(workload: &Record, view: &View) -> Option<i64> {
    let definition = Summary::get(view, &workload.resource.to_string());
    let stored = definition.as_ref().and_then(|definition| definition.spec.versions.iter().find(|version| version.storage));
    let scale = stored.and_then(|version| version.subresources.as_ref()?.scale.as_ref());
    let path = scale.map_or(".spec.replicas", |scale| scale.spec_replicas_path.as_str());
    let object = workload.value();
    path.split('.').skip(1).try_fold(&object, |value, field| value.get(field))?.as_i64()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::reconciler::testing::World;
    use crate::view::{Key, ResourceName};

    #[test]
    fn a_custom_resource_is_read_at_the_path_in_its_crd() {
        let scale = json!({"specReplicasPath": ".spec.size.count", "statusReplicasPath": ".status.count"});
        let mut world = World::new();
        world.put(json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "dbs.example.com"},
            "spec": {"group": "example.com", "scope": "Namespaced", "names": {"plural": "dbs", "kind": "Db"},
                "versions": [{"name": "v1", "served": true, "storage": true, "subresources": {"scale": scale}}]}}));
        let body = r#""name":"db"},"spec":{"replicas":1,"size":{"count":3}}}"#;
        let record = Record::parse(ResourceName::new("example.com", "dbs"), Key::new("a", "db"), "example.com/v1", "Db", 1, body.into()).unwrap();
        assert_eq!(desired(&record, world.view()), Some(3));
    }
}
