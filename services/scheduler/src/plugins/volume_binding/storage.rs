//! Claims, volumes, classes and what nodes may have attached, as the scheduler knows them.
//!
//! A volume that a decision promised to a claim is taken from that moment on, before anybody has written so; the promise ends when the volume says whose it
//! is, or when the pod could not be bound.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim};
use k8s_openapi::api::storage::v1::{CSIDriver, CSINode, CSIStorageCapacity, StorageClass, VolumeAttachment};
use wheelhouse_kinds::core::persistentvolume::matching::class_of;
use wheelhouse_kinds::owned;
use wheelhouse_kinds::view::Key;
use wheelhouse_meta::{LabelSelector, Quantity};

/// A volume as its driver knows it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CsiVolume {
    pub driver: String,
    handle: String,
}

/// The largest volume of a class that a driver can create for some nodes.
struct Capacity {
    class: String,
    nodes: LabelSelector,
    largest: Quantity,
    /// Bytes that are free in all, if the driver reports them.
    free: Option<i64>,
}

#[derive(Default)]
pub struct Storage {
    claims: HashMap<Key, Arc<PersistentVolumeClaim>>,
    volumes: BTreeMap<String, Arc<PersistentVolume>>,
    classes: HashMap<String, Arc<StorageClass>>,
    /// By volume.
    promised: BTreeMap<String, Key>,
    /// By node: how many volumes each driver attaches there.
    limits: HashMap<String, BTreeMap<String, usize>>,
    /// Node and volume, by the attachment's own name.
    attachments: BTreeMap<String, (String, String)>,
    /// Drivers that publish CSIStorageCapacity objects.
    tracks_capacity: BTreeSet<String>,
    capacities: BTreeMap<Key, Capacity>,
    /// Drivers with `preventPodSchedulingIfMissing`.
    required_drivers: BTreeSet<String>,
    /// By node: the drivers of its CSINode. `None` for a template node, which is expected to get all.
    installed: HashMap<String, Option<Vec<String>>>,
}

impl Storage {
    pub fn set_claim(&mut self, key: &Key, claim: Option<Arc<PersistentVolumeClaim>>) {
        match claim {
            Some(claim) => drop(self.claims.insert(key.clone(), claim)),
            None => {
                self.claims.remove(key);
                self.promised.retain(|_, claim| claim != key);
            }
        }
    }

    pub fn set_volume(&mut self, name: &str, volume: Option<Arc<PersistentVolume>>) {
        let spoken_for = volume.as_ref().is_none_or(|volume| volume.spec.as_ref().is_some_and(|spec| spec.claim_ref.is_some()));
        if spoken_for {
            self.promised.remove(name);
        }
        match volume {
            Some(volume) => drop(self.volumes.insert(name.to_owned(), volume)),
            None => drop(self.volumes.remove(name)),
        }
    }

    pub fn set_class(&mut self, name: &str, class: Option<Arc<StorageClass>>) {
        match class {
            Some(class) => drop(self.classes.insert(name.to_owned(), class)),
            None => drop(self.classes.remove(name)),
        }
    }

    pub fn set_csi_node(&mut self, name: &str, node: Option<Arc<CSINode>>) {
        let drivers = node.iter().flat_map(|node| &node.spec.drivers);
        let installed: Vec<String> = drivers.clone().map(|driver| driver.name.clone()).collect();
        if installed.is_empty() {
            self.installed.remove(name);
        } else {
            self.installed.insert(name.to_owned(), Some(installed));
        }
        let limits = drivers.filter_map(|driver| Some((driver.name.clone(), usize::try_from(driver.allocatable.as_ref()?.count?).ok()?)));
        let limits: BTreeMap<String, usize> = limits.collect();
        if limits.is_empty() { drop(self.limits.remove(name)) } else { drop(self.limits.insert(name.to_owned(), limits)) }
    }

    /// Gives a node that does not exist yet the drivers and limits of `model`, or without one every driver.
    pub fn add_template(&mut self, name: &str, model: Option<&str>) {
        let installed = model.map(|model| self.installed.get(model).cloned().flatten().unwrap_or_default());
        self.installed.insert(name.to_owned(), installed);
        if let Some(limits) = model.and_then(|model| self.limits.get(model)).cloned() {
            self.limits.insert(name.to_owned(), limits);
        }
    }

    pub fn has_required_drivers(&self) -> bool {
        !self.required_drivers.is_empty()
    }

    /// Whether the driver keeps its pods off nodes where it is not installed, and this is such a node.
    pub fn is_missing(&self, driver: &str, node: &str) -> bool {
        let has_driver = |drivers: &Option<Vec<String>>| drivers.as_ref().is_none_or(|drivers| drivers.iter().any(|name| name == driver));
        self.required_drivers.contains(driver) && !self.installed.get(node).is_some_and(has_driver)
    }

    pub fn set_attachment(&mut self, name: &str, attachment: Option<Arc<VolumeAttachment>>) {
        let place = attachment.and_then(|known| Some((known.spec.node_name.clone(), known.spec.source.persistent_volume_name.clone()?)));
        match place {
            Some(place) => drop(self.attachments.insert(name.to_owned(), place)),
            None => drop(self.attachments.remove(name)),
        }
    }

    pub fn set_driver(&mut self, name: &str, driver: Option<Arc<CSIDriver>>) {
        let spec = driver.as_ref().map(|driver| &driver.spec);
        for (drivers, is_set) in [
            (&mut self.tracks_capacity, spec.and_then(|spec| spec.storage_capacity)),
            (&mut self.required_drivers, spec.and_then(|spec| spec.prevent_pod_scheduling_if_missing)),
        ] {
            if is_set == Some(true) {
                drivers.insert(name.to_owned());
            } else {
                drivers.remove(name);
            }
        }
    }

    pub fn set_capacity(&mut self, key: &Key, capacity: Option<Arc<CSIStorageCapacity>>) {
        let capacity = capacity.and_then(|object| {
            let largest = Quantity::parse(&object.maximum_volume_size.as_ref().or(object.capacity.as_ref())?.0).ok()?;
            let free = object.capacity.as_ref().and_then(|free| Quantity::parse(&free.0).ok()).map(|free| free.value());
            Some(Capacity { class: object.storage_class_name.clone(), nodes: owned::selector(Some(object.node_topology.as_ref()?)), largest, free })
        });
        match capacity {
            Some(capacity) => drop(self.capacities.insert(key.clone(), capacity)),
            None => drop(self.capacities.remove(key)),
        }
    }

    /// Whether the class's driver can create a volume of this size for a node with these labels. True for drivers that publish no capacity.
    pub fn has_capacity(&self, class: &StorageClass, size: &Quantity, labels: &BTreeMap<String, String>) -> bool {
        !self.tracks_capacity.contains(&class.provisioner) || self.pool_for(class, size, labels).is_some()
    }

    /// The free bytes of the pool that would hold such a volume. `None` for drivers that publish no capacity.
    pub fn free_bytes(&self, class: &StorageClass, size: &Quantity, labels: &BTreeMap<String, String>) -> Option<i64> {
        self.tracks_capacity.get(&class.provisioner)?;
        self.pool_for(class, size, labels)?.free
    }

    fn pool_for(&self, class: &StorageClass, size: &Quantity, labels: &BTreeMap<String, String>) -> Option<&Capacity> {
        let mut of_class = self.capacities.values().filter(|capacity| Some(&capacity.class) == class.metadata.name.as_ref());
        of_class.find(|capacity| capacity.largest >= *size && owned::matches(&capacity.nodes, Some(labels)))
    }

    /// `None` for a node without limits.
    pub fn volume_limits(&self, node: &str) -> Option<&BTreeMap<String, usize>> {
        self.limits.get(node)
    }

    /// Volumes that are attached to a node.
    pub fn attached(&self, node: &str) -> impl Iterator<Item = CsiVolume> {
        let here = self.attachments.values().filter(move |(at, _)| at == node);
        here.filter_map(|(_, volume)| self.driver_and_handle(volume))
    }

    /// What a claim takes up of its driver's volumes: its own one, or one that is still to be made.
    pub fn csi_volume(&self, key: &Key) -> Option<CsiVolume> {
        let claim = self.claim(key)?;
        let volume = claim.spec.as_ref().and_then(|spec| spec.volume_name.as_deref()).filter(|name| !name.is_empty());
        match volume.filter(|name| self.volumes.contains_key(*name)) {
            Some(name) => self.driver_and_handle(name),
            None => Some(CsiVolume { driver: self.class(class_of(claim))?.provisioner.clone(), handle: key.to_string() }),
        }
    }

    fn driver_and_handle(&self, volume: &str) -> Option<CsiVolume> {
        let source = self.volumes.get(volume)?.spec.as_ref()?.csi.as_ref()?;
        Some(CsiVolume { driver: source.driver.clone(), handle: source.volume_handle.clone() })
    }

    pub fn claim(&self, key: &Key) -> Option<&Arc<PersistentVolumeClaim>> {
        self.claims.get(key)
    }

    pub fn volume(&self, name: &str) -> Option<&Arc<PersistentVolume>> {
        self.volumes.get(name)
    }

    pub fn volumes(&self) -> impl Iterator<Item = &PersistentVolume> {
        self.volumes.values().map(|volume| &**volume)
    }

    pub fn class(&self, name: &str) -> Option<&StorageClass> {
        self.classes.get(name).map(|class| &**class)
    }

    pub fn promise(&mut self, volume: &str, claim: &Key) {
        self.promised.insert(volume.to_owned(), claim.clone());
    }

    pub fn withdraw(&mut self, volume: &str) {
        self.promised.remove(volume);
    }

    /// Volumes that others were promised.
    pub fn promised_to_others(&self, claim: &Key) -> BTreeSet<String> {
        self.promised.iter().filter(|(_, other)| *other != claim).map(|(volume, _)| volume.clone()).collect()
    }
}
