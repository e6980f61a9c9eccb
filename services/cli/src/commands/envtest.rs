//! `wheelhouse envtest`: a control plane for test suites, in one process and in memory.
//!
//! ```text
//! envtest            -> assets.rs: two scripts, which run `envtest --as PROGRAM -- FLAGS`
//!                          etcd           -> etcd.rs: only a health check
//!                          kube-apiserver -> flags.rs -> server.rs, controllers.rs
//! envtest -- COMMAND -> command.rs: the same server, for as long as the command runs
//! ```

mod access;
mod assets;
mod audit;
mod command;
mod controllers;
mod etcd;
mod features;
mod flags;
mod keys;
mod server;
mod store;

use std::ffi::OsString;
use std::fmt::Display;
use std::net::SocketAddr;
use std::path::Path;

use tokio::net::TcpListener;
use wheelhouse_runtime::{shutdown, telemetry};
use wheelhouse_schema::Minor;

use crate::error::CliError;

#[derive(Debug, clap::Args)]
#[command(disable_version_flag = true)]
pub struct Envtest {
    /// Kubernetes version, such as 1.36.
    #[arg(long, value_name = "VERSION", default_value_t = Minor::FOR_NEW_CLUSTERS, value_parser = parse_minor)]
    version: Minor,
    /// Controllers to run, separated by commas: `none`, `cleanup`, `all`, a name, or `-NAME` to leave one out.
    #[arg(long, value_name = "LIST", default_value = "none", allow_hyphen_values = true)]
    controllers: String,
    #[command(flatten)]
    plugins: access::Plugins,
    /// The program to stand in for. Its flags follow `--`.
    #[arg(long = "as", hide = true)]
    program: Option<Program>,
    /// Command to run with KUBECONFIG set. Without one, print a folder for KUBEBUILDER_ASSETS.
    #[arg(last = true)]
    command: Vec<OsString>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Program {
    Etcd,
    KubeApiserver,
}

pub async fn run(options: Envtest) -> Result<(), CliError> {
    let _logs = telemetry::init("wheelhouse-envtest", telemetry::LogFormat::Human).map_err(failed("start logging"))?;
    let Some(program) = options.program else {
        return match options.command.split_first() {
            Some((program, arguments)) => std::process::exit(command::run(&options, program, arguments).await?),
            None => assets::write(&options).map(|folder| println!("{}", folder.display())),
        };
    };
    let stop = shutdown::listen().map_err(failed("listen for signals"))?;
    let serving = async {
        match program {
            Program::Etcd => etcd::serve(&options.command).await,
            Program::KubeApiserver => {
                let flags = flags::Flags::read(&options.command)?;
                if flags.version {
                    println!("Kubernetes {}", options.version.server_version());
                    return Ok(());
                }
                server::Server::start(&options, &flags, &keys::Keys::read(&flags.keys)?).await?.serve().await
            }
        }
    };
    tokio::select! {
        error = serving => error,
        () = stop => Ok(()),
    }
}

/// Also takes `1.36.2` and `1.36.x`, which Makefiles pass to setup-envtest.
fn parse_minor(text: &str) -> Result<Minor, String> {
    let parts: Vec<&str> = text.trim_start_matches('v').split('.').take(2).collect();
    format!("v{}", parts.join(".")).parse::<Minor>().map_err(|error| error.to_string())
}

async fn listen(address: SocketAddr) -> Result<TcpListener, CliError> {
    if !address.ip().is_loopback() {
        return Err(CliError::Usage(format!("cannot listen on {address}: a test server listens only on loopback")));
    }
    TcpListener::bind(address).await.map_err(failed(format!("listen on {address}")))
}

fn read(path: &Path) -> Result<String, CliError> {
    wheelhouse_runtime::files::read_text(path).map_err(|error| CliError::file(path, error))
}

fn failed<E: Display>(action: impl Display) -> impl FnOnce(E) -> CliError {
    move |error| CliError::Failed(format!("failed to {action}: {error}"))
}
