//! Cuts the parts that no column shows out of a stored value, so that a table does not decode them.

use serde_json::Value;
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_objects::resource::Resource;
use wheelhouse_objects::{repair, stored};
use wheelhouse_schema::scan::Scanner;
use wheelhouse_schema::{Schema, Struct};

use crate::encode::{Item, read};

/// The fields of a struct that a kind's columns may read.
enum Shown {
    Only(&'static [&'static str]),
    Except(&'static [&'static str]),
    /// All fields, but only the keys of maps.
    Keys,
}

impl Shown {
    /// Only large parts and numerous kinds are worth listing.
    fn of(owner: &Struct, kind: &str) -> Self {
        match (&*owner.go_name, kind) {
            (
                "v1.ObjectMeta",
                "Pod" | "Deployment" | "ReplicaSet" | "StatefulSet" | "DaemonSet" | "Job" | "CronJob" | "Service" | "ConfigMap" | "Secret" | "Event",
            ) => Self::Only(&["name", "creationTimestamp", "deletionTimestamp"]),
            ("v1.ObjectMeta", _) => Self::Except(&["managedFields"]),
            ("v1.PodTemplateSpec", _) if kind != "PodTemplate" => Self::Only(&["spec"]),
            ("v1.PodSpec", _) => Self::Only(&["containers", "initContainers", "nodeName", "nodeSelector", "readinessGates"]),
            ("v1.Container", _) => Self::Only(&["name", "image", "restartPolicy"]),
            ("v1.ContainerStatus", _) => Self::Only(&["name", "ready", "started", "restartCount", "state", "lastState"]),
            ("v1.PodCondition" | "v1.NodeCondition", _) => Self::Only(&["type", "status", "reason"]),
            ("v1.NodeStatus", _) => Self::Except(&["images", "capacity", "allocatable"]),
            ("v1.DeploymentSpec", _) => Self::Only(&["replicas", "selector", "template"]),
            ("v1.DeploymentStatus", _) => Self::Only(&["readyReplicas", "updatedReplicas", "availableReplicas"]),
            ("v1.StatefulSetSpec", _) => Self::Except(&["volumeClaimTemplates"]),
            ("v1.ControllerRevision", _) => Self::Except(&["data"]),
            ("v1.ConfigMap" | "v1.Secret", _) => Self::Keys,
            // It is also the only recursive type, so the walk's depth is bounded.
            ("v1.CustomResourceDefinitionVersion", _) => Self::Except(&["schema"]),
            _ => Self::Except(&[]),
        }
    }

    fn has(&self, field: &[u8]) -> bool {
        match self {
            Self::Only(names) => names.iter().any(|name| name.as_bytes() == field),
            Self::Except(names) => names.iter().all(|name| name.as_bytes() != field),
            Self::Keys => true,
        }
    }
}

pub struct RowInput<'a> {
    /// A smaller stored value with the same row.
    pub value: Vec<u8>,
    /// The [`stored::metadata_part`] of the whole value, which a row carries.
    pub metadata: &'a [u8],
}

impl RowInput<'_> {
    /// The cells of the row. `None` if the value cannot be read.
    pub fn cells(&self, resource: &Resource, revision: Revision, now: Timestamp) -> Option<Vec<Value>> {
        let (kind, mut json) = (resource.kind(), Vec::new());
        stored::push_item(&mut json, revision, &self.value);
        kind.row_from_json(&json, now).or_else(|| Some(kind.row(&read(resource, Item { revision, value: &self.value }).ok()?, now)))
    }
}

/// `None` for an unusual value, and for a custom resource, whose columns can read anything.
pub fn of<'a>(resource: &Resource, value: &'a [u8]) -> Option<RowInput<'a>> {
    let root = resource.stored_schema.as_struct().filter(|_| repair::is_typed(resource))?;
    let mut cutter = Cutter { kind: resource.info().kind, json: Scanner::new(value), out: Vec::with_capacity(1024) };
    // A stored value starts inside its metadata.
    cutter.members(root.field("metadata")?.schema.as_struct()?, true)?;
    let metadata = &value[..cutter.json.position()];
    cutter.members(root, false)?;
    cutter.json.is_at_end().then_some(RowInput { value: cutter.out, metadata })
}

/// Copies the parts that are shown from `json` to `out`.
struct Cutter<'a> {
    kind: &'a str,
    json: Scanner<'a>,
    out: Vec<u8>,
}

impl Cutter<'_> {
    /// Copies the rest of an open object.
    fn members(&mut self, owner: &Struct, mut is_first: bool) -> Option<()> {
        let shown = Shown::of(owner, self.kind);
        while self.json.has_next(b'}', &mut is_first)? {
            let start = self.json.rest();
            let name = self.json.unescaped_string()?;
            self.json.eat(b':').then_some(())?;
            if !shown.has(name) {
                self.json.skip_element()?;
                continue;
            }
            self.copy_key(start);
            match &owner.field(str::from_utf8(name).ok()?)?.schema {
                Schema::Map(_) if matches!(shown, Shown::Keys) && self.json.eat(b'{') => self.keys()?,
                schema => self.element(schema)?,
            }
        }
        self.out.push(b'}');
        Some(())
    }

    fn element(&mut self, schema: &Schema) -> Option<()> {
        match schema {
            Schema::Struct(owner) if self.json.eat(b'{') => {
                self.out.push(b'{');
                self.members(owner, true)?;
            }
            Schema::List(list) if self.json.eat(b'[') => {
                self.out.push(b'[');
                let mut is_first = true;
                while self.json.has_next(b']', &mut is_first)? {
                    self.separate();
                    self.element(&list.items)?;
                }
                self.out.push(b']');
            }
            _ => self.out.extend_from_slice(self.json.skip_element()?),
        }
        Some(())
    }

    /// Copies an open map, and empties the strings that are its values.
    fn keys(&mut self) -> Option<()> {
        self.out.push(b'{');
        let mut is_first = true;
        while self.json.has_next(b'}', &mut is_first)? {
            let start = self.json.rest();
            self.json.token()?;
            self.json.eat(b':').then_some(())?;
            self.copy_key(start);
            let value = self.json.skip_element()?;
            self.out.extend_from_slice(if value.starts_with(b"\"") { b"\"\"".as_slice() } else { value });
        }
        self.out.push(b'}');
        Some(())
    }

    /// Copies the key and the colon that were read since the input's rest was `start`.
    fn copy_key(&mut self, start: &[u8]) {
        self.separate();
        self.out.extend_from_slice(&start[..start.len() - self.json.rest().len()]);
    }

    fn separate(&mut self) {
        if !matches!(self.out.last(), None | Some(b'{' | b'[')) {
            self.out.push(b',');
        }
    }
}

/// Panics if the smaller value has another row than the whole object. Returns whether there is one.
pub fn compare(resource: &Resource, object: &Value) -> bool {
    let now = Timestamp::from_secs(1_800_000_000);
    let row = |value: &[u8]| read(resource, Item { revision: 1, value }).ok().map(|object| resource.kind().row(&object, now));
    let value = stored::encode(object);
    let Some(input) = of(resource, &value) else { return false };
    assert_eq!(input.cells(resource, 1, now), row(&value), "{object}");
    assert_eq!(input.metadata, stored::metadata_part(&value), "{object}");
    true
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use proptest::prelude::*;
    use serde_json::json;
    use wheelhouse_kinds::registry::{Profile, Registry};
    use wheelhouse_objects::resource::Catalogue;
    use wheelhouse_schema::sample::Sampler;
    use wheelhouse_schema::{FieldValidation, decode_value};

    use super::*;

    static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(|| Catalogue::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)));

    /// The sampler sets few fields of a large struct, so it would rarely reach a template's containers.
    fn dense(random: &mut Sampler, schema: &Schema, depth: usize) -> Value {
        match schema {
            Schema::Struct(owner) if depth > 0 && owner.go_name != "v1.JSONSchemaProps" => {
                let fields: Vec<_> =
                    owner.fields.iter().filter(|field| !matches!(&*field.name, "apiVersion" | "kind") && random.below(5) > 0).collect();
                fields.into_iter().map(|field| (&*field.name, dense(random, &field.schema, depth - 1))).collect()
            }
            Schema::List(list) if depth > 0 => json!([dense(random, &list.items, depth)]),
            _ => random.value(schema),
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(16))]

        #[test]
        fn every_kind_has_the_row_of_the_whole_object(seed: u64) {
            let mut random = Sampler::new(seed);
            for resource in CATALOGUE.resources().iter().filter(|resource| resource.is_stored() && repair::is_typed(resource)) {
                let object = dense(&mut random, &resource.stored_schema, 7);
                let object = decode_value(object, &resource.stored_schema, FieldValidation::Ignore).unwrap().value;
                prop_assert!(compare(resource, &object), "{}", object);
            }
        }
    }

    #[test]
    fn a_pod_keeps_what_its_row_reads_only_in_some_states() {
        let ended = json!({"terminated": {"exitCode": 1}});
        let shown = json!({
            "metadata": {"name": "p"},
            "spec": {"initContainers": [{"name": "a", "restartPolicy": "Always"}, {"name": "b"}]},
            "status": {
                "conditions": [{"type": "PodScheduled", "status": "False", "reason": "SchedulingGated"}],
                "initContainerStatuses": [{"name": "a", "started": true, "ready": true, "lastState": ended}],
            },
        });
        let mut whole = shown.clone();
        whole["metadata"]["managedFields"] = json!([{"manager": "m"}]);
        whole["spec"]["initContainers"][0]["env"] = json!([{"name": "A"}]);
        whole["spec"]["volumes"] = json!([{"name": "v"}]);
        assert_eq!(of(CATALOGUE.find("", "v1", "pods").unwrap(), &stored::encode(&whole)).unwrap().value, stored::encode(&shown).to_vec());
    }
}
