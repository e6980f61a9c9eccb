//! Failed starts, signals and address changes of `wheelhouse up`.

use std::fs;
use std::net::TcpListener;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use wheelhouse_tests::{Kubectl, Ran, Service, string, until};

use crate::service::SOON;

#[test]
fn up_reports_failed_starts_and_resumes_on_another_address() {
    let mut service = Service::start();
    service.operator().run(&["get", "hosts", "host-a", "host-b", "host-c"]).ok();
    let tenant = service.tenant("first");
    tenant.json("cluster create demo --wait");
    let kubectl = tenant.kubectl("demo");
    a_client_that_ignores_the_server_name_connects(&kubectl);
    assert!(tenant.run(&["node-token", "create", "demo"]).err.contains("--advertise"));
    assert_start_fails(&service, "is already running");
    let pid = fs::read_to_string(service.data().join("run/host-b.pid")).unwrap();
    assert!(fs::read_to_string(format!("/proc/{}/cmdline", pid.trim())).unwrap().contains("host-b"));
    service.stop();

    let taken = TcpListener::bind(tenant.api().address).unwrap();
    assert_start_fails(&service, "change --api-listen");
    drop(taken);
    a_port_needed_twice_is_reported(&service);
    a_failing_child_is_reported(&service);
    one_signal_stops_a_start(&service);

    service.set_address("127.0.0.2");
    service.up_with(&["--advertise", "localhost"]);
    tenant.json("cluster create moved --wait");
    assert!(string(&tenant.json("node-token create moved")["joinCommand"]).contains("join localhost:"));
    service.operator().run(&["get", "hosts"]).ok();
    until("the earlier kubeconfig works", SOON, || (kubectl.run(&["get", "ns"]).code == 0).then_some(()));
}

fn assert_start_fails(service: &Service, reason: &str) {
    let ran = Ran::of(service.up_command());
    assert!(ran.code == 1 && ran.err.contains(reason), "{ran:?}");
}

/// kopf and lightkube ignore `tls-server-name`. So does kubectl with `--server`.
fn a_client_that_ignores_the_server_name_connects(kubectl: &Kubectl) {
    let server = kubectl.run(&["config", "view", "--minify", "-o", "jsonpath={.clusters[0].cluster.server}"]).ok();
    kubectl.run(&["--server", &server, "get", "namespace", "default"]).ok();

    // Ruby 3.1 sends the URL's address as the server name.
    let address = server.trim().trim_start_matches("https://");
    let (ip, _) = address.rsplit_once(':').expect("the URL has a port");
    let handshake = Command::new("openssl").args(["s_client", "-connect", address, "-servername", ip]).output();
    let ran = Ran::of_output(handshake.expect("openssl runs"));
    assert!(ran.out.contains("BEGIN CERTIFICATE"), "{ran:?}");
}

/// Puts the tenant API on the port of the endpoint's metrics, which no flag names.
fn a_port_needed_twice_is_reported(service: &Service) {
    let usual = service.up_command();
    let mut args: Vec<String> = usual.get_args().map(|arg| arg.to_string_lossy().into_owned()).collect();
    let [hosts, api] = ["--host-port", "--api-listen"].map(|flag| args.iter().position(|arg| arg == flag).expect("the flag is set") + 1);
    args[api] = format!("127.0.0.1:{}", args[hosts].parse::<u16>().expect("a port") + 2999);
    let environment = usual.get_envs().filter_map(|(name, value)| Some((name, value?)));
    let ran = Ran::of(Command::new(usual.get_program()).args(args).envs(environment));
    assert!(ran.code == 1 && ran.err.contains("the port is also needed for"), "{ran:?}");
}

fn a_failing_child_is_reported(service: &Service) {
    let file = service.data().join("host-a/credentials/endpoint/ca.crt");
    let hidden = file.with_extension("hidden");
    fs::rename(&file, &hidden).expect("the file exists");
    assert_start_fails(service, "ca.crt: No such file or directory");
    fs::rename(&hidden, &file).expect("the file exists");
}

fn one_signal_stops_a_start(service: &Service) {
    let pid_file = service.data().join("run/host-a.pid");
    for signal in [Signal::INT, Signal::TERM] {
        let mut up = service.up_command().stdout(Stdio::null()).spawn().expect("wheelhouse starts");
        until("the first host is started", SOON, || pid_file.exists().then_some(()));
        kill_process(Pid::from_child(&up), signal).expect("the process exists");
        until("the hosts are stopped", SOON, || (!pid_file.exists()).then_some(()));
        assert!(up.wait().expect("the process is a child").success());
    }
}
