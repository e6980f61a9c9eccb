//! Server-side apply and field management (KEP-555).
//!
//! Every write records in `metadata.managedFields` which paths its manager owns. Creates and updates own what they changed; an apply owns
//! what its body contains, takes nothing from others without `force`, and removes what it owned before and no longer mentions.
//!
//! ```text
//! update:  (live, new)     -> new     with managedFields
//! apply:   (live, applied) -> merged  with managedFields, or conflicts
//! ```
//!
//! Objects are decoded, defaulted `Value`s in one version, in canonical form (`wheelhouse_schema::normalise`): ownership of an empty
//! value depends on whether the type writes it. After an apply the caller defaults and normalises the result again. Sets recorded under
//! another version are followed through [`Versions`].

mod compare;
mod configuration;
mod conflict;
mod in_place;
mod last_applied;
mod managed;
mod manager;
mod merge;
mod path;
mod remove;
mod server_side;
mod set;
mod typed;
mod update;

pub use compare::Comparison;
pub use configuration::{ConfigurationError, merge_configuration};
pub use conflict::Conflicts;
#[doc(hidden)]
pub use in_place::compare_paths;
pub use in_place::normalise_entries;
pub use last_applied::LAST_APPLIED;
pub use managed::{MAX_UPDATE_MANAGERS, Managed, ManagedError, ManagerId, Operation, Owned};
pub use manager::{Manager, SingleVersion, Versions};
pub use path::{ParsePathElementError, PathElement, Scalar, print_path};
pub use server_side::{ApplyError, apply, check_type};
pub use set::{FieldsError, Node, Set};
pub use update::update;

#[cfg(test)]
mod golden;
#[cfg(test)]
mod tests;
