//! The provider: machines are folders, and the keeper does what they say.

use std::io;
use std::sync::Arc;

use async_trait::async_trait;
use parking_lot::Mutex;
use tokio::sync::Notify;
use wheelhouse_base::{Clock, SystemClock, fnv};
use wheelhouse_kinds::fleet::node_group::{Launch, NodeGroupSpec, Provider as Name};
use wheelhouse_kubelet::node::machine;
use wheelhouse_node_groups::cluster::Join;
use wheelhouse_node_groups::provider::{Found, Mark, Owner, Provider, ProviderError, Shape};
use wheelhouse_node_groups::user_data::node_flags;
use wheelhouse_node_groups::well_known::{ARCH_LABEL, INSTANCE_TYPE_LABEL, REGION_LABEL, ZONE_LABEL};
use wheelhouse_node_groups::world::{Instance, Phase};
use wheelhouse_tenant_types::offer::Registration;

use crate::directory::{Directory, Record, Template};
use crate::machine::Machine;
use crate::{link, numbers};

/// Digits of a machine's name that tell groups of the same name apart.
const DIGITS: usize = 6;
/// The instance type, zone and region of every machine.
const LOCAL: &str = "local";

/// Machines of this machine. Clones are the same.
#[derive(Clone)]
pub struct Local {
    pub directory: Arc<Directory>,
    /// A record was written that the keeper may have to act upon.
    pub changed: Arc<Notify>,
    /// One writer at a time.
    writing: Arc<Mutex<()>>,
    disk_reserve: Option<u64>,
}

impl Local {
    pub fn new(directory: Directory, disk_reserve: Option<u64>) -> Self {
        Self { directory: Arc::new(directory), changed: Arc::default(), writing: Arc::default(), disk_reserve }
    }

    /// A machine's name: whoever asks for the same launch means the same machine.
    fn id(owner: &Owner, ordinal: i64) -> String {
        let hash = fnv::hash64(owner.uid.bytes());
        format!("{}-{ordinal}-{}", owner.group, &format!("{hash:016x}")[..DIGITS])
    }

    fn make(&self, owner: &Owner, launch: &Launch) -> Result<String, ProviderError> {
        let (id, _writing) = (Self::id(owner, launch.ordinal), self.writing.lock());
        let machines = self.directory.machines().map_err(unavailable)?;
        let known = machines.iter().chain(&self.directory.remembered().map_err(unavailable)?).any(|record| record.id == id);
        if known {
            return Ok(id);
        }
        let template = self.directory.read_template(&owner.uid, &launch.template).map_err(unavailable)?;
        let template = template.ok_or_else(|| ProviderError::Refused(format!("launch template {} not found", launch.template)))?;
        let number = numbers::for_machine(&machines).ok_or_else(|| ProviderError::Crowded("no free IP address for another local machine".into()))?;
        let node = format!("{}-{}", owner.group, launch.ordinal);
        let named = ["--node-name".to_owned(), node.clone()];
        let record = Record {
            node,
            tenant: owner.tenant.clone(),
            cluster: owner.cluster.clone(),
            group: owner.group.clone(),
            uid: owner.uid.clone(),
            ordinal: launch.ordinal,
            fingerprint: launch.fingerprint.clone(),
            launched: SystemClock.now().as_secs(),
            number,
            block: numbers::block_for(owner, &machines, number),
            endpoint: template.endpoint,
            arguments: template.arguments.into_iter().chain(named).collect(),
            token: template.token,
            ending: false,
            stopped: false,
            id: id.clone(),
        };
        self.directory.write(&record).map_err(unavailable)?;
        self.changed.notify_one();
        Ok(id)
    }

    fn end(&self, id: &str) -> io::Result<()> {
        let _writing = self.writing.lock();
        if let Some(record) = self.directory.find(id)?.filter(|record| !record.ending) {
            self.directory.write(&Record { ending: true, ..record })?;
            self.changed.notify_one();
        }
        Ok(())
    }

    fn switch(&self, id: &str, stopped: bool) -> io::Result<()> {
        let _writing = self.writing.lock();
        if let Some(record) = self.directory.find(id)?.filter(|record| !record.ending) {
            self.directory.write(&Record { stopped, ..record })?;
            self.changed.notify_one();
        }
        Ok(())
    }

    fn seen(&self, record: &Record) -> Instance {
        // One that does not run boots, or boots again.
        let phase = if Machine::of(&self.directory, record).runs() { Phase::Running } else { Phase::Pending };
        let addresses = self.directory.network().zip(record.block).map(|(network, block)| numbers::range(network, block));
        Instance { load_balancer_addresses: addresses.unwrap_or_default(), ..instance(record, if record.ending { Phase::Ending } else { phase }) }
    }
}

fn instance(record: &Record, phase: Phase) -> Instance {
    Instance {
        id: record.id.clone(),
        ordinal: record.ordinal,
        fingerprint: record.fingerprint.clone(),
        node: record.node.clone(),
        phase,
        launched: record.launched,
        instance_type: LOCAL.to_owned(),
        zone: LOCAL.to_owned(),
        region: LOCAL.to_owned(),
        stopped: record.stopped,
        ..Instance::default()
    }
}

/// A disk that is full now may have room later.
fn unavailable(error: io::Error) -> ProviderError {
    ProviderError::Unavailable(format!("failed to access the machine directory: {error}"))
}

#[async_trait]
impl Provider for Local {
    fn registration(&self) -> Registration {
        Registration::new(Name::Local.as_str(), Vec::new())
    }

    fn places(&self, _: &NodeGroupSpec) -> i64 {
        1
    }

    fn has_console(&self) -> bool {
        true
    }

    async fn list(&self, owner: &Owner) -> Result<(Vec<Instance>, Vec<String>), ProviderError> {
        let there = self.directory.machines().map_err(unavailable)?;
        let gone = self.directory.remembered().map_err(unavailable)?;
        let (there, network) = (there.iter().filter(|record| record.uid == owner.uid), self.directory.network());
        let addresses = there.clone().filter_map(|record| Some(link::address(network?, record.number))).collect();
        let gone = gone.iter().filter(|record| record.uid == owner.uid).map(|record| instance(record, Phase::Gone));
        Ok((there.map(|record| self.seen(record)).chain(gone).collect(), addresses))
    }

    async fn prepare(&self, owner: &Owner, spec: &NodeGroupSpec, join: &Join) -> Result<String, ProviderError> {
        let mut arguments: Vec<String> = ["--server-name", &join.server_name, "--ca-cert-hash", &join.ca_cert_hash].map(str::to_owned).to_vec();
        arguments.extend(node_flags(owner, spec));
        arguments.extend(self.disk_reserve.iter().flat_map(|reserve| ["--disk-reserve".to_owned(), reserve.to_string()]));
        let template = Template { endpoint: join.endpoint.clone(), arguments, token: join.token.clone() };
        self.directory.write_template(&owner.uid, join.token_id(), &template).map_err(unavailable)?;
        Ok(join.token_id().to_owned())
    }

    async fn launch(&self, owner: &Owner, _: &NodeGroupSpec, launch: &Launch, _: Option<&Join>) -> Result<String, ProviderError> {
        self.make(owner, launch)
    }

    async fn terminate(&self, instance: &str) -> Result<(), ProviderError> {
        self.end(instance).map_err(unavailable)
    }

    async fn renew_token(&self, _: &Owner, _: &NodeGroupSpec, instance: &str, join: &Join) -> Result<(), ProviderError> {
        let _writing = self.writing.lock();
        let Some(mut record) = self.directory.find(instance).map_err(unavailable)?.filter(|record| !record.ending) else { return Ok(()) };
        if Machine::of(&self.directory, &record).runs() {
            return Err(ProviderError::Unavailable(format!("{instance} is still stopping")));
        }
        if let Some(hash) = record.arguments.iter_mut().skip_while(|word| word.as_str() != "--ca-cert-hash").nth(1) {
            hash.clone_from(&join.ca_cert_hash);
        }
        self.directory.write(&Record { token: join.token.clone(), ..record }).map_err(unavailable)
    }

    async fn stop(&self, instance: &str) -> Result<(), ProviderError> {
        self.switch(instance, true).map_err(unavailable)
    }

    async fn start(&self, instance: &str) -> Result<(), ProviderError> {
        self.switch(instance, false).map_err(unavailable)
    }

    /// Every node reports the whole of this machine.
    async fn shape(&self, _: &Owner, _: &NodeGroupSpec) -> Result<Shape, ProviderError> {
        let machine = machine::read();
        let disk = machine::space(&self.directory.images());
        let labels = [(ARCH_LABEL, machine.architecture), (INSTANCE_TYPE_LABEL, LOCAL), (REGION_LABEL, LOCAL), (ZONE_LABEL, LOCAL)];
        Ok(Shape {
            cpus: machine.cpus.into(),
            memory: machine.memory.try_into().unwrap_or(i64::MAX),
            disk: disk.size.try_into().unwrap_or(i64::MAX),
            placements: vec![labels.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()],
            ..Shape::default()
        })
    }

    async fn console(&self, instance: &str) -> Result<String, ProviderError> {
        let record = Record { id: instance.to_owned(), ..Record::default() };
        let text = std::fs::read(Machine::of(&self.directory, &record).console()).map_err(unavailable)?;
        Ok(String::from_utf8_lossy(&text).into_owned())
    }

    async fn clean_up(&self, owner: &Owner) -> Result<(), ProviderError> {
        self.directory.forget(&owner.uid).map_err(unavailable)
    }

    async fn all(&self) -> Result<Vec<Found>, ProviderError> {
        let there = self.directory.machines().map_err(unavailable)?.into_iter().filter(|record| !record.ending);
        // The data directory belongs to one service.
        Ok(there
            .map(|record| Found { instance: record.id, uid: record.uid, mark: Mark::Ours, can_stop: !record.stopped, retained_until: None })
            .collect())
    }
}
