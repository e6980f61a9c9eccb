//! What production workloads need from nodes: volumes, private images, load balancers and isolation from each other. Needs root.
#![cfg(test)]

mod load_balancer;
mod pods;
mod private_images;
mod registry;
mod storage;

use wheelhouse_tests::workload::{Cluster, TIMEOUT, condition, container, mount, pod};
