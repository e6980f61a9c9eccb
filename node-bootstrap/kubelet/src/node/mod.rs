//! The node itself: what the machine is, the Node object that says so, and the lease that says it still lives.

pub mod admit;
pub mod csi;
pub mod derived;
pub(crate) mod events;
pub mod eviction;
pub mod features;
pub mod garbage;
pub mod heartbeat;
pub mod housekeeping;
pub mod local_storage;
pub mod machine;
pub mod minor;
pub mod object;
pub mod pod_check;
pub mod resize_queue;
pub(crate) mod resolver;
pub(crate) mod system_oom;
