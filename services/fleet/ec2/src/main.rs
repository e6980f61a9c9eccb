//! `wheelhouse-ec2`: wires the controller of node groups to EC2 and to the system control plane.

use std::sync::Arc;

use anyhow::Context;
use aws_config::BehaviorVersion;
use aws_config::stalled_stream_protection::StalledStreamProtectionConfig;
use clap::Parser;
use wheelhouse_base::SystemClock;
use wheelhouse_ec2::config::Config;
use wheelhouse_ec2::http::Http;
use wheelhouse_ec2::provider::Ec2;
use wheelhouse_node_groups::cluster::FleetClusters;
use wheelhouse_node_groups::controller::Controller;
use wheelhouse_node_groups::driver;
use wheelhouse_node_groups::records::SystemRecords;
use wheelhouse_runtime::telemetry::{self, LogFormat};

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let config = Config::parse();
    let _telemetry = telemetry::init("wheelhouse-ec2", if config.json_logs { LogFormat::Json } else { LogFormat::Human })?;
    let system = wheelhouse_client::kubeconfig::client_of_file(&config.kubeconfig)
        .context("--kubeconfig")?
        .component_agent("wheelhouse-ec2", env!("CARGO_PKG_VERSION"));
    let authorities =
        wheelhouse_runtime::files::read_certificates(&config.ca_file).with_context(|| format!("cannot read {}", config.ca_file.display()))?;
    let mut aws = aws_config::defaults(BehaviorVersion::v2026_01_12()).http_client(Http::new(authorities.as_bytes())?);
    // Answers are read whole, within a limit of their own.
    aws = aws.stalled_stream_protection(StalledStreamProtectionConfig::disabled());
    if let Some(url) = &config.endpoint_url {
        aws = aws.endpoint_url(url);
    }
    let aws = aws.load().await;
    anyhow::ensure!(aws.region().is_some(), "AWS region is not configured; set AWS_REGION or AWS_PROFILE");
    let records = SystemRecords { system: system.clone() };
    let identity = tokio::select! {
        identity = records.await_identity() => identity,
        _ = wheelhouse_runtime::shutdown::requested() => return Ok(()),
    };
    let controller = Controller {
        records: Arc::new(records),
        clusters: Arc::new(FleetClusters { system: system.clone() }),
        provider: Arc::new(Ec2::new(aws_sdk_ec2::Client::new(&aws), config.settings).with_scope(config.scope).with_identity(identity.clone())),
        clock: Arc::new(SystemClock),
    };
    tracing::info!(region = aws.region().map(AsRef::as_ref), identity, "starting the EC2 node group controller");
    let stop = async {
        let _ = wheelhouse_runtime::shutdown::requested().await;
    };
    driver::run(controller, system, stop).await;
    Ok(())
}
