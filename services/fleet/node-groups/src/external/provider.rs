//! The [`Provider`] on top of a driver.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use wheelhouse_base::{Clock, Timestamp};
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::{Blocker, Launch, NodeGroupSpec, reason};
use wheelhouse_tenant_types::offer::Registration;

use super::calls::{Call, Calls};
use super::creation::{Creations, Order, Stage};
use super::inventory::Inventory;
use super::program::Program;
use super::protocol::{Description, Listed, Note, State};
use super::verify::{lacks, verify};
use crate::cluster::Join;
use crate::provider::{Found, Mark, Owner, Provider, ProviderError, Shape};
use crate::user_data::{self, Source};
use crate::well_known::{ARCH_LABEL, INSTANCE_TYPE_LABEL, ZONE_LABEL};
use crate::world::{ClusterSeen, Instance, Phase};

/// The share of the nominal memory and disk that the autoscaler counts on, as on EC2.
const USABLE_PERCENT: i64 = 92;
/// The group reports a call that takes longer.
const SLOW_CALL: Duration = Duration::from_secs(30);
/// The reason of that blocker.
const PROVIDER_SLOW: &str = "ProviderSlow";

/// The operator's settings of a [`Driver`].
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// `driver.NAME`
    pub provider: String,
    /// The service's identity.
    pub identity: String,
    /// IDs of the tenants that may use it. If it is empty, the operator's grants decide.
    pub tenants: Vec<String>,
    /// Empty if machines download the agent from the service.
    pub node_binary_url: String,
    /// The `HOST:PORT` at which machines reach the endpoint, if it is not the hosts' own.
    pub join_address: Option<String>,
}

/// A provider whose machines a [`Program`] creates.
pub struct Driver {
    options: Options,
    description: Description,
    inventory: Arc<Inventory>,
    pub(super) creations: Creations,
    pub(super) calls: Calls,
}

impl Driver {
    /// `description` is the result of [`Program::describe`].
    pub fn new(program: Program, description: Description, options: Options, clock: Arc<dyn Clock>) -> Self {
        let inventory = Arc::new(Inventory::new(program, clock));
        Self { options, description, creations: Creations::new(Arc::clone(&inventory)), calls: Calls::new(Arc::clone(&inventory)), inventory }
    }

    fn is_ours(&self, note: &Note) -> bool {
        note.service == self.options.identity && note.provider == self.options.provider
    }

    async fn note(&self, name: &str) -> Result<Note, ProviderError> {
        let machines = self.inventory.machines().await?;
        machines.iter().find(|(_, listed)| listed.name == name).map(|(note, _)| note.clone()).ok_or_else(|| lacks(name, "which it had listed"))
    }

    /// A driver without zones counts as one zone with an empty name.
    fn zones(&self) -> Vec<String> {
        if self.description.zones.is_empty() { vec![String::new()] } else { self.description.zones.clone() }
    }

    fn pending(&self, note: &Note) -> Instance {
        Instance {
            id: note.name(),
            node: note.name(),
            ordinal: note.ordinal,
            fingerprint: note.fingerprint.clone(),
            launched: note.launched,
            instance_type: note.instance_type.clone(),
            zone: note.zone.clone(),
            retained_until: note.retained_until,
            always_on: !self.description.has("stop"),
            ..Instance::default()
        }
    }

    fn listed(&self, note: &Note, listed: &Listed) -> Instance {
        if listed.state == State::Incomplete {
            let message = format!("the driver was interrupted, and left {} incomplete", listed.name);
            let failure = Some(Blocker { reason: reason::PROVIDER_UNAVAILABLE.to_owned(), message });
            return Instance { failure, ..self.pending(note) };
        }
        Instance { phase: Phase::Running, stopped: listed.state == State::Stopped, can_retain: self.description.has("stop"), ..self.pending(note) }
    }

    /// Shows a machine as its running call will leave it, so that the planner does not count on it.
    fn apply(&self, call: &Call, instance: &mut Instance) {
        if call.verb == "delete" {
            (instance.phase, instance.may_survive) = (Phase::Ending, true);
        }
        if let Some(note) = &call.note {
            instance.retained_until = note.retained_until;
        }
        if self.inventory.clock.now().since(call.since) >= SLOW_CALL {
            let message = format!("the driver's `{}` of {} has taken more than {} s", call.verb, instance.id, SLOW_CALL.as_secs());
            instance.problem = Some(Blocker { reason: PROVIDER_SLOW.to_owned(), message });
        }
    }
}

#[async_trait]
impl Provider for Driver {
    fn registration(&self) -> Registration {
        let mut registration = Registration::new(&self.options.provider, self.options.tenants.clone());
        registration.offer.types.clone_from(&self.description.types);
        registration.offer.images.clone_from(&self.description.images);
        registration
    }

    /// One launch tries all places.
    fn places(&self, _: &NodeGroupSpec) -> i64 {
        1
    }

    fn has_console(&self) -> bool {
        self.description.has("console")
    }

    async fn list(&self, owner: &Owner) -> Result<(Vec<Instance>, Vec<String>), ProviderError> {
        // In this order, so that the list is newer than each call that has ended.
        let calls = self.calls.running();
        let creations = self.creations.of_group(&owner.uid);
        let machines = self.inventory.machines().await?;
        let own: Vec<_> = machines.iter().filter(|(note, _)| self.is_ours(note) && note.uid == owner.uid).collect();
        let mut instances: BTreeMap<_, _> = own.iter().map(|(note, listed)| (listed.name.clone(), self.listed(note, listed))).collect();
        for (name, (note, stage)) in creations {
            match stage {
                Stage::Queued | Stage::Running => {
                    let note = own.iter().find(|(_, listed)| listed.name == name).map_or(&note, |(stored, _)| stored);
                    instances.insert(name, Instance { launched: self.inventory.clock.now().as_secs(), ..self.pending(note) });
                }
                Stage::Created(_) if instances.contains_key(&name) => {
                    self.creations.forget(&name);
                }
                Stage::Created(_) => return Err(lacks(&name, "which it has just created")),
                Stage::Failed(_, failure) => {
                    instances.entry(name).or_insert_with(|| Instance { phase: Phase::Gone, ..self.pending(&note) }).failure = Some(failure);
                }
            }
        }
        for (name, call) in &calls {
            instances.get_mut(name).into_iter().for_each(|instance| self.apply(call, instance));
        }
        let addresses = own.iter().flat_map(|(_, listed)| &listed.addresses).map(ToString::to_string).collect();
        Ok((instances.into_values().collect(), addresses))
    }

    fn verify_list(&self, group: &NodeGroup, cluster: &ClusterSeen, listed: Vec<Instance>) -> Result<Vec<Instance>, ProviderError> {
        verify(group, cluster, listed, self.description.has("stop"))
    }

    async fn prepare(&self, _: &Owner, spec: &NodeGroupSpec, join: &Join) -> Result<String, ProviderError> {
        if self.options.join_address.is_none() && join.endpoint.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_loopback()) {
            let advice = "ask the operator to pass --join-address to `wheelhouse driver run`";
            return Err(ProviderError::Refused(format!("machines cannot reach the endpoint at {}; {advice}", join.endpoint)));
        }
        Ok(spec.fingerprint())
    }

    fn needs_token(&self) -> bool {
        true
    }

    async fn launch(&self, owner: &Owner, spec: &NodeGroupSpec, launch: &Launch, join: Option<&Join>) -> Result<String, ProviderError> {
        let join = join.ok_or_else(|| ProviderError::Refused("a driver needs a node token for each launch".to_owned()))?;
        let note = Note {
            service: self.options.identity.clone(),
            provider: self.options.provider.clone(),
            uid: owner.uid.clone(),
            ordinal: launch.ordinal,
            fingerprint: spec.fingerprint(),
            ..Note::default()
        };
        let name = note.name();
        // Neighbours begin in different zones.
        let mut zones = self.zones();
        let first = usize::try_from(launch.ordinal).unwrap_or(0) % zones.len();
        zones.rotate_left(first);
        let image = if spec.image.is_empty() { self.description.images.first() } else { Some(&spec.image) };
        let join = &Join { endpoint: self.options.join_address.as_ref().unwrap_or(&join.endpoint).clone(), ..join.clone() };
        let source = Source { binary_url: &self.options.node_binary_url };
        self.creations.start(Order {
            note,
            places: spec.instance_types.iter().flat_map(|kind| zones.iter().map(move |zone| (kind.clone(), zone.clone()))).collect(),
            image: image.cloned().unwrap_or_default(),
            disk_gib: spec.disk_gib,
            user_data: user_data::render(&source, owner, spec, join).replace("{{ v1.instance_id }}", &name),
            start_by: Timestamp::from_secs(join.expires.as_secs() - spec.join_deadline_seconds),
        });
        Ok(name)
    }

    /// Does nothing while `create` runs. The machine stays listed, so the planner asks again.
    async fn terminate(&self, instance: &str) -> Result<(), ProviderError> {
        if self.creations.forget(instance) { self.calls.request("delete", instance, None).await } else { Ok(()) }
    }

    /// `stop` stores the note. A machine is meant to be off when its retention begins and ends.
    async fn retain(&self, instance: &str, retained_until: Option<i64>) -> Result<(), ProviderError> {
        let note = Note { retained_until, ..self.note(instance).await? };
        self.calls.request("stop", instance, Some(note)).await
    }

    async fn stop(&self, instance: &str) -> Result<(), ProviderError> {
        if self.creations.is_under_way(instance) {
            return Ok(());
        }
        let note = self.note(instance).await?;
        self.calls.request("stop", instance, Some(note)).await
    }

    async fn start(&self, instance: &str) -> Result<(), ProviderError> {
        if !self.description.has("start") {
            return Err(ProviderError::Refused(format!("{instance} is stopped, and the driver cannot start it; ask the operator")));
        }
        self.calls.request("start", instance, None).await
    }

    async fn shape(&self, _: &Owner, spec: &NodeGroupSpec) -> Result<Shape, ProviderError> {
        let types = || self.description.types.iter().filter(|kind| spec.instance_types.contains(&kind.name));
        let least = types().map(|kind| kind.cpus).min().zip(types().map(|kind| kind.memory_mib).min());
        let (cpus, memory_mib) = least.ok_or_else(|| ProviderError::NotAllowed("the driver lacks all the group's types".to_owned()))?;
        let placement = |zone: String| -> BTreeMap<String, String> {
            let architecture = self.description.architecture.as_deref().unwrap_or("amd64");
            let preferred = spec.instance_types.first().map_or("", String::as_str);
            let labels = [(ARCH_LABEL, architecture), (INSTANCE_TYPE_LABEL, preferred), (ZONE_LABEL, zone.as_str())];
            labels.iter().filter(|(_, value)| !value.is_empty()).map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
        };
        Ok(Shape {
            cpus: cpus.into(),
            memory: (i64::from(memory_mib) << 20) * USABLE_PERCENT / 100,
            disk: (spec.disk_gib << 30) * USABLE_PERCENT / 100,
            devices: BTreeMap::new(),
            placements: self.zones().into_iter().map(placement).collect(),
        })
    }

    async fn console(&self, instance: &str) -> Result<String, ProviderError> {
        self.inventory.program.console(instance).await
    }

    async fn clean_up(&self, _: &Owner) -> Result<(), ProviderError> {
        Ok(())
    }

    async fn all(&self) -> Result<Vec<Found>, ProviderError> {
        let machines = self.inventory.machines().await?;
        let found = machines.iter().filter(|(note, _)| note.provider == self.options.provider).map(|(note, listed)| Found {
            instance: listed.name.clone(),
            uid: note.uid.clone(),
            mark: if self.is_ours(note) { Mark::Ours } else { Mark::Foreign },
            can_stop: listed.state == State::Running && self.description.has("stop"),
            retained_until: note.retained_until,
        });
        Ok(found.collect())
    }

    async fn wind_down(&self, timeout: Duration) {
        tokio::join!(self.creations.wind_down(timeout), self.calls.wind_down(timeout));
    }
}
