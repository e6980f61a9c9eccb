//! CSI volumes.
//!
//! ```text
//! driver's socket -> registry: NodeGetInfo -> CSINode, topology labels
//!
//! pod -> volumesInUse -> attachment -> stage (once per node) -> publish (once per pod) -> fsGroup -> expand
//! pod ended -> unmount subPaths -> unpublish -> unstage (last pod) -> out of volumesInUse -> the controller detaches
//! ```
//!
//! Each pod's worker drives its own volumes; there is no node-wide desired state. `records` logs each step before the driver is called, so a
//! restarted agent knows what to undo without the API server. Only drivers unmount CSI volumes, and a pod's directory stays until they have.

mod announce;
mod attachment;
mod credentials;
mod driver;
mod expansion;
pub mod layout;
mod manager;
mod mounted;
mod mounter;
mod records;
mod registry;
mod selinux;
mod volume;

/// Compiled from `proto/` by `make generate`, and checked in.
#[allow(clippy::all, clippy::unwrap_used)]
pub mod api {
    include!("../generated/csi.v1.rs");
}

use std::sync::Arc;

use self::manager::Manager;
use self::mounter::Mounter;
use self::registry::Registry;
use crate::managers::{Context, ResourceManager};

pub fn start(context: &Context) -> Vec<Arc<dyn ResourceManager>> {
    // Drivers' manifests mount it as a hostPath that must exist.
    if let Err(error) = layout::create(&context.config.root.join("plugins")) {
        tracing::warn!(%error, "failed to create the plugins directory");
    }
    let registry = Arc::new(Registry::new(context.client.clone(), context.config.node_name.clone()));
    context.plugins.handle("CSIPlugin", Arc::<Registry>::clone(&registry));
    let manager = Arc::new(Manager::new(Mounter::new(context.clone(), Arc::clone(&registry))));
    let (volumes, mut stop) = (Arc::clone(&manager).run(), context.tasks.stop_signal());
    context.tasks.spawn("csi", async move {
        stop.or(futures::future::join(registry.run(), volumes)).await;
    });
    vec![manager]
}
