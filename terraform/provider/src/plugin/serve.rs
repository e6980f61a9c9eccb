//! gRPC to the one Terraform that started this process, and the end of it.

use std::io;
use std::os::unix::process::parent_id;
use std::sync::Arc;
use std::time::Duration;

use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::graceful::GracefulShutdown;
use hyper_util::service::TowerToHyperService;
use rustls::ServerConfig;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use tonic::service::Routes;
use tonic::{Request, Response, Status};
use wheelhouse_runtime::accept;
use wheelhouse_runtime::{Stop, StopHandle};

use super::listen::Listener;
use crate::protocol::generated::plugin::Empty;
use crate::protocol::generated::plugin::grpc_controller_server::GrpcController;

/// Terraform gives a plugin a minute to start; one that nobody has called by then never will be.
const FIRST_CONNECTION: Duration = Duration::from_secs(60);

/// What is under way may finish. Terraform kills a plugin two seconds after it asked it to end.
const DRAIN: Duration = Duration::from_millis(1500);

/// How soon the provider notices that Terraform was killed.
const PARENT_POLL: Duration = Duration::from_millis(200);

/// How Terraform says that it needs the provider no longer.
pub struct Controller(pub StopHandle);

#[tonic::async_trait]
impl GrpcController for Controller {
    async fn shutdown(&self, _: Request<Empty>) -> Result<Response<Empty>, Status> {
        self.0.stop();
        Ok(Response::new(Empty {}))
    }
}

/// Serves until `stop`, or until the parent process exits. A closed connection is not enough: gRPC clients close idle ones after 30 minutes.
pub async fn serve(listener: Listener, tls: Option<Arc<ServerConfig>>, routes: Routes, mut stop: Stop) -> io::Result<()> {
    let acceptor = tls.map(TlsAcceptor::from);
    let graceful = GracefulShutdown::new();
    let mut connections = JoinSet::new();
    let first = tokio::time::sleep(FIRST_CONNECTION);
    tokio::pin!(first);
    let mut called = false;
    let parent = parent_id();
    let mut poll = tokio::time::interval(PARENT_POLL);
    loop {
        tokio::select! {
            io = accept::next(|| accept_on(&listener)) => {
                called = true;
                connections.spawn(connection(io, acceptor.clone(), routes.clone(), graceful.watcher()));
            }
            Some(_) = connections.join_next() => {}
            _ = poll.tick() => {
                if parent_id() != parent {
                    return Ok(());
                }
            }
            () = &mut first, if !called => return Ok(()),
            () = stop.stopped() => break,
        }
    }
    let _ = tokio::time::timeout(DRAIN, graceful.shutdown()).await;
    Ok(())
}

type Io = Box<dyn Stream>;

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

async fn accept_on(listener: &Listener) -> io::Result<Io> {
    Ok(match listener {
        Listener::Unix(listener, _) => Box::new(listener.accept().await?.0),
        Listener::Tcp(listener) => {
            let (stream, _) = listener.accept().await?;
            stream.set_nodelay(true)?;
            Box::new(stream)
        }
    })
}

async fn connection(io: Io, acceptor: Option<TlsAcceptor>, routes: Routes, watcher: hyper_util::server::graceful::Watcher) {
    let io: Io = match acceptor {
        None => io,
        Some(acceptor) => match acceptor.accept(io).await {
            Ok(stream) => Box::new(stream),
            Err(error) => {
                tracing::warn!(%error, "TLS handshake failed; connection rejected");
                return;
            }
        },
    };
    let service = TowerToHyperService::new(routes);
    let connection = hyper::server::conn::http2::Builder::new(TokioExecutor::new()).serve_connection(TokioIo::new(io), service);
    if let Err(error) = watcher.watch(connection).await {
        tracing::debug!(%error, "connection closed with an error");
    }
}
