//! What a restore notes on a claim, in the write that changes it. A repeat and the wait for the data read it, so neither needs the past.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_meta::object::Object;

use crate::core::persistentvolume::copies::CopyId;
use crate::framework::restore::keep_annotations;

/// Claim annotation with its [`Mark`], in JSON.
pub const MARK_ANNOTATION: &str = "storage.wheelhouse.dev/restore";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Mark {
    /// The copy that a restore has given it. That stays when the claim moves to another machine.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copy: Option<CopyId>,
    /// Why the copy that it waits for cannot be read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broken_copy: Option<String>,
    /// The volume that it should have got back. It has kept another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost_volume: Option<String>,
    /// The uids of the pods that had its previous volume.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub old_pods: Vec<String>,
}

impl Mark {
    pub fn of(claim: &Value) -> Self {
        claim.annotation(MARK_ANNOTATION).and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }

    /// Changes the claim's mark. An empty one leaves no annotation.
    pub fn edit(claim: &mut Value, edit: impl FnOnce(&mut Self)) {
        let mut mark = Self::of(claim);
        edit(&mut mark);
        if mark == Self::default() {
            keep_annotations(claim, &Value::Null, &[MARK_ANNOTATION]);
        } else {
            claim["metadata"]["annotations"][MARK_ANNOTATION] = json!(mark).to_string().into();
        }
    }

    pub fn names(&self, pod: &Value) -> bool {
        self.old_pods.iter().any(|uid| uid == pod.uid())
    }
}
