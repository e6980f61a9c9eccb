//! A running service.

use std::borrow::BorrowMut;
use std::ffi::OsString;
use std::io::{BufRead, BufReader};
use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Output, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use serde_json::Value;
use tempfile::TempDir;

use crate::https::Https;
use crate::process::{Process, Spawned};
use crate::wait::{observe, read_failed, until};

/// A whole service starts within seconds on an idle machine; a test machine is not idle.
const START_LIMIT: Duration = Duration::from_secs(120);

/// What a process with much memory takes to end.
const KILLED: Duration = Duration::from_secs(20);

/// `wheelhouse up` and what it keeps. Stopped and removed when dropped.
pub struct Service {
    folder: TempDir,
    child: Option<Child>,
    pub(crate) endpoint: u16,
    api: u16,
    pub(crate) hosts: u16,
    options: Options,
    /// The folder of another build.
    programs: Option<PathBuf>,
}

/// What is unlike a plain `wheelhouse up`.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Environment of all its processes, which is how their flags are set.
    pub environment: Vec<(&'static str, String)>,
    /// Where the endpoint listens, so that other machines reach it; 127.0.0.1 when unset.
    pub address: Option<String>,
    /// How many hosts; 0 for as many as `up` runs by itself.
    pub hosts: u8,
    /// Leaves out `SHORT_TIMERS`, for a test that needs changes or audit events to wait for their upload.
    pub default_timers: bool,
}

/// Most tests only wait for uploads. Hosts of a build without these settings ignore them.
const SHORT_TIMERS: [&str; 2] = ["WHEELHOUSE_ARCHIVE_UPLOAD_SECONDS", "WHEELHOUSE_AUDIT_UPLOAD_SECONDS"];

static KEEPS_DEFAULT_TIMERS: AtomicBool = AtomicBool::new(false);

/// Sets [`Options::default_timers`] for every service of this process. The benchmarks measure what operators run.
pub fn keep_default_timers() {
    KEEPS_DEFAULT_TIMERS.store(true, Ordering::Relaxed);
}

/// A tenant's command line: its own configuration directory.
pub struct Tenant {
    config: PathBuf,
    folder: PathBuf,
}

/// kubectl with one kubeconfig.
pub struct Kubectl {
    kubeconfig: PathBuf,
    /// For the exec plugin.
    environment: Vec<(&'static str, OsString)>,
}

/// A command that goes on.
pub struct Running {
    child: Spawned,
    output: BufReader<ChildStdout>,
}

impl Running {
    /// The next line that it prints; empty when it has ended.
    pub fn line(&mut self) -> String {
        let mut line = String::new();
        self.output.read_line(&mut line).expect("kubectl prints text");
        line
    }

    /// Writes to its standard input, which stays open.
    pub fn say(&mut self, text: &str) {
        use std::io::Write;
        let input = self.child.stdin.as_mut().expect("it was started with an input");
        input.write_all(text.as_bytes()).expect("kubectl reads its input");
    }
}

/// What a command answered.
#[derive(Debug)]
pub struct Ran {
    pub code: i32,
    pub out: String,
    pub err: String,
}

impl Ran {
    /// Runs a command to its end.
    pub fn of(mut command: impl BorrowMut<Command>) -> Self {
        let command: &mut Command = command.borrow_mut();
        Self::of_output(command.output().unwrap_or_else(|error| panic!("cannot run {}: {error}", command.get_program().display())))
    }

    pub fn of_output(output: Output) -> Self {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let ran = Self { code: output.status.code().unwrap_or(-1), out: text(&output.stdout), err: text(&output.stderr) };
        observe(|| format!("exit code {}: {}{}", ran.code, ran.err, ran.out));
        ran
    }

    /// Standard output; panics if the command failed.
    pub fn ok(self) -> String {
        assert_eq!(self.code, 0, "failed: {}{}", self.out, self.err);
        self.out
    }

    #[track_caller]
    pub fn assert_refused(self, reason: &str) {
        assert!(self.code != 0 && self.err.contains(reason), "expected {reason:?}: {}{}", self.out, self.err);
    }

    pub fn json(self) -> Value {
        serde_json::from_str(&self.ok()).expect("the output is JSON")
    }
}

/// The programs lie in the folder that `WHEELHOUSE_BIN` names, or in the folder of this one; a test's own binary is one further down, in `deps`.
pub fn binary(name: &str) -> PathBuf {
    if let Some(folder) = std::env::var_os("WHEELHOUSE_BIN") {
        return PathBuf::from(folder).join(name);
    }
    let own = std::env::current_exe().expect("the test knows its own path");
    let found = own.ancestors().skip(1).take(2).map(|folder| folder.join(name)).find(|path| path.exists());
    found.unwrap_or_else(|| panic!("{name} is not beside {}: `make build` builds the programs", own.display()))
}

/// A page of plain HTTP; empty if nobody answers.
pub(crate) fn page(url: &str) -> String {
    let response = get(url).unwrap_or_else(|error| error.to_string());
    let (head, page) = response.split_once("\r\n\r\n").unwrap_or((&response, ""));
    let status = head.lines().next().unwrap_or_default();
    // Of a page of metrics, the API server's series alone would fill the message.
    let is_telling = |line: &&str| !line.starts_with('#') && !line.starts_with("apiserver_") && !line.contains("_bucket{");
    observe(|| format!("{url}, {status}:\n{}", page.lines().filter(is_telling).collect::<Vec<_>>().join("\n")));
    page.to_owned()
}

/// The whole response. Waits poll such pages, and starting curl costs more than serving one.
fn get(url: &str) -> std::io::Result<String> {
    use std::io::Write;
    const LIMIT: Duration = Duration::from_secs(10);
    let (address, path) = url.trim_start_matches("http://").split_once('/').expect("a URL with a path");
    let mut stream = TcpStream::connect_timeout(&address.parse().expect("an IP address and a port"), LIMIT)?;
    stream.set_read_timeout(Some(LIMIT))?;
    stream.write_all(format!("GET /{path} HTTP/1.0\r\nHost: {address}\r\n\r\n").as_bytes())?;
    std::io::read_to_string(stream)
}

/// A port that nobody listens on now. Tests of one run do not overlap, and others rarely take high ports in the moment between.
/// The kernel may offer one twice before it is used, so none is returned twice.
pub fn free_port() -> u16 {
    static GIVEN: parking_lot::Mutex<Vec<u16>> = parking_lot::Mutex::new(Vec::new());
    let offered = || TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr()).expect("a free port").port();
    let mut given = GIVEN.lock();
    let port = std::iter::repeat_with(offered).find(|port| !given.contains(port)).expect("the iterator has no end");
    given.push(port);
    port
}

/// A start for the hosts' ports, of which several in a row and another row 3000 higher are used.
fn free_row() -> u16 {
    let usable = |base: u16| {
        let ports = (0..9u16).flat_map(|i| [base + 10 * i, base + 10 * i + 1, base + 10 * i + 3000]).chain([base + 2998, base + 2999]);
        ports.into_iter().all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok())
    };
    let start = 20_000 + u16::try_from(std::process::id() % 80).unwrap_or(0) * 100;
    (start..32_000).step_by(100).find(|base| usable(*base)).expect("a free row of ports")
}

/// Tests write little, and builders' disks are often nearly full, where the usual reserve would refuse every write.
const DISK_RESERVE_MIB: &str = "64";

/// Whether an object's condition of this type holds.
pub fn holds(object: &Value, condition: &str) -> bool {
    object["status"]["conditions"].as_array().into_iter().flatten().any(|found| found["type"] == condition && found["status"] == "True")
}

/// Whether one of an object's conditions has this reason.
pub fn has_reason(object: &Value, reason: &str) -> bool {
    object["status"]["conditions"].as_array().into_iter().flatten().any(|condition| condition["reason"] == reason)
}

/// A field of a response; panics unless it is a string.
#[track_caller]
pub fn string(field: &Value) -> String {
    field.as_str().expect("the field is a string").to_owned()
}

impl Service {
    /// Starts a new service and waits until it is up.
    pub fn start() -> Self {
        Self::start_with(Options::default())
    }

    /// See [`Options::default_timers`].
    pub fn start_with_default_timers() -> Self {
        Self::start_with(Options { default_timers: true, ..Options::default() })
    }

    pub fn start_with(options: Options) -> Self {
        let mut service = Self::stopped(options);
        service.up();
        service
    }

    /// A service with an empty data directory, which [`Self::up`] starts.
    pub fn stopped(options: Options) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let service = Self { folder, child: None, endpoint: free_port(), api: free_port(), hosts: free_row(), options, programs: None };
        std::fs::create_dir(service.data()).expect("the data directory is created");
        service
    }

    /// `wheelhouse up` with this service's data and ports.
    pub fn up_command(&self) -> Command {
        let mut command = Command::new(self.programs.as_ref().map_or_else(|| binary("wheelhouse"), |folder| folder.join("wheelhouse")));
        command
            .arg("up")
            .args(["--data-dir", &self.data().display().to_string()])
            .args(["--endpoint-listen", &format!("{}:{}", self.options.address.as_deref().unwrap_or("127.0.0.1"), self.endpoint)])
            .args(["--api-listen", &format!("127.0.0.1:{}", self.api)])
            .args(["--host-port", &self.hosts.to_string()])
            .args((self.options.hosts > 0).then(|| format!("--hosts={}", self.options.hosts)))
            .env("XDG_CONFIG_HOME", self.folder.path().join("operator"))
            .envs(self.environment())
            .stdin(Stdio::null());
        command
    }

    /// Moves the endpoint to another IP address, from the next start on.
    pub fn set_address(&mut self, address: &str) {
        self.options.address = Some(address.to_owned());
    }

    /// Runs the build in this folder, or else the usual one, from the next start on.
    pub fn set_programs(&mut self, folder: Option<PathBuf>) {
        self.programs = folder;
    }

    /// Starts it on the data that is there.
    pub fn up(&mut self) {
        self.up_with(&[]);
    }

    /// Like [`Self::up`], with further flags.
    pub fn up_with(&mut self, flags: &[&str]) {
        let log = std::fs::File::create(self.folder.path().join("up.log")).expect("a log file");
        let child = self.up_command().args(flags).stdout(log.try_clone().expect("a log file")).stderr(log).spawn().expect("wheelhouse starts");
        self.child = Some(child);
        let folder = self.folder.path().to_owned();
        let child = self.child.as_mut().expect("just started");
        let up = until("wheelhouse up", START_LIMIT, || {
            let text = std::fs::read_to_string(folder.join("up.log")).unwrap_or_default();
            if text.contains("Wheelhouse is up") {
                return Some(true);
            }
            observe(|| text);
            child.try_wait().ok().flatten().map(|_| false)
        });
        assert!(up, "wheelhouse up ended: {}", std::fs::read_to_string(self.folder.path().join("up.log")).unwrap_or_default());
    }

    /// What `wheelhouse up` has printed since its last start.
    pub fn printed(&self) -> String {
        std::fs::read_to_string(self.folder.path().join("up.log")).unwrap_or_default()
    }

    /// Asks it to stop and waits until it has.
    pub fn stop(&mut self) {
        let Some(mut child) = self.child.take() else { return };
        let _ = Command::new("kill").args(["-TERM", &child.id().to_string()]).status();
        let _ = child.wait();
    }

    /// From the next start on.
    pub fn set_environment(&mut self, environment: Vec<(&'static str, String)>) {
        self.options.environment = environment;
    }

    pub(crate) fn environment(&self) -> impl Iterator<Item = (&'static str, String)> {
        // With the date fixed, no Kubernetes version expires under the tests.
        let fixed = [("WHEELHOUSE_DISK_RESERVE_MIB", DISK_RESERVE_MIB.to_owned()), ("WHEELHOUSE_VERSIONS_AS_OF", "2026-12-01".to_owned())];
        let is_short = !self.options.default_timers && !KEEPS_DEFAULT_TIMERS.load(Ordering::Relaxed);
        let timers = SHORT_TIMERS.into_iter().filter(move |_| is_short).map(|name| (name, "1".to_owned()));
        fixed.into_iter().chain(timers).chain(self.options.environment.iter().cloned())
    }

    /// The URL of the tenant API.
    pub fn api_url(&self) -> String {
        format!("https://127.0.0.1:{}", self.api)
    }

    pub fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    /// Kills a host's process with SIGKILL; `up` starts it again after a second.
    pub fn kill_host(&self, name: &str) {
        let host = self.host(name);
        host.signal("KILL").expect("the host takes a signal");
        // The kernel takes a process apart for a while, in which it looks alive.
        until("the killed host has ended", KILLED, || host.command_line().map_or(true, |words| words.is_empty()).then_some(()));
    }

    /// The process of a host; panics while it does not run.
    pub fn host(&self, name: &str) -> Process {
        Process::of_host(&self.data(), name).unwrap_or_else(|| panic!("no process of {name}"))
    }

    /// `wheelhouse up` and the servers that it runs.
    pub fn processes(&self) -> Vec<Process> {
        self.child.iter().map(Process::of_child).flat_map(|up| std::iter::once(up).chain(up.children())).collect()
    }

    /// Where `api`, `endpoint` or a host serves its metrics.
    pub fn metrics_address(&self, process: &str) -> String {
        let offset = match process {
            "api" => 2998,
            "endpoint" => 2999,
            host => 3000 + 10 * u16::from(host.bytes().last().unwrap_or(b'a') - b'a'),
        };
        format!("127.0.0.1:{}", self.hosts + offset)
    }

    /// The page of a host's metrics, or the endpoint's.
    pub fn metrics(&self, host: &str) -> String {
        page(&format!("http://{}/metrics", self.metrics_address(host)))
    }

    /// The page of the tenant API's metrics.
    pub fn api_metrics(&self) -> String {
        self.metrics("api")
    }

    /// What one run of `wheelhouse-host` printed; panics if it failed.
    pub fn host_tool(&self, arguments: &[&str]) -> String {
        let ran = Command::new(binary("wheelhouse-host")).args(arguments).envs(self.environment()).output();
        Ran::of_output(ran.expect("wheelhouse-host runs")).ok()
    }

    /// kubectl for operators, on the system control plane.
    pub fn operator(&self) -> Kubectl {
        Kubectl::with_kubeconfig(self.data().join("system.kubeconfig"))
    }

    /// Signs a new tenant up.
    pub fn tenant(&self, name: &str) -> Tenant {
        let tenant = self.visitor(name);
        tenant.run(&["signup", "--name", name, "--email", &format!("{name}@example.com")]).ok();
        tenant
    }

    /// A command line that knows this service and has no key yet.
    pub fn visitor(&self, name: &str) -> Tenant {
        Tenant::copy_of(&self.folder.path().join("operator"), self.folder.path().join(format!("tenant-{name}")))
    }

    /// The end of a process's log, for failures.
    pub fn log(&self, name: &str) -> String {
        let text = std::fs::read_to_string(self.data().join(format!("logs/{name}.log"))).unwrap_or_default();
        let start = text.len().saturating_sub(4000);
        text[text.ceil_char_boundary(start)..].to_owned()
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for name in ["host-a", "host-b", "host-c", "endpoint", "api"] {
                eprintln!("--- {name}\n{}", self.log(name));
            }
        }
        self.stop();
        // A task's panic ends no process, and may fail no request.
        for log in std::fs::read_dir(self.data().join("logs")).into_iter().flatten().flatten().filter(|_| !std::thread::panicking()) {
            let text = String::from_utf8_lossy(&std::fs::read(log.path()).unwrap_or_default()).into_owned();
            let panic: Vec<&str> = text.lines().skip_while(|line| !line.contains(") panicked at ")).take(20).collect();
            assert!(panic.is_empty(), "{} has a panic:\n{}", log.path().display(), panic.join("\n"));
        }
    }
}

impl Tenant {
    /// A command line in `folder`, with a copy of the profiles in `from`, which is somebody's `~/.config`.
    pub fn copy_of(from: &std::path::Path, folder: PathBuf) -> Self {
        let config = folder.join("config");
        std::fs::create_dir_all(config.join("wheelhouse")).expect("a folder for the tenant");
        std::fs::copy(from.join("wheelhouse/config.json"), config.join("wheelhouse/config.json")).expect("the profiles are copied");
        Self { config, folder }
    }

    pub fn run(&self, args: &[&str]) -> Ran {
        Ran::of_output(self.command(args).output().expect("wheelhouse runs"))
    }

    /// [`Self::run`] with the words of `line`.
    pub fn cli(&self, line: &str) -> Ran {
        self.run(&line.split(' ').collect::<Vec<_>>())
    }

    /// What `line` prints with `-o json`; panics if it fails.
    pub fn json(&self, line: &str) -> Value {
        self.cli(&format!("{line} -o json")).json()
    }

    /// Creates a cluster and waits until it is ready.
    pub fn create_cluster(&self, name: &str) -> Kubectl {
        self.run(&["cluster", "create", name, "--wait"]).ok();
        self.kubectl(name)
    }

    /// `wheelhouse` with this tenant's configuration and cache, and without standard input.
    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(binary("wheelhouse"));
        command.args(args).envs(self.environment()).stdin(Stdio::null());
        command
    }

    /// A copy of this command line, in a folder of its own, whose profile has another key.
    pub fn with_key(&self, key: &str) -> Self {
        let copy = Self::copy_of(&self.config, self.folder.with_extension(format!("{:08x}", rand::random::<u32>())));
        let text = std::fs::read(self.config.join("wheelhouse/config.json")).expect("the saved configuration");
        let mut config: Value = serde_json::from_slice(&text).expect("the configuration is JSON");
        let current = config["current"].as_str().expect("a selected profile").to_owned();
        config["profiles"][current]["api_key"] = key.into();
        std::fs::write(copy.config.join("wheelhouse/config.json"), config.to_string()).expect("the configuration is written");
        copy
    }

    fn environment(&self) -> Vec<(&'static str, OsString)> {
        vec![("XDG_CONFIG_HOME", self.config.clone().into()), ("XDG_CACHE_HOME", self.folder.join("cache").into())]
    }

    /// The folder that takes the place of `~/.config`.
    pub fn config(&self) -> &std::path::Path {
        &self.config
    }

    /// The tenant API with the key that signing up saved.
    pub fn api(&self) -> Https {
        let text = std::fs::read(self.config.join("wheelhouse/config.json")).expect("the saved configuration");
        let config: Value = serde_json::from_slice(&text).expect("the configuration is JSON");
        let profile = &config["profiles"][config["current"].as_str().expect("a selected profile")];
        let field = |name: &str| profile[name].as_str().expect("a profile has all fields").to_owned();
        let ca = self.folder.join("api-ca.crt");
        // Where the API's certificate has its CA's subject, OpenSSL takes it for self-signed; so it is trusted itself, beside its CA.
        let own = self.folder.parent().map(|service| service.join("data/api/tls.crt")).expect("a tenant's folder lies in the service's");
        let own = std::fs::read_to_string(own).expect("the API's certificate");
        std::fs::write(&ca, field("ca") + &own).expect("the CA is written");
        let address = field("endpoint").trim_start_matches("https://").to_owned();
        let server_name = address.rsplit_once(':').map_or("", |(host, _)| host).to_owned();
        Https { address, server_name, ca, certificate: None, headers: vec![format!("Authorization: Bearer {}", field("api_key"))], http2: false }
    }

    /// kubectl with a fresh kubeconfig of one of the tenant's clusters.
    pub fn kubectl(&self, cluster: &str) -> Kubectl {
        self.kubectl_with(cluster, &[])
    }

    /// Like [`Self::kubectl`], with flags for `cluster kubeconfig`.
    pub fn kubectl_with(&self, cluster: &str, flags: &[&str]) -> Kubectl {
        let kubeconfig = self.folder.join(format!("{cluster}{}.kubeconfig", flags.concat()));
        std::fs::write(&kubeconfig, self.run(&[&["cluster", "kubeconfig", cluster], flags].concat()).ok()).expect("the kubeconfig is written");
        Kubectl { kubeconfig, environment: self.environment() }
    }
}

impl Kubectl {
    /// kubectl with an existing kubeconfig.
    pub fn with_kubeconfig(kubeconfig: PathBuf) -> Self {
        Self { kubeconfig, environment: Vec::new() }
    }

    /// Where its kubeconfig lies.
    pub fn path(&self) -> &std::path::Path {
        &self.kubeconfig
    }

    /// The text of its kubeconfig.
    pub fn kubeconfig(&self) -> String {
        std::fs::read_to_string(&self.kubeconfig).expect("the kubeconfig was written")
    }

    /// The same through another endpoint.
    pub fn through(&self, address: &str) -> Self {
        let kubeconfig = self.kubeconfig.with_extension(address.replace(':', "-"));
        let lines = self
            .kubeconfig()
            .lines()
            .map(|line| match line.split_once("server: ") {
                Some((indent, _)) => format!("{indent}server: https://{address}\n"),
                None => format!("{line}\n"),
            })
            .collect::<String>();
        std::fs::write(&kubeconfig, lines).expect("the kubeconfig is written");
        Self { kubeconfig, environment: self.environment.clone() }
    }

    pub fn run(&self, args: &[&str]) -> Ran {
        self.command(args).stdin(Stdio::null()).output().map(Ran::of_output).expect("kubectl runs")
    }

    /// With text on standard input.
    pub fn feed(&self, args: &[&str], input: &str) -> Ran {
        use std::io::Write;
        let mut child = self.command(args).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("kubectl runs");
        child.stdin.take().expect("a piped input").write_all(input.as_bytes()).expect("kubectl reads its input");
        child.wait_with_output().map(Ran::of_output).expect("kubectl ends")
    }

    /// A kubectl that runs on; it ends when the answer is dropped.
    pub fn start(&self, args: &[&str]) -> Running {
        let mut child = self.command(args).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("kubectl starts");
        let output = BufReader::new(child.stdout.take().expect("a piped output"));
        Running { child: Spawned(child), output }
    }

    /// A kubectl with a terminal of its own, whose device is the first line that is answered.
    pub fn start_in_terminal(&self, args: &[&str]) -> Running {
        let kubectl = self.command(args);
        let quoted = |word: &std::ffi::OsStr| format!("'{}'", word.to_string_lossy().replace('\'', r"'\''"));
        let words: Vec<String> = std::iter::once(kubectl.get_program()).chain(kubectl.get_args()).map(quoted).collect();
        let mut script = Command::new("script");
        script.args(["-qec", &format!("tty; exec {}", words.join(" ")), "/dev/null"]);
        script.envs(kubectl.get_envs().filter_map(|(name, value)| Some((name, value?))));
        // An input that ended would end the terminal's, too.
        let mut child = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("script starts");
        let output = BufReader::new(child.stdout.take().expect("a piped output"));
        Running { child: Spawned(child), output }
    }

    /// `kubectl get -o json`; null if the server answers NotFound.
    ///
    /// Any other failure panics, except in [`until`], which discards that poll and continues.
    pub fn object(&self, what: &[&str]) -> Value {
        let ran = self.run(&[&["get", "-o", "json"], what].concat());
        if ran.code == 0 {
            return ran.json();
        }
        if !ran.err.contains("Error from server (NotFound)") {
            read_failed(&format!("kubectl get {}: {}", what.join(" "), ran.err));
        }
        Value::Null
    }

    /// Creates or changes what the manifest says.
    pub fn apply(&self, manifest: &Value) {
        self.feed(&["apply", "-f", "-"], &manifest.to_string()).ok();
    }

    /// The kubeconfig's server with its client certificate, without kubectl.
    pub fn https(&self) -> Https {
        let field = |list: &str, inner: &str, name: &str, decode: &str| {
            let template = format!("--template={{{{index (index .{list} 0).{inner} \"{name}\"{decode}}}}}");
            self.run(&["config", "view", "--raw", "-o", "go-template", &template]).ok()
        };
        let file = |list: &str, inner: &str, name: &str| {
            let path = self.kubeconfig.with_extension(name);
            std::fs::write(&path, field(list, inner, name, " | base64decode")).expect("a credential's file is written");
            path
        };
        Https {
            address: field("clusters", "cluster", "server", "").split('/').nth(2).expect("the server is a URL").to_owned(),
            server_name: field("clusters", "cluster", "tls-server-name", ""),
            ca: file("clusters", "cluster", "certificate-authority-data"),
            certificate: Some((file("users", "user", "client-certificate-data"), file("users", "user", "client-key-data"))),
            headers: Vec::new(),
            http2: false,
        }
    }

    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new("kubectl");
        command.arg("--kubeconfig").arg(&self.kubeconfig).args(args).envs(self.environment.iter().cloned());
        // Discovery caches of other clusters must not answer for this one.
        command.env("KUBECACHEDIR", self.kubeconfig.with_extension("cache"));
        command
    }
}
