//! The WireGuard interface and its key. The kernel or `wireguard-go` moves the packets, and both outlive the agent.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, UdpSocket};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value;
use wheelhouse_net::program::ProgramError;
use wheelhouse_net::{Cidr, alone};
use wheelhouse_runtime::files;
use wheelhouse_tenant_types::mesh::PORT;

use super::changes::{Changes, Dump};
use crate::programs::Programs;

/// Three characters of the public key complete the interface's name, because `wireguard-go` names its socket in /run after it, and nodes may
/// share a machine.
pub const PREFIX: &str = "wheelhousewg";

/// Ubuntu 22.04 has the second name.
const USERSPACE_PROGRAMS: [&str; 2] = ["wireguard-go", "wireguard"];
/// `wg` would wait for ever for a `wireguard-go` that hangs.
const WG_TIMEOUT_SECONDS: &str = "10";
/// Keeps a command line short.
const REMOVALS_PER_CALL: usize = 200;

#[derive(Debug, thiserror::Error)]
pub enum DeviceError {
    #[error("the program wg is not installed; install wireguard-tools")]
    NoTools,
    #[error("the kernel has no WireGuard, and wireguard-go is not installed; install it, or load the module wireguard")]
    NoWireGuard,
    #[error("wireguard-go failed: {0}")]
    Userspace(String),
    #[error("UDP port {0} is in use; choose another in the Node's annotation {PORT}")]
    PortInUse(u16),
    #[error("failed to store the key in {}: {error}", path.display())]
    Key { path: PathBuf, error: io::Error },
    #[error("{0}")]
    Program(#[from] ProgramError),
}

pub struct Device {
    pub name: String,
    pub public_key: String,
    private_key: String,
}

impl Device {
    /// Reads the key, or makes one if the file is missing or damaged.
    pub fn with_key(path: &Path) -> Result<Self, DeviceError> {
        match Self::of(fs::read_to_string(path).unwrap_or_default()) {
            Err(ProgramError::Spawn(..)) => Err(DeviceError::NoTools),
            Err(_) => {
                let device = Self::of(Programs::here().run("wg", &["genkey"], "")?)?;
                files::replace(path, format!("{}\n", device.private_key), files::PRIVATE)
                    .map_err(|error| DeviceError::Key { path: path.to_owned(), error })?;
                Ok(device)
            }
            Ok(device) => Ok(device),
        }
    }

    fn of(private_key: String) -> Result<Self, ProgramError> {
        let public_key = Programs::here().run("wg", &["pubkey"], &private_key)?.trim().to_owned();
        let name = PREFIX.chars().chain(public_key.chars().filter(char::is_ascii_alphanumeric).take(3)).collect();
        Ok(Self { name, public_key, private_key: private_key.trim().to_owned() })
    }

    /// Makes the interface what it should be, apart from its peers, and returns WireGuard's dump. `link` is its entry in `ip -j addr show`.
    pub fn ensure(&self, link: Option<&Value>, pod_cidrs: &[Cidr], port: u16, mtu: u32) -> Result<String, DeviceError> {
        let (name, here) = (self.name.as_str(), Programs::here());
        let dump = link.and_then(|_| wg(&["show", name, "dump"], "").ok());
        let link = link.filter(|_| dump.is_some());
        if dump.is_none() {
            self.create()?;
        }
        let dump = dump.unwrap_or_default();
        let present = Dump::parse(&dump);
        // `wireguard-go` opens its port only when the link comes up, and then reports no failure.
        if present.port != port && UdpSocket::bind((Ipv4Addr::UNSPECIFIED, port)).is_err_and(|error| error.kind() == ErrorKind::AddrInUse) {
            return Err(DeviceError::PortInUse(port));
        }
        if present.port != port || present.public_key != self.public_key {
            wg(&["set", name, "listen-port", &port.to_string(), "private-key", "/dev/stdin"], &self.private_key)?;
        }
        here.ip(&self.link_lines(link.unwrap_or(&Value::Null), pod_cidrs, mtu))?;
        Ok(dump)
    }

    /// Replaces an interface that does not answer.
    fn create(&self) -> Result<(), DeviceError> {
        let (name, here) = (self.name.as_str(), Programs::here());
        if here.has_link(name)? {
            here.ip(&format!("link del {name}\n"))?;
        }
        // `wg` prefers this socket to the kernel, and a hung process still accepts connections on it.
        let _ = fs::remove_file(format!("/var/run/wireguard/{name}.sock"));
        if here.ip(&format!("link add {name} type wireguard\n")).is_err() {
            start_in_userspace(name)?;
        }
        // A relay sends packets back out of the interface that they came from.
        Ok(here.sysctl(&format!("ipv4/conf/{name}/send_redirects"), "0")?)
    }

    fn link_lines(&self, link: &Value, pod_cidrs: &[Cidr], mtu: u32) -> String {
        // The source of what this node itself sends, which peers accept. The first address of an IPv6 network is its routers' anycast address.
        let own = |cidr: &Cidr| if cidr.first().is_ipv4() { Some(cidr.first()) } else { cidr.gateway() };
        let wanted: BTreeSet<String> = pod_cidrs.iter().filter_map(own).map(|address| alone(&address)).collect();
        let infos = link["addr_info"].as_array().into_iter().flatten().filter(|info| info["scope"] != "link");
        let present: BTreeSet<String> = infos.filter_map(|info| Some(format!("{}/{}", info["local"].as_str()?, info["prefixlen"]))).collect();
        let is_up = link["flags"].as_array().is_some_and(|flags| flags.iter().any(|flag| flag == "UP"));
        let name = &self.name;
        let mut lines = if is_up && link["mtu"] == mtu { String::new() } else { format!("link set {name} mtu {mtu} up\n") };
        // First, because an interface that loses its last address loses its routes.
        lines.extend(wanted.difference(&present).map(|address| format!("addr replace {address} dev {name}\n")));
        lines.extend(present.difference(&wanted).map(|address| format!("addr del {address} dev {name}\n")));
        lines
    }

    pub fn write(&self, changes: &Changes<'_>) -> Result<(), DeviceError> {
        for keys in changes.removed.chunks(REMOVALS_PER_CALL) {
            let removals = keys.iter().flat_map(|key| ["peer", key, "remove"]);
            wg(&["set", self.name.as_str()].into_iter().chain(removals).collect::<Vec<_>>(), "")?;
        }
        if !changes.sections.is_empty() {
            wg(&["addconf", &self.name, "/dev/stdin"], &changes.sections)?;
        }
        Ok(())
    }
}

/// The names of the mesh's interfaces in the output of `ip -j addr show` or `ip -j link show`.
pub fn names(links: &Value) -> impl Iterator<Item = &str> {
    links.as_array().into_iter().flatten().filter_map(|link| link["ifname"].as_str()).filter(|name| name.starts_with(PREFIX))
}

fn wg(arguments: &[&str], input: &str) -> Result<String, ProgramError> {
    Programs::here().run("timeout", &[&[WG_TIMEOUT_SECONDS, "wg"], arguments].concat(), input).map_err(|error| match error {
        ProgramError::Failed { message, .. } if message.is_empty() => ProgramError::Failed { program: "wg", message: "timed out".to_owned() },
        ProgramError::Failed { message, .. } => ProgramError::Failed { program: "wg", message },
        other => other,
    })
}

/// The program returns once the interface exists, and leaves a process that ends when the interface is deleted.
fn start_in_userspace(name: &str) -> Result<(), DeviceError> {
    for program in USERSPACE_PROGRAMS {
        let mut command = Command::new(program);
        // With `LOG_LEVEL`, that process would keep these pipes open. In the agent's process group it would get the terminal's signals.
        command.arg(name).env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path))).process_group(0).stdin(Stdio::null());
        match command.output() {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(DeviceError::Userspace(error.to_string())),
            Ok(output) if output.status.success() => return Ok(()),
            Ok(output) => {
                let said = [output.stderr, output.stdout].concat();
                return Err(DeviceError::Userspace(String::from_utf8_lossy(&said).lines().last().unwrap_or_default().to_owned()));
            }
        }
    }
    Err(DeviceError::NoWireGuard)
}
