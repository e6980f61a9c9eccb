//! One cloud account in memory, which two services share. It checks each request against what the
//! user has asked for.

use std::sync::Arc;

use async_trait::async_trait;
use parking_lot::Mutex;
use wheelhouse_base::{Clock, Timestamp};
use wheelhouse_kinds::fleet::node_group::{Blocker, Launch, NodeGroupSpec, Provider as Name};
use wheelhouse_tenant_types::offer::Registration;

use crate::cluster::Join;
use crate::provider::{Found, Mark, Owner, Provider, ProviderError, Shape};
use crate::world::{Instance, Notice, Phase};

pub(super) const DAY: i64 = 24 * 3600;
/// The identity of the service that has the group.
pub(super) const OWNER: u8 = 1;

#[derive(Debug, Default)]
pub(super) struct Machine {
    pub instance: Instance,
    pub identity: Option<u8>,
    pub has_data: bool,
    pub is_broken: bool,
    /// A new agent hangs, until the machine returns to the old one at this time.
    pub upgrading_until: Option<i64>,
    pub certificate_expires: i64,
    pub token_expires: i64,
    /// When the user's data may be erased.
    pub erasable_at: Option<i64>,
}

#[derive(Debug, Default)]
pub(super) struct Account {
    pub seed: u64,
    pub now: i64,
    pub machines: Vec<Machine>,
    /// How many machines the user wants.
    pub size: usize,
    /// Whether that size was below the number of machines when the user set it.
    pub has_shrunk: bool,
    /// Requests that change a machine fail.
    pub is_failing: bool,
    /// The list shows all machines in this state, whatever they do.
    pub lie: Option<Lie>,
    /// A driver reports the next machine as incomplete. Every other such machine still registers.
    pub fails_next_creation: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Lie {
    Stopped,
    Terminated,
}

#[derive(Clone)]
pub(super) struct Cloud {
    pub account: Arc<Mutex<Account>>,
    pub identity: u8,
}

impl Cloud {
    fn change(&self, id: &str, change: impl FnOnce(&mut Machine, i64) -> Result<(), &'static str>) -> Result<(), ProviderError> {
        let mut account = self.account.lock();
        assert_eq!(self.identity, OWNER, "seed {}: another service changed {id}", account.seed);
        if account.is_failing {
            return Err(ProviderError::Unavailable("throttled".into()));
        }
        let now = account.now;
        if let Err(fault) = change(account.machines.iter_mut().find(|machine| machine.instance.id == id).unwrap(), now) {
            panic!("seed {}: {id} {fault}: {account:#?}", account.seed);
        }
        Ok(())
    }

    fn edit(&self, id: &str, edit: impl FnOnce(&mut Machine)) -> Result<(), ProviderError> {
        self.change(id, |machine, _| {
            edit(machine);
            Ok(())
        })
    }
}

impl Clock for Cloud {
    fn now(&self) -> Timestamp {
        Timestamp::from_secs(self.account.lock().now)
    }
}

#[async_trait]
impl Provider for Cloud {
    fn registration(&self) -> Registration {
        Registration::new(Name::Ec2.as_str(), Vec::new())
    }

    fn places(&self, _: &NodeGroupSpec) -> i64 {
        1
    }

    fn has_console(&self) -> bool {
        false
    }

    async fn list(&self, _: &Owner) -> Result<(Vec<Instance>, Vec<String>), ProviderError> {
        let lie = self.account.lock().lie;
        // As the EC2 provider reports a stopped instance.
        let seen = |Machine { instance, .. }: &Machine| {
            let phase = if lie == Some(Lie::Terminated) { Phase::Gone } else { instance.phase };
            let instance = Instance { stopped: instance.stopped || lie == Some(Lie::Stopped), phase, ..instance.clone() };
            let stopped = instance.stopped.then(|| Notice { what: "it was stopped".into(), at: instance.launched, survives: false });
            Instance { notice: stopped.or_else(|| instance.notice.clone()), ..instance }
        };
        Ok((self.account.lock().machines.iter().map(seen).collect(), Vec::new()))
    }

    async fn prepare(&self, _: &Owner, _: &NodeGroupSpec, _: &Join) -> Result<String, ProviderError> {
        Ok("1".into())
    }

    async fn launch(&self, _: &Owner, _: &NodeGroupSpec, launch: &Launch, _: Option<&Join>) -> Result<String, ProviderError> {
        let mut account = self.account.lock();
        let id = format!("i-{}", launch.ordinal);
        let instance = Instance {
            id: id.clone(),
            node: id.clone(),
            ordinal: launch.ordinal,
            fingerprint: launch.fingerprint.clone(),
            phase: Phase::Running,
            launched: account.now,
            can_retain: true,
            failure: std::mem::take(&mut account.fails_next_creation).then(Blocker::default),
            ..Instance::default()
        };
        // The first machine is from a release that set no identity.
        let identity = (launch.ordinal > 1).then_some(self.identity);
        let token_expires = account.now + 2400;
        let is_broken = instance.failure.is_some() && launch.ordinal % 2 == 0;
        account.machines.push(Machine { instance, identity, is_broken, token_expires, ..Machine::default() });
        Ok(id)
    }

    async fn terminate(&self, id: &str) -> Result<(), ProviderError> {
        self.change(id, |machine, now| {
            if machine.has_data && machine.erasable_at.is_none_or(|at| now < at) {
                return Err("was terminated with claimed data");
            }
            machine.instance.phase = Phase::Gone;
            machine.has_data = false;
            Ok(())
        })
    }

    async fn retain(&self, id: &str, until: Option<i64>) -> Result<(), ProviderError> {
        let is_asked = {
            let account = self.account.lock();
            account.has_shrunk && account.machines.iter().filter(|machine| machine.has_data && machine.instance.is_active()).count() > account.size
        };
        self.change(id, |machine, now| {
            if until.is_some() && machine.has_data && !is_asked {
                return Err("was removed with claimed data, although the user left a place for it");
            }
            machine.identity = Some(self.identity);
            machine.instance.retained_until = until;
            machine.erasable_at = until.map(|_| now + 7 * DAY);
            Ok(())
        })
    }

    async fn adopt(&self, id: &str) -> Result<(), ProviderError> {
        self.edit(id, |machine| machine.identity = Some(self.identity))
    }

    async fn renew_token(&self, _: &Owner, _: &NodeGroupSpec, id: &str, join: &Join) -> Result<(), ProviderError> {
        self.edit(id, |machine| machine.token_expires = join.expires.as_secs())
    }

    async fn stop(&self, id: &str) -> Result<(), ProviderError> {
        self.edit(id, |machine| machine.instance.stopped = true)
    }

    async fn start(&self, id: &str) -> Result<(), ProviderError> {
        self.edit(id, |machine| machine.instance.stopped = false)
    }

    async fn shape(&self, _: &Owner, _: &NodeGroupSpec) -> Result<Shape, ProviderError> {
        unreachable!("only the autoscaler asks")
    }

    async fn console(&self, _: &str) -> Result<String, ProviderError> {
        unreachable!("there is no console")
    }

    async fn clean_up(&self, _: &Owner) -> Result<(), ProviderError> {
        Ok(())
    }

    async fn all(&self) -> Result<Vec<Found>, ProviderError> {
        let found = |Machine { instance, identity, .. }: &Machine| Found {
            instance: instance.id.clone(),
            uid: "u".into(),
            mark: identity.map_or(Mark::Missing, |identity| if identity == self.identity { Mark::Ours } else { Mark::Foreign }),
            can_stop: !instance.stopped,
            retained_until: instance.retained_until,
        };
        Ok(self.account.lock().machines.iter().filter(|machine| machine.instance.exists()).map(found).collect())
    }
}
