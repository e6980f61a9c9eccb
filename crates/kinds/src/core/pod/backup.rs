//! Pods in a backup: they stand for running processes, so a restore in place leaves them alone.

use serde_json::Value;

use crate::framework::backup::{Backup, Meaning, Rank, observed_if_controlled, remove};

pub(super) const RULES: Backup = Backup::new(Meaning::External, Rank::Workload).except(observed_if_controlled).portable_by(as_submitted);

/// Removes what a pod has gained since it was submitted, and what a creation refuses.
pub fn as_submitted(pod: &mut Value) {
    remove(pod, "/spec", &["ephemeralContainers"]);
    if let Some(spec) = pod.get_mut("spec") {
        unmerge_label_keys(spec);
    }
}

/// Removes the selector requirements that a pod's creation derived from `matchLabelKeys` and `mismatchLabelKeys`. Creation adds them again,
/// and refuses duplicates.
fn unmerge_label_keys(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(unmerge_label_keys),
        Value::Object(fields) => {
            let lists = ["matchLabelKeys", "mismatchLabelKeys"].into_iter().filter_map(|name| fields.get(name)?.as_array());
            let keys: Vec<Value> = lists.flatten().cloned().collect();
            let requirements = fields.get_mut("labelSelector").and_then(|selector| selector.get_mut("matchExpressions")?.as_array_mut());
            if let Some(requirements) = requirements {
                for key in keys {
                    if let Some(last) = requirements.iter().rposition(|requirement| requirement["key"] == key) {
                        requirements.remove(last);
                    }
                }
            }
            fields.values_mut().for_each(unmerge_label_keys);
        }
        _ => {}
    }
}
