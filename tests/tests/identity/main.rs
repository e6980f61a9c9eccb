//! People, machines and workloads: roles, logins, cluster tokens, the public issuer and allowed addresses.

mod addresses;
mod cli;
mod fleet;
mod issuer;
mod providers;
mod replicas;
mod roles;
