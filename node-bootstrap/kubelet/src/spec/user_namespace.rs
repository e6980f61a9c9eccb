//! User namespaces (KEP-127): each pod with `hostUsers: false` gets its own range of the node's user and group ids.

use std::collections::BTreeSet;
use std::ops::Range;

use k8s_openapi::api::core::v1::Pod;

use crate::cri::api::{ContainerConfig, IdMapping, NamespaceMode, NamespaceOption, PodSandboxConfig, UserNamespace};

/// Enough for every id that images use, up to `nobody`.
pub const IDS_PER_POD: u32 = 65_536;
/// The user whose subordinate ids are set aside for pods, as for the kubelet.
const OWNER: &str = "kubelet";

/// The node's ids that a pod's ids 0 to 65535 map to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IdRange {
    pub first: u32,
}

pub fn is_wanted(pod: &Pod) -> bool {
    pod.spec.as_ref().is_some_and(|spec| spec.host_users == Some(false))
}

impl IdRange {
    /// The lowest range that is not `taken`. `subordinate` holds the lines of `/etc/subuid` and `/etc/subgid`.
    ///
    /// Ranges come from the entries of the user `kubelet` if it has any, and never overlap another user's or the node's own ids.
    pub fn first_free(taken: &BTreeSet<Self>, subordinate: &str) -> Option<Self> {
        let (own, foreign): (Vec<_>, Vec<_>) = subordinate.lines().filter_map(parse_entry).partition(|(user, _)| *user == OWNER);
        // The last range is left out: it would contain the invalid id 2³² - 1.
        let mut ranges = (1..u32::MAX / IDS_PER_POD).map(|index| Self { first: index * IDS_PER_POD });
        ranges.find(|range| {
            let (start, end) = (u64::from(range.first), u64::from(range.first) + u64::from(IDS_PER_POD));
            let is_own = own.is_empty() || own.iter().any(|(_, ids)| ids.start <= start && end <= ids.end);
            is_own && !taken.contains(range) && foreign.iter().all(|(_, ids)| ids.end <= start || end <= ids.start)
        })
    }

    pub fn apply_to_sandbox(self, config: &mut PodSandboxConfig) {
        let context = config.linux.get_or_insert_default().security_context.get_or_insert_default();
        self.apply(context.namespace_options.get_or_insert_default());
    }

    /// Mounts get the same mapping, so that files in volumes have the same owners as without a user namespace.
    pub fn apply_to_container(self, config: &mut ContainerConfig) {
        let context = config.linux.get_or_insert_default().security_context.get_or_insert_default();
        self.apply(context.namespace_options.get_or_insert_default());
        for mount in &mut config.mounts {
            mount.uid_mappings = self.mappings();
            mount.gid_mappings = self.mappings();
        }
    }

    fn apply(self, namespaces: &mut NamespaceOption) {
        namespaces.userns_options = Some(UserNamespace { mode: NamespaceMode::Pod as i32, uids: self.mappings(), gids: self.mappings() });
    }

    fn mappings(self) -> Vec<IdMapping> {
        vec![IdMapping { host_id: self.first, container_id: 0, length: IDS_PER_POD }]
    }
}

/// `user:first:count`
fn parse_entry(line: &str) -> Option<(&str, Range<u64>)> {
    let mut fields = line.trim().split(':');
    let user = fields.next().filter(|user| !user.starts_with('#'))?;
    let first: u64 = fields.next()?.parse().ok()?;
    Some((user, first..first.saturating_add(fields.next()?.parse().ok()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first_free(taken: &[u32], subordinate: &str) -> Option<u32> {
        let taken = taken.iter().map(|index| IdRange { first: index * IDS_PER_POD }).collect();
        IdRange::first_free(&taken, subordinate).map(|range| range.first / IDS_PER_POD)
    }

    #[test]
    fn ranges_avoid_the_node_other_pods_and_other_users() {
        assert_eq!(first_free(&[], ""), Some(1));
        assert_eq!(first_free(&[1, 3], "# kubelet:0:1\nnonsense\n"), Some(2));
        assert_eq!(first_free(&[], "alice:100000:65536\r\n"), Some(3));
    }

    #[test]
    fn ranges_stay_within_the_entry_of_the_kubelet_user() {
        let two_pods = "kubelet:655360:131072\n";
        assert_eq!(first_free(&[], two_pods), Some(10));
        assert_eq!(first_free(&[10, 11], two_pods), None);
        assert_eq!(first_free(&[], "kubelet:0:65536\n"), None);
    }
}
