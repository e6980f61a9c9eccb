//! Selects and starts the controllers and the scheduler.

use std::sync::Arc;

use wheelhouse_apiserver::bootstrap::FlowDefaultsController;
use wheelhouse_apiserver::{ApiServer, InProcess};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::{Client, Identity};
use wheelhouse_controllers::account_token::TokenController;
use wheelhouse_controllers::effects::{CertificateEffects, NoEffects};
use wheelhouse_controllers::feed::Consumer;
use wheelhouse_controllers::{Controllers, Selection, catalog};
use wheelhouse_kinds::registry::Registry;
use wheelhouse_mvcc::Fence;
use wheelhouse_pki::Authority;
use wheelhouse_runtime::Tasks;
use wheelhouse_scheduler::{Scheduler, SchedulerMetrics};

use super::failed;
use super::keys::Keys;
use crate::error::CliError;

const SCHEDULER: &str = "scheduler";

/// Those that finish deletions. A namespace with a claim needs the claim's finalizer removed.
const CLEANUP: &str = "namespace-controller,garbage-collector-controller,\
    persistentvolumeclaim-protection-controller,persistentvolume-protection-controller,volumeattributesclass-protection-controller";

/// Reads `--controllers`.
pub fn select(list: &str) -> Result<Selection, CliError> {
    let expand = |name| match name {
        "none" => "",
        "cleanup" => CLEANUP,
        "all" => "*",
        name => name,
    };
    let mut names: Vec<&str> = list.split(',').map(str::trim).map(expand).collect();
    // The first mention decides, and `cleanup,-NAME` must leave NAME out.
    names.sort_by_key(|name| !name.starts_with('-'));
    let mut known = catalog::names();
    known.extend([SCHEDULER, TokenController::NAME]);
    known.sort_unstable();
    Selection::parse(&names.join(","), &known).map_err(|error| CliError::Usage(format!("--controllers: {error}")))
}

/// The controllers that are part of kube-apiserver run whatever the selection.
pub fn start(server: &Arc<ApiServer>, registry: Registry, selection: &Selection, keys: &Keys, tasks: &Tasks) -> Result<(), CliError> {
    let clock: Arc<dyn Clock> = Arc::new(SystemClock);
    let store = Arc::clone(server.store());
    let term = store.leadership().borrow().term;
    let client = Client::new(Arc::new(InProcess(Arc::clone(server)))).extension(Fence { term });

    let mut reconcilers = catalog::all(server.catalogue.minor(), &keys.server_ca);
    reconcilers.push(Arc::new(TokenController { ca: keys.server_ca.clone(), issuer: keys.issuer.clone() }));
    reconcilers.push(Arc::new(FlowDefaultsController));
    reconcilers.retain(|reconciler| selection.takes(&**reconciler));
    let effects = Arc::new(CertificateEffects {
        client: client.clone().identity(Identity::service_account(CertificateEffects::SERVICE_ACCOUNT)).user_agent("certificate-controller"),
        authority: Authority::from_pem(&keys.authority.certificate_pem(), &keys.authority.key_pem()).map_err(failed("load the CA"))?,
        clock: Arc::clone(&clock),
        others: Arc::new(NoEffects),
    });
    let scheduler = selection
        .runs(SCHEDULER)
        .then(|| Scheduler::new(client.clone(), Arc::clone(&clock), SchedulerMetrics::new(server.metrics()), "envtest", None));
    let consumers = scheduler.iter().map(|scheduler| Arc::clone(scheduler) as Arc<dyn Consumer>).collect();

    let (views, running) = Controllers { store, registry: Arc::new(registry), client, clock, effects, reconcilers, consumers }.prepare();
    tasks.spawn("controllers", running);
    if let Some(scheduler) = scheduler {
        tasks.spawn(SCHEDULER, scheduler.run(views, None));
    }
    Ok(())
}
