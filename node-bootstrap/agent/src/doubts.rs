//! Values of `join`'s flags that are probably mistyped. They get only a warning, because the machine may match them later.

use std::path::Path;

use crate::layout::NodeFile;
use crate::overlap;

pub fn of(file: &NodeFile) -> Vec<String> {
    let resolver = (!file.resolv_conf.exists() || file.resolv_conf.is_dir())
        .then(|| format!("{} is not a file, so pods will not get its name servers; check --resolv-conf", file.resolv_conf.display()));
    let manifests = file.manifests.as_ref().filter(|manifests| !manifests.exists());
    let manifests =
        manifests.map(|manifests| format!("{} does not exist, so no static pod runs until it does; check --manifests", manifests.display()));
    let mtu = file.network.mtu.and_then(|mtu| {
        let largest = overlap::largest_mtu().filter(|largest| u64::from(mtu) > *largest)?;
        Some(format!("no interface of this machine has an MTU above {largest}, so large packets may be lost; check --mtu"))
    });
    [resolver, manifests, mtu, file.runtime_socket.as_deref().and_then(runtime)].into_iter().flatten().collect()
}

pub fn runtime(socket: &Path) -> Option<String> {
    (!socket.exists()).then(|| format!("{} does not exist, so no pod runs until it does; check --runtime-endpoint", socket.display()))
}
