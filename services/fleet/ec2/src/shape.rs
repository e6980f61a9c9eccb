//! Estimates what a new instance of a group offers to pods, so that the autoscaler can grow a group that has no nodes.

use std::collections::{BTreeMap, BTreeSet};

use aws_sdk_ec2::Client;
use aws_sdk_ec2::types::{ArchitectureType, InstanceTypeInfo};
use wheelhouse_kinds::fleet::node_group::NodeGroupSpec;
use wheelhouse_node_groups::provider::{Owner, ProviderError, Shape};
use wheelhouse_node_groups::well_known::{ARCH_LABEL, INSTANCE_TYPE_LABEL, REGION_LABEL, ZONE_LABEL};

use crate::config::Settings;
use crate::error::explain;
use crate::{places, tags};

/// The share of the nominal memory and disk that is assumed to be usable. It is low on purpose: a pod that is promised too much never runs.
const USABLE_PERCENT: i64 = 92;
/// The EBS CSI driver adds this label to nodes, and volumes of its older versions select it.
const EBS_ZONE_LABEL: &str = "topology.ebs.csi.aws.com/zone";
const NVIDIA_GPU: &str = "nvidia.com/gpu";

pub fn region(ec2: &Client) -> String {
    ec2.config().region().map(ToString::to_string).unwrap_or_default()
}

/// A launch may fall back to any of the group's instance types, so each resource is the minimum over them.
pub async fn describe(ec2: &Client, settings: &Settings, owner: &Owner, spec: &NodeGroupSpec) -> Result<Shape, ProviderError> {
    places::check_subnets(ec2, settings, owner, spec).await?;
    let names = spec.instance_types.iter().map(|name| name.as_str().into()).collect();
    let answer = ec2.describe_instance_types().set_instance_types(Some(names)).send().await;
    let answer = answer.map_err(|error| explain("DescribeInstanceTypes", &error))?;
    let types = answer.instance_types();
    let least = |amount: fn(&InstanceTypeInfo) -> Option<i64>| types.iter().map(|kind| amount(kind).unwrap_or(0)).min().unwrap_or(0);
    let gpus = least(nvidia_gpus);

    let is_arm = |kind: &InstanceTypeInfo| kind.processor_info().is_some_and(|cpu| cpu.supported_architectures().contains(&ArchitectureType::Arm64));
    let architecture = if types.iter().any(is_arm) { "arm64" } else { "amd64" };
    let preferred = spec.instance_types.first().cloned().unwrap_or_default();
    let placement = |zone: String| {
        let labels = [
            (ARCH_LABEL, architecture.to_owned()),
            (INSTANCE_TYPE_LABEL, preferred.clone()),
            (REGION_LABEL, region(ec2)),
            (ZONE_LABEL, zone.clone()),
            (EBS_ZONE_LABEL, zone),
        ];
        labels.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
    };
    let placements: Vec<_> = zones(ec2, settings, spec).await?.into_iter().map(placement).collect();
    if types.is_empty() || placements.is_empty() {
        return Err(ProviderError::NotAllowed("the group's instance types or subnets were not found".into()));
    }
    Ok(Shape {
        cpus: least(|kind| kind.v_cpu_info()?.default_v_cpus().map(i64::from)),
        memory: (least(|kind| kind.memory_info()?.size_in_mib()) << 20) * USABLE_PERCENT / 100,
        disk: (spec.disk_gib << 30) * USABLE_PERCENT / 100,
        devices: BTreeMap::from_iter((gpus > 0).then(|| (NVIDIA_GPU.to_owned(), gpus))),
        placements,
    })
}

fn nvidia_gpus(kind: &InstanceTypeInfo) -> Option<i64> {
    let nvidia = kind.gpu_info()?.gpus().iter().filter(|gpu| gpu.manufacturer() == Some("NVIDIA"));
    Some(nvidia.filter_map(|gpu| gpu.count()).map(i64::from).sum())
}

/// The zones of the group's subnets. Without subnets, EC2 picks one of the default VPC's.
async fn zones(ec2: &Client, settings: &Settings, spec: &NodeGroupSpec) -> Result<BTreeSet<String>, ProviderError> {
    let request = match places::subnets(settings, spec) {
        [] => ec2.describe_subnets().filters(tags::filter("default-for-az", "true")),
        ids => ec2.describe_subnets().set_subnet_ids(Some(ids.to_vec())),
    };
    let answer = request.send().await.map_err(|error| explain("DescribeSubnets", &error))?;
    Ok(answer.subnets().iter().filter_map(|subnet| subnet.availability_zone()).map(str::to_owned).collect())
}
