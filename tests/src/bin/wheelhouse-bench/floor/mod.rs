//! The floor: what a load costs if the server does nothing but return prepared bytes.
//!
//! ```text
//!   load --HTTPS--> the service's endpoint --> this program, started with --serve-floor
//! ```
//!
//! `tests/load/floor.go` uploads what Wheelhouse has just sent, and repeats the requests.

pub mod server;

use anyhow::{Context, Result};
use tempfile::TempDir;
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_pki::{Credential, Kubeconfig};
use wheelhouse_tests::identity::server_certificate;
use wheelhouse_tests::{Process, Service};

use crate::servers::Servers;

/// Takes the arguments of [`server::serve`].
pub const SERVE_FLAG: &str = "--serve-floor";
const SERVER_NAME: &str = "floor.test";

/// The running server.
pub struct Floor {
    server: Servers,
    /// Lacks the endpoint's address.
    kubeconfig: Kubeconfig,
    files: TempDir,
}

impl Floor {
    pub fn start() -> Result<Self> {
        let files = tempfile::tempdir()?;
        let (ca_certificate, certificate, key) = server_certificate(&[SERVER_NAME]);
        std::fs::write(files.path().join("tls.crt"), &certificate)?;
        std::fs::write(files.path().join("tls.key"), &key)?;
        let folder = files.path().display().to_string();
        let server = Servers::start(std::env::current_exe()?, 1, |own, _| vec![SERVE_FLAG.to_owned(), own.client.clone(), folder.clone()])?;
        let kubeconfig = Kubeconfig {
            name: "floor".into(),
            user: "bench".into(),
            server: String::new(),
            tls_server_name: SERVER_NAME.into(),
            ca_certificate,
            // The server accepts any certificate.
            credential: Credential::Certificate { certificate, key },
        };
        Ok(Self { server, kubeconfig, files })
    }

    /// The environment variable with which a service's endpoint forwards to this server.
    pub fn route(&self) -> (&'static str, String) {
        ("WHEELHOUSE_FORWARD", format!("{SERVER_NAME}={}", self.server.addresses()[0]))
    }

    /// The flag with which the Go client reaches this server through the service's endpoint.
    pub fn flag(&self, service: &Service) -> Result<String> {
        let endpoint = Connection::parse(&service.operator().kubeconfig())?.target.address;
        let path = self.files.path().join("kubeconfig");
        std::fs::write(&path, Kubeconfig { server: format!("https://{endpoint}"), ..self.kubeconfig.clone() }.render())?;
        Ok(format!("-floor={}", path.display()))
    }

    /// This server and the endpoint.
    pub fn processes(&self, service: &Service) -> Result<Vec<Process>> {
        let endpoint = Process::of_endpoint(&service.data()).context("the endpoint is not running")?;
        Ok(self.server.processes().chain([endpoint]).collect())
    }
}
