//! People, machines and workloads: roles, logins, cluster tokens, the public issuer and allowed addresses.

mod fleet;
mod replicas;
