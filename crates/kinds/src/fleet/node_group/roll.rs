//! A roll replaces the machines that a group had when the user asked for it.
//!
//! It is not part of the fingerprint, so a build that does not know it replaces nothing.

use super::NodeGroup;
use crate::fleet::annotations::ROLL;

/// The value of [`ROLL`] that starts a roll now.
pub fn request(group: &NodeGroup) -> String {
    let status = group.status.as_ref();
    let token = status.and_then(|status| status.template.as_ref()).map_or("", |template| template.token.as_str());
    format!("{}/{token}", status.map_or(0, |status| status.last_ordinal))
}

fn parts(group: &NodeGroup) -> Option<(&str, &str)> {
    ROLL.text(&group.metadata)?.split_once('/')
}

/// Whether the machine with this ordinal must be replaced.
pub fn replaces(group: &NodeGroup, ordinal: i64) -> bool {
    parts(group).is_some_and(|(last, _)| last.parse::<i64>().is_ok_and(|last| ordinal <= last))
}

/// Whether the template with this token predates the roll, and so may have an earlier default image.
pub fn retires_template(group: &NodeGroup, token: &str) -> bool {
    parts(group).is_some_and(|(_, retired)| retired == token)
}

/// Whether any machine is left to replace.
pub fn is_under_way(group: &NodeGroup) -> bool {
    group.status.iter().flat_map(|status| &status.instances).any(|instance| replaces(group, instance.ordinal))
}
