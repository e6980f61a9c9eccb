//! The generic registry: the REST verbs for every stored kind.
//!
//! It names no kind. Whatever differs between kinds comes from [`wheelhouse_kinds::Kind`] and its strategy; `tests/tests/layers.rs` enforces that.
//!
//! | Phase of a write | Module |
//! |---|---|
//! | Decode and default the body, or the result of a patch | [`incoming`] |
//! | Track managed fields | [`fields`] |
//! | Mutating admission | [`admission`] |
//! | Check preconditions, set system fields | [`preconditions`], [`meta`] |
//! | Prepare and validate | [`validation`] |
//! | Allocate | [`cluster_hooks`] |
//! | Validating admission | [`admission`] |
//! | Charge quota | [`crate::quota`] |
//! | Commit one transaction; retry on conflict | [`mod@write`] |
//!
//! [`create`], [`update`] and [`delete`] each list their phases in order. Patches, server-side apply and [`scale`] only compute the new object
//! and then run the same lists, so no verb can skip a phase.
//!
//! No lock is held between reading and committing. An object, its allocations and its quota usage commit together or not at all.

pub mod admission;
mod authors;
mod call;
mod changes;
mod cluster_hooks;
pub mod collection;
mod corrupt;
pub mod create;
pub mod delete;
pub mod delete_options;
pub mod fields;
pub mod get;
pub(crate) mod heartbeats;
mod incoming;
pub mod meta;
pub mod options;
pub mod own_body;
pub mod patch;
mod patcher;
pub mod preconditions;
pub mod restore;
pub mod scale;
pub mod scale_fields;
pub mod surroundings;
mod termination;
pub mod turns;
pub mod update;
mod validation;
mod wording;
pub mod write;

use http::StatusCode;
use wheelhouse_base::Revision;

use crate::encode::{Form, Item};
use crate::request::Answer;
use crate::respond::Reply;
pub use call::Call;

/// An answer that is one object of the call's resource.
pub fn object_reply(form: &Form, code: StatusCode, revision: Revision, value: &[u8]) -> Answer<Reply> {
    let body = form.response(Item { revision, value })?;
    Ok(Reply::new(code, form.media.encoding.media_type(), body))
}
