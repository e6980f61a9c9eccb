//! Reads a kubeconfig: its current context's server and credential.

mod flatten;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::{Request, Response};
use parking_lot::Mutex;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde::Deserialize;
use wheelhouse_base::document::{self, DocumentError};
use wheelhouse_base::text::decode_lossy;
use wheelhouse_pki::{certificates_from_pem, saved_certificates};

use crate::{Client, HttpsTransport, ResponseBody, Target, TlsOptions, Transport, TransportError};

pub use flatten::read;

/// How long a file is taken to be what it was: a renewed certificate has a third of its life to be noticed.
const LOOK_AGAIN: Duration = Duration::from_secs(5);

#[derive(Debug, thiserror::Error)]
pub enum KubeconfigError {
    #[error("failed to read {path}")]
    Read {
        path: PathBuf,
        #[source]
        source: std::io::Error,
    },
    #[error("failed to parse the kubeconfig")]
    Syntax(#[from] DocumentError),
    #[error("the kubeconfig has no {what} named {name:?}")]
    Missing { what: &'static str, name: String },
    #[error("invalid {0} in the kubeconfig")]
    Field(&'static str),
    #[error("invalid TLS settings in the kubeconfig")]
    Tls(#[from] rustls::Error),
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct File {
    current_context: String,
    #[serde(default)]
    clusters: Vec<Named>,
    #[serde(default)]
    users: Vec<Named>,
    #[serde(default)]
    contexts: Vec<Named>,
}

#[derive(Deserialize)]
struct Named {
    name: String,
    cluster: Option<ClusterPart>,
    user: Option<UserPart>,
    context: Option<ContextPart>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct ClusterPart {
    server: String,
    #[serde(default)]
    tls_server_name: String,
    #[serde(default)]
    certificate_authority_data: String,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
struct UserPart {
    client_certificate_data: String,
    client_key_data: String,
    token: String,
}

#[derive(Deserialize)]
struct ContextPart {
    cluster: String,
    user: String,
}

fn named<T>(list: Vec<Named>, what: &'static str, name: &str, part: fn(Named) -> Option<T>) -> Result<T, KubeconfigError> {
    let found = list.into_iter().find(|entry| entry.name == name).and_then(part);
    found.ok_or_else(|| KubeconfigError::Missing { what, name: name.to_owned() })
}

/// What a kubeconfig's current context says: where to connect, whom to trust, and who one is. Only embedded (`-data`) credentials are read; [`read`] embeds the others.
pub struct Connection {
    pub target: Target,
    roots: Vec<CertificateDer<'static>>,
    identity: Option<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)>,
    token: String,
}

impl Connection {
    pub fn parse(text: &str) -> Result<Self, KubeconfigError> {
        let file: File = document::parse(text)?;
        let context = named(file.contexts, "context", &file.current_context, |entry| entry.context)?;
        let cluster = named(file.clusters, "cluster", &context.cluster, |entry| entry.cluster)?;
        let user = named(file.users, "user", &context.user, |entry| entry.user)?;
        let address = cluster.server.strip_prefix("https://").ok_or(KubeconfigError::Field("server"))?.trim_end_matches('/');
        // The path of `cluster kubeconfig --by-path` is optional in requests.
        let address = address.split_once("/clusters/c-").map_or(address, |(address, _)| address).to_owned();
        let address = if address.contains(':') && !address.ends_with(']') { address } else { format!("{address}:443") };
        let host = address.rsplit_once(':').map_or(address.as_str(), |(host, _)| host).trim_matches(['[', ']']);
        let server_name = if cluster.tls_server_name.is_empty() { host.to_owned() } else { cluster.tls_server_name };
        let roots = certificates(&cluster.certificate_authority_data, "certificate-authority-data")?;
        let identity = if user.client_certificate_data.is_empty() {
            None
        } else {
            let chain = certificates(&user.client_certificate_data, "client-certificate-data")?;
            let key = decode_data(&user.client_key_data).and_then(|pem| PrivateKeyDer::from_pem_slice(decode_lossy(&pem).as_bytes()).ok());
            Some((chain, key.ok_or(KubeconfigError::Field("client-key-data"))?))
        };
        Ok(Self { target: Target { address, server_name }, roots, identity, token: user.token })
    }

    /// The client certificate, DER, if it is by one that one shows oneself.
    pub fn certificate(&self) -> Option<&[u8]> {
        self.identity.as_ref().and_then(|(chain, _)| chain.first()).map(|certificate| certificate.as_ref())
    }

    /// The authority that the server is trusted by, DER.
    pub fn authority(&self) -> Option<&[u8]> {
        self.roots.first().map(|root| root.as_ref())
    }

    /// The TLS side of it, for protocols other than this crate's.
    pub fn tls(&self, alpn: &[&[u8]]) -> Result<rustls::ClientConfig, KubeconfigError> {
        Ok(self.options().config(alpn)?)
    }

    fn options(&self) -> TlsOptions {
        let identity = self.identity.as_ref().map(|(chain, key)| (chain.clone(), key.clone_key()));
        TlsOptions { roots: self.roots.clone(), identity }
    }

    pub fn client(&self) -> Result<Client, KubeconfigError> {
        let client = Client::new(Arc::new(HttpsTransport::new(self.target.clone(), self.options())?));
        if self.token.is_empty() { Ok(client) } else { client.bearer(&self.token).ok_or(KubeconfigError::Field("token")) }
    }
}

/// A kubeconfig that others renew: read again now and then, and used from the next request on when it has changed.
struct FileTransport {
    path: PathBuf,
    state: Mutex<FileState>,
}

struct FileState {
    looked: Instant,
    text: String,
    client: Client,
}

impl FileTransport {
    fn client(&self) -> Client {
        let mut state = self.state.lock();
        if state.looked.elapsed() >= LOOK_AGAIN {
            state.looked = Instant::now();
            // One that is being written does not parse, or not yet: the former one may do for some time.
            if let Ok(text) = read(&self.path)
                && text != state.text
                && let Ok(fresh) = client(&text)
            {
                state.text = text;
                state.client = fresh;
            }
        }
        state.client.clone()
    }
}

#[async_trait]
impl Transport for FileTransport {
    async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        self.client().forward(request).await
    }
}

/// A client for the kubeconfig in a file. It is read again when it changes, e.g. for a renewed certificate; the server should stay the same.
pub fn client_of_file(path: &Path) -> Result<Client, KubeconfigError> {
    let text = read(path)?;
    let state = FileState { looked: Instant::now(), client: client(&text)?, text };
    Ok(Client::new(Arc::new(FileTransport { path: path.to_owned(), state: Mutex::new(state) })))
}

/// A client for the kubeconfig in `text`.
pub fn client(text: &str) -> Result<Client, KubeconfigError> {
    Connection::parse(text)?.client()
}

/// Decodes a `-data` field. `base64` wraps its output, and YAML turns the line breaks into newlines or spaces.
fn decode_data(data: &str) -> Option<Vec<u8>> {
    STANDARD.decode(data.split_ascii_whitespace().collect::<String>()).ok()
}

fn certificates(data: &str, field: &'static str) -> Result<Vec<CertificateDer<'static>>, KubeconfigError> {
    let pem = decode_data(data).and_then(|saved| saved_certificates(&saved).ok()).ok_or(KubeconfigError::Field(field))?;
    Ok(certificates_from_pem(&pem).into_iter().map(CertificateDer::from).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_missing_is_named() {
        let text = "current-context: a\ncontexts: [{name: a, context: {cluster: b, user: c}}]\n";
        assert_eq!(client(text).err().unwrap().to_string(), "the kubeconfig has no cluster named \"b\"");
        let text = format!("{text}clusters: [{{name: b, cluster: {{server: 'http://x'}}}}]\nusers: [{{name: c, user: {{}}}}]\n");
        assert_eq!(client(&text).err().unwrap().to_string(), "invalid server in the kubeconfig");
    }

    #[test]
    fn a_byte_order_mark_wrapped_base64_and_an_ipv6_server_are_accepted() {
        let data = STANDARD.encode("-----BEGIN CERTIFICATE-----\nMAA=\n-----END CERTIFICATE-----\n");
        let (first, second) = data.split_at(38);
        for style in ["|", ">-", ""] {
            let text = format!(
                "\u{feff}kind: Config\ncurrent-context: a\ncontexts: [{{name: a, context: {{cluster: b, user: c}}}}]\nusers: [{{name: c, user: {{}}}}]\n\
                 clusters:\n- name: b\n  cluster:\n    server: https://[::1]\n    certificate-authority-data: {style}\n      {first}\r\n      {second}\n"
            );
            let connection = Connection::parse(&text).unwrap();
            assert_eq!(connection.authority(), Some(&[0x30, 0][..]));
            assert_eq!((connection.target.address.as_str(), connection.target.server_name.as_str()), ("[::1]:443", "::1"));
        }
    }
}
