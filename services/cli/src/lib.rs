//! `wheelhouse`: the command for tenants and operators.
//!
//! ```text
//! args -> commands/<noun> -> crates/tenant-client (the tenant API over HTTPS) -> output (tables for people, JSON for programs)
//!                        \-> commands/up (starts a whole service on this machine)
//! ```
//!
//! Exit codes: 0 done, 1 failed, 2 wrong usage, 3 not found, 4 denied, 5 timed out.

mod api;
mod args;
mod cloud_init;
mod commands;
mod error;
mod files;
mod json;
mod kubeconfig;
mod local_peer;
mod messages;
mod moment;
mod output;
mod profiles;
mod retry;
mod server_name;
mod system;
mod usage;

pub use crate::args::Args;
use crate::args::Command;
use crate::error::CliError;

/// Answers a completion request, or runs the command that `parse` returns.
#[tokio::main]
pub async fn run(parse: fn() -> Args) -> std::process::ExitCode {
    if commands::completion::names::is_requested() {
        wheelhouse_client::use_proxy_from_environment();
        commands::completion::names::print().await;
        return std::process::ExitCode::SUCCESS;
    }
    let run = async {
        usage::check(&std::env::args_os().collect::<Vec<_>>())?;
        let args = parse();
        let connection = args.connection.clone();
        dispatch(args).await.map_err(|error| commands::login::account::with_advice(&connection, error))
    };
    match run.await {
        Ok(()) => std::process::ExitCode::SUCCESS,
        Err(error) => {
            error.report();
            error.exit_code()
        }
    }
}

/// The plugin is left out: it renews a login itself, and only if it has no cached token.
fn needs_login(command: &Command) -> bool {
    match command {
        Command::Cluster { command } => !matches!(command, args::Cluster::Token(_)),
        Command::Up(_)
        | Command::Completion { .. }
        | Command::Profile { .. }
        | Command::Envtest(_)
        | Command::Driver { .. }
        | Command::Signup(_)
        | Command::Login(_)
        | Command::Logout { .. }
        | Command::Tenant { .. }
        | Command::Key { .. }
        | Command::OperatorKey { .. }
        | Command::Level { .. }
        | Command::Host { .. } => false,
        _ => true,
    }
}

async fn dispatch(args: Args) -> Result<(), CliError> {
    let Args { connection, output, quiet, mut command } = args;
    if output.general().is_none() {
        commands::monthly_usage::choose_csv(&mut command)?;
    }
    let output = output.general().unwrap_or_default();
    output::set_quiet(quiet);
    // `up` connects only to the service that it runs.
    if !matches!(command, Command::Up(_)) {
        wheelhouse_client::use_proxy_from_environment();
    }
    if needs_login(&command) {
        commands::login::account::keep_job_logged_in(&connection).await;
    }
    match command {
        Command::Up(up) => commands::up::run(up).await,
        Command::Envtest(options) => commands::envtest::run(options).await,
        Command::Completion { shell } => {
            commands::completion::print(shell);
            Ok(())
        }
        Command::Signup(signup) => commands::signup::run(&connection, output, signup).await,
        Command::Login(options) => match &options.account {
            Some(account) => commands::login::account::run(&connection, output, account, &options).await,
            None => commands::login::login(&connection, output).await,
        },
        Command::Logout { yes } => commands::login::logout(&connection, output, yes).await,
        Command::Whoami => commands::account::run(&connection, output, commands::account::Command::Show).await,
        Command::Account { command } => commands::account::run(&connection, output, command).await,
        Command::Profile { command } => commands::profile::run(output, command),
        Command::Versions => commands::cluster::versions(&connection, output).await,
        Command::Tenant { system, command } => commands::tenant::run(&system, output, command).await,
        Command::Key { system, command } => commands::key::run(&system, output, command).await,
        Command::OperatorKey { system, command } => commands::key::run_operator(&system, output, command).await,
        Command::Cluster { command } => commands::cluster::run(&connection, output, command).await,
        Command::NodeGroup { command } => commands::node_group::run(&connection, output, *command).await,
        Command::NodeToken { command } => commands::node_token::run(&connection, output, command).await,
        Command::Image { command } => commands::image::run(&connection, output, command).await,
        Command::ApiKey { command } => commands::api_key::run(&connection, output, command).await,
        Command::Provider { command } => commands::provider::run(&connection, output, command).await,
        Command::Destination { command } => commands::destination::run(&connection, output, command).await,
        Command::Notification { command } => commands::notification::run(&connection, output, command).await,
        Command::Member { command } => commands::member::run(&connection, output, command).await,
        Command::Driver { command } => commands::driver::run(output, command).await,
        Command::Level { system, command } => commands::level::run(&system, output, command).await,
        Command::Host { system, command } => commands::host::run(&system, output, command).await,
    }
}
