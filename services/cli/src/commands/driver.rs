//! `wheelhouse driver …`

use std::path::PathBuf;
use std::sync::Arc;

use serde_json::json;
use wheelhouse_base::SystemClock;
use wheelhouse_kinds::fleet::node_group::ProviderKind;
use wheelhouse_node_groups::cluster::FleetClusters;
use wheelhouse_node_groups::controller::Controller;
use wheelhouse_node_groups::external::{self, Driver, Options, Program};
use wheelhouse_node_groups::records::SystemRecords;
use wheelhouse_runtime::shutdown;
use wheelhouse_runtime::telemetry::{self, LogFormat};

use crate::args::Output;
use crate::error::CliError;
use crate::output;

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Test a driver against the protocol. Creates and deletes two machines of its first type.
    Check {
        /// Path of the driver.
        program: PathBuf,
    },
    /// Run the node group controller of the provider driver.NAME.
    Run(Run),
}

#[derive(Debug, clap::Args)]
pub struct Run {
    /// Name of the provider, without `driver.`. Do not change it while machines exist.
    #[arg(value_name = "NAME", value_parser = provider)]
    provider: String,
    /// Path of the driver. It inherits this command's environment.
    program: PathBuf,
    /// Kubeconfig from `wheelhouse-host credentials node-groups`. Reloaded when it changes.
    #[arg(long, value_name = "FILE")]
    kubeconfig: PathBuf,
    /// IDs of the only tenants that may use this provider. Without it, `wheelhouse tenant allow` names them.
    #[arg(long, value_delimiter = ',', value_name = "ID,…")]
    tenants: Vec<String>,
    /// URL from which machines download `wheelhouse-node`. Defaults to the service's own agent.
    #[arg(long, value_name = "URL")]
    node_binary_url: Option<String>,
    /// Address at which machines reach the endpoint. Defaults to the one that the hosts use.
    #[arg(long, value_name = "HOST:PORT", value_parser = address)]
    join_address: Option<String>,
    /// Write logs as JSON lines.
    #[arg(long)]
    json_logs: bool,
}

fn provider(name: &str) -> Result<String, &'static str> {
    let provider = format!("driver.{name}");
    ProviderKind::of(&provider).map(|_| provider).ok_or("must be at most 30 lower-case letters, digits and hyphens")
}

fn address(text: &str) -> Result<String, &'static str> {
    let has_port = text.parse::<http::uri::Authority>().is_ok_and(|authority| authority.port_u16().is_some());
    has_port.then(|| text.to_owned()).ok_or("must be a host and a port, such as 192.0.2.1:6443")
}

pub async fn run(output: Output, command: Command) -> Result<(), CliError> {
    let format = if matches!(command, Command::Run(Run { json_logs: true, .. })) { LogFormat::Json } else { LogFormat::Human };
    let _telemetry = telemetry::init("wheelhouse-driver", format).map_err(|error| CliError::Failed(error.to_string()))?;
    match command {
        Command::Check { program } => check(output, &Program::new(program)).await,
        Command::Run(run) => serve(run).await,
    }
}

async fn check(output: Output, program: &Program) -> Result<(), CliError> {
    let mut rules = Vec::new();
    external::check(program, |rule, verdict| {
        if output.is_table() {
            let line = verdict.as_ref().err().map_or_else(|| format!("ok       {rule}\n"), |error| format!("BROKEN   {rule}: {error}\n"));
            output::print_text(&output::printable_lines(&line));
        }
        rules.push(json!({"name": rule, "error": verdict.err()}));
    })
    .await;
    if !output.is_table() {
        output::list(output, &rules, &[], "");
    }
    match rules.iter().filter(|rule| rule["error"].is_string()).count() {
        0 => Ok(()),
        broken => Err(CliError::Failed(format!("the driver breaks {broken} of the {} rules that were checked", rules.len()))),
    }
}

async fn serve(run: Run) -> Result<(), CliError> {
    let system =
        wheelhouse_client::kubeconfig::client_of_file(&run.kubeconfig).map_err(|error| CliError::Failed(format!("--kubeconfig: {error}")))?;
    let system = system.component_agent("wheelhouse-driver", env!("CARGO_PKG_VERSION"));
    let program = Program::new(run.program.clone());
    let description = program.describe().await.map_err(|error| CliError::Failed(format!("{}: {error}", run.program.display())))?;
    let records = SystemRecords { system: system.clone() };
    let identity = records.await_identity().await;
    let options = Options {
        provider: run.provider,
        identity,
        tenants: run.tenants,
        join_address: run.join_address,
        node_binary_url: run.node_binary_url.unwrap_or_default(),
    };
    let controller = Controller {
        records: Arc::new(records),
        clusters: Arc::new(FleetClusters { system: system.clone() }),
        provider: Arc::new(Driver::new(program, description, options, Arc::new(SystemClock))),
        clock: Arc::new(SystemClock),
    };
    let stop = async {
        let _ = shutdown::requested().await;
    };
    wheelhouse_node_groups::driver::run(controller, system, stop).await;
    Ok(())
}
