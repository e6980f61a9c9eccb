//! `terraform-provider-wheelhouse`: started by Terraform, never by hand.

use std::process::ExitCode;

use tokio::signal::unix::{SignalKind, signal};
use tonic::service::Routes;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_runtime::shutdown::stop_pair;
use wheelhouse_terraform::plugin::handshake::{self, Invitation};
use wheelhouse_terraform::plugin::{listen, log, serve, tls};
use wheelhouse_terraform::protocol::Server;
use wheelhouse_terraform::protocol::generated::plugin::grpc_controller_server::GrpcControllerServer;
use wheelhouse_terraform::protocol::generated::tfplugin6::provider_server::ProviderServer;
use wheelhouse_terraform::registry;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// A plan of some thousand resources comes one by one; a single state of this size would be a fault.
const MAX_MESSAGE_BYTES: usize = 64 * 1024 * 1024;

fn main() -> ExitCode {
    if std::env::args().nth(1).as_deref() == Some("--version") {
        println!("terraform-provider-wheelhouse {}", env!("CARGO_PKG_VERSION"));
        return ExitCode::SUCCESS;
    }
    let variable = |name: &str| std::env::var(name).ok();
    log::init(variable);
    wheelhouse_client::use_proxy_from_environment();
    let served = match handshake::invitation(variable) {
        Ok(invitation) => run(&invitation),
        Err(error) => Err(error.into()),
    };
    match served {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

#[tokio::main]
async fn run(invitation: &Invitation) -> Result<(), Box<dyn std::error::Error>> {
    // Ctrl-C in a terminal reaches the whole group of processes. It is Terraform's to act on: it asks the provider to stop.
    let _interrupts = signal(SignalKind::interrupt())?;
    let (listener, address) = listen::bind(invitation).await?;
    let (tls, certificate) = match &invitation.client_certificate {
        Some(client) => {
            let (config, certificate) = tls::server(client, SystemClock.now())?;
            (Some(config), Some(certificate))
        }
        None => (None, None),
    };
    let (ending, end) = stop_pair();
    let provider = ProviderServer::new(Server::new(registry())).max_decoding_message_size(MAX_MESSAGE_BYTES);
    let mut routes = Routes::builder();
    routes.add_service(provider).add_service(GrpcControllerServer::new(serve::Controller(ending)));
    println!("{}", handshake::line(invitation, &address, certificate.as_deref()));
    let mut terminated = signal(SignalKind::terminate())?;
    tokio::select! {
        served = serve::serve(listener, tls, routes.routes(), end) => served?,
        _ = terminated.recv() => {}
    }
    Ok(())
}
