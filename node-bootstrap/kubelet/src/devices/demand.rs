//! Which containers of a pod hold their resources at the same time.

use k8s_openapi::api::core::v1::{Container, Pod};

use crate::lifecycle::is_sidecar;
use crate::spec::resources::limit;

/// How long a container needs its resources.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Lifetime {
    /// An init container ends before the next container starts, which may reuse what it had.
    Init,
    /// A sidecar or a main container.
    Pod,
}

pub fn in_start_order(pod: &Pod) -> impl Iterator<Item = (&Container, Lifetime)> {
    let init = pod.spec.iter().flat_map(|spec| spec.init_containers.iter().flatten());
    let main = pod.spec.iter().flat_map(|spec| &spec.containers);
    let init = init.map(|container| (container, if is_sidecar(container) { Lifetime::Pod } else { Lifetime::Init }));
    init.chain(main.map(|container| (container, Lifetime::Pod)))
}

/// The largest sum of `amount` over containers that run together.
pub fn peak(pod: &Pod, amount: impl Fn(&Container) -> u64) -> u64 {
    let mut lasting = 0_u64;
    let mut peak = 0;
    for (container, lifetime) in in_start_order(pod) {
        let running = lasting.saturating_add(amount(container));
        peak = peak.max(running);
        if lifetime == Lifetime::Pod {
            lasting = running;
        }
    }
    peak
}

/// The names of the resources that the container has a limit for.
pub fn limited(container: &Container) -> impl Iterator<Item = &String> {
    container.resources.iter().flat_map(|resources| resources.limits.iter().flatten()).map(|(name, _)| name)
}

/// The container's limit in whole units, or 0.
pub fn limit_of(container: &Container, resource: &str) -> u64 {
    limit(container.resources.as_ref(), resource).and_then(|quantity| u64::try_from(quantity.value()).ok()).unwrap_or(0)
}
