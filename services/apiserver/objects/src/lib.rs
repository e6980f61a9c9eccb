//! How a cluster's objects are named and stored: what the API server shares with its maintenance.
//!
//! Ordinary requests run this code, so every build optimises it.

pub mod budget;
pub mod cluster_state;
pub mod definition;
pub mod definition_limit;
pub mod frozen;
pub mod metadata;
pub mod partial;
pub mod path;
pub mod query;
pub mod reads;
pub mod repair;
pub mod resource;
pub mod status;
pub mod stored;
pub mod version;
