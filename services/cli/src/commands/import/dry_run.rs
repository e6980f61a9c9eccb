//! `--dry-run`: runs the service's own checks and translation on this machine, and sends nothing.

use serde_json::{Value, json};
use wheelhouse_apiserver::bootstrap::dual_stack_range;
use wheelhouse_base::{Clock, SystemClock, cidr};
use wheelhouse_kinds::fleet::API_VERSION;
use wheelhouse_kinds::fleet::cluster::ClusterKind;
use wheelhouse_kinds::framework::service_network::ServiceNetwork;
use wheelhouse_kinds::{Kind, RequestContext, Typed};
use wheelhouse_maintenance::import::DryRun;
use wheelhouse_schema::Minor;
use wheelhouse_tenant_types::ImportReport;

use super::settings::Settings;
use super::source::Source;
use super::upload;
use crate::error::CliError;

/// What an import would report. Fails if the service would refuse the cluster's settings.
pub fn run(name: &str, replicas: u8, minor: Minor, settings: &Settings, source: &Source) -> Result<ImportReport, CliError> {
    let spec = settings.with_pod_ranges(json!({"replicas": replicas, "network": settings.network, "issuer": settings.issuer}));
    check_cluster(json!({"apiVersion": API_VERSION, "kind": "Cluster", "metadata": {"name": name}, "spec": spec}))?;
    let range = &settings.network.service_cidr;
    let (base, prefix) = cidr::split(range).ok_or_else(|| CliError::Failed(format!("{range} is not an IPv4 range")))?;
    let services = ServiceNetwork { base, prefix, ..ServiceNetwork::default() };

    let now = SystemClock.now();
    let mut cluster = DryRun::of(minor, services.clone(), now);
    if let Some(ipv6) = settings.ipv6.0 {
        cluster.assume("networking.k8s.io", "servicecidrs", &dual_stack_range(&services, ipv6.services, now));
    }
    let (mut report, batches) = upload::plan(source);
    for batch in batches {
        let added = cluster.add(batch.iter().map(|(key, value)| (key.as_str(), &value[..])));
        upload::add(&mut report, ImportReport { imported: added.imported, skipped: added.skipped, invalid: added.invalid });
    }
    Ok(report)
}

fn check_cluster(mut cluster: Value) -> Result<(), CliError> {
    let kind = Typed::<ClusterKind>::of(Minor::UNRECORDED);
    Kind::default(&kind, &mut cluster);
    let errors: Vec<String> = kind.prepare_create(&mut cluster, &RequestContext::default()).errors.iter().map(ToString::to_string).collect();
    if errors.is_empty() { Ok(()) } else { Err(CliError::Failed(format!("the cluster is invalid: {}", errors.join("; ")))) }
}
