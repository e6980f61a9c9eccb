//! Plans one pass of the leader: the copies that are due, the nodes to wake, and the volumes that lack a copy. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::{Map, Value};
use wheelhouse_base::{Timestamp, fnv};
use wheelhouse_kinds::core::persistentvolume::copies::protocol::ORDER_PREFIX;
use wheelhouse_kinds::core::persistentvolume::copies::{FIRST_COPY_SPREAD, Mode, Volume};
use wheelhouse_kinds::core::persistentvolume::disk::Disk;
use wheelhouse_kinds::core::persistentvolume::node_disk;
use wheelhouse_kinds::time::{api_time, timestamp};
use wheelhouse_maintenance::volume_copies::{self as volumes, NODES_PREFIX, VOLUMES_PREFIX, waiting};
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyRange, Snapshot};

use super::departure::Departures;
use super::leader::Health;
use super::mentions;
use crate::NO_ARCHIVE;

/// A younger volume gets its first copy at once.
const NEW_FOR: Duration = Duration::from_secs(3600);
/// Claims that the condition names beside the one whose problem it gives.
const MAX_NAMED: usize = 20;

/// The writes of one pass, and what it has found.
#[derive(Default)]
pub(super) struct Pass {
    /// With their new orders.
    pub due: Vec<Volume>,
    /// By node, the annotations to set or remove.
    pub nodes: BTreeMap<String, Map<String, Value>>,
    /// Pods on lost nodes that hold up a restore.
    pub stranded: Vec<Value>,
    pub departures: Departures,
    /// One for each volume that has a problem, as `SUBJECT: CAUSE`.
    pub problems: Vec<String>,
    /// Whether any volume is to be copied.
    pub has_volumes: bool,
    pub without_copy: usize,
    pub oldest_copy: Option<Timestamp>,
    /// Something may become due or late without a change of a PersistentVolume.
    pub ticks: bool,
    pub has_orders: bool,
}

impl Pass {
    /// `interval` is `None` if only users order copies.
    pub fn plan(state: &Snapshot, interval: Option<Duration>, has_archive: bool, now: Timestamp) -> Self {
        let (range, all) = (KeyRange::prefix(format!("{VOLUMES_PREFIX}{}", node_disk::volume_name(""))), volumes::all(state));
        let departures = Departures::plan(state, &all, has_archive, now);
        let mut pass = Self { ticks: has_archive && interval.is_some() && state.records(&range).next().is_some(), departures, ..Self::default() };
        let proven: BTreeSet<String> = all.iter().filter(|volume| volume.copies.last.is_some()).map(|volume| volume.node.clone()).collect();
        let (mut wanted, mut obstacles) = (BTreeMap::<String, Map<String, Value>>::new(), BTreeMap::new());
        for volume in all {
            pass.has_orders |= volume.copies.ordered > 0;
            if volume.mode == Mode::Off || (interval.is_none() && !volume.copies.is_open()) {
                continue;
            }
            pass.has_volumes = true;
            let subject = format!("claim {}/{}", volume.namespace, volume.claim);
            if !has_archive {
                pass.problems.push(format!("{subject}: {NO_ARCHIVE}"));
                continue;
            }
            pass.ticks = true;
            let copied_at = volume.copies.last.as_ref().map(|copy| timestamp(&copy.time));
            pass.without_copy += usize::from(copied_at.is_none());
            pass.oldest_copy = pass.oldest_copy.into_iter().chain(copied_at).min();
            // A node is woken only for an order that is stored, so a new one reaches it in the next pass.
            wanted.entry(volume.node.clone()).or_default().insert(format!("{ORDER_PREFIX}{}", volume.name), volume.copies.ordered.to_string().into());
            let is_due = volume.leaving.is_none() && interval.is_some_and(|interval| volume.copies.is_due(interval, now));
            let find_obstacle = || obstacle(state, &volume.node, proven.contains(&volume.node));
            let obstacle = if is_due { obstacles.entry(volume.node.clone()).or_insert_with(find_obstacle).clone() } else { None };
            let is_ordered = is_due && obstacle.is_none();
            let problem = obstacle.or_else(|| volumes::problem(state, &volume, interval, now));
            pass.problems.extend(problem.map(|problem| format!("{subject}: {problem}")));
            pass.due.extend(is_ordered.then(|| order(volume, now)));
        }
        pass.wake_nodes(state, wanted);
        for claim in waiting::all(state) {
            // Neither the deletion of a pod nor the loss of a node changes a PersistentVolume.
            pass.ticks = true;
            pass.stranded.extend(claim.stranded_pods(state).cloned());
        }
        pass
    }

    /// `wanted` has the annotations with each node's orders.
    fn wake_nodes(&mut self, state: &Snapshot, mut wanted: BTreeMap<String, Map<String, Value>>) {
        for record in state.records(&KeyRange::prefix(NODES_PREFIX)) {
            let name = String::from_utf8_lossy(&record.key[NODES_PREFIX.len()..]).into_owned();
            let mut changes = wanted.remove(&name).unwrap_or_default();
            if changes.is_empty() && !mentions(&record.value, ORDER_PREFIX) {
                continue;
            }
            for (key, present) in volumes::decode(record).annotations().into_iter().flatten().filter(|(key, _)| key.starts_with(ORDER_PREFIX)) {
                if changes.entry(key.clone()).or_insert(Value::Null) == present {
                    changes.remove(key);
                }
            }
            self.ticks |= !changes.is_empty();
            self.nodes.extend((!changes.is_empty()).then_some((name, changes)));
        }
    }

    pub fn health(&self) -> Health {
        match &self.problems[..] {
            [] if self.without_copy > 0 => Health::Starting(self.without_copy),
            [] => Health::Copied,
            [only] => Health::Behind(only.clone()),
            [first, others @ ..] => {
                let named: Vec<&str> = others.iter().take(MAX_NAMED).filter_map(|problem| problem.split(": ").next()).collect();
                let rest = if others.len() > MAX_NAMED { ", …" } else { "" };
                Health::Behind(format!("{first} (and {} more: {}{rest})", others.len(), named.join(", ")))
            }
        }
    }
}

/// Orders the next copy. A volume that has long existed without one only gets the time of its first.
fn order(mut volume: Volume, now: Timestamp) -> Volume {
    let copies = &mut volume.copies;
    if copies.ordered == 0 && copies.first_at.is_none() && now.since(volume.created) > NEW_FOR {
        copies.first_at = Some(api_time(now.plus(Duration::from_secs(fnv::hash64(volume.name.bytes()) % FIRST_COPY_SPREAD.as_secs()))));
    } else {
        copies.order(now);
    }
    volume
}

/// Why a node gets no scheduled orders. An agent of 0.5.0 fills the disk with mirrors, so it gets them only if it `has_copied` before.
fn obstacle(state: &Snapshot, node: &str, has_copied: bool) -> Option<String> {
    match Disk::of(&volumes::object(state, NODES_PREFIX, node)?) {
        Some(disk) => disk.unable.map(|cause| format!("node {node} cannot copy it: {cause}")),
        None => (!has_copied).then(|| format!("node {node} has an agent of 0.5.0 or older; its copies start once that is upgraded")),
    }
}
