//! An agent under a systemd watchdog and with an OpenTelemetry collector. The test plays both.

use std::fs::File;
use std::io::Read;
use std::net::TcpListener;
use std::os::unix::net::UnixDatagram;
use std::process::Command;

use wheelhouse_tests::{Spawned, Vm, binary, until};

use crate::workloads::settings::PROXY;
use crate::workloads::{Cluster, TIMEOUT};

/// Its trace id is `wheelhouse-trace` in hexadecimal, so that it can be found in the exported bytes.
const TRACEPARENT: &str = "traceparent: 00-776865656c686f7573652d7472616365-00f067aa0ba902b7-01";

pub fn restart_under_watchdog_and_collector(cluster: &Cluster, node: &mut Vm) -> Spawned {
    node.kill_agent();
    let systemd = UnixDatagram::bind(node.at("notify")).unwrap();
    systemd.set_read_timeout(Some(TIMEOUT)).unwrap();
    let collector = node.namespace.enter(|| TcpListener::bind("127.0.0.1:0")).unwrap();
    let endpoint = format!("http://{}", collector.local_addr().unwrap());
    let mut command = Command::new(binary("wheelhouse-node"));
    command.arg("run").arg("--state-dir").arg(node.at("state")).arg("--run-dir").arg(node.at("run"));
    command.env("NOTIFY_SOCKET", node.at("notify")).env("WATCHDOG_USEC", "2000000").env("OTEL_EXPORTER_OTLP_ENDPOINT", &endpoint);
    command.stderr(File::options().append(true).open(node.at("agent.log")).unwrap());
    let agent = Spawned(node.namespace.enter(|| command.spawn()).unwrap());

    let mut api = cluster.kubectl.https();
    let page = until("the kubelet serves", TIMEOUT, || Some(api.get(format!("{PROXY}/configz"))).filter(|page| page.status == 200)).json();
    assert_eq!(page["kubeletconfig"]["tracing"]["endpoint"], endpoint);
    api.headers.push(TRACEPARENT.to_owned());
    assert_eq!(api.get(format!("{PROXY}/metrics/resource")).status, 200);
    wait_for_export(&collector, &["wheelhouse-trace", "runtime.v1.RuntimeService/ListContainerStats"]);

    for _ in 0..2 {
        let mut message = [0; 64];
        let length = systemd.recv(&mut message).unwrap();
        assert_eq!(&message[..length], b"WATCHDOG=1");
    }
    agent
}

/// Reads without responding: an HTTP/2 client sends its first requests at once, and protobuf leaves strings as they are.
fn wait_for_export(collector: &TcpListener, texts: &[&str]) {
    collector.set_nonblocking(true).unwrap();
    let mut connections = Vec::new();
    let mut received = Vec::new();
    until("the caller's trace is exported with the call of the runtime", TIMEOUT, || {
        connections.extend(collector.accept().ok().map(|(stream, _)| stream));
        for stream in &mut connections {
            stream.set_nonblocking(true).unwrap();
            // Ends with `WouldBlock`, and keeps what it has read.
            let _ = stream.read_to_end(&mut received);
        }
        let received = String::from_utf8_lossy(&received);
        texts.iter().all(|text| received.contains(text)).then_some(())
    });
}
