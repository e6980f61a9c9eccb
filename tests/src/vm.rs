//! Machines as network namespaces on one bridge: each with a containerd, an agent, directories and a cgroup of its own.
//!
//! ```text
//!  this machine: service, kubectl ── bridge 198.18.n.1/24 ──┬── vm-1: eth0 198.18.n.2   agent, containerd, pods' namespaces
//!                                                           ├── vm-2: eth0 198.18.n.3
//!                                                           └── …
//! ```
//!
//! What is of the kernel as a whole (mounts, processes, cgroups) is kept apart by folders and names. Needs root; [`can_run`] says so.

use std::collections::BTreeSet;
use std::fs::OpenOptions;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use wheelhouse_local::link::{FIRST_MACHINE, Link};
use wheelhouse_net::testing::Namespace;

use crate::process::{Process, Spawned};
use crate::service::{Ran, binary};
use crate::wait::{observe, until};

pub use wheelhouse_net::testing::can_run;

/// What containerd, shims and containers get to end.
const END_LIMIT: Duration = Duration::from_secs(20);

/// For a connection, and for an answer, which may wait for another pod's.
const CONNECT_LIMIT: Duration = Duration::from_secs(1);
const ANSWER_LIMIT: Duration = Duration::from_secs(5);

/// The first process of a machine with [namespaces of its own](Vm::join_in_own_namespaces). Its arguments are the host name, the folder for
/// `/var/lib`, and the agent's command. It does not `exec` the agent, because it must reap orphans.
const INIT: &str = r#"
printf %s "$1" >/proc/sys/kernel/hostname
mkdir -p "$2"
mount --bind "$2" /var/lib
mount -t tmpfs tmpfs /run
mount --make-rshared /
shift 2
"$@"
exit
"#;

/// A link that machines and this one share.
pub struct Lan {
    link: Link,
    next: AtomicU8,
}

impl Lan {
    pub fn new() -> Self {
        // Tests that begin together try different networks.
        let first = u8::try_from(std::process::id() % 200).unwrap_or(0);
        Self { link: Link::new("whlan", first + 1).expect("a bridge"), next: AtomicU8::new(FIRST_MACHINE) }
    }

    /// This machine's address.
    pub fn host(&self) -> String {
        self.link.host()
    }

    /// Gives a namespace an interface on the link, and answers its address and the bridge's port.
    fn attach(&self, namespace: &Namespace) -> (String, String) {
        self.attach_as(namespace, self.next.fetch_add(1, Ordering::Relaxed))
    }

    /// With this number in the network; whoever had it is gone.
    fn attach_as(&self, namespace: &Namespace, number: u8) -> (String, String) {
        let name = namespace.path().rsplit('/').next().unwrap_or_default().to_owned();
        self.link.attach(&name, number).expect("the machine is attached");
        (self.link.address(number), self.link.port(number))
    }
}

impl Default for Lan {
    fn default() -> Self {
        Self::new()
    }
}

impl Drop for Lan {
    fn drop(&mut self) {
        self.link.remove();
    }
}

/// A machine. When it is dropped everything that ran on it is ended.
pub struct Vm {
    pub name: String,
    /// Its address on the link.
    pub address: String,
    pub namespace: Namespace,
    /// Of a machine behind NAT.
    router: Option<Namespace>,
    /// Where its cable ends.
    port: String,
    /// Interfaces that it has by itself.
    links: BTreeSet<String>,
    folder: tempfile::TempDir,
    agent: Option<Child>,
}

impl Vm {
    pub fn new(lan: &Lan, name: &str) -> Self {
        let namespace = Namespace::new(name);
        let (address, port) = lan.attach(&namespace);
        Self::at_port(lan, name, namespace, address, port)
    }

    /// A machine at a site of its own, with the addresses 172.16.`site`.2 and fd16:`site`::2.
    pub fn behind_nat(lan: &Lan, name: &str, site: u8) -> Self {
        let (namespace, router) = (Namespace::new(name), Namespace::new("nat"));
        let (_, port) = lan.attach(&router);
        router.masquerade("eth0");
        connect_to_router(&namespace, &router, site);
        let mut machine = Self::at_port(lan, name, namespace, format!("172.16.{site}.2"), port);
        machine.router = Some(router);
        machine.add_ipv6(site, 2);
        machine
    }

    /// Gives it the address fd16:`network`::`host`, and an IPv6 default route that leads nowhere.
    pub fn add_ipv6(&self, network: u8, host: u8) {
        self.namespace.ip(&format!("addr add fd16:{network}::{host}/64 dev eth0 nodad"));
        self.namespace.ip(&format!("-6 route add default via fd16:{network}::1"));
    }

    /// The namespace whose interface is on the link.
    pub fn uplink(&self) -> &Namespace {
        self.router.as_ref().unwrap_or(&self.namespace)
    }

    fn at_port(lan: &Lan, name: &str, namespace: Namespace, address: String, port: String) -> Self {
        // Short, since a socket's path may have 107 bytes.
        let folder = tempfile::Builder::new().prefix("whn").tempdir().expect("a temporary folder");
        // Nobody answers there: names of the outside fail at once instead of after a while.
        let host = lan.host();
        std::fs::write(folder.path().join("resolv.conf"), format!("nameserver {host}\n")).expect("a file is written");
        let links = links(&namespace);
        Self { name: name.to_owned(), address, namespace, router: None, port, links, folder, agent: None }
    }

    pub fn at(&self, path: &str) -> PathBuf {
        self.folder.path().join(path)
    }

    /// Programs in the machine's `bin` directory override the installed ones.
    fn path(&self) -> String {
        format!("{}:{}", self.at("bin").display(), std::env::var("PATH").unwrap_or_default())
    }

    fn place(&self) -> Vec<String> {
        let at = |path: &str| self.at(path).display().to_string();
        vec!["--state-dir".to_owned(), at("state"), "--run-dir".to_owned(), at("run")]
    }

    /// As unique as its folder.
    pub fn cgroup(&self) -> String {
        format!("/{}", self.folder.path().file_name().unwrap_or_default().display())
    }

    /// The words of the command that `node-token create` prints, with places of the machine's own.
    fn join_words(&self, command: &str, more: &[&str]) -> Vec<String> {
        let mut words: Vec<String> = command.split_whitespace().skip(1).map(str::to_owned).collect();
        words.extend(self.place());
        // The machine that tests run on may be fuller than a node should be.
        words.extend(["--node-name", &self.name, "--cgroup-root", &self.cgroup(), "--disk-reserve", "1", "--log-dir"].map(str::to_owned));
        words.extend([self.at("logs").display().to_string(), "--manifests".into(), self.at("manifests").display().to_string()]);
        words.extend(["--resolv-conf".into(), self.at("resolv.conf").display().to_string()]);
        words.extend(more.iter().map(|word| (*word).to_owned()));
        words
    }

    /// Joins and goes on as the node's agent.
    pub fn join(&mut self, command: &str, more: &[&str]) {
        let words = self.join_words(command, more);
        self.start_agent(&words);
    }

    /// Joins with a host name, processes, mounts and a `/var/lib/kubelet` of its own, as pods that enter the host expect.
    /// The machine ends with its agent, and cannot [`leave`](Self::leave).
    pub fn join_in_own_namespaces(&mut self, command: &str) {
        let mut init = Command::new("unshare");
        init.args(["--uts", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-ec", INIT, "init", &self.name]);
        init.arg(self.at("var-lib")).arg(binary("wheelhouse-node"));
        self.spawn_agent(init, &self.join_words(command, &["--kubelet-dir", "/var/lib/kubelet"]));
    }

    /// The same join again, while the agent runs; what it said.
    pub fn join_again(&self, command: &str) -> String {
        self.run("wheelhouse-node", &self.join_words(command, &[])).ok()
    }

    /// A join that is expected to fail; what it said.
    pub fn fail_to_join(&self, command: &str, more: &[&str]) -> String {
        let ran = self.run("wheelhouse-node", &self.join_words(command, more));
        assert_ne!(ran.code, 0, "{}{}", ran.out, ran.err);
        ran.err
    }

    /// The same as a machine with another identity, as every real one has.
    pub fn fail_to_join_as(&self, machine_id: &str, command: &str) -> String {
        let file = self.at("machine-id");
        std::fs::write(&file, machine_id).expect("a file is written");
        let script = "mount --bind \"$0\" /etc/machine-id && exec \"$@\"";
        let mut unshared = Command::new("unshare");
        unshared.args(["-m", "sh", "-c", script]).arg(&file).arg(binary("wheelhouse-node")).args(self.join_words(command, &[])).stdin(Stdio::null());
        let ran = Ran::of_output(self.namespace.enter(|| unshared.output()).expect("unshare runs"));
        assert_ne!(ran.code, 0, "{}{}", ran.out, ran.err);
        ran.err
    }

    /// Starts the agent of a machine that has joined.
    pub fn start(&mut self) {
        let words: Vec<String> = ["run".to_owned()].into_iter().chain(self.place()).collect();
        self.start_agent(&words);
    }

    fn start_agent(&mut self, words: &[String]) {
        self.spawn_agent(Command::new(binary("wheelhouse-node")), words);
    }

    fn spawn_agent(&mut self, mut command: Command, words: &[String]) {
        let log = OpenOptions::new().create(true).append(true).open(self.at("agent.log")).expect("a log file");
        let errors = log.try_clone().expect("a log file");
        command.args(words).env("PATH", self.path()).stdin(Stdio::null()).stdout(log).stderr(errors);
        self.agent = Some(self.namespace.enter(|| command.spawn()).expect("wheelhouse-node starts"));
    }

    /// Ends the agent with SIGKILL; containerd and containers run on.
    pub fn kill_agent(&mut self) {
        drop(self.agent.take().map(Spawned));
    }

    pub fn agent(&self) -> Process {
        Process::of_child(self.agent.as_ref().expect("the agent runs"))
    }

    /// How the agent ended, if it has.
    pub fn agent_ended(&mut self) -> bool {
        self.agent.as_mut().is_some_and(|child| child.try_wait().ok().flatten().is_some())
    }

    /// Ends containerd with SIGKILL; containers run on.
    pub fn kill_containerd(&self) {
        let config = self.at("state/containerd.toml").display().to_string();
        for process in processes_with(&config).into_iter().filter(|process| command_line(*process).starts_with("containerd ")) {
            let _ = Command::new("kill").args(["-KILL", &process.to_string()]).status();
        }
    }

    /// Pulls the machine's cable, or puts it back.
    pub fn set_link(&self, up: bool) {
        program("ip", &["link", "set", &self.port, if up { "up" } else { "down" }]);
    }

    /// Runs one of the project's programs on the machine.
    pub fn run(&self, name: &str, words: &[String]) -> Ran {
        let mut command = Command::new(binary(name));
        command.args(words).env("PATH", self.path()).stdin(Stdio::null());
        Ran::of_output(self.namespace.enter(|| command.output()).expect("the program runs"))
    }

    /// [`fetch`] from this machine.
    pub fn fetch(&self, address: &str, path: &str) -> std::io::Result<String> {
        observed(self.namespace.enter(|| get(address, path)))
    }

    /// `wheelhouse-node leave`; what it said.
    pub fn leave(&mut self, more: &[&str]) -> Ran {
        let words: Vec<String> = ["leave".to_owned()].into_iter().chain(self.place()).chain(more.iter().map(|word| (*word).to_owned())).collect();
        let ran = self.run("wheelhouse-node", &words);
        if ran.code == 0 {
            self.kill_agent();
        }
        ran
    }

    pub fn import(&self, archive: &Path) {
        let socket = self.at("run/containerd.sock").display().to_string();
        program("ctr", &["--address", &socket, "--namespace", "k8s.io", "images", "import", &archive.display().to_string()]);
    }

    /// What `ctr` prints.
    pub fn ctr(&self, words: &[&str]) -> String {
        let socket = self.at("run/containerd.sock").display().to_string();
        program("ctr", &[&["--address", &socket, "--namespace", "k8s.io"], words].concat())
    }

    /// Ids of containers that run in the machine's containerd, sandboxes too.
    pub fn running(&self) -> Vec<String> {
        let tasks = self.ctr(&["tasks", "list"]);
        let ids = tasks.lines().filter(|line| line.contains("RUNNING")).filter_map(|line| line.split_whitespace().next().map(str::to_owned));
        ids.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// What a node leaves on its machine when it has left: interfaces, tables, routes, cgroups, mounts, processes, files. One line each.
    pub fn leftovers(&self) -> Vec<String> {
        let mut left = Vec::new();
        let lines = |text: String, unwanted: &dyn Fn(&str) -> bool| text.lines().filter(|line| unwanted(line)).map(str::to_owned).collect::<Vec<_>>();
        left.extend(links(&self.namespace).difference(&self.links).cloned());
        left.extend(lines(self.namespace.run("nft", &["list", "tables"], ""), &|line| line.contains("wheelhouse") || line.contains("kube-proxy")));
        left.extend(lines(self.namespace.run("ip", &["route", "show", "proto", "87"], ""), &|_| true));
        left.extend(cgroups(&self.cgroup()).iter().map(|path| path.display().to_string()));
        let folder = self.folder.path().display().to_string();
        left.extend(lines(std::fs::read_to_string("/proc/mounts").unwrap_or_default(), &|line| line.contains(&folder)));
        left.extend(processes_with(&folder).into_iter().map(command_line));
        for path in ["state", "run"].map(|path| self.at(path)) {
            if path.exists() {
                left.push(path.display().to_string());
            }
        }
        left
    }

    /// Waits until [`leftovers`](Self::leftovers) are gone, and says which are not.
    pub fn until_clean(&self) {
        let mut told = Vec::new();
        until("nothing is left of the node", END_LIMIT, || {
            let left = self.leftovers();
            if left != told {
                eprintln!("left of {}: {left:?}", self.name);
                told.clone_from(&left);
            }
            left.is_empty().then_some(())
        });
    }

    /// The ends of the machine's logs, for failures.
    fn print_logs(&self) {
        let logs = ["agent.log", "state/containerd.log", "state/stock/kubelet.log", "state/stock/kube-proxy.log"];
        for name in logs.into_iter().filter(|name| self.at(name).exists()) {
            let text = std::fs::read_to_string(self.at(name)).unwrap_or_default();
            let start = text.len().saturating_sub(6000);
            eprintln!("--- {} {name}\n{}", self.name, &text[text.ceil_char_boundary(start)..]);
        }
    }

    /// Power off and on: every process and mount, what lies in memory, and the network are gone; the agent starts again by itself.
    pub fn reboot(&mut self, lan: &Lan) {
        self.kill_everything();
        let _ = std::fs::remove_dir_all(self.at("run"));
        self.namespace = Namespace::new(&self.name);
        let octets = self.address.parse::<std::net::Ipv4Addr>().expect("an IPv4 address").octets();
        if let Some(router) = &self.router {
            // The kernel may not have removed the old namespace's link yet.
            router.run("sh", &["-c", "ip link del lan || true"], "");
            connect_to_router(&self.namespace, router, octets[2]);
            self.add_ipv6(octets[2], 2);
        } else {
            (self.address, self.port) = lan.attach_as(&self.namespace, octets[3]);
        }
        self.links = links(&self.namespace);
        self.start();
    }

    /// Ends everything, whatever state it is in: agent, containerd and shims, containers, mounts.
    fn kill_everything(&mut self) {
        self.kill_agent();
        self.namespace.end_wireguard();
        let folder = self.folder.path().display().to_string();
        let of_pods = namespaces_of(&self.contained());
        let kill_all = || {
            let processes: Vec<u32> = processes_with(&folder).into_iter().chain(self.contained()).collect();
            for process in &processes {
                let _ = Command::new("kill").args(["-KILL", &process.to_string()]).stderr(Stdio::null()).status();
            }
            processes.is_empty().then_some(())
        };
        until("everything on the machine ends", END_LIMIT, kill_all);
        let mounts = std::fs::read_to_string("/proc/mounts").unwrap_or_default();
        let mut below: Vec<&str> = mounts.lines().filter_map(|line| line.split(' ').nth(1)).filter(|path| path.starts_with(&folder)).collect();
        below.sort_by_key(|path| std::cmp::Reverse(path.len()));
        for path in below {
            let _ = Command::new("umount").args(["-l", path]).stderr(Stdio::null()).status();
        }
        for name in of_pods {
            let _ = Command::new("ip").args(["netns", "del", &name]).stderr(Stdio::null()).status();
        }
    }

    /// Processes in its pods' cgroups.
    fn contained(&self) -> Vec<u32> {
        let groups = cgroups(&self.cgroup()).into_iter().flat_map(|group| std::fs::read_to_string(group.join("cgroup.procs")).ok());
        let mut all: Vec<u32> = groups.flat_map(|text| text.lines().filter_map(|line| line.parse().ok()).collect::<Vec<_>>()).collect();
        all.sort_unstable();
        all.dedup();
        all
    }

    fn destroy(&mut self) {
        self.kill_everything();
        let mut groups = cgroups(&self.cgroup());
        groups.sort_by_key(|path| std::cmp::Reverse(path.as_os_str().len()));
        for group in groups {
            let _ = std::fs::remove_dir(group);
        }
    }
}

fn connect_to_router(machine: &Namespace, router: &Namespace, site: u8) {
    machine.join("eth0", &format!("172.16.{site}.2/24"), router, "lan", &format!("172.16.{site}.1/24"));
    machine.ip(&format!("route add default via 172.16.{site}.1"));
}

impl Drop for Vm {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.print_logs();
        }
        self.destroy();
    }
}

/// The body that `http://<address><path>` answers with; an answer that is not 200 is an error with it.
pub fn fetch(address: &str, path: &str) -> std::io::Result<String> {
    observed(get(address, path))
}

fn observed(response: std::io::Result<String>) -> std::io::Result<String> {
    observe(|| format!("{response:?}"));
    response
}

fn get(address: &str, path: &str) -> std::io::Result<String> {
    let address: SocketAddr = address.parse().map_err(std::io::Error::other)?;
    let mut stream = TcpStream::connect_timeout(&address, CONNECT_LIMIT)?;
    stream.set_read_timeout(Some(ANSWER_LIMIT))?;
    stream.write_all(format!("GET {path} HTTP/1.1\r\nHost: pod\r\nConnection: close\r\n\r\n").as_bytes())?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    let (head, body) = answer.split_once("\r\n\r\n").ok_or_else(|| std::io::Error::other("half an answer"))?;
    if head.starts_with("HTTP/1.1 200") { Ok(body.to_owned()) } else { Err(std::io::Error::other(body.to_owned())) }
}

fn links(namespace: &Namespace) -> BTreeSet<String> {
    let shown = namespace.run("ip", &["-o", "link"], "");
    shown.lines().filter_map(|line| line.split_whitespace().nth(1).map(str::to_owned)).collect()
}

/// What a program prints; panics if it fails.
fn program(name: &str, words: &[&str]) -> String {
    let ran = Command::new(name).args(words).stdin(Stdio::null()).output().unwrap_or_else(|error| panic!("{name}: {error}"));
    assert!(ran.status.success(), "{name} {words:?}: {}", String::from_utf8_lossy(&ran.stderr));
    String::from_utf8_lossy(&ran.stdout).into_owned()
}

fn command_line(process: u32) -> String {
    let words = std::fs::read(format!("/proc/{process}/cmdline")).unwrap_or_default();
    String::from_utf8_lossy(&words).replace('\0', " ")
}

/// Processes on whose command line the text stands.
fn processes_with(text: &str) -> Vec<u32> {
    let entries = std::fs::read_dir("/proc").expect("/proc is there").flatten();
    let ids = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    ids.filter(|process| *process != std::process::id() && command_line(*process).contains(text)).collect()
}

/// Names of the network namespaces that containerd has made for these processes.
fn namespaces_of(processes: &[u32]) -> Vec<String> {
    let inode = |path: &str| std::fs::metadata(path).map(|meta| meta.ino()).ok();
    let theirs: BTreeSet<u64> = processes.iter().filter_map(|process| inode(&format!("/proc/{process}/ns/net"))).collect();
    let entries = std::fs::read_dir("/var/run/netns").into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok()).filter(|name| name.starts_with("cni-"));
    names.filter(|name| inode(&format!("/var/run/netns/{name}")).is_some_and(|inode| theirs.contains(&inode))).collect()
}

/// Every folder of a cgroup, in all hierarchies.
fn cgroups(name: &str) -> Vec<PathBuf> {
    let mount = Path::new("/sys/fs/cgroup");
    let hierarchies = std::fs::read_dir(mount).into_iter().flatten().flatten().map(|entry| entry.path());
    let roots = hierarchies.chain([mount.to_owned()]).map(|folder| folder.join(name.trim_start_matches('/')));
    let mut found: Vec<PathBuf> = roots.filter(|root| root.is_dir()).collect();
    let mut next = 0;
    while let Some(folder) = found.get(next).cloned() {
        next += 1;
        let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
        found.extend(entries.map(|entry| entry.path()).filter(|path| path.is_dir()));
    }
    found
}
