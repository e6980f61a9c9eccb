//! The suites of this crate, in one test binary.

mod common;

#[path = "access_by_minor.rs"]
mod access_by_minor;
#[path = "add_ons.rs"]
mod add_ons;
#[path = "aggregation.rs"]
mod aggregation;
#[path = "as_sent.rs"]
mod as_sent;
#[path = "audit/main.rs"]
mod audit;
#[path = "backup/main.rs"]
mod backup;
#[path = "certificates/main.rs"]
mod certificates;
#[path = "cluster_quota.rs"]
mod cluster_quota;
#[path = "controllers/main.rs"]
mod controllers;
#[path = "conversion.rs"]
mod conversion;
#[path = "custom_resources.rs"]
mod custom_resources;
#[path = "feeds.rs"]
mod feeds;
#[path = "malformed.rs"]
mod malformed;
#[path = "node_quota.rs"]
mod node_quota;
#[path = "own_bodies.rs"]
mod own_bodies;
#[path = "races.rs"]
mod races;
#[path = "refusals.rs"]
mod refusals;
#[path = "requests.rs"]
mod requests;
#[path = "traces.rs"]
mod traces;
#[path = "versions/main.rs"]
mod versions;
#[path = "webhooks.rs"]
mod webhooks;
#[path = "writes/main.rs"]
mod writes;
