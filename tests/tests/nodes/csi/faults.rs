//! The driver, the agent or the machine fails while volumes are mounted or unmounted.

use std::path::Path;

use serde_json::Value;
use tonic::Code;
use wheelhouse_tests::until;
use wheelhouse_tests::workload::TIMEOUT;

use crate::csi::driver::{Fault, Step, TOPOLOGY_KEY};
use crate::csi::site::{DRIVER, Site, writer};

const SET_UP: [Step; 2] = [Step::Stage, Step::Publish];
const TEAR_DOWN: [Step; 2] = [Step::Unpublish, Step::Unstage];

/// Each time the driver has done the work, and the kubelet gets no response.
pub fn the_driver_dies_in_each_step(site: &Site) {
    [SET_UP, TEAR_DOWN].concat().into_iter().for_each(|step| site.driver.inject(step, Fault::Die));
    let volume = site.create_writer("unlucky");
    let revive = |step| {
        site.driver.wait_call(step, |call| call.volume == volume && call.ok);
        site.driver.start(&site.a);
    };
    SET_UP.into_iter().for_each(revive);
    site.wait_starts(&volume, 1);
    site.cluster.run("delete pod unlucky --wait=false");
    TEAR_DOWN.into_iter().for_each(revive);
    site.wait_gone("unlucky");
    site.driver.wait_call(Step::Detach, |call| call.volume == volume && call.ok);
    site.wait_starts(&volume, 1);
}

pub fn the_agent_is_killed_in_each_step(site: &mut Site) {
    [SET_UP, TEAR_DOWN].concat().into_iter().for_each(|step| site.driver.inject(step, Fault::Hang));
    let volume = site.create_writer("interrupted");
    let interrupt = |site: &mut Site, step| {
        site.driver.wait_call(step, |call| call.volume == volume);
        site.a.kill_agent();
        site.driver.heal(step);
        site.a.start();
    };
    SET_UP.into_iter().for_each(|step| interrupt(site, step));
    site.wait_starts(&volume, 1);
    site.cluster.run("delete pod interrupted --wait=false");
    TEAR_DOWN.into_iter().for_each(|step| interrupt(site, step));
    site.driver.wait_call(Step::Detach, |call| call.volume == volume && call.ok);
    site.wait_starts(&volume, 1);
}

/// The pod's object disappears while both the agent and the driver are down.
pub fn an_orphan_waits_for_its_driver(site: &mut Site) {
    let volume = site.create_writer("orphan");
    site.wait_starts(&volume, 1);
    let target = site.driver.wait_call(Step::Publish, |call| call.volume == volume).field("target_path").to_owned();
    site.a.kill_agent();
    site.driver.stop(&site.a);
    site.cluster.run("delete pod orphan --force");
    site.a.start();
    site.wait_event("orphan", "not found in the list of registered CSI drivers");
    assert!(Path::new(&target).join("starts").exists(), "only the driver unmounts");
    assert!(site.cluster.kubectl.object(&["node/a"])["status"]["volumesInUse"].to_string().contains(&volume));
    site.driver.start(&site.a);
    site.driver.wait_call(Step::Detach, |call| call.volume == volume && call.ok);
    let folder = Path::new(&target).ancestors().nth(4).unwrap();
    until("the pod's directory is removed", TIMEOUT, || (!folder.exists()).then_some(()));
    site.wait_starts(&volume, 1);
}

/// The pod never gets a sandbox, so only its records tell the next agent about it.
pub fn a_half_published_orphan_is_undone(site: &mut Site) {
    site.driver.inject(Step::Publish, Fault::Hang);
    let volume = site.create_writer("unborn");
    site.driver.wait_call(Step::Publish, |call| call.volume == volume);
    site.a.kill_agent();
    site.cluster.run("delete pod unborn --force");
    site.driver.heal(Step::Publish);
    site.a.start();
    site.driver.wait_call(Step::Detach, |call| call.volume == volume && call.ok);
    assert!(site.driver.steps(&volume).ends_with(&[Step::Unpublish, Step::Unstage, Step::Detach].map(|step| (step, "a".to_owned()))));
}

pub fn a_pod_that_waits_for_its_attachment_can_be_deleted(site: &Site) {
    site.driver.inject(Step::Attach, Fault::Fail(Code::Internal));
    let volume = site.create_writer("waiting");
    let is_in_use = |node: &Value| node["status"]["volumesInUse"].to_string().contains(&volume);
    site.cluster.wait("node/a", "wants the volume", is_in_use);
    site.cluster.run("delete pod waiting");
    site.cluster.wait("node/a", "gives the volume up", |node| !is_in_use(node));
    site.wait_event("waiting", "the pod is being deleted");
    assert!(site.driver.calls().iter().all(|call| call.volume != volume || call.step != Step::Stage));
    site.driver.heal(Step::Attach);
}

pub fn a_driver_in_another_zone_is_refused(site: &Site) {
    site.driver.stop(&site.b);
    site.cluster.run(&format!("label --overwrite node b {TOPOLOGY_KEY}=elsewhere"));
    site.driver.start(&site.b);
    assert!(site.driver.wait_registered(&site.b).unwrap_err().contains("topology collision"));
    site.cluster.wait("csinode/b", "lists no driver", |node| node["spec"]["drivers"][0].is_null());
}

/// One pod comes back, and another is deleted while the machine is down.
pub fn the_machine_reboots(site: &mut Site) {
    let [kept, deleted] = ["kept", "deleted"].map(|name| site.create_writer(name));
    [&kept, &deleted].into_iter().for_each(|volume| site.wait_starts(volume, 1));
    site.a.kill_agent();
    site.driver.stop(&site.a);
    site.cluster.run("delete pod deleted --force");
    site.a.reboot(&site.cluster.lan);
    site.driver.forget(&site.a);
    site.wait_event("kept", "not found in the list of registered CSI drivers");
    site.driver.start(&site.a);
    site.wait_starts(&kept, 2);
    site.driver.wait_call(Step::Detach, |call| call.volume == deleted && call.ok);
    site.wait_starts(&deleted, 1);
}

pub fn a_refused_volume_does_not_keep_its_pod(site: &Site) {
    site.create_claim("refused");
    for (name, step, undo) in [("unstaged", Step::Stage, Step::Unstage), ("unpublished", Step::Publish, Step::Unpublish)] {
        [step, undo].into_iter().for_each(|step| site.driver.inject(step, Fault::Fail(Code::InvalidArgument)));
        site.cluster.create(&writer(name, "refused"));
        site.wait_event(name, &format!("rpc error: code = InvalidArgument desc = injected failure of {step:?}"));
        site.cluster.run(&format!("delete pod {name} --wait=false"));
        site.wait_gone(name);
        [step, undo].into_iter().for_each(|step| site.driver.heal(step));
    }
}

pub fn a_volume_that_cannot_be_unstaged_outlives_its_pod(site: &mut Site) {
    site.driver.inject(Step::Unstage, Fault::Fail(Code::Internal));
    let volume = site.create_writer("stuck");
    site.wait_starts(&volume, 1);
    site.cluster.run("delete pod stuck --wait=false");
    site.wait_gone("stuck");
    assert!(site.cluster.kubectl.object(&["node/a"])["status"]["volumesInUse"].to_string().contains(&volume));
    site.a.kill_agent();
    site.driver.heal(Step::Unstage);
    site.a.start();
    for step in [Step::Unstage, Step::Detach] {
        site.driver.wait_call(step, |call| call.volume == volume && call.ok);
    }
}

pub fn a_recreated_node_gets_its_drivers_back(site: &Site) {
    site.cluster.run("delete csinode/b node/b");
    // The agent would register again only at its next status update.
    site.cluster.create(&serde_json::json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "b"}}));
    site.cluster.wait("csinode/b", "lists the driver", |node: &Value| node["spec"]["drivers"][0]["name"] == DRIVER);
}
