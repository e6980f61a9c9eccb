//! From this node to a replica: TLS through the endpoint, then the upgrade.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::header::{CONNECTION, HOST, UPGRADE};
use http::{HeaderValue, Request, StatusCode};
use http_body_util::{BodyExt, Empty, Limited};
use hyper::client::conn::http1;
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use tokio_rustls::TlsConnector;
use wheelhouse_base::tunnel::PROTOCOL;
use wheelhouse_client::TlsOptions;

use crate::TunnelConfig;

/// TCP, TLS and the upgrade, all through the endpoint.
const CONNECT_TIME: Duration = Duration::from_secs(5);

/// How much of a refusal is read for the log.
const MAX_REFUSAL: usize = 4 * 1024;

#[derive(Debug, thiserror::Error)]
pub enum DialError {
    #[error("failed to read {path}")]
    File {
        path: std::path::PathBuf,
        #[source]
        source: io::Error,
    },
    #[error("the node's certificate or the CA is not PEM")]
    Pem,
    #[error("invalid node certificate or key")]
    Tls(#[from] rustls::Error),
    #[error("invalid server name {0:?}")]
    Name(String),
    #[error("failed to connect to {name}: {source}")]
    Connect { name: String, source: io::Error },
    #[error("request to {name} failed")]
    Ask {
        name: String,
        #[source]
        source: hyper::Error,
    },
    #[error("{name} returned {code}: {message}")]
    Refused { name: String, code: StatusCode, message: String },
    #[error("request to {0} timed out")]
    Slow(String),
}

/// A connection to the replica or cluster `name`, upgraded at `path`. The answer's stream carries whatever the path stands for.
pub async fn upgraded(
    config: &TunnelConfig,
    name: &str,
    path: &'static str,
    header: Option<(&'static str, String)>,
) -> Result<TokioIo<Upgraded>, DialError> {
    match tokio::time::timeout(CONNECT_TIME, connect(config, name, path, header)).await {
        Ok(connected) => connected,
        Err(_) => Err(DialError::Slow(name.to_owned())),
    }
}

async fn connect(
    config: &TunnelConfig,
    name: &str,
    path: &'static str,
    header: Option<(&'static str, String)>,
) -> Result<TokioIo<Upgraded>, DialError> {
    let tls = tls(config)?;
    let server = ServerName::try_from(name.to_owned()).map_err(|_| DialError::Name(name.to_owned()))?;
    let failed = |source| DialError::Connect { name: name.to_owned(), source };
    let tcp = wheelhouse_client::dial(&config.endpoint).await.map_err(failed)?;
    let stream = TlsConnector::from(Arc::new(tls)).connect(server, tcp).await.map_err(failed)?;
    let broken = |source| DialError::Ask { name: name.to_owned(), source };
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(broken)?;
    // It ends with the request, or becomes the upgraded stream.
    tokio::spawn(connection.with_upgrades());
    let mut request = Request::get(path).header(CONNECTION, "Upgrade").header(UPGRADE, PROTOCOL).header(HOST, name);
    if let Some((header, value)) = header {
        request = request.header(header, HeaderValue::try_from(value).map_err(|_| DialError::Name(name.to_owned()))?);
    }
    let request = request.body(Empty::<Bytes>::new()).map_err(|_| DialError::Name(name.to_owned()))?;
    let mut response = sender.send_request(request).await.map_err(broken)?;
    if response.status() != StatusCode::SWITCHING_PROTOCOLS {
        let code = response.status();
        let text = Limited::new(response.body_mut(), MAX_REFUSAL).collect().await.map(|body| body.to_bytes()).unwrap_or_default();
        return Err(DialError::Refused { name: name.to_owned(), code, message: String::from_utf8_lossy(&text).into_owned() });
    }
    Ok(TokioIo::new(hyper::upgrade::on(response).await.map_err(broken)?))
}

fn tls(config: &TunnelConfig) -> Result<rustls::ClientConfig, DialError> {
    let read = |path: &std::path::PathBuf| std::fs::read_to_string(path).map_err(|source| DialError::File { path: path.clone(), source });
    let options = TlsOptions::from_pem(&read(&config.ca)?, Some(&read(&config.identity)?)).ok_or(DialError::Pem)?;
    // An upgrade exists in HTTP/1.1 alone.
    Ok(options.config(&[b"http/1.1"])?)
}
