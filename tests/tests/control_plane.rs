//! The suites that start a service without nodes, in one test binary.

#[path = "control_plane/account_kubeconfig/mod.rs"]
mod account_kubeconfig;
#[path = "control_plane/archive/main.rs"]
mod archive;
#[path = "control_plane/backup.rs"]
mod backup;
#[path = "control_plane/backup_api.rs"]
mod backup_api;
#[path = "bad_clients.rs"]
mod bad_clients;
#[path = "certificates.rs"]
mod certificates;
#[path = "churn.rs"]
mod churn;
#[path = "control_plane/claims/main.rs"]
mod claims;
#[path = "console.rs"]
mod console;
#[path = "control_plane/disks/main.rs"]
mod disks;
#[path = "control_plane/drivers.rs"]
mod drivers;
#[path = "control_plane/failover.rs"]
mod failover;
#[path = "histories.rs"]
mod histories;
#[path = "control_plane/identity/main.rs"]
mod identity;
#[path = "control_plane/import.rs"]
mod import;
#[path = "isolation.rs"]
mod isolation;
#[path = "machines.rs"]
mod machines;
#[path = "control_plane/neighbours/mod.rs"]
mod neighbours;
#[path = "control_plane/python.rs"]
mod python;
#[path = "released/mod.rs"]
mod released;
#[path = "service.rs"]
mod service;
#[path = "control_plane/service_model/main.rs"]
mod service_model;
#[path = "terraform.rs"]
mod terraform;
#[path = "terraform_modules.rs"]
mod terraform_modules;
#[path = "control_plane/unattended/mod.rs"]
mod unattended;
#[path = "control_plane/usage_history/mod.rs"]
mod usage_history;
#[path = "control_plane/versions/main.rs"]
mod versions;
#[path = "control_plane/visibility/mod.rs"]
mod visibility;
#[path = "control_plane/year/main.rs"]
mod year;
