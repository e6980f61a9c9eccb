//! Who makes machines.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use wheelhouse_kinds::fleet::node_group::{Launch, NodeGroupSpec, reason};
use wheelhouse_kinds::fleet::{NodeGroup, tenant_of_namespace};
use wheelhouse_tenant_types::offer::Registration;

use crate::cluster::Join;
use crate::world::{ClusterSeen, Instance};

/// Whose a machine is: on each machine as tags, so that all of them are found whatever this process remembers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Owner {
    pub tenant: String,
    pub cluster: String,
    pub group: String,
    /// The NodeGroup's uid: a group that is made anew under the same name is another one.
    pub uid: String,
}

impl Owner {
    pub fn of(group: &NodeGroup) -> Self {
        Self {
            tenant: tenant_of_namespace(group.namespace()).unwrap_or_default().to_owned(),
            cluster: group.spec.cluster_ref.clone(),
            group: group.group_name().to_owned(),
            uid: group.uid().to_owned(),
        }
    }
}

/// A machine that somebody's group made, as the sweep for those without a group sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    pub instance: String,
    pub uid: String,
    pub mark: Mark,
    /// It runs, and the provider can stop it.
    pub can_stop: bool,
    /// See [`Instance::retained_until`].
    pub retained_until: Option<i64>,
}

/// Which service's identity a machine carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    Ours,
    /// A release before 0.4.0 launched it, for this service or another.
    Missing,
    Foreign,
}

/// What a new machine of a group offers to pods, for the autoscaler.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Shape {
    pub cpus: i64,
    /// Bytes that the kernel can use.
    pub memory: i64,
    /// Bytes of the root file system.
    pub disk: i64,
    /// Extended resources that a device plugin is expected to report.
    pub devices: BTreeMap<String, i64>,
    /// The labels that the machine would get, once for each zone that it may start in. Never empty.
    pub placements: Vec<BTreeMap<String, String>>,
}

#[derive(Debug, thiserror::Error)]
pub enum ProviderError {
    /// This place has no room for the machine; another may.
    #[error("{0}")]
    Crowded(String),
    /// It will not be done as it was asked, and nothing was.
    #[error("{0}")]
    Refused(String),
    /// What the spec names is not this tenant's, or is not there.
    #[error("{0}")]
    NotAllowed(String),
    /// An earlier request for this launch created the machine, and it has terminated since.
    #[error("{0}")]
    Terminated(String),
    /// No answer, or the request to slow down. Whether it was done is not known.
    #[error("{0}")]
    Unavailable(String),
}

impl ProviderError {
    /// The reason of the group's blocker.
    pub(crate) fn reason(&self) -> &'static str {
        match self {
            Self::Refused(_) | Self::Terminated(_) => reason::PROVIDER_REFUSED,
            Self::NotAllowed(_) => reason::NOT_ALLOWED,
            Self::Crowded(_) => reason::INSUFFICIENT_CAPACITY,
            Self::Unavailable(_) => reason::PROVIDER_UNAVAILABLE,
        }
    }
}

/// All requests are idempotent: they may be repeated after any failure, by any process.
#[async_trait]
pub trait Provider: Send + Sync + 'static {
    /// The `spec.provider` of its groups, what it offers, and to whom.
    fn registration(&self) -> Registration;

    /// Completes a list of the group's machines, or rejects one that the cluster contradicts.
    fn verify_list(&self, _group: &NodeGroup, _cluster: &ClusterSeen, listed: Vec<Instance>) -> Result<Vec<Instance>, ProviderError> {
        Ok(listed)
    }

    /// Whether the provider stores no template, and needs a node token for each launch.
    fn needs_token(&self) -> bool {
        false
    }

    /// Ends the provider's background work, because another controller is about to take over.
    async fn wind_down(&self, _timeout: Duration) {}

    /// Combinations that a launch can be tried in; the attempt picks one.
    fn places(&self, spec: &NodeGroupSpec) -> i64;

    fn has_console(&self) -> bool;

    /// Every machine of the group, those that are no more for as long as the provider remembers them. Also the IP addresses from which the
    /// machines may reach the endpoint, which pass the cluster's address list.
    async fn list(&self, owner: &Owner) -> Result<(Vec<Instance>, Vec<String>), ProviderError>;

    /// Makes what machines are started from; answers its name.
    async fn prepare(&self, owner: &Owner, spec: &NodeGroupSpec, join: &Join) -> Result<String, ProviderError>;

    /// Answers the machine of this ordinal and attempt, which is made if it is not there yet. `join` is set if [`Provider::needs_token`].
    async fn launch(&self, owner: &Owner, spec: &NodeGroupSpec, launch: &Launch, join: Option<&Join>) -> Result<String, ProviderError>;

    /// Ends a machine. One that is no more is no error. Call it through [`crate::gate::Cleared`].
    async fn terminate(&self, instance: &str) -> Result<(), ProviderError>;

    /// Sets or clears [`Instance::retained_until`] of a machine with [`Instance::can_retain`].
    async fn retain(&self, instance: &str, _until: Option<i64>) -> Result<(), ProviderError> {
        Err(ProviderError::Refused(format!("this provider cannot retain {instance}")))
    }

    /// Puts the service's identity on a machine with [`Mark::Missing`].
    async fn adopt(&self, instance: &str) -> Result<(), ProviderError> {
        Err(ProviderError::Refused(format!("this provider cannot adopt {instance}")))
    }

    /// Makes a stopped machine join with this token at its next boot, if its certificate has
    /// expired. Fails with [`ProviderError::Unavailable`] while the machine is still stopping.
    async fn renew_token(&self, _owner: &Owner, _spec: &NodeGroupSpec, instance: &str, _join: &Join) -> Result<(), ProviderError> {
        Err(ProviderError::Refused(format!("this provider cannot give {instance} a new token")))
    }

    /// Switches a machine off and keeps its disks. Does nothing while the machine is still starting.
    async fn stop(&self, instance: &str) -> Result<(), ProviderError>;

    /// Switches a stopped machine on. Does nothing while the machine is still stopping.
    async fn start(&self, instance: &str) -> Result<(), ProviderError>;

    /// Describes the smallest machine that a launch of this group may create.
    async fn shape(&self, owner: &Owner, spec: &NodeGroupSpec) -> Result<Shape, ProviderError>;

    /// The end of what the machine wrote on its console; empty if there is nothing yet.
    async fn console(&self, instance: &str) -> Result<String, ProviderError>;

    /// Removes what [`Provider::prepare`] made for the group. Uses only `owner.uid`: the sweep knows nothing else.
    async fn clean_up(&self, owner: &Owner) -> Result<(), ProviderError>;

    /// Every existing machine that carries this service's name, which another service may share.
    async fn all(&self) -> Result<Vec<Found>, ProviderError>;
}
