//! The suites that start no service, in one test binary.

#[path = "alerts.rs"]
mod alerts;
#[path = "layers.rs"]
mod layers;
#[path = "mounted.rs"]
mod mounted;
#[path = "parsers/main.rs"]
mod parsers;
