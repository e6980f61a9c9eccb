//! Upstream's API server as a peer: three of them, each on the same three etcd members, so that both sides keep everything three times.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tempfile::TempDir;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::ListOptions;
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_pki::{AltName, Authority, Credential, Kubeconfig, Leaf, RsaKey, Subject, Usage, Validity};
use wheelhouse_tests::Process;

use crate::peers::Kubernetes;
use crate::servers::Servers;

const MEMBERS: usize = 3;
/// Takes the rate limit of a component's client out of reach.
const UNLIMITED: [&str; 4] = ["--leader-elect=false", "--secure-port=0", "--kube-api-qps=100000", "--kube-api-burst=100000"];
const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// A new API server makes its bootstrap objects first, beside two others that do the same.
const START_LIMIT: Duration = Duration::from_secs(120);
const LOOK: Duration = Duration::from_millis(200);

/// Running API servers with their store.
pub struct Upstream {
    // Dropped first: API servers that lose their store wait for it.
    scheduler: Option<Servers>,
    controllers: Option<Servers>,
    servers: Servers,
    etcd: Servers,
    connections: Vec<Connection>,
    scheduler_program: Option<PathBuf>,
    controllers_program: PathBuf,
    files: TempDir,
}

impl Upstream {
    pub async fn start(programs: &Kubernetes) -> Result<Self> {
        let files = tempfile::tempdir()?;
        let validity = Validity::lasting(SystemClock.now(), DAY);
        let authority = Authority::create("bench", validity)?;
        let leaf = |subject, alt_names, usage| Leaf { subject, alt_names, usage, validity };
        let local = AltName::Ip([127, 0, 0, 1].into());
        let (serving, serving_key) = authority.issue_with_key(&leaf(Subject::new("kube-apiserver", &[]), vec![local], Usage::Server))?;
        let tokens = RsaKey::generate()?;
        for (name, text) in [
            ("ca.crt", authority.certificate_pem()),
            ("ca.key", authority.key_pem()),
            ("tls.crt", serving),
            ("tls.key", serving_key),
            ("tokens.key", tokens.to_pem()),
            ("tokens.pub", tokens.public_pem()),
        ] {
            std::fs::write(files.path().join(name), text)?;
        }
        let file = |name: &str| files.path().join(name).display().to_string();

        let etcd = Servers::etcd(&programs.etcd, MEMBERS)?;
        let stores = etcd.addresses().iter().map(|address| format!("http://{address}")).collect::<Vec<_>>().join(",");
        let servers = Servers::start(programs.apiserver.clone(), MEMBERS, |own, _| {
            let port = own.client.rsplit(':').next().unwrap_or_default().to_owned();
            let flags = [
                ("etcd-servers", stores.clone()),
                ("bind-address", "127.0.0.1".to_owned()),
                ("secure-port", port),
                ("cert-dir", own.folder.clone()),
                ("client-ca-file", file("ca.crt")),
                ("tls-cert-file", file("tls.crt")),
                ("tls-private-key-file", file("tls.key")),
                ("service-account-issuer", "https://kubernetes.default.svc".to_owned()),
                ("service-account-signing-key-file", file("tokens.key")),
                ("service-account-key-file", file("tokens.pub")),
                ("service-cluster-ip-range", "10.96.0.0/16".to_owned()),
                ("authorization-mode", "Node,RBAC".to_owned()),
                // Nobody reaches them by the Service `kubernetes`. They want an address for it all the same, which loopback cannot be.
                ("advertise-address", "192.0.2.1".to_owned()),
                ("endpoint-reconciler-type", "none".to_owned()),
            ];
            flags.into_iter().map(|(name, value)| format!("--{name}={value}")).collect()
        })?;

        let (certificate, key) = authority.issue_with_key(&leaf(Subject::new("bench", &["system:masters"]), Vec::new(), Usage::Client))?;
        let kubeconfig = |address: &String| {
            let config = Kubeconfig {
                name: "upstream".into(),
                user: "bench".into(),
                server: format!("https://{address}"),
                tls_server_name: String::new(),
                ca_certificate: authority.certificate_pem(),
                credential: Credential::Certificate { certificate: certificate.clone(), key: key.clone() },
            };
            config.render()
        };
        let kubeconfigs: Vec<_> = servers.addresses().iter().map(kubeconfig).collect();
        for (member, kubeconfig) in kubeconfigs.iter().enumerate() {
            std::fs::write(file(&format!("{member}.kubeconfig")), kubeconfig)?;
        }
        let connections = kubeconfigs.iter().map(|config| Connection::parse(config)).collect::<Result<Vec<_>, _>>()?;
        let (scheduler_program, controllers_program) = (programs.scheduler.clone(), programs.controller_manager());
        let upstream = Self { scheduler: None, controllers: None, servers, etcd, connections, scheduler_program, controllers_program, files };
        upstream.until_ready().await?;
        Ok(upstream)
    }

    async fn until_ready(&self) -> Result<()> {
        let started = Instant::now();
        for connection in &self.connections {
            loop {
                // The namespace is made last.
                let answer = connection.client()?.api("", "v1", "namespaces", "").list::<Value>(&ListOptions::default()).await;
                let namespaces = answer.as_ref().ok().and_then(|list| list["items"].as_array()).map_or(0, Vec::len);
                if namespaces >= 4 {
                    break;
                }
                ensure!(started.elapsed() < START_LIMIT, "kube-apiserver is not ready within {START_LIMIT:?}: {:?}", answer.err());
                tokio::time::sleep(LOOK).await;
            }
        }
        Ok(())
    }

    /// Starts one kube-scheduler, without leader election and with its client's rate limit out of reach.
    pub fn start_scheduler(&mut self) -> Result<()> {
        let program = self.scheduler_program.clone().context("kube-scheduler not found")?;
        self.scheduler = Some(self.start_component(program, &[])?);
        Ok(())
    }

    /// Starts the kube-controller-manager next to kube-apiserver in the same way. It signs certificates and allocates pod ranges.
    pub fn start_controllers(&mut self) -> Result<()> {
        let file = |flag: &str, name: &str| format!("--{flag}={}", self.files.path().join(name).display());
        let flags = [
            file("cluster-signing-cert-file", "ca.crt"),
            file("cluster-signing-key-file", "ca.key"),
            file("root-ca-file", "ca.crt"),
            file("service-account-private-key-file", "tokens.key"),
            // It would create its default folder below /usr.
            file("flex-volume-plugin-dir", "volume-plugins"),
            "--allocate-node-cidrs".to_owned(),
            "--cluster-cidr=10.244.0.0/16".to_owned(),
        ];
        self.controllers = Some(self.start_component(self.controllers_program.clone(), &flags)?);
        Ok(())
    }

    fn start_component(&self, program: PathBuf, flags: &[String]) -> Result<Servers> {
        let kubeconfig = format!("--kubeconfig={}", self.kubeconfigs()[0].display());
        Servers::start(program, 1, |_, _| [flags, &UNLIMITED.map(str::to_owned), std::slice::from_ref(&kubeconfig)].concat())
    }

    /// An administrator's, one for each API server.
    pub fn kubeconfigs(&self) -> Vec<PathBuf> {
        (0..MEMBERS).map(|member| self.files.path().join(format!("{member}.kubeconfig"))).collect()
    }

    pub fn processes(&self) -> Vec<Process> {
        [&self.servers, &self.etcd].into_iter().chain(&self.scheduler).chain(&self.controllers).flat_map(Servers::processes).collect()
    }
}
