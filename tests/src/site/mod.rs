//! The manual's three machines behind both packaged load balancers, for the failover test and its benchmark.
//!
//! ```text
//! client 10.0.0.50 ── bridge ──┬── a, b, c 10.0.0.1 to 3   host, endpoint, tenant API; keepalived, with 10.0.0.100
//!                              └── balancer 10.0.0.200     HAProxy
//! ```
//!
//! Each is a network namespace. They have the addresses of the packaged configurations, so those files run unchanged.

mod probe;

use std::fs::File;
use std::io::Write;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use tempfile::TempDir;
use wheelhouse_net::testing::{Namespace, can_run};
use wheelhouse_runtime::handover::Keeper;
use wheelhouse_test_support::installed;

use crate::{Process, Ran, binary, observe, until};
pub use probe::{Knocker, Writers};

/// The address that keepalived moves.
pub const KEEPALIVED: &str = "10.0.0.100";
pub const HAPROXY: &str = "10.0.0.200";

/// Ends a wait that hangs; it is not a target.
pub const LIMIT: Duration = Duration::from_secs(120);

pub const NAMES: [&str; 3] = ["a", "b", "c"];

const CONFIGURATIONS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../tools/package/balancers");

/// A running service with the cluster `demo`. Machines are numbered from 0.
pub struct Site {
    // Dropped in this order.
    daemons: Vec<Daemon>,
    machines: [Namespace; 3],
    client: Namespace,
    balancer: Namespace,
    switch: Namespace,
    folder: TempDir,
}

/// A program that is killed when dropped.
struct Daemon {
    /// The machine and the program, such as `a-endpoint`.
    name: String,
    command: Command,
    keeper: Keeper,
    child: Option<Child>,
}

impl Site {
    /// `None` if this machine cannot run it, which is recorded as a skip.
    pub fn start() -> Option<Self> {
        let programs = can_run().then(|| installed("balancers", &[]))??;
        let [client, balancer, switch] = ["client", "balancer", "switch"].map(Namespace::new);
        let folder = tempfile::tempdir().expect("a temporary folder");
        let mut site = Self { daemons: Vec::new(), machines: NAMES.map(Namespace::new), client, balancer, switch, folder };
        site.connect();
        for machine in 0..NAMES.len() {
            site.install(machine, &programs);
        }
        site.launch(None, "haproxy", &programs.join("haproxy"), &format!("-db -f {CONFIGURATIONS}/haproxy.cfg"));
        site.until_whole();
        until("a tenant signs up", LIMIT, || (site.sign_up(None, "config").code == 0).then_some(()));
        site.run(&site.client, "wheelhouse", "cluster create demo --wait=3m").ok();
        std::fs::write(site.at("kubeconfig"), site.run(&site.client, "wheelhouse", "cluster kubeconfig demo").ok()).expect("a file is written");
        Some(site)
    }

    /// Waits until every endpoint is ready, HAProxy uses all of them, and keepalived has given its address to one machine. Returns that machine.
    pub fn until_whole(&self) -> usize {
        until("both balancers have settled", LIMIT, || {
            let is_whole = (0..NAMES.len()).all(|machine| self.readiness(machine, 9443) == 200 && self.haproxy_uses(machine));
            self.holder().filter(|_| is_whole)
        })
    }

    /// The machine that has keepalived's address, if exactly one that is connected has it.
    pub fn holder(&self) -> Option<usize> {
        let has_it = |machine: &usize| {
            let shown = self.machines[*machine].run("ip", &["address", "show", "eth0"], "");
            shown.contains("LOWER_UP") && shown.contains(KEEPALIVED)
        };
        let holders: Vec<usize> = (0..NAMES.len()).filter(has_it).collect();
        observe(|| format!("machines with the address: {holders:?}"));
        holders.first().copied().filter(|_| holders.len() == 1)
    }

    /// Whether HAProxy sends new connections to a machine's endpoint. It logs each change, and starts with all servers in use.
    pub fn haproxy_uses(&self, machine: usize) -> bool {
        let (log, server) = (self.log("balancer-haproxy"), format!("Server endpoints/{} is ", NAMES[machine]));
        let last = log.lines().rev().find_map(|line| Some(line.split_once(&server)?.1));
        observe(|| format!("{server}{last:?}"));
        last.is_none_or(|state| state.starts_with("UP"))
    }

    /// The status of `/readyz` on a port of a machine; 0 without a response.
    pub fn readiness(&self, machine: usize, port: u16) -> u16 {
        let arguments = format!("-qs -m 5 --noproxy * -o /dev/null -w %{{http_code}} http://127.0.0.1:{port}/readyz");
        self.output(&self.machines[machine], Command::new("curl").args(arguments.split(' '))).out.parse().unwrap_or(0)
    }

    /// Signs a new tenant up through HAProxy, from a machine or else from the client. Each tenant API allows an address one sign-up.
    pub fn sign_up(&self, machine: Option<usize>, configuration: &str) -> Ran {
        let code = self.run(&self.machines[0], "wheelhouse-host", &format!("invitation --data-dir {}", self.at("a-host"))).ok();
        let (ca, code) = (self.at("a-api/ca.crt"), code.trim());
        let arguments = format!("signup --endpoint https://{HAPROXY}:7443 --ca {ca} --invitation {code} --name acme --email ops@example.com");
        let mut command = self.command(&binary("wheelhouse"), &arguments);
        self.output(machine.map_or(&self.client, |machine| &self.machines[machine]), command.env("XDG_CONFIG_HOME", self.at(configuration)))
    }

    /// Clients that write to `demo` through the balancer at `address`.
    pub fn writers(&self, address: &str) -> Writers {
        Writers::start(&self.client, &std::fs::read_to_string(self.at("kubeconfig")).expect("the kubeconfig"), &format!("{address}:6443"))
    }

    /// A client that keeps opening connections to both ports of the balancer at `address`.
    pub fn knocker(&self, address: &str) -> Knocker {
        self.client.enter(|| Knocker::start([6443, 7443].map(|port| format!("{address}:{port}")).into()))
    }

    /// Stops a machine's `endpoint` or `api` with SIGTERM, and starts it again as a supervisor does.
    pub fn restart(&mut self, machine: usize, program: &str) {
        let (daemon, namespace) = self.daemon(machine, program);
        daemon.stop(|| ());
        daemon.start(namespace);
    }

    /// Restarts a program, and stops it again while its start waits for `file`. Returns whether `port` is still open then.
    pub fn stop_during_start(&mut self, machine: usize, program: &str, file: &str, port: u16) -> bool {
        let (path, aside) = (self.at(&format!("{}-{file}", NAMES[machine])), self.at("aside"));
        let content = std::fs::read(&path).expect("the file exists");
        let (daemon, namespace) = self.daemon(machine, program);
        daemon.stop(|| ());
        std::fs::rename(&path, &aside).expect("the file moves");
        rustix::fs::mkfifoat(rustix::fs::CWD, &path, rustix::fs::Mode::RWXU).expect("a named pipe");
        daemon.start(namespace);
        // This returns when the program has opened the other end.
        let mut pipe = File::create(&path).expect("the pipe opens");
        std::fs::rename(&aside, &path).expect("the file moves back");
        daemon.stop(move || pipe.write_all(&content).expect("the program survives the signal"));
        namespace.enter(|| TcpStream::connect(("127.0.0.1", port))).is_ok()
    }

    /// Drops all IP packets between a machine and the other two. The client and HAProxy still reach it.
    pub fn cut_off(&self, machine: usize) {
        let drop_from = |at: usize, from: usize| {
            let rules = format!("table ip cut {{\nchain input {{\ntype filter hook input priority 0\nip saddr {} drop\n}}\n}}\n", address(from));
            self.machines[at].run("nft", &["-f", "-"], &rules);
        };
        for other in (0..NAMES.len()).filter(|other| *other != machine) {
            drop_from(machine, other);
            drop_from(other, machine);
        }
    }

    pub fn heal(&self) {
        for machine in &self.machines {
            machine.run("nft", &["flush", "ruleset"], "");
        }
    }

    /// A power cut: no connection of the machine is closed or refused.
    pub fn kill(&mut self, machine: usize) {
        self.switch.ip(&format!("link set port{machine} down"));
        self.daemons.retain(|daemon| !daemon.name.starts_with(&format!("{}-", NAMES[machine])));
    }

    fn daemon(&mut self, machine: usize, program: &str) -> (&mut Daemon, &Namespace) {
        let name = format!("{}-{program}", NAMES[machine]);
        (self.daemons.iter_mut().find(|daemon| daemon.name == name).expect("the program was launched"), &self.machines[machine])
    }

    fn connect(&self) {
        self.switch.ip("link add bridge0 up type bridge");
        let machines = self.machines.iter().enumerate().map(|(number, machine)| (machine, address(number)));
        for (port, (namespace, address)) in machines.chain([(&self.client, "10.0.0.50".to_owned()), (&self.balancer, HAPROXY.to_owned())]).enumerate()
        {
            self.switch.join(&format!("port{port}"), "", namespace, "eth0", &format!("{address}/24"));
            self.switch.ip(&format!("link set port{port} master bridge0"));
        }
    }

    /// The steps of docs/operator/install.md and docs/operator/endpoint.md.
    fn install(&mut self, machine: usize, programs: &Path) {
        let (name, namespace) = (NAMES[machine], &self.machines[machine]);
        let [host, endpoint, api, keepalived] = ["host", "endpoint", "api", "keepalived"].map(|part| self.at(&format!("{name}-{part}")));
        let identity = format!("--data-dir {host} --name {name} --zone {name} --advertise {}", address(machine));
        if machine == 0 {
            self.run(namespace, "wheelhouse-host", &format!("init {identity} --endpoint https://{KEEPALIVED}:6443")).ok();
        } else {
            let token = self.run(namespace, "wheelhouse-host", &format!("token --data-dir {}", self.at("a-host"))).ok();
            let join = format!("join {identity} --host {}:6445 {token}", address(0));
            until("a host joins", LIMIT, || (self.run(namespace, "wheelhouse-host", &join).code == 0).then_some(()));
        }
        self.run(namespace, "wheelhouse-host", &format!("credentials api-certificate --data-dir {host} --names {HAPROXY} --out {api}")).ok();

        self.launch(Some(machine), "host", &binary("wheelhouse-host"), &format!("run --data-dir {host} --no-archive"));
        // The writers never pause, so each drain takes all of its time.
        let flags = format!(
            "--host 127.0.0.1:6445 --credentials {host}/credentials/endpoint --data-dir {endpoint} --metrics-listen 0.0.0.0:9443 \
             --proxy-protocol-from {HAPROXY} --drain-seconds 3"
        );
        self.launch(Some(machine), "endpoint", &binary("wheelhouse-endpoint"), &flags);
        let flags = format!(
            "--listen 0.0.0.0:7443 --endpoint {KEEPALIVED}:6443 --kubeconfig {host}/credentials/tenant-api.kubeconfig \
             --operator-key {host}/operator.key --tls-cert {api}/tls.crt --tls-key {api}/tls.key --kubeconfig-server endpoint \
             --proxy-protocol-from {HAPROXY} --signups-per-hour 1"
        );
        self.launch(Some(machine), "api", &binary("wheelhouse-api"), &flags);
        let flags = format!(
            "--dont-fork --log-console --no-syslog --vrrp --use-file {CONFIGURATIONS}/keepalived.conf \
             --pid {keepalived}.pid --vrrp_pid {keepalived}-vrrp.pid"
        );
        self.launch(Some(machine), "keepalived", &programs.join("keepalived"), &flags);
    }

    /// Starts a program on a machine, or else on the balancer.
    fn launch(&mut self, machine: Option<usize>, name: &str, program: &Path, arguments: &str) {
        let (place, namespace) = machine.map_or(("balancer", &self.balancer), |machine| (NAMES[machine], &self.machines[machine]));
        let name = format!("{place}-{name}");
        let log = File::options().create(true).append(true).open(self.at(&format!("{name}.log"))).expect("a log file");
        let mut command = self.command(program, arguments);
        command.stdout(log.try_clone().expect("a log file")).stderr(log);
        let mut daemon = Daemon { name, command, keeper: Keeper::new().expect("a socket pair"), child: None };
        daemon.start(namespace);
        self.daemons.push(daemon);
    }

    fn run(&self, namespace: &Namespace, program: &str, arguments: &str) -> Ran {
        self.output(namespace, &mut self.command(&binary(program), arguments))
    }

    fn output(&self, namespace: &Namespace, command: &mut Command) -> Ran {
        Ran::of_output(namespace.enter(|| command.stdin(Stdio::null()).output()).expect("the program starts"))
    }

    fn command(&self, program: &Path, arguments: &str) -> Command {
        let mut command = Command::new(program);
        command.args(arguments.split_whitespace()).env("XDG_CONFIG_HOME", self.at("config")).env("WHEELHOUSE_DISK_RESERVE_MIB", "64");
        command
    }

    fn at(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    fn log(&self, name: &str) -> String {
        std::fs::read_to_string(self.at(&format!("{name}.log"))).unwrap_or_default()
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        for daemon in self.daemons.iter().filter(|_| std::thread::panicking()) {
            let log = self.log(&daemon.name);
            eprintln!("--- {}\n{}", daemon.name, &log[log.ceil_char_boundary(log.len().saturating_sub(2000))..]);
        }
    }
}

impl Daemon {
    fn start(&mut self, namespace: &Namespace) {
        self.keeper.attach(&mut self.command).expect("a descriptor");
        self.child = Some(namespace.enter(|| self.command.spawn()).unwrap_or_else(|error| panic!("{} does not start: {error}", self.name)));
    }

    fn stop(&mut self, after_signal: impl FnOnce()) {
        let child = self.child.as_mut().expect("the program runs");
        Process::of_child(child).signal("TERM").expect("the program takes a signal");
        after_signal();
        assert!(child.wait().expect("it is a child of this process").success(), "{} failed to stop", self.name);
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        let Some(mut child) = self.child.take() else { return };
        // keepalived has a worker process.
        let workers = Process::of_child(&child).children();
        let _ = child.kill();
        let _ = child.wait();
        workers.into_iter().for_each(|worker| drop(worker.signal("KILL")));
    }
}

fn address(machine: usize) -> String {
    format!("10.0.0.{}", machine + 1)
}
