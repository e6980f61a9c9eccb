//! Makes Cargo select the same features of third-party crates for every command, so that `cargo build -p NAME`, `make build` and `make test`
//! share their artefacts.
//!
//! Cargo unifies features over the packages that a command selects. Every crate of the workspace reaches this one, and this one names every
//! third-party dependency, so each selection has the same union. All these edges are for the platform `cfg(any())`, which never matches: resolver 1
//! counts their features, and nothing is compiled or linked because of them.
//!
//! When you add a dependency to the workspace, add it to this crate too. `tests/tests/layers.rs` checks that.
