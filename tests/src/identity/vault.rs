//! HashiCorp Vault on loopback, as a real verifier of clusters' tokens and as an OpenID provider; and
//! the settings of a service with a public issuer.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use tempfile::TempDir;

use super::{SOON, server_certificate};
use crate::{Https, Options, Ran, Spawned, free_port, until};

/// The audience that [`Vault`] requires.
pub const VAULT_AUDIENCE: &str = "vault";

/// The address and certificate of a service's public issuer.
pub struct PublicIssuer {
    folder: TempDir,
    port: u16,
}

/// A development server, which keeps everything in memory. Killed when dropped.
pub struct Vault {
    /// Dropped before its home.
    _server: Option<Spawned>,
    program: PathBuf,
    home: TempDir,
    address: String,
}

impl PublicIssuer {
    pub fn create() -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let (ca, certificate, key) = server_certificate(&[]);
        for (name, pem) in [("ca.crt", ca), ("tls.crt", certificate), ("tls.key", key)] {
            std::fs::write(folder.path().join(name), pem).expect("the file is written");
        }
        Self { folder, port: free_port() }
    }

    /// The base of the clusters' issuers.
    pub fn url(&self) -> String {
        format!("https://localhost:{}", self.port)
    }

    /// Those of a service that has this issuer. Its endpoint forwards the issuer's name too.
    pub fn options(&self) -> Options {
        let listen = self.https().address;
        let environment = vec![
            ("WHEELHOUSE_ISSUER_URL", self.url()),
            ("WHEELHOUSE_FORWARD", format!("localhost={listen}")),
            ("WHEELHOUSE_ISSUER_LISTEN", listen),
            ("WHEELHOUSE_ISSUER_CERT", self.file("tls.crt")),
            ("WHEELHOUSE_ISSUER_KEY", self.file("tls.key")),
        ];
        Options { environment, ..Options::default() }
    }

    pub fn https(&self) -> Https {
        let (address, ca) = (format!("127.0.0.1:{}", self.port), self.file("ca.crt").into());
        Https { address, server_name: "localhost".into(), ca, certificate: None, headers: Vec::new(), http2: false }
    }

    fn file(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }
}

impl Vault {
    /// `None`, with a recorded skip, if Vault cannot be installed.
    pub fn start() -> Option<Self> {
        let program = wheelhouse_test_support::installed("vault", &[])?;
        let home = tempfile::tempdir().expect("a temporary folder");
        let mut vault = Self { program, home, address: format!("127.0.0.1:{}", free_port()), _server: None };
        let listen = format!("-dev-listen-address={}", vault.address);
        let certificates = format!("-dev-tls-cert-dir={}", vault.home.path().display());
        let mut server = vault.command(&["server", "-dev-tls", &certificates, "-dev-no-store-token", "-dev-root-token-id=root", &listen]);
        vault._server = Some(Spawned(server.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("Vault starts")));
        until("Vault is up", SOON, || (vault.run(&["token", "lookup"]).code == 0).then_some(()));
        vault.run(&["auth", "enable", "jwt"]).ok();
        Some(vault)
    }

    /// Lets one service account of the cluster whose issuer is `url` log in, as the manual says. Vault fetches the discovery document now.
    pub fn trust(&self, issuer: &PublicIssuer, url: &str, subject: &str) {
        let ca = format!("oidc_discovery_ca_pem=@{}", issuer.file("ca.crt"));
        self.run(&["write", "auth/jwt/config", &format!("oidc_discovery_url={url}"), &format!("bound_issuer={url}"), &ca]).ok();
        let (audience, subject) = (format!("bound_audiences={VAULT_AUDIENCE}"), format!("bound_subject={subject}"));
        self.run(&["write", "auth/jwt/role/web", "role_type=jwt", "user_claim=sub", &audience, &subject]).ok();
    }

    /// Prints Vault's own token if it accepts `token`.
    pub fn log_in(&self, token: &str) -> Ran {
        self.run(&["write", "-field=token", "auth/jwt/login", "role=web", &format!("jwt={token}")])
    }

    /// Its API, without a token.
    pub fn https(&self) -> Https {
        let (address, ca) = (self.address.clone(), self.home.path().join("vault-ca.pem"));
        Https { address, server_name: "localhost".into(), ca, certificate: None, headers: Vec::new(), http2: false }
    }

    fn run(&self, arguments: &[&str]) -> Ran {
        Ran::of(self.command(arguments).env("VAULT_CACERT", self.https().ca))
    }

    /// Inherits no variable, so that no proxy and no other Vault is used.
    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command.args(arguments).env_clear().stdin(Stdio::null());
        command.env("HOME", self.home.path()).env("VAULT_ADDR", format!("https://{}", self.address)).env("VAULT_TOKEN", "root");
        command
    }
}
