//! `wheelhouse-local`: wires the controller of node groups to machines on this one, and to the system control plane.

use std::io::ErrorKind;
use std::sync::Arc;

use anyhow::Context;
use wheelhouse_base::SystemClock;
use wheelhouse_node_groups::cluster::FleetClusters;
use wheelhouse_node_groups::controller::Controller;
use wheelhouse_node_groups::driver;
use wheelhouse_node_groups::records::SystemRecords;
use wheelhouse_runtime::shutdown::{requested, stop_pair};
use wheelhouse_runtime::telemetry::{self, LogFormat};

use crate::config::Config;
use crate::directory::Directory;
use crate::keeper;
use crate::provider::Local;

#[tokio::main]
pub async fn run(config: Config) -> anyhow::Result<()> {
    let _telemetry = telemetry::init("wheelhouse-local", if config.json_logs { LogFormat::Json } else { LogFormat::Human })?;
    anyhow::ensure!(rustix::process::geteuid().is_root(), "cannot run nodes without root privileges");
    let directory = Directory::open(&config.data_dir).map_err(|error| match error.kind() {
        ErrorKind::WouldBlock => anyhow::anyhow!("another wheelhouse-local is already running on {}", config.data_dir.display()),
        _ => anyhow::Error::from(error).context(format!("--data-dir {}", config.data_dir.display())),
    })?;
    let program = std::env::current_exe()?.with_file_name("wheelhouse-node");
    anyhow::ensure!(program.exists(), "{} not found; install all Wheelhouse programs in one directory", program.display());
    let system = wheelhouse_client::kubeconfig::client_of_file(&config.kubeconfig)
        .context("--kubeconfig")?
        .component_agent("wheelhouse-local", env!("CARGO_PKG_VERSION"));
    let local = Local::new(directory, config.disk_reserve);
    let controller = Controller {
        records: Arc::new(SystemRecords { system: system.clone() }),
        clusters: Arc::new(FleetClusters { system: system.clone() }),
        provider: Arc::new(local.clone()),
        clock: Arc::new(SystemClock),
    };
    tracing::info!(data = %config.data_dir.display(), "started the local node group controller");
    let (handle, stop) = stop_pair();
    let mut stopped = stop.clone();
    tokio::join!(
        async {
            // Without signals to wait for it runs until it is killed.
            match requested().await {
                Ok(()) => handle.stop(),
                Err(error) => {
                    tracing::error!(%error, "failed to install signal handlers");
                    std::future::pending::<()>().await;
                }
            }
        },
        keeper::keep(local, program, stop),
        driver::run(controller, system, async move { stopped.stopped().await }),
    );
    Ok(())
}
