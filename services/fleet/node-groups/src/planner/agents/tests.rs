//! A group in a cluster of v1.37 whose machines began with an agent of v1.36, run until it rests.

use std::collections::BTreeSet;

use serde_json::json;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::{FINALIZER, NodeGroupKind, NodeGroupStatus};
use wheelhouse_kinds::kind::TypedKind;

use super::*;
use crate::action::Action;
use crate::planner::plan;
use crate::world::{ClusterSeen, Instance, Memory, NodeSeen, Phase, World};

struct Site {
    group: NodeGroup,
    instances: Vec<Instance>,
    nodes: Vec<NodeSeen>,
    volume_hosts: BTreeSet<String>,
    /// The newest minor of the agent that new machines download.
    served: u32,
    terminated: Vec<String>,
    most_draining: usize,
    now: i64,
}

impl Site {
    fn new(size: i64, served: u32) -> Self {
        let spec = json!({"clusterRef": "demo", "instanceTypes": ["m7g.large"], "desired": size, "max": size, "maxUnavailable": 2});
        let mut group: NodeGroup = serde_json::from_value(json!({"metadata": {"name": "demo.a", "finalizers": [FINALIZER]}, "spec": spec})).unwrap();
        NodeGroupKind::default(&mut group);
        let template = json!({"id": "1", "fingerprint": group.spec.fingerprint(), "token": "abcdef", "expires": "2100-01-01T00:00:00Z"});
        group.status = serde_json::from_value(json!({"template": template})).unwrap();
        let (instances, nodes, volume_hosts, terminated) = Default::default();
        let mut site = Self { group, instances, nodes, volume_hosts, served: 36, terminated, most_draining: 0, now: 1000 };
        (1..=size).for_each(|ordinal| site.launch(ordinal));
        site.join();
        Self { served, ..site }
    }

    fn launch(&mut self, ordinal: i64) {
        let (id, fingerprint) = (format!("i-{ordinal}"), self.group.spec.fingerprint());
        self.instances.push(Instance {
            node: id.clone(),
            id,
            ordinal,
            fingerprint,
            phase: Phase::Running,
            launched: self.now,
            ..Instance::default()
        });
    }

    fn join(&mut self) {
        for instance in &self.instances {
            if self.nodes.iter().all(|node| node.name != instance.node) {
                let agent = Some(Agent { newest: self.served, cluster: 37 });
                self.nodes.push(NodeSeen { name: instance.node.clone(), ready: true, agent, ..NodeSeen::default() });
            }
        }
    }

    /// Every reconcile is a new controller's, and machines take a few to join.
    fn run(&mut self) {
        for round in 1..=100 {
            self.now += 10;
            let volume_hosts = Some(self.volume_hosts.clone());
            let cluster = ClusterSeen::Seen {
                nodes: self.nodes.clone(),
                pods: Vec::new(),
                budgets: Vec::new(),
                volume_hosts,
                claims: Default::default(),
                volumes: Default::default(),
            };
            let (instances, now) = (Some(self.instances.as_slice()), Timestamp::from_secs(self.now));
            let planned = plan(
                &World { group: &self.group, cluster: &cluster, is_closing: false, instances, places: 1, has_console: false, now },
                &mut Memory::default(),
            );
            planned.actions.into_iter().for_each(|action| self.carry_out(action));
            self.most_draining = self.most_draining.max(self.nodes.iter().filter(|node| node.unschedulable).count());
            if round % 5 == 0 {
                self.join();
            }
        }
    }

    fn carry_out(&mut self, action: Action) {
        match action {
            Action::WriteStatus(status) => self.group.status = Some(*status),
            Action::Launch(launch) => self.launch(launch.ordinal),
            Action::Cordon { node, reason, since } => {
                let node = self.nodes.iter_mut().find(|known| known.name == node).unwrap();
                (node.unschedulable, node.drain) = (true, Some((since.as_secs(), reason)));
            }
            Action::Uncordon { node } => {
                let node = self.nodes.iter_mut().find(|known| known.name == node).unwrap();
                (node.unschedulable, node.drain) = (false, None);
            }
            Action::Terminate { instance, .. } => {
                let instance = instance.id().to_owned();
                self.instances.retain(|known| known.id != instance);
                self.nodes.retain(|known| known.name != instance);
                self.terminated.push(instance);
            }
            other => panic!("unexpected action: {other}"),
        }
    }

    fn status(&self) -> &NodeGroupStatus {
        self.group.status.as_ref().unwrap()
    }

    fn condition(&self) -> Option<(&str, &str)> {
        conditions::find(&self.status().conditions, AGENTS_OUTDATED).map(|found| (found.reason.as_str(), found.message.as_str()))
    }

    fn is_ready(&self) -> bool {
        conditions::is_true(&self.status().conditions, conditions::READY) && self.status().blocked_by.is_empty()
    }
}

#[test]
fn old_agents_are_replaced_within_max_unavailable_except_where_a_volume_is() {
    let mut site = Site::new(5, 37);
    site.volume_hosts.insert("i-1".into());
    site.run();
    assert_eq!(site.terminated, ["i-2", "i-3", "i-4", "i-5"]);
    assert_eq!((site.most_draining, site.is_ready()), (2, true));
    assert_eq!(site.condition(), Some(("NodeHoldsVolumes", "too old for v1.37: i-1 (kept for its PersistentVolumes)")));
    assert_eq!((site.status().updated, site.status().instances[0].reason.as_str()), (4, AGENT_TOO_OLD));
    site.volume_hosts.clear();
    site.run();
    assert_eq!((site.terminated.len(), site.condition(), site.is_ready()), (5, None, true));
}

#[test]
fn one_trial_shows_that_new_machines_are_old_and_a_newer_machine_resumes() {
    for size in [1, 4] {
        let mut site = Site::new(size, 36);
        site.run();
        assert_eq!(site.terminated, ["i-1"]);
        assert_eq!((site.condition().unwrap().0, site.is_ready()), (NEW_MACHINES_ARE_OLD, true));
        (site.served, site.group.spec.desired, site.group.spec.max) = (37, Some(size + 1), Some(size + 1));
        site.run();
        assert_eq!((site.condition(), site.status().updated), (None, size + 1));
    }
}

#[test]
fn a_changed_spec_a_late_volume_and_a_scale_down_all_spare_the_data() {
    let mut site = Site::new(3, 37);
    site.nodes.iter_mut().for_each(|node| node.agent = None);
    site.instances[..2].iter_mut().for_each(|instance| instance.fingerprint = "old".into());
    site.volume_hosts.extend(["i-1".to_owned(), "i-2".to_owned()]);
    // Its volume was provisioned while it was being cordoned.
    site.carry_out(Action::Cordon { node: "i-2".into(), reason: REPLACING.into(), since: Timestamp::from_secs(site.now) });
    site.run();
    assert_eq!((site.terminated.len(), site.most_draining), (0, 0), "its drain is cancelled");
    assert_eq!(site.status().blocked_by.iter().filter(|blocker| blocker.reason == "NodeHoldsVolumes").count(), 2);
    site.group.spec.desired = Some(2);
    site.run();
    assert_eq!(site.terminated, ["i-3"]);
}

#[test]
fn an_agent_that_has_yet_to_follow_is_not_old() {
    let agent = |version: &str, annotations: serde_json::Value| {
        let node = json!({"metadata": {"annotations": annotations}, "status": {"nodeInfo": {"kubeletVersion": version}}});
        Agent::of(&serde_json::from_value(node).unwrap(), 37).map(Agent::is_old)
    };
    assert_eq!(agent("v1.36.2-wheelhouse.0", json!({})), Some(true));
    assert_eq!(agent("v1.36.2-wheelhouse.0", json!({"wheelhouse.dev/newest-version": "v1.37"})), Some(false));
    assert_eq!(agent("v1.37.0-wheelhouse.0", json!({})), Some(false));
    assert_eq!([agent("v1.35.0", json!({})), agent("", json!({}))], [None, None]);
}

#[test]
fn window_replaces_old_machines_until_its_end_and_spares_volumes_and_cordoned_nodes() {
    use wheelhouse_tenant_types::maintenance_plan::{REPLACE_OLD, ReplaceOld};

    let replaced = |seconds: i64| {
        let mut site = Site::new(6, 37);
        site.nodes.iter_mut().for_each(|node| node.agent = None);
        site.volume_hosts.insert("i-1".into());
        site.nodes[1].unschedulable = true;
        REPLACE_OLD.set(&mut site.group.metadata, &ReplaceOld { launched_before: site.now + 1, until: site.now + seconds });
        site.run();
        assert!(site.is_ready() && site.most_draining <= 3, "{:?}", site.status());
        site.terminated
    };
    assert_eq!(replaced(900), ["i-3", "i-4", "i-5", "i-6"]);
    assert_eq!(replaced(11), ["i-3", "i-4"], "the drains that began in the window finish");
    assert_eq!(replaced(10), [""; 0]);
}
