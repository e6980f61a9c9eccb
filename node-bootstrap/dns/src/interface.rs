//! The interface that carries the DNS service's address on this node.

use std::net::IpAddr;
use std::time::Duration;

use wheelhouse_net::program::{ProgramError, ip};
use wheelhouse_net::{Recheck, alone};

/// Calico skips names that begin with `dummy` when it detects the node's address.
const NAME: &str = "dummy-wh-dns";
/// The name that an agent before 0.5.0 may have left in the kernel.
const OLD_NAME: &str = "wheelhouse-dns";

/// What the interface is made of, in the order of trying: a dummy, or where the kernel has none, a bridge without ports, which does as well.
const KINDS: &[&str] = &["dummy", "bridge"];

/// Makes the interface with these addresses; what is there already stays.
pub async fn ensure(addresses: &[IpAddr]) -> Result<(), ProgramError> {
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
pub async fn remove() -> Result<(), ProgramError> {
    delete(OLD_NAME).await?;
    delete(NAME).await
}

async fn delete(name: &str) -> Result<(), ProgramError> {
    if ip(&format!("link show dev {name}")).await.is_err() {
        return Ok(());
    }
    ip(&format!("link del {name}")).await.map(drop)
}
