//! The suites of this crate, in one test binary.

#[path = "group.rs"]
mod group;
#[path = "simulation/main.rs"]
mod simulation;
#[path = "streams.rs"]
mod streams;
