//! `wheelhouse cluster etcd`: a local plain-text port for etcdctl. The proxy adds TLS, the server name and a credential, and touches no byte.
//!
//! The port has no authentication. So the proxy serves only its own user, unless a flag lets others read, or also save snapshots with their Secrets.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpListener;
use tokio_rustls::TlsConnector;
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_runtime::accept;

use crate::error::CliError;
use crate::local_peer;

/// The label before a cluster's server name under which its hosts serve the etcd API.
const ETCD_LABEL: &str = "etcd";

/// The ALPN name of HTTP/2 with snapshots, as in `services/host/src/connections/etcd_snapshot.rs`.
const WITH_SNAPSHOTS: &[u8] = b"wheelhouse-etcd-snapshots";

/// The proxy's credential; a working day.
pub const CREDENTIAL_LIFE: Duration = Duration::from_secs(12 * 3600);

pub async fn serve(kubeconfig: &str, listen: SocketAddr, name: &str, reads_for_all: bool, snapshots_for_all: bool) -> Result<(), CliError> {
    let connection = Connection::parse(kubeconfig).map_err(|error| CliError::Failed(error.to_string()))?;
    let connector = |protocols: &[&[u8]]| match connection.tls(protocols) {
        Ok(config) => Ok(TlsConnector::from(Arc::new(config))),
        Err(error) => Err(CliError::Failed(error.to_string())),
    };
    let sealed = connector(&[b"h2"])?;
    let with_snapshots = connector(&[WITH_SNAPSHOTS, b"h2"])?;
    let target = connection.target;
    let name_of_etcd = format!("{ETCD_LABEL}.{}", target.server_name);
    let server_name =
        rustls::pki_types::ServerName::try_from(name_of_etcd.clone()).map_err(|error| CliError::Failed(format!("{name_of_etcd}: {error}")))?;
    let listener = TcpListener::bind(listen).await.map_err(|error| CliError::Failed(format!("cannot listen on {listen}: {error}")))?;
    println!("The etcd API of cluster {name} is on {listen} (read-only), until Ctrl-C.");
    println!("Try: etcdctl --endpoints {listen} get /registry/core/namespaces/ --prefix --keys-only");
    loop {
        let (mut local, client) = tokio::select! {
            accepted = accept::next(|| listener.accept()) => accepted,
            _ = tokio::signal::ctrl_c() => return Ok(()),
        };
        let (sealed, with_snapshots) = (sealed.clone(), with_snapshots.clone());
        let (server_name, address) = (server_name.clone(), target.address.clone());
        tokio::spawn(async move {
            let piped = async {
                let may_snapshot = snapshots_for_all || local_peer::is_this_user(client, local.local_addr()?).await;
                if !may_snapshot && !reads_for_all {
                    eprintln!("refused {client}, which is not known to be a process of yours; --reads-for-all admits it");
                    return Ok((0, 0));
                }
                let connector = if may_snapshot { with_snapshots } else { sealed };
                let remote = wheelhouse_client::dial(&address).await?;
                let mut remote = connector.connect(server_name, remote).await?;
                tokio::io::copy_bidirectional(&mut local, &mut remote).await
            };
            if let Err(error) = piped.await
                && error.kind() != std::io::ErrorKind::UnexpectedEof
            {
                eprintln!("connection to {address} failed: {error}");
            }
        });
    }
}
