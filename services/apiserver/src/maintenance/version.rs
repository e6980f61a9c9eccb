//! A cluster's Kubernetes minor. [`wheelhouse_maintenance::version`] documents the operations.

use std::sync::Arc;

use wheelhouse_kinds::fleet::cluster::upgrade::Report;
pub(crate) use wheelhouse_maintenance::version::Error;
use wheelhouse_maintenance::version::{self, Order};
use wheelhouse_mvcc::{Fence, Snapshot};
pub(crate) use wheelhouse_objects::version::Record;
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_schema::Minor;

use crate::bootstrap;
use crate::server::{ApiServer, Shared};

pub fn found(server: &ApiServer, minor: Minor) -> BoxFuture<'_, Result<Minor, Error>> {
    version::found(server.cluster(), minor)
}

pub fn check(server: &ApiServer, to: Minor) -> BoxFuture<'_, Result<Report, Error>> {
    version::check(server.cluster(), &server.refusals, to)
}

pub fn check_state<'a>(server: &'a ApiServer, past: &'a Snapshot, to: Minor) -> BoxFuture<'a, Result<Report, Error>> {
    version::check_state(server.cluster(), past, to)
}

pub fn switch<'a>(
    server: &'a Arc<ApiServer>,
    order: &'a str,
    from: Minor,
    to: Minor,
    force: bool,
    fence: Option<Fence>,
) -> BoxFuture<'a, Result<Record, Error>> {
    version::switch(server.cluster(), &server.refusals, Box::pin(bootstrap::add_policy(server, to)), Order { id: order, from, to, force, fence })
}

pub fn sweep(server: &ApiServer, force: bool, fence: Option<Fence>) -> BoxFuture<'_, Result<Report, Error>> {
    version::sweep(server.cluster(), force, fence)
}

pub fn hidden_prefixes(shared: &Shared, state: &Snapshot, minor: Minor) -> Vec<String> {
    version::hidden_prefixes(shared, state, minor)
}
