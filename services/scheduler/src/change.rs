//! Changes of the cluster that may let a waiting pod be scheduled.

use std::sync::Arc;

use wheelhouse_kinds::view::Key;

use crate::node::NodeFacts;
use crate::plugins::{Plugin, PluginSet};
use crate::pod::PodInfo;

#[derive(Clone, Debug)]
pub enum Change {
    Node {
        old: Option<Arc<NodeFacts>>,
        new: Option<Arc<NodeFacts>>,
    },
    /// A pod that has a node, or had one.
    Pod {
        old: Option<Arc<PodInfo>>,
        new: Option<Arc<PodInfo>>,
    },
    NamespaceLabels,
    /// A claim, a volume, a class of storage, or what is attached where.
    Storage,
    /// A ResourceSlice or a DeviceTaintRule changed, or devices became free.
    Devices,
    DeviceClass,
    ResourceClaim(Key),
}

impl Change {
    /// The plugins that may care, without looking at any pod.
    pub fn concerns(&self) -> PluginSet {
        use Plugin::{
            InterPodAffinity, NodePorts, NodeResourcesFit, NodeVolumeLimits, PodTopologySpread, VolumeBinding, VolumeRestrictions, VolumeZone,
        };
        match self {
            Change::Node { new: Some(_), .. } => Plugin::ALL.into_iter().collect(),
            Change::Node { new: None, .. } => [PodTopologySpread].into_iter().collect(),
            Change::Pod { new: Some(_), old: None } => [PodTopologySpread, InterPodAffinity].into_iter().collect(),
            Change::Pod { .. } => {
                [NodePorts, NodeResourcesFit, VolumeRestrictions, NodeVolumeLimits, PodTopologySpread, InterPodAffinity].into_iter().collect()
            }
            Change::NamespaceLabels => [InterPodAffinity].into_iter().collect(),
            Change::Storage => [VolumeRestrictions, NodeVolumeLimits, VolumeBinding, VolumeZone].into_iter().collect(),
            Change::Devices | Change::ResourceClaim(_) => [Plugin::DynamicResources].into_iter().collect(),
            Change::DeviceClass => [Plugin::DynamicResources, NodeResourcesFit].into_iter().collect(),
        }
    }

    /// A node that came, or that changed so that `holds` is true of it now and was not before.
    pub fn node_becomes(&self, holds: impl Fn(&NodeFacts) -> bool) -> bool {
        match self {
            Change::Node { old, new: Some(new) } => holds(new) && !old.as_ref().is_some_and(|old| holds(old)),
            _ => false,
        }
    }
}
