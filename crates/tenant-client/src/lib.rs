//! The tenant API as its clients call it: the command line and the Terraform provider.
//!
//! ```text
//! Overrides (flags, environment, a provider block) over a saved Profile -> Api -> tenant API
//!                                                                          \-> ApiError: refused (with its problem document), unreachable, …
//! ```

mod api;
mod download;
mod duration;
mod error;
mod health;
mod profile;
mod restore;

pub use api::Api;
pub use download::Download;
pub use duration::duration;
pub use error::{ApiError, FieldProblem, Problem};
pub use health::is_settled_but_degraded;
pub use profile::{Config, Overrides, Profile, ProfileError, resolve};
pub use restore::load_failure;
