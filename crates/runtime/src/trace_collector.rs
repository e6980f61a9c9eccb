//! The connection to a trace collector that uses TLS.
//!
//! It uses this crate's TLS and not tonic's, so that a collector's certificate is judged like any other server's.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use http::Uri;
use hyper_util::rt::TokioIo;
use opentelemetry_otlp::OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT;
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tonic::transport::{Channel, Endpoint};

use crate::files::{read_certificates, read_text};
use crate::system_authorities;
use crate::tls::{self, CertificateSlot};

/// Returns the channel to the collector that the variables name, or `None` if it does not use TLS.
pub(crate) fn tls_channel(variable: impl Fn(&str) -> Option<String>) -> Result<Option<Channel>, String> {
    // As OpenTelemetry specifies, the variable for traces comes first, and an empty one is unset.
    let setting = |name: &str| {
        let names = [format!("OTEL_EXPORTER_OTLP_TRACES_{name}"), format!("OTEL_EXPORTER_OTLP_{name}")];
        names.into_iter().find_map(|name| Some((variable(&name).filter(|value| !value.is_empty())?, name)))
    };
    let file = |name: &str, read: fn(PathBuf) -> io::Result<String>| {
        setting(name).map(|(path, name)| read(PathBuf::from(&path)).map_err(|error| format!("{name}: {path}: {error}"))).transpose()
    };
    let is_insecure = setting("INSECURE").is_some_and(|(value, _)| value.eq_ignore_ascii_case("true"));
    let Some(url) = setting("ENDPOINT").and_then(|(endpoint, _)| tls_url(endpoint.trim(), is_insecure)) else { return Ok(None) };
    let endpoint = Endpoint::from_shared(url.clone()).map_err(|_| format!("{url} is not a URL"))?;

    let authorities = file("CERTIFICATE", read_certificates)?.map_or_else(system_authorities, Ok)?;
    let identity = match (file("CLIENT_CERTIFICATE", read_text)?, file("CLIENT_KEY", read_text)?) {
        (Some(certificate), Some(key)) => Some(CertificateSlot::from_pem(&certificate, &key).map_err(|error| error.to_string())?),
        (None, None) => None,
        _ => return Err("set both OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE and OTEL_EXPORTER_OTLP_CLIENT_KEY, or neither".to_owned()),
    };
    let config = tls::tenant_client_config(&authorities, identity, &[b"h2"]).map_err(|error| error.to_string())?;
    let connect = move |uri: Uri| {
        let connector = TlsConnector::from(Arc::clone(&config));
        async move {
            let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
            let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
            let stream = TcpStream::connect((host, uri.port_u16().unwrap_or(443))).await?;
            stream.set_nodelay(true)?;
            connector.connect(name, stream).await.map(TokioIo::new)
        }
    };
    let timeout = setting("TIMEOUT").and_then(|(value, _)| value.parse().ok()).map_or(OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT, Duration::from_millis);
    Ok(Some(endpoint.timeout(timeout).connect_timeout(timeout).connect_with_connector_lazy(tower::service_fn(connect))))
}

/// An endpoint without a scheme uses TLS, unless it is declared insecure.
fn tls_url(endpoint: &str, is_insecure: bool) -> Option<String> {
    match endpoint.split_once("://") {
        Some((scheme, _)) => scheme.eq_ignore_ascii_case("https").then(|| endpoint.to_owned()),
        None => (!is_insecure).then(|| format!("https://{endpoint}")),
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::path::Path;

    use bytes::Bytes;
    use http_body_util::Empty;
    use hyper_util::rt::TokioExecutor;
    use tokio::net::TcpListener;
    use tokio_rustls::TlsAcceptor;
    use tower::ServiceExt;
    use wheelhouse_base::{Clock, SystemClock};
    use wheelhouse_pki::{AltName, Authority, Leaf, Subject, Usage, Validity};

    use super::*;

    fn channel(settings: &[(&str, &str)]) -> Result<Option<Channel>, String> {
        let value = |name: &str| settings.iter().find(|(known, _)| name.strip_prefix("OTEL_EXPORTER_OTLP_") == Some(known));
        tls_channel(|name| value(name).map(|(_, value)| (*value).to_owned()))
    }

    fn saved(folder: &Path, name: &str, pem: &str) -> String {
        std::fs::write(folder.join(name), pem).unwrap();
        folder.join(name).display().to_string()
    }

    #[test]
    fn https_and_an_endpoint_without_a_scheme_use_tls() {
        assert_eq!(tls_url("https://a:4317", true).as_deref(), Some("https://a:4317"));
        assert_eq!(tls_url("a:4317", false).as_deref(), Some("https://a:4317"));
        assert_eq!([tls_url("a:4317", true), tls_url("http://a:4317", false), tls_url("unix:///run/a", false)], [None, None, None]);
        assert!(channel(&[("ENDPOINT", "https://a"), ("TRACES_ENDPOINT", "http://b")]).unwrap().is_none());
    }

    #[test]
    fn a_missing_file_is_named_with_its_variable() {
        let error = channel(&[("ENDPOINT", "https://a"), ("CERTIFICATE", "/missing.crt")]).unwrap_err();
        assert!(error.starts_with("OTEL_EXPORTER_OTLP_CERTIFICATE: /missing.crt: "), "{error}");
    }

    #[tokio::test]
    async fn a_collector_is_reached_only_with_its_authority_and_a_certificate_that_it_accepts() {
        let validity = Validity::lasting(SystemClock.now(), Duration::from_secs(600));
        let [authority, other] = ["ours", "other"].map(|name| Authority::create(name, validity).unwrap());
        let issue = |usage| {
            let leaf = Leaf { subject: Subject::new("test", &[]), alt_names: vec![AltName::Ip([127, 0, 0, 1].into())], usage, validity };
            authority.issue_with_key(&leaf).unwrap()
        };
        let (certificate, key) = issue(Usage::Server);
        let slot = CertificateSlot::from_pem(&certificate, &key).unwrap();
        let acceptor = TlsAcceptor::from(tls::peer_server_config(slot, &authority.certificate_pem(), &[b"h2"]).unwrap());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("https://{}", listener.local_addr().unwrap());
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let Ok(stream) = acceptor.accept(stream).await else { continue };
                let respond = hyper::service::service_fn(|_| async { Ok::<_, Infallible>(http::Response::new(Empty::<Bytes>::new())) });
                tokio::spawn(hyper::server::conn::http2::Builder::new(TokioExecutor::new()).serve_connection(TokioIo::new(stream), respond));
            }
        });

        let folder = tempfile::tempdir().unwrap();
        let (certificate, key) = issue(Usage::Client);
        let files = [("ours", authority.certificate_pem()), ("other", other.certificate_pem()), ("certificate", certificate), ("key", key)];
        let [ours, other, certificate, key] = files.map(|(name, pem)| saved(folder.path(), name, &pem));
        let reaches = async |authority: &str, certificate: &str, key: &str| {
            let settings = [("ENDPOINT", url.as_str()), ("CERTIFICATE", authority), ("CLIENT_CERTIFICATE", certificate), ("CLIENT_KEY", key)];
            channel(&settings).unwrap().unwrap().oneshot(http::Request::new(tonic::body::Body::empty())).await.is_ok()
        };
        assert!(reaches(&ours, &certificate, &key).await);
        assert!(!reaches(&other, &certificate, &key).await);
        assert!(!reaches(&ours, "", "").await);
    }
}
