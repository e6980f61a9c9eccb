//! The suites that start a service without nodes, in one test binary.

#[path = "archive/main.rs"]
mod archive;
#[path = "backup.rs"]
mod backup;
#[path = "backup_api.rs"]
mod backup_api;
#[path = "bad_clients.rs"]
mod bad_clients;
#[path = "certificates.rs"]
mod certificates;
#[path = "churn.rs"]
mod churn;
#[path = "claims/main.rs"]
mod claims;
#[path = "console.rs"]
mod console;
#[path = "disks/main.rs"]
mod disks;
#[path = "failover.rs"]
mod failover;
#[path = "histories.rs"]
mod histories;
#[path = "identity/main.rs"]
mod identity;
#[path = "import.rs"]
mod import;
#[path = "isolation.rs"]
mod isolation;
#[path = "machines.rs"]
mod machines;
#[path = "python.rs"]
mod python;
#[path = "service.rs"]
mod service;
#[path = "service_model/main.rs"]
mod service_model;
#[path = "terraform.rs"]
mod terraform;
#[path = "terraform_modules.rs"]
mod terraform_modules;
#[path = "versions/main.rs"]
mod versions;
#[path = "visibility/mod.rs"]
mod visibility;
