//! Worlds in `testdata/*.json` and the plans that must come of them in `testdata/*.plan`. `UPDATE_GOLDEN=1` writes the plans anew, to be read as a diff.

use std::path::Path;

use serde::Deserialize;
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::{FINALIZER, NodeGroupKind};
use wheelhouse_kinds::kind::TypedKind;

use super::plan;
use crate::world::{ClusterSeen, Instance, Memory, World};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Case {
    #[serde(default)]
    spec: Value,
    #[serde(default)]
    status: Value,
    #[serde(default)]
    deleting: bool,
    #[serde(default)]
    closing: bool,
    #[serde(default)]
    annotations: Value,
    cluster: ClusterSeen,
    /// `null` for a provider that does not answer.
    instances: Option<Vec<Instance>>,
    #[serde(default)]
    memory: Memory,
    now: i64,
    #[serde(default = "one")]
    places: i64,
    #[serde(default)]
    has_console: bool,
}

fn one() -> i64 {
    1
}

/// A group named `demo.workers` that a controller has taken hold of; the fingerprint `now` in a world stands for that of its spec.
fn group(case: &Case) -> NodeGroup {
    let mut spec = json!({"clusterRef": "demo", "instanceTypes": ["m7g.large"]});
    for (field, value) in case.spec.as_object().into_iter().flatten() {
        spec[field] = value.clone();
    }
    let mut object = json!({"metadata": {"name": "demo.workers", "namespace": "tenant-t", "generation": 3, "finalizers": [FINALIZER]}, "spec": spec});
    if case.status.is_object() {
        object["status"] = case.status.clone();
    }
    object["metadata"]["annotations"] = case.annotations.clone();
    if case.deleting {
        object["metadata"]["deletionTimestamp"] = json!("1970-01-01T00:00:00Z");
    }
    let mut group: NodeGroup = serde_json::from_value(object).expect("a group");
    NodeGroupKind::default(&mut group);
    group
}

fn run(text: &str) -> String {
    let case: Case = serde_json::from_str(text).expect("a world");
    let fingerprint = group(&case).spec.fingerprint();
    let case: Case = serde_json::from_str(&text.replace("\"now!\"", &format!("{fingerprint:?}"))).expect("a world");
    let group = group(&case);
    let world = World {
        group: &group,
        cluster: &case.cluster,
        is_closing: case.closing,
        instances: case.instances.as_deref(),
        places: case.places,
        has_console: case.has_console,
        now: Timestamp::from_secs(case.now),
    };
    let mut memory = case.memory.clone();
    let plan = plan(&world, &mut memory);
    let mut lines: Vec<String> = plan.actions.iter().map(ToString::to_string).collect();
    if let Some(at) = plan.again_at {
        lines.push(format!("look again at {}", at.as_secs()));
    }
    lines.join("\n").replace(&fingerprint, "now!") + "\n"
}

#[test]
fn every_world_leads_to_its_plan() {
    let folder = Path::new("testdata");
    let mut names: Vec<_> =
        std::fs::read_dir(folder).unwrap().flatten().map(|entry| entry.path()).filter(|p| p.extension().is_some_and(|e| e == "json")).collect();
    names.sort();
    assert!(names.len() > 15, "the worlds lie in {}", folder.display());
    let mut wrong = Vec::new();
    for path in names {
        let planned = run(&std::fs::read_to_string(&path).unwrap());
        let golden = path.with_extension("plan");
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(&golden, &planned).unwrap();
        }
        let expected = std::fs::read_to_string(&golden).unwrap_or_default();
        if planned != expected {
            wrong.push(format!("{}:\n{planned}instead of\n{expected}", golden.display()));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
