//! Kubernetes API types as data.
//!
//! One generated table ([`catalog_of`]) holds the types of all offered minors: fields, what Go omits when empty, list types, map keys, merge
//! keys, protobuf numbers. What is generic in an API server runs on it: decoding with field validation ([`decode`]),
//! the canonical form ([`normalise`]), protobuf ([`protobuf`]), OpenAPI, and in other crates merge and apply. Custom
//! resources build the same [`Schema`] at run time.

mod catalog;
mod decode;
mod gate;
pub mod gated;
mod load;
mod minor;
mod normalise;
pub mod openapi;
pub mod protobuf;
pub mod quantity;
pub mod sample;
mod scalar;
pub mod scan;
mod syntax;
mod time;
mod types;
pub mod untrusted;
mod wording;

/// Compares each shortcut with its general path, for `tests/fuzz`.
#[doc(hidden)]
pub mod shortcuts {
    pub use crate::decode::in_place::compare as decode_in_place;
    pub use crate::protobuf::transcode::compare as transcode;
    pub use crate::quantity::text::compare as plain_quantity;
}

pub use catalog::{Catalog, Kind, catalog_of, struct_catalog};
pub use decode::{DecodeError, Decoded, FieldValidation, MAX_DEPTH, MAX_PROBLEMS, MAX_VALUES, decode, decode_value, json_type, prune, strict_error};
pub use gate::Gate;
pub use minor::{MAX_KUBELET_SKEW, Minor, UnknownMinor, minor_number};
pub use normalise::normalise;
pub use quantity::{BINARY_UNITS, QuantityError, canonical_quantity, decimal_unit};
pub use scalar::is_base64_error;
pub use syntax::json_syntax_error;
pub use time::{ApiTime, Layout, TimeError};
pub use types::{Choice, Field, List, ListKind, Map, Name, PatchStrategy, Presence, Scalar, Schema, Slot, Struct, StructRef};
pub use wording::{Wording, embeds};
