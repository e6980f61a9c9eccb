//! The tenant API as its clients call it: the command line and the Terraform provider.
//!
//! ```text
//! Overrides (flags, environment, a provider block) over a saved Profile -> Api -> tenant API
//!                                                                          \-> ApiError: refused (with its problem document), unreachable, …
//! ```
//!
//! [`Api`] has a typed call for each route that the two use, which escapes names. Its untyped calls, such as [`Api::get`], send a path as it is.

mod agents;
mod api;
mod audit;
mod claims;
mod destinations;
mod download;
mod error;
mod identity;
mod notifications;
mod profile;
mod reply;
mod restore;
mod routes;
mod upgrade;
mod url;

pub use api::Api;
pub use download::Download;
pub use error::ApiError;
pub use profile::{Config, Overrides, Profile, ProfileError, resolve};
pub use reply::Reply;
