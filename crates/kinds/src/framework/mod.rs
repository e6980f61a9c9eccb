//! The machinery that kinds are built on. It imports no kind; `tests/tests/layers.rs` enforces that.
//!
//! | For | Modules |
//! |---|---|
//! | Declaring a kind | [`kind`], [`subresource`], [`table`] |
//! | Changing how it is written | [`strategy`], [`deletion`], [`cluster_state`] |
//! | Restoring, cloning and exporting it | [`backup`] |
//! | Validating it | [`validation`], [`warnings`] |
//! | Writing its controller | [`reconciler`], [`view`], [`plan`], [`dependency`], [`owned`] |

pub mod backup;
pub mod cluster_state;
pub(crate) mod conditions;
pub mod conversion;
pub mod deletion;
pub mod dependency;
pub(crate) mod domain_names;
pub mod entry;
pub mod external_addresses;
pub mod follower;
pub(crate) mod gates;
pub mod import;
mod info;
pub(crate) mod internal;
pub mod kind;
mod later_fields;
pub(crate) mod legacy_ip;
pub(crate) mod line_difference;
mod managed_fields;
mod overwrite;
pub(crate) mod own_type;
pub mod owned;
pub mod plan;
pub mod pod_facts;
pub(crate) mod prelude;
pub(crate) mod protection;
pub(crate) mod ratchet;
pub mod reconciler;
pub mod refill;
pub mod restore;
pub mod review_versions;
pub mod scale;
pub mod selector_tree;
pub(crate) mod semantic;
pub mod service_network;
pub(crate) mod status;
pub(crate) mod status_metadata;
mod status_template;
pub mod strategy;
pub mod subresource;
pub mod table;
pub mod time;
pub mod typed;
pub mod validation;
pub mod view;
pub mod warnings;

/// For `tests/fuzz`.
#[doc(hidden)]
pub use overwrite::compare_paths as compare_overwrites;
