//! Deletes a cluster when its time to live ends. Pure.

use serde_json::json;
use wheelhouse_base::{Timestamp, rfc3339};
use wheelhouse_kinds::fleet::annotations::REFRESH_VOLUMES;
use wheelhouse_kinds::fleet::cluster::settings::table::EXPIRES_AT;
use wheelhouse_kinds::view::{Key, View};
use wheelhouse_tenant_types::consent::{self, Request};

use super::{Act, Step, Write, groups_of, subject};
use crate::overdue;

/// An expiry that this leader has seen as due.
#[derive(Clone, Copy, Debug)]
pub(super) struct Due {
    expires: Timestamp,
    delete_at: Timestamp,
}

/// `due` is this function's memory of the cluster.
pub(super) fn decide(view: &View, key: &Key, now: Timestamp, due: &mut Option<Due>) -> Step {
    let known = due.take();
    // Releases before 0.5.0 stored both.
    let Some(cluster) = subject(view, key).filter(|cluster| !cluster.spec.deletion_protection) else { return Step::default() };
    let Some(expires) = cluster.expires_at() else { return Step::default() };
    if now < expires {
        return Step::wait(expires);
    }
    let earliest = overdue::earliest_deletion(expires, now);
    let delete_at = known.filter(|known| known.expires == expires).map_or(earliest, |known| known.delete_at.min(earliest));
    *due = Some(Due { expires, delete_at });
    if now < delete_at {
        return Step::wait(delete_at);
    }
    if cluster.is_restoring() {
        return Step::default();
    }
    let groups = groups_of(view, &cluster).into_iter().map(|group| {
        let mut group = (*group).clone();
        consent::record(&mut group, Request::Expiry);
        // A volume of the last seconds needs its last copy too.
        let annotations = json!({consent::RECORD.key: group.annotation(consent::RECORD.key), REFRESH_VOLUMES.key: "true"});
        let patch = json!({"metadata": {"uid": group.uid(), "annotations": annotations}});
        (group.name().to_owned(), patch)
    });
    let act = Act { setting: EXPIRES_AT.setting, message: format!("the time to live ended at {}", rfc3339(expires)) };
    Step { act: Some(act), groups: groups.collect(), write: Some(Write::Delete), ..Step::default() }
}
