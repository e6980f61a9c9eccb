//! The suites that start no service, in one test binary.

#[path = "offline/alerts.rs"]
mod alerts;
#[path = "offline/envtest.rs"]
mod envtest;
#[path = "layers.rs"]
mod layers;
#[path = "offline/module_layers.rs"]
mod module_layers;
#[path = "offline/mounted.rs"]
mod mounted;
#[path = "offline/parsers/main.rs"]
mod parsers;
