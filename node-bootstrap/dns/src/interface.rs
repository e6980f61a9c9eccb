//! The interface that carries the DNS service's address on this node.

use std::net::IpAddr;
use std::process::Stdio;
use std::time::Duration;

use tokio::process::Command;
use wheelhouse_net::{Recheck, alone};

/// Programs of iproute2 end in milliseconds.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Calico skips names that begin with `dummy` when it detects the node's address.
const NAME: &str = "dummy-wh-dns";
/// The name in older builds.
const OLD_NAME: &str = "wheelhouse-dns";

/// What the interface is made of, in the order of trying: a dummy, or where the kernel has none, a bridge without ports, which does as well.
const KINDS: &[&str] = &["dummy", "bridge"];

#[derive(Debug, thiserror::Error)]
pub enum InterfaceError {
    #[error("cannot run ip (package iproute2)")]
    Spawn(#[source] std::io::Error),
    #[error("ip {arguments}: {message}")]
    Failed { arguments: String, message: String },
    #[error("ip timed out after {TIMEOUT:?}")]
    Timeout,
}

/// Returns what it prints.
async fn ip(arguments: &str) -> Result<String, InterfaceError> {
    let mut command = Command::new("ip");
    command.args(arguments.split_whitespace()).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    let output = tokio::time::timeout(TIMEOUT, command.output()).await.map_err(|_| InterfaceError::Timeout)?.map_err(InterfaceError::Spawn)?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    Err(InterfaceError::Failed { arguments: arguments.to_owned(), message: String::from_utf8_lossy(&output.stderr).trim().to_owned() })
}

/// Makes the interface with these addresses; what is there already stays.
pub async fn ensure(addresses: &[IpAddr]) -> Result<(), InterfaceError> {
    if ip(&format!("link show dev {NAME}")).await.is_err() {
        let mut made = Ok(());
        for kind in KINDS {
            made = ip(&format!("link add {NAME} type {kind}")).await.map(drop);
            if made.is_ok() {
                break;
            }
        }
        made?;
    }
    for address in addresses {
        let nodad = if address.is_ipv6() { " nodad" } else { "" };
        ip(&format!("addr replace {} dev {NAME}{nodad}", alone(address))).await?;
    }
    ip(&format!("link set {NAME} up")).await?;
    delete(OLD_NAME).await
}

/// Makes the interface again whenever it or an address was removed. The sockets stay bound meanwhile.
pub(crate) async fn keep(addresses: &[IpAddr]) {
    let mut recheck = Recheck::every(Duration::from_secs(25));
    loop {
        recheck.due().await;
        let shown = ip(&format!("-brief addr show dev {NAME} up")).await.unwrap_or_default();
        let is_whole = addresses.iter().all(|address| shown.split_whitespace().any(|word| word == alone(address)));
        if !is_whole && let Err(error) = ensure(addresses).await {
            tracing::warn!(%error, "failed to restore the DNS interface");
        }
    }
}

/// Removes it, when a node leaves its cluster. Absence is fine.
pub async fn remove() -> Result<(), InterfaceError> {
    delete(OLD_NAME).await?;
    delete(NAME).await
}

async fn delete(name: &str) -> Result<(), InterfaceError> {
    if ip(&format!("link show dev {name}")).await.is_err() {
        return Ok(());
    }
    ip(&format!("link del {name}")).await.map(drop)
}
