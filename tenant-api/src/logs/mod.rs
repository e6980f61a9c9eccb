//! Audit logs and notifications: reading them, a cluster's audit policy, and their destinations. `record` writes the account's log.

pub mod audit;
pub mod audit_policy;
pub mod destinations;
pub mod notifications;
