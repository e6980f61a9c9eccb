//! Which endpoints, tenant APIs and node providers of an earlier release are connected to this host. They keep the service's level down.
//!
//! Hosts observe them, because a program of 0.5.0 registers nowhere. One that names no release is such a program.

use std::net::IpAddr;
use std::sync::Arc;

use tokio::sync::watch;
use wheelhouse_base::release::Release;
use wheelhouse_kinds::fleet::level::OlderProgram;

/// The clients of the system cluster that are part of the service, by the names in their user agents.
const SYSTEM_CLIENTS: [&str; 4] = ["wheelhouse-api", "wheelhouse-driver", "wheelhouse-ec2", "wheelhouse-local"];

/// Bounds the Host. One is enough to keep the level down.
const MAX_REPORTED: usize = 32;

/// One entry for each connection. Clones share it.
#[derive(Clone, Default)]
pub struct OlderPrograms(Arc<watch::Sender<Vec<OlderProgram>>>);

/// Lists its program until it is dropped.
pub(crate) struct Connected {
    all: OlderPrograms,
    program: OlderProgram,
}

impl OlderPrograms {
    /// `None` for a program of this release or a later one.
    pub(crate) fn connect(&self, program: &str, release: Option<Release>, address: IpAddr) -> Option<Connected> {
        (release < Some(Release::CURRENT)).then(|| {
            let program = OlderProgram { program: program.to_owned(), location: address.to_canonical().to_string(), release };
            self.0.send_modify(|all| all.push(program.clone()));
            Connected { all: self.clone(), program }
        })
    }

    /// Lists a client of the system cluster from its first request until its connection drops the sender.
    pub(crate) async fn follow_client(self, mut user_agent: watch::Receiver<String>, address: IpAddr) {
        let Ok(_connected) = user_agent.changed().await.map(|()| self.connect_client(&user_agent.borrow(), address)) else { return };
        while user_agent.changed().await.is_ok() {}
    }

    /// The user agent is `PROGRAM/VERSION` or `PROGRAM`.
    fn connect_client(&self, user_agent: &str, address: IpAddr) -> Option<Connected> {
        let (program, version) = user_agent.split_once('/').unwrap_or((user_agent, ""));
        SYSTEM_CLIENTS.contains(&program).then(|| self.connect(program, Release::parse(version), address))?
    }

    pub(crate) fn list(&self) -> Vec<OlderProgram> {
        let mut all = self.0.borrow().clone();
        all.sort();
        all.dedup();
        all.truncate(MAX_REPORTED);
        all
    }

    /// Resolves when [`OlderPrograms::list`] differs from `reported`.
    pub(crate) async fn until_other_than(&self, reported: &[OlderProgram]) {
        let mut changes = self.0.subscribe();
        while self.list() == reported && changes.changed().await.is_ok() {}
    }
}

impl Drop for Connected {
    fn drop(&mut self) {
        self.all.0.send_modify(|all| {
            if let Some(index) = all.iter().position(|program| *program == self.program) {
                all.swap_remove(index);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn older_program_is_listed_once_until_its_last_connection_ends() {
        let all = OlderPrograms::default();
        let connect = |user_agent: &str| all.connect_client(user_agent, "::ffff:192.0.2.1".parse().unwrap());
        let listed = || all.list().iter().map(ToString::to_string).collect::<Vec<_>>();
        assert!(
            ["kubectl/v1.32.0", "wheelhouse-cli", "wheelhouse-api/0.6.0", "wheelhouse-ec2/9.0.0"].into_iter().all(|agent| connect(agent).is_none())
        );
        let [first, second] = ["wheelhouse-api"; 2].map(connect);
        drop(first);
        assert_eq!(listed(), ["wheelhouse-api on 192.0.2.1 (0.5.0 or older)"]);
        drop(second);
        assert_eq!(listed(), [""; 0]);
    }
}
