//! What a kind means to a backup. Restores, clones, exports and imports read it from the kind's [`Strategy`](super::strategy::Strategy).
//!
//! | [`Meaning`] | Restore in place | Clone | Restore of objects | Export | Import |
//! |---|---|---|---|---|---|
//! | `Intent` | Restored | Copied | Restored | Yes | Yes |
//! | `Generated` | Restored | Copied | Restored | If its kind is named | Yes |
//! | `Allocation` | Restored | Copied | | If its kind is named | Yes |
//! | `AddressPool` | Restored | | Restored | | Yes |
//! | `External` | Kept | | Restored | Yes | Yes |
//! | `Observation`, `FollowsPod` | Kept | | | If its kind is named | Yes |
//! | `Identity`, `Credential` | Kept | | | | |

use serde_json::Value;
use wheelhouse_meta::object::{ObjectMeta, OwnerReference};

use super::import::Import;
use super::restore::Restore;

/// What an object is to its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// A user or an operator asked for it.
    Intent,
    /// Its controller creates it from intent, and it records that controller's progress: a Deployment's ReplicaSet, a CronJob's Job.
    Generated,
    /// The API server writes it together with intent: the address of a Service.
    Allocation,
    /// A user asked for it, and it claims addresses in the network around the cluster. A second cluster would take their traffic.
    AddressPool,
    /// A user asked for it, and it stands for something that a backup does not hold: a process, a disk.
    External,
    /// It reports on the present, so an old one is wrong.
    Observation,
    /// A pod controls it, and it lives as long as that pod.
    FollowsPod,
    /// The control plane publishes its own CA, address or networks in it.
    Identity,
    /// It opens this cluster, or this cluster's bucket. A revoked one must stay revoked.
    Credential,
}

/// The order in which objects can be created.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    Namespace,
    Definition,
    /// Built-in objects outside namespaces: classes, volumes, cluster roles.
    Cluster,
    Account,
    Configuration,
    /// Claims precede even their owners: a StatefulSet would otherwise create empty ones.
    Claim,
    Custom,
    Workload,
    /// What could refuse the other objects: webhooks whose pods are not running yet, and quotas that were lowered after their use.
    Guard,
}

/// One kind's rules. Build them with [`Backup::new`], [`Backup::intent`] or [`Backup::OBSERVATION`].
#[derive(Clone, Copy)]
pub struct Backup {
    /// Of most of its objects. [`Backup::meaning_of`] decides about one.
    pub meaning: Meaning,
    pub rank: Rank,
    exception: Option<fn(&ObjectMeta) -> Option<Meaning>>,
    in_use: Option<fn(&Value) -> bool>,
    /// Removes what ties an object to the nodes, disks, addresses and keys of its cluster, and suspends work that its cluster does already.
    pub detach: Option<fn(&mut Value)>,
    /// Removes what would keep `kubectl apply` from creating a working copy, above all the uids of other objects.
    pub make_portable: Option<fn(&mut Value)>,
    /// For a restore in place: gives a past object what the present one has done since, so that no work is done twice.
    pub keep_progress: Option<fn(past: &mut Value, live: &Value)>,
    restore: &'static Restore,
    import: &'static Import,
}

impl Backup {
    pub const OBSERVATION: Self = Self::new(Meaning::Observation, Rank::Configuration);

    pub const fn new(meaning: Meaning, rank: Rank) -> Self {
        Self {
            meaning,
            rank,
            exception: None,
            in_use: None,
            detach: None,
            make_portable: None,
            keep_progress: None,
            restore: &Restore::DEFAULT,
            import: &Import::DEFAULT,
        }
    }

    pub const fn intent(rank: Rank) -> Self {
        Self::new(Meaning::Intent, rank)
    }

    /// Gives single objects another meaning.
    #[must_use]
    pub const fn except(self, exception: fn(&ObjectMeta) -> Option<Meaning>) -> Self {
        Self { exception: Some(exception), ..self }
    }

    /// A restore in place keeps an object that pods use, as it keeps those pods. Any other returns detached.
    #[must_use]
    pub const fn following_pods(self, in_use: fn(&Value) -> bool) -> Self {
        Self { in_use: Some(in_use), ..self }
    }

    #[must_use]
    pub const fn detached_by(self, detach: fn(&mut Value)) -> Self {
        Self { detach: Some(detach), ..self }
    }

    #[must_use]
    pub const fn portable_by(self, make_portable: fn(&mut Value)) -> Self {
        Self { make_portable: Some(make_portable), ..self }
    }

    pub(crate) const fn keeping_progress(self, keep_progress: fn(&mut Value, &Value)) -> Self {
        Self { keep_progress: Some(keep_progress), ..self }
    }

    pub(crate) const fn restored_as(self, restore: &'static Restore) -> Self {
        Self { restore, ..self }
    }

    pub(crate) const fn imported_as(self, import: &'static Import) -> Self {
        Self { import, ..self }
    }

    /// The kind's part in a restore of objects.
    pub fn restore(&self) -> &'static Restore {
        self.restore
    }

    /// The kind's part in an import.
    pub fn import(&self) -> &'static Import {
        self.import
    }

    pub fn meaning_of(&self, object: &ObjectMeta) -> Meaning {
        match self.exception.and_then(|exception| exception(object)) {
            Some(meaning) => meaning,
            None if controller(object).is_some_and(|owner| owner.api_version == "v1" && owner.kind == "Pod") => Meaning::FollowsPod,
            None => self.meaning,
        }
    }

    /// Whether pods use the object. It is read only for a kind that is [`following_pods`](Self::following_pods).
    pub fn is_in_use(&self, object: impl FnOnce() -> Value) -> bool {
        self.in_use.is_some_and(|in_use| in_use(&object()))
    }
}

impl Meaning {
    /// Whether a restore in place takes it from the past.
    pub fn is_rewound(self) -> bool {
        self.is_cloned() || self == Self::AddressPool
    }

    pub fn is_cloned(self) -> bool {
        matches!(self, Self::Intent | Self::Generated | Self::Allocation)
    }

    /// Whether a restore of objects writes it.
    pub fn is_restored_alone(self) -> bool {
        matches!(self, Self::Intent | Self::Generated | Self::AddressPool | Self::External)
    }

    /// Whether no controller would create it again.
    pub fn is_requested(self) -> bool {
        matches!(self, Self::Intent | Self::AddressPool | Self::External)
    }

    /// Whether it would be wrong, or do harm, in any other cluster.
    pub fn belongs_to_cluster(self) -> bool {
        matches!(self, Self::Identity | Self::Credential)
    }
}

fn controller(object: &ObjectMeta) -> Option<&OwnerReference> {
    object.owner_references.iter().find(|owner| owner.controller == Some(true))
}

/// An exception for kinds that a controller creates from their owner.
pub(crate) fn generated_if_controlled(object: &ObjectMeta) -> Option<Meaning> {
    controller(object).map(|_| Meaning::Generated)
}

/// An exception for kinds whose controller replaces a missing object.
pub(crate) fn observed_if_controlled(object: &ObjectMeta) -> Option<Meaning> {
    controller(object).map(|_| Meaning::Observation)
}

/// Whether it is the Service `default/kubernetes` or lists its addresses.
pub(crate) fn names_api_server(object: &ObjectMeta) -> bool {
    object.namespace == "default" && object.name == "kubernetes"
}

/// Whether the control plane created it for add-ons. A user's object of the same name does not have the label.
pub(crate) fn is_for_add_ons(object: &ObjectMeta) -> bool {
    let is_managed = || object.labels.get("app.kubernetes.io/managed-by").is_some_and(|manager| manager == "wheelhouse");
    object.namespace == "kube-system" && matches!(object.name.as_str(), "kube-dns" | "kubeadm-config") && is_managed()
}

/// Removes fields of the map at a JSON pointer, if there is one.
pub(crate) fn remove(object: &mut Value, pointer: &str, names: &[&str]) {
    if let Some(fields) = object.pointer_mut(pointer).and_then(Value::as_object_mut) {
        fields.retain(|name, _| !names.contains(&name.as_str()));
    }
}
