//! Servers that are measured beside each other: several processes with a folder, killed when dropped.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result};
use tempfile::TempDir;
use wheelhouse_tests::{Process, Spawned, free_port};

/// As many members of one kind as were asked for, with nothing in them.
pub struct Servers {
    processes: Vec<Spawned>,
    addresses: Vec<String>,
    _data: TempDir,
}

/// Where one member listens.
pub struct Place {
    pub name: String,
    pub client: String,
    pub peer: String,
    pub folder: String,
}

impl Servers {
    /// The store behind etcd's API.
    pub fn wheelhouse(members: usize) -> Result<Self> {
        let program = wheelhouse_tests::binary("wheelhouse-host");
        Self::start(program, members, |own, all| {
            let members = all.iter().map(|place| format!("{}={}", place.name, place.peer)).collect::<Vec<_>>().join(",");
            let flags = [("store-dir", &own.folder), ("store-listen", &own.client), ("store-name", &own.name), ("store-members", &members)];
            let flags = flags.into_iter().map(|(name, value)| format!("--{name}={value}"));
            std::iter::once("--store-only".to_owned()).chain(flags).collect()
        })
    }

    /// A real etcd, from a folder of its programs.
    pub fn etcd(programs: &Path, members: usize) -> Result<Self> {
        Self::start(programs.join("etcd"), members, |own, all| {
            let members = all.iter().map(|place| format!("{}=http://{}", place.name, place.peer)).collect::<Vec<_>>().join(",");
            let (client, peer) = (format!("http://{}", own.client), format!("http://{}", own.peer));
            let flags = [
                ("name", own.name.clone()),
                ("data-dir", own.folder.clone()),
                ("listen-client-urls", client.clone()),
                ("advertise-client-urls", client),
                ("listen-peer-urls", peer.clone()),
                ("initial-advertise-peer-urls", peer),
                ("initial-cluster", members),
                ("log-level", "error".to_owned()),
            ];
            flags.into_iter().map(|(name, value)| format!("--{name}={value}")).collect()
        })
    }

    /// The program once for each member, with the arguments that follow from where it and all members listen.
    pub fn start(program: PathBuf, members: usize, arguments: impl Fn(&Place, &[Place]) -> Vec<String>) -> Result<Self> {
        let data = tempfile::tempdir()?;
        let place = |number: usize| {
            let name = format!("m{number}");
            let folder = data.path().join(&name).display().to_string();
            Place { name, client: free_address(), peer: free_address(), folder }
        };
        let places: Vec<_> = (0..members).map(place).collect();
        let mut server = Self { processes: Vec::new(), addresses: Vec::new(), _data: data };
        for own in &places {
            let mut command = Command::new(&program);
            command.args(arguments(own, &places)).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
            server.processes.push(Spawned(command.spawn().with_context(|| format!("{} does not start", program.display()))?));
            server.addresses.push(own.client.clone());
        }
        Ok(server)
    }

    /// `host:port` of each member, for clients.
    pub fn addresses(&self) -> &[String] {
        &self.addresses
    }

    pub fn processes(&self) -> impl Iterator<Item = Process> {
        self.processes.iter().map(|child| Process::of_child(child))
    }
}

fn free_address() -> String {
    format!("127.0.0.1:{}", free_port())
}
