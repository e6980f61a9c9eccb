//! Checks before any process starts: the data directory is not in use, and every port is free.

use std::fs::{File, TryLockError};
use std::io::Write;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;

use crate::error::CliError;

/// An address that a child process will listen on.
pub struct Port {
    pub address: SocketAddr,
    pub purpose: String,
    /// The flag that changes it; `None` if the data directory fixes it.
    pub flag: Option<&'static str>,
}

/// Locks `up.lock` in `run` until the returned file is dropped or the process exits.
pub fn lock(run: &Path) -> Result<File, CliError> {
    let path = run.join("up.lock");
    let failed = |error| CliError::file(&path, error);
    std::fs::create_dir_all(run).map_err(failed)?;
    let mut file = File::options().create(true).append(true).open(&path).map_err(failed)?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::Error(error)) => return Err(failed(error)),
        Err(TryLockError::WouldBlock) => {
            let pid = std::fs::read_to_string(&path).map_err(failed)?;
            let data = run.parent().unwrap_or(run).display();
            return Err(CliError::Failed(format!(
                "`wheelhouse up` is already running on {data} (pid {}); stop it or use another --data-dir",
                pid.trim()
            )));
        }
    }
    file.set_len(0).and_then(|()| writeln!(file, "{}", std::process::id())).map_err(failed)?;
    Ok(file)
}

/// Reports every port that cannot be bound, including those that collide with each other.
pub fn check_ports(ports: &[Port]) -> Result<(), CliError> {
    let mut bound: Vec<(&Port, TcpListener)> = Vec::new();
    let mut problems = Vec::new();
    for port in ports {
        match TcpListener::bind(port.address) {
            Ok(listener) => bound.push((port, listener)),
            Err(error) => {
                let rival = bound.iter().find(|(other, _)| other.address.port() == port.address.port());
                let reason = rival.map_or_else(|| error.to_string(), |(other, _)| format!("the port is also needed for {}", other.purpose));
                let advice = port.flag.map_or_else(|| "stop the process that uses it".to_owned(), |flag| format!("change {flag}"));
                problems.push(format!("cannot listen on {} for {}: {reason}; {advice}", port.address, port.purpose));
            }
        }
    }
    if problems.is_empty() { Ok(()) } else { Err(CliError::Failed(problems.join("\n       "))) }
}
