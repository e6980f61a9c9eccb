//! Cuts the parts that no column shows out of a stored value, so that a table does not decode them.

use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_schema::scan::Scanner;
use wheelhouse_schema::{Schema, Struct};

use crate::encode::{Item, read};
use crate::resource::Resource;
use crate::{repair, stored};

/// Whether a column of any built-in kind may read this field. Only large parts are worth listing.
fn is_shown(owner: &str, field: &str) -> bool {
    match owner {
        "v1.ObjectMeta" => field != "managedFields",
        "v1.PodSpec" => matches!(field, "containers" | "initContainers" | "nodeName" | "nodeSelector" | "readinessGates"),
        "v1.Container" => matches!(field, "name" | "image" | "restartPolicy"),
        "v1.ContainerStatus" => matches!(field, "name" | "ready" | "started" | "restartCount" | "state" | "lastState"),
        "v1.PodCondition" | "v1.NodeCondition" => matches!(field, "type" | "status" | "reason"),
        "v1.NodeStatus" => !matches!(field, "images" | "capacity" | "allocatable"),
        "v1.DeploymentSpec" => field != "strategy",
        "v1.DeploymentStatus" => field != "conditions",
        "v1.StatefulSetSpec" => field != "volumeClaimTemplates",
        "v1.ControllerRevision" => field != "data",
        // It is also the only recursive type, so the walk's depth is bounded.
        "v1.CustomResourceDefinitionVersion" => field != "schema",
        _ => true,
    }
}

pub struct RowInput<'a> {
    /// A smaller stored value with the same row.
    pub value: Vec<u8>,
    /// The [`stored::metadata_part`] of the whole value, which a row carries.
    pub metadata: &'a [u8],
}

/// `None` for an unusual value, and for a custom resource, whose columns can read anything.
pub fn of<'a>(resource: &Resource, value: &'a [u8]) -> Option<RowInput<'a>> {
    let root = resource.stored_schema.as_struct().filter(|_| repair::is_typed(resource))?;
    let (mut json, mut out) = (Scanner::new(value), Vec::with_capacity(1024));
    // A stored value starts inside its metadata.
    copy_members(&mut json, root.field("metadata")?.schema.as_struct()?, true, &mut out)?;
    let metadata = &value[..json.position()];
    copy_members(&mut json, root, false, &mut out)?;
    json.is_at_end().then_some(RowInput { value: out, metadata })
}

/// Copies the rest of an open object.
fn copy_members(json: &mut Scanner<'_>, owner: &Struct, mut is_first: bool, out: &mut Vec<u8>) -> Option<()> {
    while json.has_next(b'}', &mut is_first)? {
        let start = json.rest();
        let name = str::from_utf8(json.unescaped_string()?).ok()?;
        json.eat(b':').then_some(())?;
        if is_shown(&owner.go_name, name) {
            separate(out);
            out.extend_from_slice(&start[..start.len() - json.rest().len()]);
            copy_element(json, &owner.field(name)?.schema, out)?;
        } else {
            json.skip_element()?;
        }
    }
    out.push(b'}');
    Some(())
}

fn copy_element(json: &mut Scanner<'_>, schema: &Schema, out: &mut Vec<u8>) -> Option<()> {
    match schema {
        Schema::Struct(owner) if json.eat(b'{') => {
            out.push(b'{');
            copy_members(json, owner, true, out)?;
        }
        Schema::List(list) if json.eat(b'[') => {
            out.push(b'[');
            let mut is_first = true;
            while json.has_next(b']', &mut is_first)? {
                separate(out);
                copy_element(json, &list.items, out)?;
            }
            out.push(b']');
        }
        _ => out.extend_from_slice(json.skip_element()?),
    }
    Some(())
}

fn separate(out: &mut Vec<u8>) {
    if !matches!(out.last(), None | Some(b'{' | b'[')) {
        out.push(b',');
    }
}

/// Panics if the smaller value has another row than the whole object. Returns whether there is one.
pub fn compare(resource: &Resource, object: &Value) -> bool {
    let now = Timestamp::from_secs(1_800_000_000);
    let row = |value: &[u8]| read(resource, Item { revision: 1, value }).ok().map(|object| resource.kind().row(&object, now));
    let value = stored::encode(object);
    let Some(input) = of(resource, &value) else { return false };
    assert_eq!(row(&input.value), row(&value), "{object}");
    assert_eq!(input.metadata, stored::metadata_part(&value), "{object}");
    true
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use proptest::prelude::*;
    use serde_json::json;
    use wheelhouse_kinds::registry::{Profile, Registry};
    use wheelhouse_schema::sample::Sampler;
    use wheelhouse_schema::{FieldValidation, decode_value};

    use super::*;
    use crate::resource::Catalogue;

    static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(|| Catalogue::new(Registry::new(Profile::Tenant)));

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
