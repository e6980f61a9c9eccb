//! An API server, the controllers and the scheduler over a store in memory, on a runtime whose clock is paused.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use tokio::time::{Instant, sleep};
use wheelhouse_access::token::{Issuer, SigningKey};
use wheelhouse_apiserver::{ApiServer, Config, Credentials, InProcess, Security, Shared, bootstrap, version};
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_client::{Client, Identity, ResponseBody, Transport, TransportError};
use wheelhouse_controllers::effects::NoEffects;
use wheelhouse_controllers::feed::Consumer;
use wheelhouse_controllers::{Controllers, catalog};
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_mvcc::Fence;
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_pki::{Authority, EcKey, SERVING_LIFE, Validity};
use wheelhouse_scheduler::{Scheduler, SchedulerMetrics};
use wheelhouse_schema::Minor;
use wheelhouse_store::Store;

/// Ten seconds before a full hour, at which the starting CronJob is due.
const START: Timestamp = Timestamp::from_secs(1_800_000_000 - 10);

/// Stands for a quorum's write. Without it, each plan would finish before the next one is built.
const LATENCY: Duration = Duration::from_millis(1);

/// What the clusters of a host share. It is not charged to any of them.
pub static SHARED: LazyLock<Arc<Shared>> = LazyLock::new(|| Shared::new(Catalogue::new(Registry::of(Profile::Tenant, Minor::NEWEST))));

/// Returns the administrator's client. The cluster ends with the runtime, and counts the `readings` of its clock.
pub async fn start(store: Arc<dyn Store>, readings: Arc<AtomicU64>) -> Result<Client> {
    let clock: Arc<dyn Clock> = Arc::new(RuntimeClock { began: Instant::now(), readings });
    let url = "https://kubernetes.default.svc".to_owned();
    let signing = SigningKey::from_pem(EcKey::generate()?.to_pem().as_bytes())?;
    let issuer = Issuer { url: url.clone(), audiences: vec![url], signing, retired: Vec::new() };
    let security = Security::new(store.clone(), clock.clone(), Credentials::new(Vec::new(), issuer));
    let server = ApiServer::with_clock(Config::default(), store.clone(), SHARED.clone(), security, clock.clone());
    version::found(&server, Minor::NEWEST).await?;
    bootstrap::run(&server).await?;

    let term = store.leadership().borrow().term;
    let client = Client::new(Arc::new(Delayed(InProcess(server.clone())))).extension(Fence { term });
    let scheduler = Scheduler::new(client.clone(), clock.clone(), SchedulerMetrics::new(server.metrics()), "extremes", None);
    let ca = Authority::create("ca", Validity::lasting(SystemClock.now(), SERVING_LIFE))?.certificate_pem();
    let controllers = Controllers {
        store,
        registry: Arc::new(Registry::of(Profile::Tenant, Minor::NEWEST)),
        client,
        clock,
        effects: Arc::new(NoEffects),
        reconcilers: catalog::all(Minor::NEWEST, &ca),
        consumers: vec![scheduler.clone() as Arc<dyn Consumer>],
    };
    let (views, running) = controllers.prepare();
    tokio::spawn(running);
    tokio::spawn(scheduler.run(views, None));
    Ok(Client::new(Arc::new(InProcess(server))).identity(Identity::loopback()))
}

/// Follows the runtime's clock. Each reading adds a nanosecond, so that a controller which waits for the next instant does not spin.
struct RuntimeClock {
    began: Instant,
    readings: Arc<AtomicU64>,
}

impl Clock for RuntimeClock {
    fn now(&self) -> Timestamp {
        START.plus(self.began.elapsed() + Duration::from_nanos(self.readings.fetch_add(1, Ordering::Relaxed)))
    }
}

struct Delayed(InProcess);

#[async_trait::async_trait]
impl Transport for Delayed {
    async fn send(&self, request: http::Request<Bytes>) -> Result<http::Response<ResponseBody>, TransportError> {
        sleep(LATENCY).await;
        self.0.send(request).await
    }
}
