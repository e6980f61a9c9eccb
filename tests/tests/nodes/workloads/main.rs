//! What production workloads need from nodes: volumes, private images, load balancers and isolation from each other. Needs root.
#![cfg(test)]

mod agent_upgrades;
mod certificate_volumes;
mod crashes;
mod disk_full;
mod load_balancer;
mod loaded_images;
mod monitoring;
mod pods;
mod private_images;
mod registry;
mod registry_faults;
mod resize;
mod runtime_handlers;
mod settings;
mod shutdown;
mod storage;
mod supervision;
mod unattended;
mod versions;
mod volume_copies;
mod volume_undo;
mod watches;

use std::fs;
use std::os::unix::fs::PermissionsExt;

use wheelhouse_tests::Vm;
use wheelhouse_tests::workload::{Cluster, TIMEOUT, condition, container, mount, pod};

/// Puts a shell script in front of the program `name` on this machine.
fn install_script(node: &Vm, name: &str, script: &str) {
    let path = node.at("bin").join(name);
    fs::create_dir_all(node.at("bin")).unwrap();
    fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}
