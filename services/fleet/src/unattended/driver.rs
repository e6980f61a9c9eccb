//! Carries out the steps at the system cluster's leader.
//!
//! Expiries and windows have separate queues, so a tenant's cluster that answers slowly delays no deletion.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use async_trait::async_trait;
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use k8s_openapi::api::core::v1::ConfigMap;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::{Notify, watch};
use wheelhouse_access::User;
use wheelhouse_access::audit::{Entry, EntryStatus, EventStage, ObjectRef, annotation};
use wheelhouse_base::{Clock, Revision, Timestamp};
use wheelhouse_client::queue::WorkQueue;
use wheelhouse_client::{Client, ClientError, ListOptions, PatchKind, kubeconfig};
use wheelhouse_controllers::feed::Consumer;
use wheelhouse_kinds::fleet::cluster::settings::table::{EXPIRES_AT, MAINTENANCE_WINDOW};
use wheelhouse_kinds::fleet::{Cluster, GROUP, SYSTEM_NAMESPACE, VERSION, tenant_of_namespace};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_kinds::view::{Key, ObjectChange, Record, View};
use wheelhouse_pki::{SharedKey, Subject};
use wheelhouse_tenant_types::agent_offer::{self, Offer};
use wheelhouse_tenant_types::agent_protocol::{AgentNode, Order, PROGRESS_NAME};
use wheelhouse_tenant_types::maintenance_plan::RUN;

use super::expiry::{self, Due};
use super::window::{self, Need, Seen};
use super::{Act, Step, Write, changed_offer, stored_offer, subject};
use crate::cluster::Settings;
use crate::effects::{issue_kubeconfig, unwrap_bundle};
use crate::names::{CLUSTER_ADMINS_GROUP, CLUSTERS, CONFIG_MAPS, HOSTS, NOTIFICATIONS, bundle_name};

/// The user of an act whose setting has no recorded author, and of the reads of a tenant's nodes.
const USER: &str = "wheelhouse:maintenance";

/// Clusters in flight in each queue. Each mostly waits for a disk.
const AT_ONCE: usize = 64;

/// For an account's log, and for a tenant's cluster.
const TIMEOUT: Duration = Duration::from_secs(20);
const RETRY: Duration = Duration::from_secs(2);

/// Timers are on the wall clock, which may be stepped during a sleep.
const MAX_SLEEP: Duration = Duration::from_secs(2);

/// Covers one read and the difference between clocks.
const CERTIFICATE_LIFE: Duration = Duration::from_secs(600);
const NODES_PER_PAGE: u32 = 250;
/// Of a wave, which the tenant can edit.
const MAX_WAVE: usize = 50;

/// What the driver needs of its host.
#[async_trait]
pub trait Service: Send + Sync {
    /// Returns once the event is durable in the account's log.
    async fn record(&self, account: &str, entry: Entry) -> Result<(), String>;

    /// False while the host's clock differs from the other hosts'.
    fn has_right_clock(&self) -> bool;
}

/// Register it with the feed, and poll [`Driver::run`].
pub struct Driver {
    /// Must be fenced to this leadership.
    system: Client,
    operator_key: SharedKey,
    settings: Settings,
    clock: Arc<dyn Clock>,
    expiries: Queue,
    windows: Queue,
    due: Mutex<HashMap<Key, Due>>,
}

#[derive(Default)]
struct Queue {
    keys: Mutex<WorkQueue<Key>>,
    wake: Notify,
}

/// The revision that a step wrote, or 0, and when to decide again.
type Outcome = anyhow::Result<(Revision, Option<Timestamp>)>;

/// The key under which the offer follows the hosts. Every Cluster's key has a namespace.
fn offer_key() -> Key {
    Key::cluster(agent_offer::NAME)
}

impl Consumer for Driver {
    /// Clusters without these settings are never queued.
    fn changed(&self, view: &View, changes: &[ObjectChange]) {
        let has = |record: &Record, key: &str| record.meta.annotations.as_ref().is_some_and(|all| all.contains_key(key));
        let (expiry, window) = (EXPIRES_AT.setting.annotation(), MAINTENANCE_WINDOW.setting.annotation());
        for change in changes {
            let (resource, key) = (&change.reference.resource, &change.reference.key);
            let had_or_has = |annotation: &str| [&change.old, &change.new].into_iter().flatten().any(|record| has(record, annotation));
            if *resource == CLUSTERS {
                self.expiries.add(had_or_has(&expiry).then(|| key.clone()));
                self.windows.add((had_or_has(&window) || had_or_has(RUN.key)).then(|| key.clone()));
            } else if *resource == HOSTS {
                self.windows.add([offer_key()]);
            } else if *resource == NOTIFICATIONS {
                let cluster = key.name.split_once('.').and_then(|(_, name)| view.record(&CLUSTERS, &Key::new(key.namespace.clone(), name)));
                self.windows.add(cluster.filter(|cluster| has(cluster, &window)).map(|cluster| cluster.key.clone()));
            } else if *resource == CONFIG_MAPS && *key == Key::new(SYSTEM_NAMESPACE, agent_offer::NAME) {
                let obstacle =
                    |record: &Option<Arc<Record>>| Offer::read(record.as_ref().and_then(|it| it.typed()).as_deref()).obstacle(self.clock.now());
                if obstacle(&change.old) != obstacle(&change.new) {
                    self.windows.add(view.records(&CLUSTERS, None).filter(|cluster| has(cluster, &window)).map(|cluster| cluster.key.clone()));
                }
            }
        }
    }
}

impl Driver {
    pub fn new(system: Client, operator_key: SharedKey, settings: Settings, clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self { system, operator_key, settings, clock, expiries: Queue::default(), windows: Queue::default(), due: Mutex::default() })
    }

    /// Runs until it is dropped, or until the feed behind `views` ends.
    pub fn run<'a>(&'a self, service: &'a dyn Service, mut views: watch::Receiver<Arc<View>>) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            if views.wait_for(|view| view.revision() > 0).await.is_ok() {
                let expiries = self.serve(&self.expiries, service, &views, |view, key| Box::pin(self.expire(service, view, key)));
                let windows = self.serve(&self.windows, service, &views, |view, key| Box::pin(self.maintain(service, view, key)));
                tokio::join!(expiries, windows);
            }
        })
    }

    async fn serve<'a>(
        &self,
        queue: &Queue,
        service: &dyn Service,
        views: &watch::Receiver<Arc<View>>,
        work: impl Fn(Arc<View>, Key) -> BoxFuture<'a, Outcome> + Sync,
    ) {
        let job = |key: Key| {
            let (mut views, work) = (views.clone(), &work);
            async move {
                let view = Arc::clone(&views.borrow());
                let (written, again_at) = work(view, key.clone()).await.unwrap_or_else(|error| {
                    tracing::info!(cluster = %key, error = format!("{error:#}"), "failed to expire or maintain a cluster; retrying");
                    (0, Some(self.clock.now().plus(RETRY)))
                });
                // The next decision must see this write. The feed ends only with the leadership.
                drop(views.wait_for(|view| view.revision() >= written).await);
                let mut keys = queue.keys.lock();
                keys.cancel_timer(&key);
                again_at.into_iter().for_each(|at| keys.add_at(key.clone(), at));
                keys.done(&key);
            }
        };
        let mut running = FuturesUnordered::new();
        loop {
            let may_start = |running: usize| running < AT_ONCE && service.has_right_clock();
            while let Some(key) = may_start(running.len()).then(|| queue.keys.lock().pop(self.clock.now())).flatten() {
                running.push(job(key));
            }
            let due = queue.keys.lock().next_due().filter(|_| may_start(running.len()));
            let sleep = due.map_or(MAX_SLEEP, |at| at.since(self.clock.now()).clamp(Duration::from_millis(1), MAX_SLEEP));
            tokio::select! {
                Some(()) = running.next() => {}
                () = queue.wake.notified() => {}
                () = tokio::time::sleep(sleep) => {}
            }
        }
    }

    async fn expire(&self, service: &dyn Service, view: Arc<View>, key: Key) -> Outcome {
        let step = {
            let mut all = self.due.lock();
            let mut due = all.remove(&key);
            let step = expiry::decide(&view, &key, self.clock.now(), &mut due);
            all.extend(due.map(|due| (key.clone(), due)));
            step
        };
        self.carry_out(service, &view, &key, step).await
    }

    async fn maintain(&self, service: &dyn Service, view: Arc<View>, key: Key) -> Outcome {
        if key == offer_key() {
            let Some(offer) = changed_offer(&view, self.clock.now()) else { return Ok((0, None)) };
            return Ok((self.store_offer(&view, &offer).await?, None));
        }
        let step = match window::decide(&view, &key, self.clock.now(), None) {
            Ok(step) => step,
            Err(need) => {
                let seen = tokio::time::timeout(TIMEOUT, self.read(&view, &key, need)).await.context("request timed out").and_then(|seen| seen);
                let seen =
                    seen.map_err(|error| format!("{error:#}")).inspect_err(|error| tracing::info!(cluster = %key, error, "failed to read nodes"));
                window::decide(&view, &key, self.clock.now(), Some(&seen)).unwrap_or_default()
            }
        };
        self.carry_out(service, &view, &key, step).await
    }

    async fn read(&self, view: &View, key: &Key, need: Need) -> anyhow::Result<Seen> {
        let cluster = subject(view, key).context("the cluster is gone")?;
        let id = cluster.cluster_id();
        let secret: Value = self.system.api("", "v1", "secrets", SYSTEM_NAMESPACE).get(&bundle_name(&id)).await?;
        let bundle = unwrap_bundle(&secret, &id, &self.operator_key.get()).map_err(anyhow::Error::msg)?;
        let (subject, name) = (Subject::new(USER, &[CLUSTER_ADMINS_GROUP]), format!("{id}.{}", self.settings.base_domain));
        let config = issue_kubeconfig(&bundle, subject, CERTIFICATE_LIFE, self.clock.now(), &self.settings.endpoint, name)?;
        let client = kubeconfig::client(&config)?.user_agent("wheelhouse-maintenance");
        let progress: Option<ConfigMap> = client.api("", "v1", "configmaps", "kube-system").find(PROGRESS_NAME).await?;
        let api = client.api("", "v1", "nodes", "");
        if need == Need::AllNodes {
            return Ok(Seen { progress, nodes: api.items(&ListOptions { limit: NODES_PER_PAGE, ..ListOptions::default() }).await? });
        }
        let mut nodes = Vec::new();
        for name in Order::of(&cluster.settings()).unwrap_or_default().progress(progress.as_ref()).wave.iter().take(MAX_WAVE) {
            nodes.extend(api.find::<AgentNode>(name).await?);
        }
        Ok(Seen { progress, nodes })
    }

    async fn store_offer(&self, view: &View, offer: &Offer) -> Result<Revision, ClientError> {
        let (maps, old) = (self.system.api("", "v1", "configmaps", SYSTEM_NAMESPACE), stored_offer(view));
        let object = offer.config_map(old.as_deref());
        let stored: Value = if old.is_some() { maps.update(agent_offer::NAME, "", &object).await? } else { maps.create(&object).await? };
        Ok(revision_of(&stored))
    }

    async fn carry_out(&self, service: &dyn Service, view: &View, key: &Key, step: Step) -> Outcome {
        let Some(cluster) = subject(view, key) else { return Ok((0, None)) };
        let mut written = 0;
        if let Some(offer) = &step.offer {
            written = self.store_offer(view, offer).await.context("failed to store the offer of agents")?;
        }
        let account = tenant_of_namespace(&key.namespace).unwrap_or_default();
        let record = async |entry: Entry| match tokio::time::timeout(TIMEOUT, service.record(account, entry)).await {
            Ok(recorded) => recorded.map_err(anyhow::Error::msg),
            Err(_) => Err(anyhow::anyhow!("the account's log timed out")),
        };
        let event = step.act.as_ref().filter(|_| !account.is_empty()).map(|act| self.event(&cluster, act, matches!(step.write, Some(Write::Delete))));
        if let Some(event) = &event {
            record(event.clone()).await?;
        }
        let result = self.write(&cluster, step.groups, step.write).await;
        if let Some(event) = event {
            let status = EntryStatus::new(result.as_ref().map_or_else(|error| error.code().max(400), |_| 202));
            tracing::info!(account, cluster = cluster.name(), user = event.user.name, verb = event.verb, status = status.code, "acted on a setting");
            // The first event already names the act.
            drop(record(Entry { stage: EventStage::ResponseComplete, response_status: Some(status), time: self.clock.now(), ..event }).await);
        }
        Ok((written.max(result?), step.again_at))
    }

    async fn write(&self, cluster: &Cluster, groups: Vec<(String, Value)>, write: Option<Write>) -> Result<Revision, ClientError> {
        let api = |plural| self.system.api(GROUP, VERSION, plural, cluster.namespace());
        let mut written = 0;
        for (name, patch) in groups {
            match api("nodegroups").patch::<Value>(&name, "", PatchKind::Merge, "", &patch).await {
                Err(error) if error.is_not_found() => {}
                patched => written = revision_of(&patched?),
            }
        }
        let resource_version = cluster.metadata.resource_version.clone();
        match write {
            Some(Write::Patch(mut patch)) => {
                patch["metadata"]["resourceVersion"] = json!(resource_version);
                Ok(revision_of(&api("clusters").patch(cluster.name(), "", PatchKind::Merge, "", &patch).await?))
            }
            Some(Write::Delete) => {
                Ok(revision_of(&api("clusters").delete(cluster.name(), &DeleteOptions { resource_version, ..Default::default() }).await?))
            }
            None => Ok(written),
        }
    }

    /// The event before an act, in the form that the tenant API gives a request.
    fn event(&self, cluster: &Cluster, act: &Act, deletes: bool) -> Entry {
        let (author, now, name) = (cluster.author_of(&act.setting), self.clock.now(), cluster.name());
        let user = User { name: author.as_ref().map_or(USER, |author| &author.user).to_owned(), ..User::default() };
        let (verb, subresource) = if deletes { ("delete", "") } else { ("update", "maintenance") };
        let mut entry = Entry::new(&uuid::Uuid::new_v4().to_string(), user, verb, now);
        entry.stage = EventStage::RequestReceived;
        entry.request_uri = format!("/v1/clusters/{name}/{subresource}").trim_end_matches('/').to_owned();
        entry.user_agent = "wheelhouse-maintenance".to_owned();
        entry.object_ref =
            Some(ObjectRef { resource: "clusters".into(), name: name.into(), subresource: subresource.into(), ..ObjectRef::default() });
        entry.annotations.extend(author.map(|author| (annotation::KEY_ID.to_owned(), author.key)));
        entry.annotated(annotation::CLUSTER, name).annotated(annotation::MESSAGE, format!("automatic, for {}: {}", act.setting.name, act.message))
    }
}

impl Queue {
    fn add(&self, keys: impl IntoIterator<Item = Key>) {
        for key in keys {
            self.keys.lock().add(key);
            self.wake.notify_one();
        }
    }
}

fn revision_of(object: &Value) -> Revision {
    object["metadata"]["resourceVersion"].as_str().and_then(|version| version.parse().ok()).unwrap_or(0)
}
