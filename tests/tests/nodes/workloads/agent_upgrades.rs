//! `wheelhouse cluster upgrade --agents` with good builds, bad builds and kills.

use std::fs;
use std::path::PathBuf;

use serde_json::json;
use wheelhouse_tests::agents::AgentSite;
use wheelhouse_tests::workload::TIMEOUT;
use wheelhouse_tests::{Vm, until};

fn program(node: &Vm) -> PathBuf {
    fs::read_link(format!("/proc/{}/exe", node.agent().id())).unwrap_or_default()
}

fn downloaded(node: &Vm, sha256: &str) -> PathBuf {
    node.at(&format!("state/agent-builds/{sha256}/wheelhouse-node"))
}

fn a_bad_build_reaches_one_node(site: &mut AgentSite, behaviour: &str, reason: &str) {
    let before = program(&site.nodes[0]);
    let bad = site.offer(format!("#!/bin/sh\n[ $1 = --version ] || {behaviour}\n").as_bytes());
    let ran = site.upgrade("1s", |_| ());
    assert!(ran.code == 1 && ran.err.contains(&format!("node a: the new agent {reason}")), "{}", ran.err);
    assert_eq!(program(&site.nodes[0]), before);
    assert!(!downloaded(&site.nodes[1], &bad).exists());
}

#[test]
fn a_build_that_exits_is_undone_and_a_good_one_reaches_all_nodes_unnoticed() {
    let Some(mut site) = AgentSite::start() else { return };
    site.cluster.create(&json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "old"}}));
    let seen = site.under_traffic(|site| {
        a_bad_build_reaches_one_node(site, "exit 1", "exited");
        let good = site.offer_agent("good");
        let ran = site.upgrade("1s", |_| ());
        assert!(ran.err.contains("node old: reports no build"), "{}", ran.err);
        assert_eq!(ran.ok().trim(), "2 of 3 nodes run the service's agent.");
        for node in &site.nodes {
            assert_eq!(program(node), downloaded(node, &good));
            assert_eq!(node.at("state/cni/bin/wheelhouse-cni").canonicalize().unwrap(), program(node));
        }
    });
    assert!(seen.sent > 0 && seen.failures.is_empty() && seen.restarted_containers == 0, "{seen:?}");
}

#[test]
#[ignore = "slow; make soak runs it"]
fn a_build_that_starts_no_pod_is_withdrawn_from_the_first_node() {
    const VARIABLE: &[u8] = b"CNI_COMMAND";
    let Some(mut site) = AgentSite::start() else { return };
    let before = program(&site.nodes[0]);
    // The same agent, whose CNI plugin no longer finds its command.
    let mut build = fs::read(&before).unwrap();
    let places: Vec<usize> = build.windows(VARIABLE.len()).enumerate().filter(|(_, bytes)| *bytes == VARIABLE).map(|(at, _)| at).collect();
    places.into_iter().for_each(|at| build[at] = b'X');
    let bad = site.offer(&build);
    let ran = site.upgrade("1s", |_| ());
    assert!(ran.code == 1 && ran.err.contains("node a: the new agent was withdrawn, because it failed to start a pod's sandbox"), "{}", ran.err);
    assert_eq!(program(&site.nodes[0]), before);
    assert!(!downloaded(&site.nodes[1], &bad).exists());
    site.cluster.run("delete pods --all");
    site.cluster.run("rollout status daemonset/web --timeout=60s");
}

#[test]
#[ignore = "slow; make soak runs it"]
fn a_build_that_hangs_is_undone_and_an_upgrade_outlives_its_leader() {
    let Some(mut site) = AgentSite::start() else { return };
    let good = site.offer_agent("good");
    let lease = site.cluster.run("get lease -n kube-system kube-scheduler -o jsonpath={.spec.holderIdentity}");
    let mut leader = lease.split('_').next();
    let ran = site.upgrade("1s", |site| {
        if let Some(host) = leader.take_if(|_| downloaded(&site.nodes[0], &good).exists()) {
            site.cluster.service.kill_host(host);
        }
    });
    assert_eq!((ran.ok().trim(), leader), ("2 of 2 nodes run the service's agent.", None));

    let seen = site.under_traffic(|site| a_bad_build_reaches_one_node(site, "exec sleep 600", "did not pass its trial"));
    assert!(seen.failures.is_empty() && seen.restarted_containers == 0, "{seen:?}");
    site.nodes[0].leave(&["--force"]).ok();
    site.nodes[0].until_clean();
}

#[test]
#[ignore = "slow; make soak runs it"]
fn after_a_kill_at_each_step_the_node_runs_one_of_the_two_builds() {
    let Some(mut site) = AgentSite::start() else { return };
    site.nodes[1].leave(&["--force"]).ok();
    site.cluster.run("delete node b --ignore-not-found");
    let containers = |site: &AgentSite| std::collections::BTreeSet::from_iter(site.nodes[0].running());
    let before = containers(&site);
    for step in ["download", "stand-in", "record", "exec", "trial", "kept"] {
        let old = program(&site.nodes[0]);
        let sha256 = site.offer_agent(step);
        let new = downloaded(&site.nodes[0], &sha256);
        let mut is_killed = false;
        let ran = site.upgrade("3s", |site| {
            let node = &mut site.nodes[0];
            let record = fs::read_to_string(node.at("state/agent-builds/state.json")).unwrap_or_default();
            let is_reached = match step {
                "download" => new.exists(),
                "stand-in" => node.at("run/stand-in.request").exists() || record.contains(&sha256),
                "record" => record.contains(&sha256),
                "exec" => program(node) == new,
                "trial" => program(node) == new && !node.at("run/stand-in.request").exists(),
                _ => record.contains(&format!(r#""kept":"{sha256}""#)),
            };
            if is_reached && !std::mem::replace(&mut is_killed, true) {
                node.kill_agent();
                node.start();
            }
        });
        eprintln!("killed at {step}: {}{}", ran.out, ran.err);
        assert!(is_killed && (ran.code == 0 || ran.err.contains("exited during its trial")), "{step}");
        let node = &site.nodes[0];
        let expected = if ran.code == 0 { new } else { old };
        until("the reported build runs", TIMEOUT, || (program(node) == expected).then_some(()));
        assert_eq!(node.at("state/cni/bin/wheelhouse-cni").canonicalize().unwrap(), expected);
        assert_eq!(site.status()["nodes"][0]["sha256"] == sha256, ran.code == 0);
    }
    assert_eq!(containers(&site), before);
}
