//! `wheelhouse-api`: wires the tenant API to the system control plane and serves it.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use wheelhouse_client::Client;
use wheelhouse_client::kubeconfig::{KubeconfigError, client_of_file};
use wheelhouse_runtime::handover::Handover;
use wheelhouse_runtime::status_server::{self, Page};
use wheelhouse_runtime::telemetry::{self, LogFormat};
use wheelhouse_runtime::tls::web_server_config;
use wheelhouse_runtime::{CertificateFiles, Tasks, shutdown};

use crate::config::Config;
use crate::state::App;
use crate::{router, serve};

/// For the last batch of audit events. Other background tasks stop at once.
const GRACE: Duration = Duration::from_secs(1);

/// How long the system control plane may have nobody to serve a request before its tenant is told. An election takes a second, a restart a few.
const PATIENCE: Duration = Duration::from_secs(10);

#[tokio::main]
pub async fn run(config: Config) -> anyhow::Result<()> {
    let _telemetry = telemetry::init("wheelhouse-api", if config.json_logs { LogFormat::Json } else { LogFormat::Human })?;
    config.proxy().context("--egress-proxy")?;
    let stop_requested = shutdown::listen()?;
    let handover = Handover::inherit();
    let issuer_listen = config.issuer.issuer_url.as_ref().map(|_| config.issuer.issuer_listen);
    handover.retain(|address| [Some(config.listen), issuer_listen, config.metrics_listen].contains(&Some(address)));
    let system = connect(&config.kubeconfig).context("--kubeconfig")?;
    let operator_key = crate::state::operator_key::read(&config.operator_key)?;
    let files = CertificateFiles { certificate: config.tls_cert.clone(), key: config.tls_key.clone() };
    let certificate = files.load().context("--tls-cert and --tls-key")?;
    let tls = web_server_config(certificate.clone(), &[b"h2", b"http/1.1"])?;
    let background = Tasks::new("tenant API");
    background.spawn("certificate", files.follow(certificate.clone(), background.stop_signal()));
    let listener = handover.bind(config.listen).with_context(|| format!("cannot listen on {}", config.listen))?;
    tracing::info!(address = %config.listen, "serving the tenant API");
    let app = App::new(system, operator_key, &config);
    let kubeconfig = config.kubeconfig.clone();
    app.account_log.connection.reconnect_with(Box::new(move || connect(&kubeconfig).ok()));
    let issuer_certificate = crate::clusters::issuer::listener::start(&app, &config, &handover, &background)?;
    if let Some(address) = config.metrics_listen {
        let (status, metrics) = (handover.bind(address).with_context(|| format!("cannot listen on {address}"))?, app.metrics.clone());
        status_server::serve(&background, status, move |path| match path {
            "/metrics" => {
                for (name, slot) in [("tenant-api", Some(&certificate)), ("issuer", issuer_certificate.as_ref())] {
                    if let Some(info) = slot.and_then(|slot| wheelhouse_pki::CertificateInfo::parse(&slot.leaf()).ok()) {
                        wheelhouse_runtime::certificate_expiry::report(&metrics, name, info.validity.not_after);
                    }
                }
                Some(Page::ok(metrics.render()))
            }
            "/healthz" => Some(Page::ok("ok")),
            _ => None,
        });
    }
    background.spawn_until_stopped("live", Arc::clone(&app.live).run(app.system.clone()));
    background.spawn_until_stopped("console records", crate::console::sweep_regularly(app.clone()));
    let live = Arc::clone(&app.live);
    let stop = async move {
        stop_requested.await;
        // Streams have no end of their own.
        live.close();
    };
    serve::serve(listener, &handover, &config.proxy_protocol_from, tls, router(app.clone()), stop).await;
    app.account_log.close(GRACE).await;
    background.stop(GRACE).await;
    Ok(())
}

/// A client of the system cluster, with a connection of its own.
fn connect(kubeconfig: &Path) -> Result<Client, KubeconfigError> {
    Ok(client_of_file(kubeconfig)?
        .component_agent("wheelhouse-api", env!("CARGO_PKG_VERSION"))
        .traced(wheelhouse_runtime::trace_context::current)
        .patient(PATIENCE))
}
