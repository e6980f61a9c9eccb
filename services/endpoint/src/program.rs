//! Wires the endpoint together.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use tokio::net::TcpListener;
use wheelhouse_base::release::Release;
use wheelhouse_base::routes::{ALPN, RELEASE_ALPN_PREFIX};
use wheelhouse_pki::CertificateInfo;
use wheelhouse_runtime::handover::Handover;
use wheelhouse_runtime::status_server::{self, Page};
use wheelhouse_runtime::{CertificateFiles, Metrics, Tasks, certificate_expiry, shutdown, telemetry, tls};

use crate::config::Config;
use crate::listener::{self, Endpoint, Limits};
use crate::metrics::EndpointMetrics;
use crate::{cluster_addresses, status, streams};

/// What is left after the drain is closed; the tasks themselves need no time.
const GRACE: Duration = Duration::from_secs(1);

/// During the drain, a connection closes after this long without traffic: more than nearly any request takes.
const IDLE: Duration = Duration::from_secs(2);

/// The same for connections that were accepted during the drain, and how long they get in all. New clients wait for the next process meanwhile.
const LAST_IDLE: Duration = Duration::from_millis(250);
const LAST_DRAIN: Duration = Duration::from_secs(1);

#[tokio::main]
pub async fn run(config: Config) -> anyhow::Result<()> {
    let _telemetry = telemetry::init("wheelhouse-endpoint", config.log_format.parse().map_err(anyhow::Error::msg).context("--log-format")?)?;
    wheelhouse_runtime::open_files::raise_limit();
    let stop_requested = shutdown::listen()?;
    let handover = Arc::new(Handover::inherit());
    handover.retain(|address| address == config.listen || (config.cluster_addresses && cluster_addresses::is_beside(config.listen, address)));

    std::fs::create_dir_all(&config.data_dir).with_context(|| format!("cannot create {}", config.data_dir.display()))?;
    let credential = |name: &str| {
        let path = config.credentials.join(name);
        wheelhouse_runtime::files::read_text(&path).with_context(|| format!("cannot read {}", path.display()))
    };
    let files = CertificateFiles { certificate: config.credentials.join("tls.crt"), key: config.credentials.join("tls.key") };
    let identity = files.load().context("--credentials")?;
    let release = format!("{RELEASE_ALPN_PREFIX}{}", Release::CURRENT);
    let tls = tls::client_config(&credential("ca.crt")?, Some(identity.clone()), &[ALPN, release.as_bytes()])?;
    let table = streams::load(&config.data_dir)?;
    anyhow::ensure!(
        table.hosts().next().is_some() || !config.hosts.is_empty(),
        "the routing table is empty; pass a host's peers address with --host"
    );

    let limits = Limits { per_cluster: config.cluster_connections, total: config.connections, new_per_second: config.cluster_connection_rate };
    let all_metrics = Metrics::default();
    let metrics = EndpointMetrics::new(all_metrics.clone());
    let endpoint = Endpoint::new(config.proxy_protocol_from.clone(), config.base_domain.clone(), table, limits, metrics);
    endpoint.forward(&config.forward);
    let (accepting, connections, background) = (Tasks::new("accept"), Tasks::new("connections"), Tasks::new("endpoint"));

    let clients = handover.bind(config.listen).with_context(|| format!("cannot listen on {}", config.listen))?;
    let status = TcpListener::bind(config.metrics_listen).await.with_context(|| format!("cannot listen on {}", config.metrics_listen))?;
    streams::run(&background, Arc::clone(&endpoint), tls, config.hosts.clone(), config.data_dir.clone())?;
    background.spawn("certificate", files.follow(identity.clone(), background.stop_signal()));
    let (of_status, (begin_drain, draining)) = (Arc::clone(&endpoint), shutdown::stop_pair());
    let started = Instant::now();
    status_server::serve(&background, status, move |path| match path {
        "/metrics" => {
            if let Ok(info) = CertificateInfo::parse(&identity.leaf()) {
                certificate_expiry::report(&all_metrics, "endpoint", info.validity.not_after);
            }
            Some(Page::ok(of_status.metrics.render()))
        }
        _ => status::health(path, &of_status.table.read(), draining.is_stopped(), started.elapsed()),
    });
    if config.cluster_addresses {
        cluster_addresses::serve(&accepting, &connections, Arc::clone(&endpoint), clients.local_addr()?, Arc::clone(&handover));
    }
    listener::serve(&accepting, &connections, Arc::clone(&endpoint), clients);
    tracing::info!(listen = %config.listen, metrics = %config.metrics_listen, "the endpoint is up");

    stop_requested.await;
    begin_drain.stop();
    // The next process starts only after this one, so this one accepts for as long as it can.
    endpoint.drain.close_idle(IDLE, config.drain()).await;
    handover.pass_on();
    accepting.stop(GRACE).await;
    endpoint.drain.close_idle(LAST_IDLE, LAST_DRAIN).await;
    if endpoint.open_connections() > 0 {
        tracing::info!(connections = endpoint.open_connections(), "closing connections that did not end in time");
    }
    connections.stop(Duration::ZERO).await;
    background.stop(GRACE).await;
    Ok(())
}
