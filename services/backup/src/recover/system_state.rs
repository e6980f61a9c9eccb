//! Turns the system cluster's archived state into the first state of the recovered service.

use std::collections::BTreeMap;

use anyhow::Context;
use bytes::Bytes;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use wheelhouse_base::{ClusterId, HostName, ReplicaId, Timestamp};
use wheelhouse_fleet::client_secrets;
use wheelhouse_fleet::cluster::custody::bundle_secret;
use wheelhouse_fleet::effects::{unwrap_bundle, wrap_bundle};
use wheelhouse_fleet::names::{BUNDLE_KEY, NODE_GROUP_ACCESS_NAMESPACE, SERVICE_SETTINGS, bundle_name};
use wheelhouse_kinds::fleet::cluster::backup::DeletedCluster;
use wheelhouse_kinds::fleet::cluster::settings::table::EXPIRES_AT;
use wheelhouse_kinds::fleet::cluster::{FINALIZER, Member};
use wheelhouse_kinds::fleet::tenant::TenantSpec;
use wheelhouse_kinds::fleet::{
    API_VERSION, AccountSettings, Cluster, Destinations, GROUP, Object, SYSTEM_NAMESPACE, Tenant, annotations, tenant_of_namespace,
};
use wheelhouse_kinds::time::api_time;
use wheelhouse_mvcc::{Command, DeleteRange, KeyRange, Op, Snapshot, State, Txn};
use wheelhouse_objects::stored;
use wheelhouse_pki::{ClusterBundle, SealError, SealingKey};

use crate::escrow::Escrowed;

/// Replica ids that were given out in the lost seconds must not return: an old host that comes back would take its data for the new replica's.
const SKIPPED_REPLICA_IDS: u64 = 100;

pub struct Recovered {
    pub state: Snapshot,
    /// With this host as its only member.
    pub system: Cluster,
    pub clusters: Vec<RecoveredCluster>,
}

pub struct RecoveredCluster {
    pub id: ClusterId,
    /// `namespace/name`
    pub name: String,
    pub bundle: Option<ClusterBundle>,
    /// It was created after the system cluster's last archived moment.
    pub is_adopted: bool,
}

pub fn recover(
    past: &Snapshot,
    escrows: &BTreeMap<ClusterId, Escrowed>,
    operator_key: &SealingKey,
    host: &HostName,
    is_rehearsal: bool,
    now: Timestamp,
) -> anyhow::Result<Recovered> {
    let mut edit = Edit::of(past, now)?;
    // Old hosts count as gone, and the credentials for node groups name the old endpoint.
    for prefix in [format!("{GROUP}/controlplanereplicas/"), format!("{GROUP}/hosts/"), format!("core/secrets/{NODE_GROUP_ACCESS_NAMESPACE}/")] {
        let range = KeyRange::prefix(format!("/registry/{prefix}"));
        edit.commit(Txn { success: vec![Op::Delete(DeleteRange { range, prev_kv: false })], ..Txn::default() });
    }

    // They name the old archive, which may not be the one to write to. The first host publishes its own.
    edit.commit(Txn::default().delete(format!("/registry/core/configmaps/{SYSTEM_NAMESPACE}/{SERVICE_SETTINGS}")));

    edit.reseal(past, "accountsettings", "AccountSettings", |settings: &mut AccountSettings| client_secrets::reseal(settings, operator_key))?;
    if is_rehearsal {
        // A rehearsal drops the destinations: it would send its own events under the real logs' sequence numbers.
        for record in past.records(&KeyRange::prefix(format!("/registry/{GROUP}/destinations/"))) {
            edit.commit(Txn::default().delete(record.key.clone()));
        }
    } else {
        edit.reseal(past, "destinations", "Destinations", |all: &mut Destinations| client_secrets::reseal_destinations(all, operator_key))?;
    }

    let mut clusters: BTreeMap<ClusterId, (Cluster, bool)> =
        clusters(past)?.into_iter().map(|cluster| (cluster.cluster_id(), (cluster, false))).collect();
    // A deleted cluster still has its keys here, so one without them was never seen.
    for (id, escrowed) in escrows {
        if !clusters.contains_key(id) && past.get(bundle_key(id).as_bytes()).is_none() {
            clusters.insert(id.clone(), (edit.adopt(id, escrowed), true));
        }
    }

    let (mut system, mut listed) = (None, Vec::new());
    for (id, (mut cluster, is_adopted)) in clusters {
        refound(&mut cluster, &id, host);
        keep_newest_pod_ranges(&mut cluster, escrows.get(&id).and_then(|escrowed| escrowed.spec.additional_pod_cidrs.as_deref()).unwrap_or_default());
        cluster.spec.held |= is_rehearsal && !id.is_system();
        if is_rehearsal {
            annotations::SETTING.with_suffix(EXPIRES_AT.setting.name).set(&mut cluster.metadata, None);
        }
        edit.put(cluster_key(cluster.namespace(), cluster.name()), &json!(cluster));
        let bundle = edit.keep_newest_bundle(&cluster, escrows.get(&id), operator_key)?;
        if id.is_system() {
            system = Some(cluster);
        } else if !cluster.is_deleting() {
            listed.push(RecoveredCluster { id, name: format!("{}/{}", cluster.namespace(), cluster.name()), bundle, is_adopted });
        }
    }
    for (key, mut config_map, mut deleted) in offers(past).into_iter().filter(|_| is_rehearsal) {
        deleted.spec.held = true;
        config_map["data"] = deleted.config_map("")["data"].take();
        edit.commit(Txn::default().put(key, stored::encode(&config_map)));
    }
    listed.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(Recovered { state: edit.state.snapshot(), system: system.context("the archive has no system cluster")?, clusters: listed })
}

pub fn decode_cluster(value: &[u8]) -> anyhow::Result<Cluster> {
    Ok(serde_json::from_value(stored::decode(value, API_VERSION, "Cluster", 0)?)?)
}

pub fn clusters(system: &Snapshot) -> anyhow::Result<Vec<Cluster>> {
    let records = system.records(&KeyRange::prefix(format!("/registry/{GROUP}/clusters/")));
    records.map(|record| decode_cluster(&record.value)).collect::<Result<_, _>>().context("failed to decode a Cluster")
}

/// The clusters that can be undeleted, each with the key and the content of its ConfigMap.
pub fn offers(system: &Snapshot) -> Vec<(Bytes, Value, DeletedCluster)> {
    let records = system.records(&KeyRange::prefix("/registry/core/configmaps/"));
    let offers = records.filter_map(|record| {
        let config_map = stored::decode(&record.value, "v1", "ConfigMap", 0).ok()?;
        let deleted = DeletedCluster::read(&serde_json::from_value(config_map.clone()).ok()?)?;
        Some((record.key.clone(), config_map, deleted))
    });
    offers.collect()
}

/// Orders a new group from the cluster's archive. Only the system cluster's founder is placed here; the fleet places the rest.
fn refound(cluster: &mut Cluster, id: &ClusterId, host: &HostName) {
    cluster.order_recovery(id, SKIPPED_REPLICA_IDS);
    if id.is_system() {
        let spec = &mut cluster.spec;
        spec.last_replica_id += 1;
        spec.members.push(Member { replica_id: ReplicaId(spec.last_replica_id), host: host.clone() });
    }
}

/// Either archive may be ahead of the other. Nodes may already hold parts of a range that the system cluster had not archived.
fn keep_newest_pod_ranges(cluster: &mut Cluster, escrowed: &[String]) {
    let archived = cluster.additional_pod_cidrs();
    if escrowed.len() > archived.len() && escrowed.starts_with(&archived) {
        cluster.spec.additional_pod_cidrs = Some(escrowed.to_vec());
    }
}

pub(super) struct Edit {
    state: State,
    now: Timestamp,
}

impl Edit {
    pub fn of(past: &Snapshot, now: Timestamp) -> anyhow::Result<Self> {
        Ok(Self { state: State::restore(&past.header(), past.range(b"", None).map(|record| (**record).clone()), [])?, now })
    }

    pub fn snapshot(&self) -> Snapshot {
        self.state.snapshot()
    }

    fn adopt(&mut self, id: &ClusterId, escrowed: &Escrowed) -> Cluster {
        let (namespace, name) = (&escrowed.cluster_ref.namespace, &escrowed.cluster_ref.name);
        if let Some(tenant) = tenant_of_namespace(namespace).filter(|tenant| !self.has(&tenant_key(tenant))) {
            // Its API keys are lost, so it stays suspended until the operator identifies the owner.
            let spec =
                TenantSpec { display_name: "recovered".into(), email: "unknown@recovered.invalid".into(), suspended: true, ..Default::default() };
            let mut object: Tenant = Object::new("Tenant", "", tenant, spec);
            self.stamp(&mut object.metadata);
            self.put(tenant_key(tenant), &json!(object));
        }
        // The name is taken if an older cluster was deleted in the lost seconds.
        let name = if self.has(&cluster_key(namespace, name)) { id.as_str() } else { name };
        let mut cluster = Cluster::new("Cluster", namespace, name, escrowed.spec.clone()).with_settings(&escrowed.settings);
        cluster.metadata.finalizers = Some(vec![FINALIZER.to_owned()]);
        self.stamp(&mut cluster.metadata);
        self.put(cluster_key(namespace, name), &json!(cluster));
        cluster
    }

    /// Either copy may be a rotation step ahead of the other.
    fn keep_newest_bundle(&mut self, cluster: &Cluster, escrowed: Option<&Escrowed>, key: &SealingKey) -> anyhow::Result<Option<ClusterBundle>> {
        let id = cluster.cluster_id();
        let secret = self.state.root().get(bundle_key(&id).as_bytes()).map(|record| stored::decode(&record.value, "v1", "Secret", 0)).transpose()?;
        let stored = secret.as_ref().and_then(|secret| unwrap_bundle(secret, &id, key).ok());
        let Some(bundle) = stored.into_iter().chain(escrowed.map(|escrowed| escrowed.bundle.clone())).max_by_key(ClusterBundle::revision) else {
            return Ok(None);
        };
        let wrapped = wrap_bundle(&bundle, key).map_err(anyhow::Error::msg)?;
        let mut secret = secret.unwrap_or_else(|| {
            let mut secret = bundle_secret(cluster, &wrapped);
            secret["metadata"]["uid"] = uuid::Uuid::new_v4().to_string().into();
            secret["metadata"]["creationTimestamp"] = json!(api_time(self.now));
            secret
        });
        secret["data"][BUNDLE_KEY] = wrapped;
        self.put(bundle_key(&id), &secret);
        Ok(Some(bundle))
    }

    /// The recovered service has only one operator key, also if the old one was in a rotation.
    pub fn reseal<T>(&mut self, past: &Snapshot, plural: &str, kind: &str, reseal: impl Fn(&mut T) -> Result<bool, SealError>) -> anyhow::Result<()>
    where
        T: Serialize + DeserializeOwned,
    {
        for record in past.records(&KeyRange::prefix(format!("/registry/{GROUP}/{plural}/"))) {
            let decoded = stored::decode(&record.value, API_VERSION, kind, 0).ok();
            // One account's damaged object must not stop the recovery of all.
            let Some(mut object) = decoded.and_then(|object| serde_json::from_value::<T>(object).ok()) else { continue };
            if reseal(&mut object)? {
                self.commit(Txn::default().put(record.key.clone(), stored::encode(&json!(object))));
            }
        }
        Ok(())
    }

    fn stamp(&self, metadata: &mut ObjectMeta) {
        metadata.uid = Some(uuid::Uuid::new_v4().to_string());
        metadata.creation_timestamp = Some(api_time(self.now));
        metadata.generation = Some(1);
    }

    fn has(&self, key: &str) -> bool {
        self.state.root().get(key.as_bytes()).is_some()
    }

    fn put(&mut self, key: String, object: &Value) {
        self.commit(Txn::default().put(key, stored::encode(object)));
    }

    pub fn commit(&mut self, txn: Txn) {
        self.state.apply(&Command::Txn { txn, fence: None }, 0);
    }
}

fn cluster_key(namespace: &str, name: &str) -> String {
    format!("/registry/{GROUP}/clusters/{namespace}/{name}")
}

fn tenant_key(tenant: &str) -> String {
    format!("/registry/{GROUP}/tenants/{tenant}")
}

fn bundle_key(cluster: &ClusterId) -> String {
    format!("/registry/core/secrets/{SYSTEM_NAMESPACE}/{}", bundle_name(cluster))
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::{Clock, SystemClock};
    use wheelhouse_kinds::fleet::account_settings::{Login, Provider};
    use wheelhouse_kinds::fleet::cluster::ClusterSpec;
    use wheelhouse_kinds::fleet::destinations::{Destination, Secrets};
    use wheelhouse_pki::RsaKey;

    use super::*;

    #[test]
    fn recovered_cluster_has_no_order_that_could_roll_it_back() {
        let spec = json!({"version": "v1.37", "upgrade": {"id": "a", "from": "v1.37", "to": "v1.36", "force": true}});
        let mut shop: Cluster = Object::new("Cluster", "tenant-a", "shop", serde_json::from_value(spec).unwrap());
        refound(&mut shop, &ClusterId::from_random(1), &"host-a".parse().unwrap());
        assert_eq!((shop.spec.version.as_str(), shop.pending_upgrade()), ("v1.37", None));
    }

    #[test]
    fn recovery_keeps_the_uid_by_which_the_service_owns_its_machines() {
        let now = SystemClock.now();
        let mut system = Cluster::new("Cluster", SYSTEM_NAMESPACE, "system", ClusterSpec::default());
        let mut past = Edit { state: State::default(), now };
        past.stamp(&mut system.metadata);
        past.put(cluster_key(SYSTEM_NAMESPACE, "system"), &json!(system));
        let key = SealingKey::generate().unwrap();
        let recovered = recover(&past.state.snapshot(), &BTreeMap::new(), &key, &"host-a".parse().unwrap(), false, now).unwrap();
        assert_eq!(clusters(&recovered.state).unwrap()[0].uid(), system.uid());
    }

    #[test]
    fn adopted_cluster_has_the_settings_of_its_escrow() {
        let now = SystemClock.now();
        let bundle = ClusterBundle::create(ClusterId::from_random(1), &RsaKey::generate().unwrap(), now).unwrap();
        let settings = json!({"deletionProtection": true, "ofNewerBuild": [1]});
        let file = json!({"bundle": bundle, "clusterRef": {"namespace": "tenant-a", "name": "shop"}, "spec": {}, "settings": settings});
        let adopted = Edit { state: State::default(), now }.adopt(&bundle.cluster, &serde_json::from_value(file).unwrap());
        assert_eq!((adopted.spec.deletion_protection, json!(adopted.settings())), (true, settings));
    }

    #[test]
    fn recovery_during_a_rotation_keeps_the_settings_and_their_secrets() {
        let (now, [old, new]) = (SystemClock.now(), [(); 2].map(|()| SealingKey::generate().unwrap()));
        let (mut settings, mut login) = (AccountSettings::empty("a"), Login::default());
        login.seal_secret("hunter2", "a", "acme", &old).unwrap();
        settings.spec.providers.push(Provider { name: "acme".into(), login: Some(login), ..Provider::default() });
        settings.spec.revoke("k", now);
        let (mut past, key) = (Edit { state: State::default(), now }, format!("/registry/{GROUP}/accountsettings/tenant-a/settings"));
        past.put(cluster_key(SYSTEM_NAMESPACE, "system"), &json!(Cluster::new("Cluster", SYSTEM_NAMESPACE, "system", ClusterSpec::default())));
        past.put(key.clone(), &json!(settings));

        let state =
            recover(&past.state.snapshot(), &BTreeMap::new(), &new.with_fallback(&old), &"host-a".parse().unwrap(), false, now).unwrap().state;
        let object = stored::decode(&state.get(key.as_bytes()).unwrap().value, API_VERSION, "AccountSettings", 0).unwrap();
        let recovered = serde_json::from_value::<AccountSettings>(object).unwrap().spec;
        assert!(recovered.is_revoked("k"));
        assert_eq!(recovered.providers[0].login.as_ref().unwrap().open_secret("a", "acme", &new), Ok(Some("hunter2".to_owned())));
    }

    #[test]
    fn recovery_reseals_the_destinations_and_a_rehearsal_drops_them() {
        let (now, [old, new]) = (SystemClock.now(), [(); 2].map(|()| SealingKey::generate().unwrap()));
        let (mut all, mut siem) = (Destinations::empty("a"), Destination::default());
        siem.seal(&Secrets { secret: "hunter2".into(), ..Secrets::default() }, "tenant-a", &old).unwrap();
        all.spec.destinations.push(siem);
        let (mut past, key) = (Edit { state: State::default(), now }, format!("/registry/{GROUP}/destinations/tenant-a/destinations"));
        past.put(cluster_key(SYSTEM_NAMESPACE, "system"), &json!(Cluster::new("Cluster", SYSTEM_NAMESPACE, "system", ClusterSpec::default())));
        past.put(key.clone(), &json!(all));

        let (past, both, host) = (past.state.snapshot(), new.with_fallback(&old), "host-a".parse::<HostName>().unwrap());
        let [real, rehearsed] = [false, true].map(|is_rehearsal| recover(&past, &BTreeMap::new(), &both, &host, is_rehearsal, now).unwrap().state);
        let object = stored::decode(&real.get(key.as_bytes()).unwrap().value, API_VERSION, "Destinations", 0).unwrap();
        assert_eq!(serde_json::from_value::<Destinations>(object).unwrap().spec.destinations[0].open("tenant-a", &new).unwrap().secret, "hunter2");
        assert!(rehearsed.get(key.as_bytes()).is_none());
    }

    #[test]
    fn recovery_keeps_the_pod_ranges_of_the_archive_that_is_ahead() {
        let (now, key, host) = (SystemClock.now(), SealingKey::generate().unwrap(), "host-a".parse::<HostName>().unwrap());
        let spec = |ranges: &[&str]| -> ClusterSpec { serde_json::from_value(json!({"additionalPodCIDRs": ranges})).unwrap() };
        let mut shop: Cluster = Object::new("Cluster", "tenant-a", "shop", ClusterSpec::default());
        shop.metadata.uid = Some(uuid::Uuid::new_v4().to_string());
        let bundle = ClusterBundle::create(shop.cluster_id(), &RsaKey::generate().unwrap(), now).unwrap();
        // Without `archived`, the system cluster's archive has not seen the cluster.
        let recovered = |archived: Option<&[&str]>, escrowed: &[&str]| {
            let mut past = Edit { state: State::default(), now };
            let system: Cluster = Object::new("Cluster", SYSTEM_NAMESPACE, "system", ClusterSpec::default());
            past.put(cluster_key(SYSTEM_NAMESPACE, "system"), &json!(system));
            if let Some(ranges) = archived {
                past.put(cluster_key("tenant-a", "shop"), &json!(Cluster { spec: spec(ranges), ..shop.clone() }));
            }
            let file = json!({"bundle": bundle, "clusterRef": {"namespace": "tenant-a", "name": "shop"}, "spec": spec(escrowed)});
            let escrows = BTreeMap::from([(shop.cluster_id(), serde_json::from_value(file).unwrap())]);
            let state = recover(&past.state.snapshot(), &escrows, &key, &host, false, now).unwrap().state;
            clusters(&state).unwrap().into_iter().find(|cluster| cluster.name() == "shop").unwrap().additional_pod_cidrs()
        };
        let both = ["10.1.0.0/16", "10.2.0.0/16"];
        assert_eq!(recovered(Some(&both[..1]), &both), both);
        assert_eq!(recovered(Some(&both), &both[..1]), both);
        assert_eq!(recovered(None, &both), both);
    }
}
