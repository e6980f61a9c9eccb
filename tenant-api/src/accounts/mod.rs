//! Who belongs to an account: its settings, members and identity providers, the last-owner rule, and its monthly usage.
//!
//! Signing up and leaving are in `tenants`.

pub mod account_settings;
pub mod identity_providers;
pub mod last_owner;
pub mod members;
pub mod monthly_usage;
pub mod oidc;
pub mod provider_warnings;
pub mod remaining_access;
pub mod stored_keys;
