//! What nearly every kind's files need. For use inside this crate's kind folders only.

pub(crate) use serde_json::Value;
pub(crate) use wheelhouse_base::Timestamp;
pub(crate) use wheelhouse_meta::field::{BadValue, ErrorList, FieldError, Path};
pub(crate) use wheelhouse_schema::{Gate, Minor};

pub(crate) use super::backup::{Backup, Meaning, Rank, generated_if_controlled};
pub(crate) use super::status::{Part, restore_other_part};
pub(crate) use super::strategy::{METADATA_AND_SPEC, MetadataCheck, StatusMetadataCheck, Strategy};
pub(crate) use crate::kind::{
    Action, Column, Dropping, GatedError, KindInfo, NameRule, OtherVersion, RequestContext, Subresource, TypedKind, Verdict,
};
pub(crate) use crate::validation::{items, text};
pub(crate) use crate::{subresource, table, validation};
