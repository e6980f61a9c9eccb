//! systemd's watchdog (sd_notify(3)). If the unit sets `WatchdogSec=`, systemd restarts an agent that stops reporting that it is healthy.

use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use wheelhouse_runtime::Stop;

/// containerd must not inherit this variable, or it would report its own state as the unit's.
pub const SOCKET_VARIABLE: &str = "NOTIFY_SOCKET";
/// Kubernetes' kubelet refuses a timeout of this length or less.
const TOO_SHORT: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
pub enum WatchdogError {
    #[error("invalid WATCHDOG_USEC {0:?}; set WatchdogSec= in the unit to more than one second")]
    Timeout(String),
    #[error("the systemd watchdog is enabled, but NOTIFY_SOCKET does not name a socket")]
    Socket,
}

#[derive(Debug)]
pub struct Watchdog {
    address: SocketAddr,
    interval: Duration,
}

impl Watchdog {
    /// `None` unless systemd watches this process.
    pub fn from_environment() -> Result<Option<Self>, WatchdogError> {
        Self::new(|name| std::env::var(name).ok())
    }

    fn new(variable: impl Fn(&str) -> Option<String>) -> Result<Option<Self>, WatchdogError> {
        let is_for_this_process = variable("WATCHDOG_PID").is_none_or(|pid| pid == std::process::id().to_string());
        let Some(micros) = variable("WATCHDOG_USEC").filter(|_| is_for_this_process) else { return Ok(None) };
        let timeout = micros.parse().ok().map(Duration::from_micros).filter(|timeout| *timeout > TOO_SHORT);
        let timeout = timeout.ok_or(WatchdogError::Timeout(micros))?;
        let path = variable(SOCKET_VARIABLE).ok_or(WatchdogError::Socket)?;
        let address = path.strip_prefix('@').map_or_else(|| SocketAddr::from_pathname(&path), SocketAddr::from_abstract_name);
        Ok(Some(Self { address: address.map_err(|_| WatchdogError::Socket)?, interval: timeout / 2 }))
    }

    /// Reports twice in each timeout while `is_healthy` holds.
    pub async fn run(self, is_healthy: impl Fn() -> bool, mut stop: Stop) {
        loop {
            self.report(is_healthy());
            if stop.or(tokio::time::sleep(self.interval)).await.is_none() {
                return;
            }
        }
    }

    fn report(&self, is_healthy: bool) {
        if !is_healthy {
            tracing::error!("the kubelet is unhealthy; not notifying the systemd watchdog");
        } else if let Err(error) = self.notify() {
            tracing::warn!(%error, "failed to notify the systemd watchdog");
        }
    }

    fn notify(&self) -> io::Result<()> {
        let socket = UnixDatagram::unbound()?;
        socket.set_nonblocking(true)?;
        socket.send_to_addr(b"WATCHDOG=1", &self.address).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(variables: &[(&str, &str)]) -> Result<Option<Watchdog>, WatchdogError> {
        Watchdog::new(|name| variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned()))
    }

    #[test]
    fn only_a_healthy_agent_notifies_systemd() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("notify");
        let systemd = UnixDatagram::bind(&path).unwrap();
        systemd.set_nonblocking(true).unwrap();
        let watchdog = with(&[("WATCHDOG_USEC", "30000000"), (SOCKET_VARIABLE, path.to_str().unwrap())]).unwrap().unwrap();
        assert_eq!(watchdog.interval, Duration::from_secs(15));
        let mut message = [0; 10];
        watchdog.report(false);
        assert_eq!(systemd.recv(&mut message).unwrap_err().kind(), io::ErrorKind::WouldBlock);
        watchdog.report(true);
        assert_eq!((systemd.recv(&mut message).unwrap(), &message), (10, b"WATCHDOG=1"));
    }

    #[test]
    fn the_watchdog_is_off_unless_it_is_for_this_process_and_refuses_bad_values() {
        assert!(with(&[]).unwrap().is_none());
        assert!(with(&[("WATCHDOG_USEC", "30000000"), ("WATCHDOG_PID", "0")]).unwrap().is_none());
        assert!(matches!(with(&[("WATCHDOG_USEC", "1000000")]), Err(WatchdogError::Timeout(_))));
        assert!(matches!(with(&[("WATCHDOG_USEC", "30000000")]), Err(WatchdogError::Socket)));
    }
}
