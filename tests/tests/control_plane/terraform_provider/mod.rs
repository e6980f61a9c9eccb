//! The provider against Terraform's contract: other releases, edge values, imports, lists and the plugin's lifetime.

pub mod backups;
pub mod children;
mod edge_values;
mod identity;
pub mod old_states;
mod plugin;
mod releases;
mod secrets;
mod versions;
