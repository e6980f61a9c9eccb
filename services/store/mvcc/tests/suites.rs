//! The suites of this crate, in one test binary.

#[path = "codec.rs"]
mod codec;
#[path = "model.rs"]
mod model;
