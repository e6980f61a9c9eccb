//! The kinds: one folder per kind, holding everything that is that kind's own.
//!
//! A folder answers: what it is (`mod.rs`), its defaults, its validation, what a create and an update may touch (`strategy.rs`), its table
//! columns, and the reconcilers keyed by it. The generic registry of the API server and the controllers' driver do the rest.

pub mod admissionregistration;
pub mod apiextensions;
pub mod apiregistration;
pub mod apps;
pub mod autoscaling;
pub mod backup;
pub mod batch;
pub mod certificates;
pub mod coordination;
pub mod core;
pub mod discovery;
pub mod fleet;
pub mod flowcontrol;
pub mod framework;
pub mod networking;
pub mod node;
pub mod policy;
pub mod rbac;
pub mod reconciler;
pub mod registry;
pub mod resource;
#[cfg(test)]
mod rule_tests;
pub mod scheduling;
pub mod storage;
pub mod storagemigration;
pub mod virtuals;
mod warnings;

use framework::{conditions, domain_names, internal, legacy_ip, line_difference, prelude, protection, status_metadata};
pub use framework::{kind, owned, plan, scale, subresource, table, time, typed, validation, view};
pub use kind::{
    Action, Column, Kind, KindInfo, NameRule, OtherVersion, RequestContext, Requester, Scope, Subresource, Typed, TypedKind, Verb, Verdict,
};
pub use registry::{Behaviour, Entry, Group, Profile, Registry};
