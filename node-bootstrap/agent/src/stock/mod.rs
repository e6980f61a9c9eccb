//! Upstream's kubelet and kube-proxy instead of this program's own: their configuration, credentials and life.
//!
//! ```text
//! node.json, the cluster's networks --files--> <state>/stock/{kubelet.yaml, kubelet.kubeconfig, kube-proxy.yaml, kube-proxy.kubeconfig, pki/}
//!                                   --programs--> kubelet --config …    kube-proxy --config …      supervised: started again when they end
//! ```
//!
//! Containerd, pods' network, DNS and the way to the API stay this program's. Both programs act as the node: the kubelet starts from a copy of the node's
//! certificate and rotates it by itself, asking for serving certificates too; kube-proxy reads the agent's own, which the agent renews.
//!
//! Configuration files are JSON, which is YAML as well.

pub mod host_dns;
pub mod skew;
mod supervise;

use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use wheelhouse_kubelet::config::add_fields;
use wheelhouse_kubelet::node::eviction;
use wheelhouse_runtime::Tasks;

use crate::authority::is_current_on;
use crate::kernel::Version;
use crate::layout::{Layout, LayoutError, NodeFile};
use crate::network::{ClusterNetwork, HEALTH_PORT};
use crate::resolver;

use supervise::Program;

/// The root of pods' cgroups when it is the default one: upstream names its parent.
const DEFAULT_CGROUP: &str = "/kubepods";
/// The kubelet's name of the file that it follows, and that rotation points elsewhere.
const CURRENT: &str = "kubelet-client-current.pem";
/// Likewise for its serving certificate.
const SERVING: &str = "kubelet-server-current.pem";
/// What `CURRENT` points to first; the kubelet's own are named after the time of their making.
const FIRST: &str = "kubelet-client-joined.pem";
/// kube-proxy refuses its nftables mode on older kernels, which get its iptables mode.
const NFTABLES_MODE: Version = Version(5, 13);
/// Below this much available memory pods are evicted, as upstream's default and this program's own kubelet have it.
const MEMORY_RESERVE: &str = "100Mi";

/// A large program can take seconds to load from a cold disk.
const HELP_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(30);

#[derive(Debug, thiserror::Error)]
pub enum StockError {
    #[error("{0} is not installed; --stock needs kubelet and kube-proxy in PATH")]
    Missing(&'static str),
    #[error(transparent)]
    Layout(#[from] LayoutError),
    #[error("failed to create the pod cgroup {path}")]
    Cgroup {
        path: String,
        #[source]
        source: io::Error,
    },
    #[error("cannot access {path}")]
    Pki {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
}

/// Writes the files and keeps both programs running as tasks.
pub async fn start(layout: &Layout, file: &NodeFile, network: &ClusterNetwork, tasks: &Tasks) -> Result<(), StockError> {
    for name in ["kubelet", "kube-proxy"] {
        if !crate::check::installed(name) {
            return Err(StockError::Missing(name));
        }
    }
    write(layout, file, network)?;
    if let Some(manifests) = &file.manifests {
        // The kubelet complains each second of a folder that is not there, and goes on.
        let _ = std::fs::create_dir_all(manifests);
    }
    if file.cgroup_root != DEFAULT_CGROUP {
        let failed = |source| StockError::Cgroup { path: file.cgroup_root.clone(), source };
        wheelhouse_kubelet::pods::cgroup::create_root(&file.cgroup_root).map_err(failed)?;
    }
    let [mut kubelet, proxy] = programs(layout, file);
    // Otherwise cAdvisor asks the distribution's containerd, and has no series of containers. The flag is deprecated, and has no other form.
    if has_flag(&kubelet, "--containerd ").await {
        kubelet.arguments.push(format!("--containerd={}", layout.socket(file).display()));
    }
    for program in [kubelet, proxy] {
        // Of an agent that was killed.
        supervise::end_others(&program).await;
        tasks.spawn(program.name, supervise::run(program, tasks.stop_signal()));
    }
    Ok(())
}

async fn has_flag(program: &Program, flag: &str) -> bool {
    let help = tokio::process::Command::new(&program.program).arg("--help").kill_on_drop(true).output();
    matches!(tokio::time::timeout(HELP_TIMEOUT, help).await, Ok(Ok(help)) if String::from_utf8_lossy(&help.stdout).contains(flag))
}

/// Makes both programs read their CAs and certificates again.
pub async fn restart(layout: &Layout, file: &NodeFile) {
    for program in programs(layout, file) {
        supervise::end_others(&program).await;
    }
}

/// Restarts kube-proxy if its configuration is different for `network`.
pub async fn reconfigure_proxy(layout: Layout, file: NodeFile, network: ClusterNetwork) {
    let (path, wanted) = (folder(&layout).join("kube-proxy.yaml"), format!("{:#}\n", proxy(&layout, &file, &network, Version::running())));
    if layout.text(&path).is_ok_and(|present| present == wanted) {
        return;
    }
    let [_, program] = programs(&layout, &file);
    match layout.save(&path, &wanted) {
        Ok(()) => supervise::end_others(&program).await,
        Err(error) => {
            tracing::error!(error = &error as &dyn std::error::Error, "failed to configure kube-proxy for a new pod range; restart the agent")
        }
    }
}

/// The files that both programs log to.
pub fn logs(layout: &Layout, file: &NodeFile) -> [PathBuf; 2] {
    programs(layout, file).map(|program| program.log)
}

/// The kubelet's client and serving certificates.
pub fn certificate_files(layout: &Layout) -> [PathBuf; 2] {
    [CURRENT, SERVING].map(|name| folder(layout).join("pki").join(name))
}

/// Replaces the kubelet's certificates of an old CA, which it would keep until they expire. It starts again from the agent's client certificate.
pub async fn renew_certificates(layout: &Layout, file: &NodeFile) -> Result<(), StockError> {
    let [client, serving] = certificate_files(layout);
    let own = layout.text(&layout.client())?;
    let outdated = |path: &Path| layout.text(path).is_ok_and(|pem| !is_current_on(layout, &pem));
    if !is_current_on(layout, &own) || !(outdated(&client) || outdated(&serving)) {
        return Ok(());
    }
    // The kubelet requires a symbolic link, so the file behind it is replaced.
    let target = client.canonicalize().map_err(|source| StockError::Pki { path: client.clone(), source })?;
    layout.save(&target, &own)?;
    if outdated(&serving) {
        std::fs::remove_file(&serving).map_err(|source| StockError::Pki { path: serving.clone(), source })?;
    }
    restart(layout, file).await;
    Ok(())
}

/// Removes the rules that upstream's kube-proxy leaves behind when it ends.
pub async fn remove_rules() -> Result<(), wheelhouse_net::nft::NftError> {
    if Version::running() < NFTABLES_MODE {
        tokio::process::Command::new("kube-proxy").arg("--cleanup").output().await.map_err(wheelhouse_net::nft::NftError::Spawn)?;
    }
    crate::dns_port::remove().await?;
    wheelhouse_net::nft::remove_tables(&["kube-proxy"]).await
}

fn folder(layout: &Layout) -> PathBuf {
    layout.state().join("stock")
}

/// Writes every file that the programs read.
fn write(layout: &Layout, file: &NodeFile, network: &ClusterNetwork) -> Result<(), StockError> {
    let at = folder(layout);
    let current = at.join("pki").join(CURRENT);
    for (name, content) in [
        ("kubelet.yaml", kubelet(layout, file, network)),
        ("kubelet.kubeconfig", kubeconfig(layout, file, &current)),
        ("kube-proxy.yaml", proxy(layout, file, network, Version::running())),
        ("kube-proxy.kubeconfig", kubeconfig(layout, file, &layout.client())),
    ] {
        layout.save(&at.join(name), &format!("{content:#}\n"))?;
    }
    // What the kubelet has rotated stays.
    if !current.exists() {
        layout.save(&at.join("pki").join(FIRST), &layout.text(&layout.client())?)?;
        let failed = |source| StockError::Pki { path: current.clone(), source };
        crate::own_files::remove_if_present(&current).and_then(|()| symlink(FIRST, &current)).map_err(failed)?;
    }
    Ok(())
}

/// `KubeletConfiguration` of `kubelet.config.k8s.io/v1beta1`.
fn kubelet(layout: &Layout, file: &NodeFile, network: &ClusterNetwork) -> Value {
    let mut config = json!({
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "address": file.bind_address,
        "authentication": {"anonymous": {"enabled": false}, "webhook": {"enabled": true}, "x509": {"clientCAFile": layout.ca()}},
        "authorization": {"mode": "Webhook"},
        "cgroupRoot": if file.cgroup_root == DEFAULT_CGROUP { "/" } else { file.cgroup_root.as_str() },
        "clusterDNS": network.dns,
        "clusterDomain": network.domain,
        "containerRuntimeEndpoint": format!("unix://{}", layout.socket(file).display()),
        "evictionHard": {
            "memory.available": MEMORY_RESERVE,
            "nodefs.available": format!("{}%", file.disk_reserve),
            "nodefs.inodesFree": format!("{}%", file.disk_reserve.div_ceil(2)),
            "imagefs.available": format!("{}%", eviction::image_reserve(file.disk_reserve)),
            "imagefs.inodesFree": format!("{}%", file.disk_reserve.div_ceil(2)),
        },
        // Machines without the unified hierarchy are served too.
        "failCgroupV1": false,
        "failSwapOn": false,
        "serializeImagePulls": false,
        "maxParallelImagePulls": file.images.max_parallel_pulls,
        "maxPods": file.max_pods,
        "podLogsDir": file.log_dir,
        "port": file.port,
        "resolvConf": resolver::for_pods(&file.resolv_conf),
        "rotateCertificates": true,
        "serverTLSBootstrap": true,
        "shutdownGracePeriod": format!("{}s", file.shutdown.grace_period_seconds),
        "shutdownGracePeriodCriticalPods": format!("{}s", file.shutdown.critical_pods_seconds),
    });
    add_fields(&mut config, [file.containers.kubelet_configuration()]);
    if let Some(manifests) = &file.manifests {
        config["staticPodPath"] = json!(manifests);
    }
    if !file.taints.is_empty() {
        config["registerWithTaints"] = json!(file.taints);
    }
    config
}

/// `KubeProxyConfiguration` of `kubeproxy.config.k8s.io/v1alpha1`.
fn proxy(layout: &Layout, file: &NodeFile, network: &ClusterNetwork, kernel: Version) -> Value {
    let mut config = json!({
        "apiVersion": "kubeproxy.config.k8s.io/v1alpha1",
        "kind": "KubeProxyConfiguration",
        "clientConnection": {"kubeconfig": folder(layout).join("kube-proxy.kubeconfig")},
        "healthzBindAddress": format!("0.0.0.0:{HEALTH_PORT}"),
        "hostnameOverride": file.node_name,
        "metricsBindAddress": file.network.metrics_address(),
        "mode": if kernel < NFTABLES_MODE { "iptables" } else { "nftables" },
        // The agent sizes the table. kube-proxy would exit where it may not, as in a container.
        "conntrack": {"maxPerCore": 0},
    });
    // `clusterCIDR` takes one range of each family. A Service is translated on its client's node, so the node's own CIDR identifies pods as well.
    let ranges = network.pod_cidrs(file);
    let ipv6 = ranges.iter().filter(|range| range.contains(':')).count();
    if ipv6 > 1 || ranges.len() - ipv6 > 1 {
        config["detectLocalMode"] = json!("NodeCIDR");
    } else {
        config["clusterCIDR"] = json!(ranges.join(","));
    }
    config
}

/// The node's way to the API server, as whoever the file with certificate and key says.
fn kubeconfig(layout: &Layout, file: &NodeFile, identity: &Path) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "cluster", "cluster": {
            "server": format!("https://{}", file.endpoint), "tls-server-name": file.server_name, "certificate-authority": layout.ca(),
        }}],
        "users": [{"name": "node", "user": {"client-certificate": identity, "client-key": identity}}],
        "contexts": [{"name": "node", "context": {"cluster": "cluster", "user": "node"}}],
        "current-context": "node",
    })
}

fn programs(layout: &Layout, file: &NodeFile) -> [Program; 2] {
    let at = folder(layout);
    let path = |name: &str| at.join(name).display().to_string();
    let mut arguments = vec![
        format!("--config={}", path("kubelet.yaml")),
        format!("--kubeconfig={}", path("kubelet.kubeconfig")),
        format!("--cert-dir={}", path("pki")),
        format!("--root-dir={}", layout.kubelet_root().display()),
        format!("--hostname-override={}", file.node_name),
    ];
    if !file.node_ips.is_empty() {
        arguments.push(format!("--node-ip={}", file.node_ips.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")));
    }
    if let (Some(config), Some(programs)) = (&file.images.provider_config, &file.images.provider_bin_dir) {
        arguments.push(format!("--image-credential-provider-config={}", config.display()));
        arguments.push(format!("--image-credential-provider-bin-dir={}", programs.display()));
    }
    if !file.labels.is_empty() {
        arguments.push(format!("--node-labels={}", file.labels.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(",")));
    }
    let log = |name: &str| at.join(format!("{name}.log"));
    [
        Program { name: "kubelet", program: "kubelet".into(), arguments, log: log("kubelet") },
        Program {
            name: "kube-proxy",
            program: "kube-proxy".into(),
            arguments: vec![format!("--config={}", path("kube-proxy.yaml"))],
            log: log("kube-proxy"),
        },
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::Place;

    fn file() -> NodeFile {
        NodeFile {
            no_self_upgrade: false,
            images: Default::default(),
            containers: Default::default(),
            pinning: Default::default(),
            shutdown: Default::default(),
            network: Default::default(),
            endpoint: "203.0.113.7:6443".into(),
            server_name: "c-abc.wheelhouse.internal".into(),
            node_name: "vm-1".into(),
            labels: vec![("rack".into(), "a".into()), ("disk".into(), "ssd".into())],
            taints: vec![k8s_openapi::api::core::v1::Taint { key: "k".into(), effect: "NoSchedule".into(), ..Default::default() }],
            node_ips: vec!["203.0.113.9".parse().unwrap()],
            runtime_socket: None,
            log_dir: "/var/log/pods".into(),
            manifests: Some("/etc/manifests".into()),
            cgroup_root: "/kubepods".into(),
            foreign_cni: false,
            always_tunnel: false,
            stock: true,
            bind_address: "0.0.0.0".parse().unwrap(),
            port: 10250,
            resolv_conf: "/etc/resolv.conf".into(),
            max_pods: 110,
            disk_reserve: 10,
        }
    }

    fn network() -> ClusterNetwork {
        ClusterNetwork {
            pod_encryption: None,
            pods: vec!["10.244.0.0/16".into()],
            spare_pods: vec!["10.245.0.0/16".into()],
            services: vec!["10.96.0.0/16".into()],
            dns: vec!["10.96.0.10".parse().unwrap()],
            domain: "cluster.local".into(),
        }
    }

    #[test]
    fn upstreams_programs_find_all_they_need() {
        let state = tempfile::tempdir().unwrap();
        let layout = Layout::new(&Place { state_dir: state.path().into(), run_dir: "/run/n".into() });
        layout.save(&layout.client(), "certificate and key").unwrap();
        write(&layout, &file(), &network()).unwrap();
        let at = folder(&layout);
        let read = |name: &str| serde_json::from_str::<Value>(&std::fs::read_to_string(at.join(name)).unwrap()).unwrap();
        let kubelet = read("kubelet.yaml");
        for (pointer, wanted) in [
            ("/kind", json!("KubeletConfiguration")),
            ("/containerRuntimeEndpoint", json!("unix:///run/n/containerd.sock")),
            ("/clusterDNS/0", json!("10.96.0.10")),
            ("/cgroupRoot", json!("/")),
            ("/staticPodPath", json!("/etc/manifests")),
            ("/registerWithTaints/0/effect", json!("NoSchedule")),
            ("/authentication/x509/clientCAFile", json!(layout.ca())),
            ("/serverTLSBootstrap", json!(true)),
            ("/failCgroupV1", json!(false)),
            ("/cgroupDriver", json!("cgroupfs")),
            ("/evictionHard/imagefs.available", json!("15%")),
            ("/evictionHard/nodefs.inodesFree", json!("5%")),
        ] {
            assert_eq!(kubelet.pointer(pointer), Some(&wanted), "{pointer}");
        }
        assert_eq!(
            (read("kube-proxy.yaml")["mode"].as_str(), read("kube-proxy.yaml")["clusterCIDR"].as_str()),
            (Some("nftables"), Some("10.244.0.0/16"))
        );
        assert_eq!(read("kube-proxy.yaml")["conntrack"]["maxPerCore"], 0);
        assert_eq!(proxy(&layout, &file(), &network(), Version(5, 10))["mode"], "iptables");
        let grown = proxy(&layout, &file(), &ClusterNetwork { pods: [network().pods, network().spare_pods].concat(), ..network() }, NFTABLES_MODE);
        assert_eq!((grown["detectLocalMode"].as_str(), grown.get("clusterCIDR")), (Some("NodeCIDR"), None));
        let mut foreign = file();
        foreign.network.pod_cidr = Some("192.168.0.0/16".into());
        assert_eq!(proxy(&layout, &foreign, &network(), NFTABLES_MODE)["clusterCIDR"], "192.168.0.0/16");
        // The kubelet wants a symbolic link, which it points elsewhere when it rotates; what it made is not undone by the next start.
        let current = at.join("pki").join(CURRENT);
        assert_eq!(read("kubelet.kubeconfig")["users"][0]["user"]["client-key"], json!(current));
        assert_eq!(std::fs::read_to_string(&current).unwrap(), "certificate and key");
        std::fs::write(at.join("pki/rotated.pem"), "rotated").unwrap();
        std::fs::remove_file(&current).unwrap();
        symlink("rotated.pem", &current).unwrap();
        write(&layout, &file(), &network()).unwrap();
        assert_eq!(std::fs::read_to_string(&current).unwrap(), "rotated");
        let [kubelet, proxy] = programs(&layout, &file());
        assert!(kubelet.arguments.contains(&"--node-labels=rack=a,disk=ssd".to_owned()), "{:?}", kubelet.arguments);
        assert_eq!(proxy.arguments, [format!("--config={}", at.join("kube-proxy.yaml").display())]);
        let cluster = &read("kube-proxy.kubeconfig")["clusters"][0]["cluster"];
        assert_eq!(
            (cluster["server"].as_str(), cluster["tls-server-name"].as_str()),
            (Some("https://203.0.113.7:6443"), Some("c-abc.wheelhouse.internal"))
        );
    }
}
