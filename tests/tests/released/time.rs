//! The clock that a release's data runs under. It starts an hour after the data was saved, so nothing
//! in the data expires, whatever today's date is.

use std::net::TcpStream;
use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper_util::rt::TokioIo;
use jiff::{SignedDuration, Timestamp};
use rustls::pki_types::{ServerName, UnixTime};
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_client::{Client, ResponseBody, Transport, TransportError};
use wheelhouse_tests::clock;

/// Longer than any lease or heartbeat lasts.
const DOWNTIME: SignedDuration = SignedDuration::from_hours(1);

#[derive(Clone, Debug)]
pub struct SavedTime {
    /// From this machine's clock.
    offset: SignedDuration,
    /// Gives a program this clock.
    pub environment: Vec<(&'static str, String)>,
}

impl SavedTime {
    /// `folder` is the unpacked archive, with the files' original times.
    pub fn of(folder: &Path) -> Self {
        let files = std::fs::read_dir(folder.join("data/host-a/db")).expect("the data has a database");
        let times = files.map(|file| file.and_then(|file| file.metadata()?.modified()).expect("the file has a time"));
        let stopped = Timestamp::try_from(times.max().expect("the database has files")).expect("the time is valid");
        let seconds = (stopped + DOWNTIME).duration_since(Timestamp::now()).as_secs();
        let file = folder.join("clock");
        clock::set(&file, &format!("{seconds:+}"));
        Self { offset: SignedDuration::from_secs(seconds), environment: clock::environment(&file) }
    }

    pub fn now(&self) -> Timestamp {
        Timestamp::now() + self.offset
    }

    /// Panics unless the kubeconfig's CA verifies its server at this time.
    pub fn verify_server(&self, kubeconfig: &str) {
        let server = self.server(kubeconfig);
        let mut socket = TcpStream::connect(&server.address).expect("the endpoint listens");
        let mut tls = rustls::ClientConnection::new(server.tls, server.name).expect("the TLS settings are valid");
        tls.complete_io(&mut socket).expect("the kubeconfig's CA verifies the server");
        assert!(!tls.is_handshaking());
    }

    /// For a kubeconfig with a client certificate.
    pub fn client(&self, kubeconfig: &str) -> Client {
        Client::new(Arc::new(self.server(kubeconfig)))
    }

    fn server(&self, kubeconfig: &str) -> Server {
        let connection = Connection::parse(kubeconfig).expect("the kubeconfig parses");
        let mut tls = connection.tls(&[b"http/1.1"]).expect("the kubeconfig's credentials are valid");
        tls.time_provider = Arc::new(self.clone());
        let name = ServerName::try_from(connection.target.server_name).expect("the server has a name");
        Server { address: connection.target.address, name, tls: Arc::new(tls) }
    }
}

impl rustls::time_provider::TimeProvider for SavedTime {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(self.now().as_duration().unsigned_abs()))
    }
}

/// The client's own HTTPS transport checks certificates against this machine's clock.
struct Server {
    address: String,
    name: ServerName<'static>,
    tls: Arc<rustls::ClientConfig>,
}

impl Server {
    async fn exchange(&self, mut request: http::Request<Bytes>) -> anyhow::Result<http::Response<ResponseBody>> {
        let socket = tokio::net::TcpStream::connect(&self.address).await?;
        let stream = tokio_rustls::TlsConnector::from(Arc::clone(&self.tls)).connect(self.name.clone(), socket).await?;
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
        tokio::spawn(connection);
        request.headers_mut().insert(http::header::HOST, self.name.to_str().parse()?);
        let response = sender.send_request(request.map(Full::new)).await?;
        Ok(response.map(|body| body.map_err(Into::into).boxed_unsync()))
    }
}

#[async_trait]
impl Transport for Server {
    async fn send(&self, request: http::Request<Bytes>) -> Result<http::Response<ResponseBody>, TransportError> {
        self.exchange(request).await.map_err(|error| TransportError::Broken { address: self.address.clone(), source: error.into() })
    }
}
