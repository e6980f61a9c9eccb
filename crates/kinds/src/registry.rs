//! The kinds that a cluster serves, as a value.
//!
//! ```text
//! Registry::of(Profile::Tenant, minor) -- with(a custom resource's kind) --> lookup by resource or kind, iteration for discovery
//! ```
//!
//! One [`Entry`] stands for one group, version and resource. Most name a stored kind; an object served in several versions has one entry for
//! each, all with the same [`Kind`]; and some resources ([`Behaviour::Virtual`]) store nothing and are answered by the API server itself.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use wheelhouse_schema::Minor;

pub use crate::framework::entry::{Behaviour, Entry};
use crate::kind::{Kind, KindInfo, Typed, TypedKind};
use crate::virtuals;

/// Which control plane the registry is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profile {
    /// What tenants see: Kubernetes and nothing else.
    Tenant,
    /// The service's own control plane, which adds the fleet's kinds.
    System,
}

/// A group as discovery lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Group {
    /// Empty for the core group, which `/apis` does not list.
    pub name: &'static str,
    /// `APIService.spec.groupPriorityMinimum`: the higher comes first.
    pub priority: i32,
    /// The preferred version first, each with its `APIService.spec.versionPriority`.
    pub versions: Vec<(&'static str, i32)>,
}

/// Every resource that is served, in discovery's order.
#[derive(Clone)]
pub struct Registry {
    minor: Minor,
    entries: Vec<Entry>,
    by_resource: HashMap<(&'static str, &'static str, &'static str), usize>,
    by_kind: HashMap<(&'static str, &'static str, &'static str), usize>,
}

impl Registry {
    /// The built-in kinds of `minor`, and for the system's control plane the fleet's.
    pub fn of(profile: Profile, minor: Minor) -> Self {
        let mut entries = Vec::new();
        if profile == Profile::System {
            crate::fleet::kinds().into_iter().for_each(|kind| push_stored(&mut entries, kind));
        }
        for kind in builtin(minor).into_iter().filter(|kind| kind.gate().is_none_or(|gate| minor.has(gate))) {
            push_stored(&mut entries, kind);
        }
        for info in virtuals::ALL {
            entries.push(Entry { group: info.group, version: info.version, behaviour: Behaviour::Virtual(info) });
        }
        Self::build(minor, entries)
    }

    /// The tenants' registry of `minor`, for lookups. It is built at first use and shared.
    pub fn builtin(minor: Minor) -> &'static Self {
        static BUILT: [OnceLock<Registry>; Minor::COUNT] = [const { OnceLock::new() }; Minor::COUNT];
        BUILT[minor.index()].get_or_init(|| Self::of(Profile::Tenant, minor))
    }

    pub fn minor(&self) -> Minor {
        self.minor
    }

    /// The same registry and one more stored kind. A kind with the same group, version and resource is replaced.
    #[must_use]
    pub fn with(self, kind: Arc<dyn Kind>) -> Self {
        let mut entries = self.entries;
        let info = kind.info().clone();
        entries.retain(|e| (e.group, e.info().plural) != (info.group, info.plural) || e.version != info.version);
        push_stored(&mut entries, kind);
        Self::build(self.minor, entries)
    }

    /// The same registry without one stored kind.
    #[must_use]
    pub fn without(self, group: &str, plural: &str) -> Self {
        let mut entries = self.entries;
        entries.retain(|e| e.info().group != group || e.info().plural != plural);
        Self::build(self.minor, entries)
    }

    fn build(minor: Minor, mut entries: Vec<Entry>) -> Self {
        entries.sort_by(|a, b| {
            let key = |e: &Entry| (-group_priority(e.group), e.group, -version_priority(e.group, e.version), e.version, e.info().plural);
            key(a).cmp(&key(b))
        });
        let index = |name: fn(&KindInfo) -> &'static str| -> HashMap<_, _> {
            let keys = entries.iter().enumerate().map(|(at, e)| ((e.group, e.version, name(e.info())), at));
            keys.collect()
        };
        Self { minor, by_resource: index(|i| i.plural), by_kind: index(|i| i.kind), entries }
    }

    /// By the names of a path: `("apps", "v1", "deployments")`.
    pub fn resource(&self, group: &str, version: &str, plural: &str) -> Option<&Entry> {
        find(&self.by_resource, (group, version, plural)).map(|at| &self.entries[at])
    }

    /// By the names of a body: `("apps", "v1", "Deployment")`.
    pub fn kind(&self, group: &str, version: &str, kind: &str) -> Option<&Entry> {
        find(&self.by_kind, (group, version, kind)).map(|at| &self.entries[at])
    }

    /// The entry of the stored version, whatever version is asked for: `("apps", "deployments")`.
    pub fn stored(&self, group: &str, plural: &str) -> Option<&Entry> {
        self.entries.iter().find(|e| {
            let info = e.info();
            info.plural == plural && info.group == group && e.other_version().is_none()
        })
    }

    /// Every resource: groups by priority, in a group the preferred version first, in a version by name.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Each stored kind once, in discovery's order.
    pub fn kinds(&self) -> impl Iterator<Item = &Arc<dyn Kind>> {
        self.entries.iter().filter(|e| e.other_version().is_none()).filter_map(Entry::kind)
    }

    /// The groups in discovery's order, the core group first.
    pub fn groups(&self) -> Vec<Group> {
        let mut groups: Vec<Group> = Vec::new();
        for entry in &self.entries {
            if groups.last().is_none_or(|g| g.name != entry.group) {
                groups.push(Group { name: entry.group, priority: group_priority(entry.group), versions: Vec::new() });
            }
            let Some(group) = groups.last_mut() else { continue };
            if group.versions.last().is_none_or(|v| v.0 != entry.version) {
                group.versions.push((entry.version, version_priority(entry.group, entry.version)));
            }
        }
        groups
    }
}

type Index = HashMap<(&'static str, &'static str, &'static str), usize>;

fn find(index: &Index, key: (&str, &str, &str)) -> Option<usize> {
    // The map's keys are 'static; a lookup by shorter-lived strings is fine through the shared covariant lifetime.
    let index: &HashMap<(&str, &str, &str), usize> = index;
    index.get(&key).copied()
}

fn push_stored(entries: &mut Vec<Entry>, kind: Arc<dyn Kind>) {
    let (group, version) = (kind.info().group, kind.info().version);
    for other in kind.other_versions() {
        let behaviour = Behaviour::Stored { kind: Arc::clone(&kind), other: Some(*other) };
        entries.push(Entry { group: other.group, version: other.version, behaviour });
    }
    entries.push(Entry { group, version, behaviour: Behaviour::Stored { kind, other: None } });
}

fn typed<T: TypedKind>(minor: Minor) -> Arc<dyn Kind> {
    Arc::new(Typed::<T>::of(minor))
}

/// The kinds of all minors, as `minor` has them: one line for each folder.
fn builtin(minor: Minor) -> Vec<Arc<dyn Kind>> {
    use crate::{
        admissionregistration, apiextensions, apiregistration, apps, autoscaling, batch, certificates, coordination, core, discovery, flowcontrol,
        networking, node, policy, rbac, resource, scheduling, storage, storagemigration,
    };
    vec![
        typed::<core::configmap::ConfigMapKind>(minor),
        typed::<core::endpoints::EndpointsKind>(minor),
        typed::<core::event::EventKind>(minor),
        typed::<core::limitrange::LimitRangeKind>(minor),
        typed::<core::namespace::NamespaceKind>(minor),
        typed::<core::node::NodeKind>(minor),
        typed::<core::persistentvolume::PersistentVolumeKind>(minor),
        typed::<core::persistentvolumeclaim::PersistentVolumeClaimKind>(minor),
        typed::<core::pod::PodKind>(minor),
        typed::<core::podtemplate::PodTemplateKind>(minor),
        typed::<core::replicationcontroller::ReplicationControllerKind>(minor),
        typed::<core::resourcequota::ResourceQuotaKind>(minor),
        typed::<core::secret::SecretKind>(minor),
        typed::<core::service::ServiceKind>(minor),
        typed::<core::serviceaccount::ServiceAccountKind>(minor),
        Arc::new(apiextensions::customresourcedefinition::DetachedSchemas::of(minor)),
        typed::<admissionregistration::mutatingadmissionpolicy::MutatingAdmissionPolicyKind>(minor),
        typed::<admissionregistration::mutatingadmissionpolicybinding::MutatingAdmissionPolicyBindingKind>(minor),
        typed::<admissionregistration::mutatingwebhookconfiguration::MutatingWebhookConfigurationKind>(minor),
        typed::<admissionregistration::validatingadmissionpolicy::ValidatingAdmissionPolicyKind>(minor),
        typed::<admissionregistration::validatingadmissionpolicybinding::ValidatingAdmissionPolicyBindingKind>(minor),
        typed::<admissionregistration::validatingwebhookconfiguration::ValidatingWebhookConfigurationKind>(minor),
        typed::<apiregistration::apiservice::APIServiceKind>(minor),
        typed::<apps::controllerrevision::ControllerRevisionKind>(minor),
        typed::<apps::daemonset::DaemonSetKind>(minor),
        typed::<apps::deployment::DeploymentKind>(minor),
        typed::<apps::replicaset::ReplicaSetKind>(minor),
        typed::<apps::statefulset::StatefulSetKind>(minor),
        typed::<autoscaling::horizontalpodautoscaler::HorizontalPodAutoscalerKind>(minor),
        typed::<batch::cronjob::CronJobKind>(minor),
        typed::<batch::job::JobKind>(minor),
        typed::<certificates::certificatesigningrequest::CertificateSigningRequestKind>(minor),
        typed::<certificates::clustertrustbundle::ClusterTrustBundleKind>(minor),
        typed::<certificates::podcertificaterequest::PodCertificateRequestKind>(minor),
        typed::<coordination::lease::LeaseKind>(minor),
        typed::<discovery::endpointslice::EndpointSliceKind>(minor),
        typed::<flowcontrol::flowschema::FlowSchemaKind>(minor),
        typed::<flowcontrol::prioritylevelconfiguration::PriorityLevelConfigurationKind>(minor),
        typed::<networking::ingress::IngressKind>(minor),
        typed::<networking::ingressclass::IngressClassKind>(minor),
        typed::<networking::ipaddress::IPAddressKind>(minor),
        typed::<networking::networkpolicy::NetworkPolicyKind>(minor),
        typed::<networking::servicecidr::ServiceCIDRKind>(minor),
        typed::<node::runtimeclass::RuntimeClassKind>(minor),
        typed::<policy::poddisruptionbudget::PodDisruptionBudgetKind>(minor),
        typed::<rbac::clusterrole::ClusterRoleKind>(minor),
        typed::<rbac::clusterrolebinding::ClusterRoleBindingKind>(minor),
        typed::<rbac::role::RoleKind>(minor),
        typed::<rbac::rolebinding::RoleBindingKind>(minor),
        typed::<resource::deviceclass::DeviceClassKind>(minor),
        typed::<resource::devicetaintrule::DeviceTaintRuleKind>(minor),
        typed::<resource::resourceclaim::ResourceClaimKind>(minor),
        typed::<resource::resourceclaimtemplate::ResourceClaimTemplateKind>(minor),
        typed::<resource::resourceslice::ResourceSliceKind>(minor),
        typed::<scheduling::priorityclass::PriorityClassKind>(minor),
        typed::<storage::csidriver::CSIDriverKind>(minor),
        typed::<storage::csinode::CSINodeKind>(minor),
        typed::<storage::csistoragecapacity::CSIStorageCapacityKind>(minor),
        typed::<storage::storageclass::StorageClassKind>(minor),
        typed::<storage::volumeattachment::VolumeAttachmentKind>(minor),
        typed::<storage::volumeattributesclass::VolumeAttributesClassKind>(minor),
        typed::<storagemigration::storageversionmigration::StorageVersionMigrationKind>(minor),
    ]
}

/// `groupPriorityMinimum` of upstream's own groups; groups of custom resources come after them.
fn group_priority(group: &str) -> i32 {
    const CUSTOM: i32 = 1000;
    match group {
        "" => 18_000,
        "apiregistration.k8s.io" => 17_900,
        "apps" => 17_800,
        "events.k8s.io" => 17_750,
        "authentication.k8s.io" => 17_700,
        "authorization.k8s.io" => 17_600,
        "autoscaling" => 17_500,
        "batch" => 17_400,
        "certificates.k8s.io" => 17_300,
        "networking.k8s.io" => 17_200,
        "policy" => 17_100,
        "rbac.authorization.k8s.io" => 17_000,
        "storage.k8s.io" => 16_800,
        "admissionregistration.k8s.io" | "apiextensions.k8s.io" => 16_700,
        "scheduling.k8s.io" => 16_600,
        "coordination.k8s.io" => 16_500,
        "node.k8s.io" => 16_300,
        "discovery.k8s.io" | "resource.k8s.io" => 16_200,
        "flowcontrol.apiserver.k8s.io" => 16_100,
        "storagemigration.k8s.io" => 15_800,
        _ => CUSTOM,
    }
}

/// `versionPriority` within a group.
fn version_priority(group: &str, version: &str) -> i32 {
    const CUSTOM: i32 = 100;
    match (group, version) {
        ("", _) => 1,
        ("autoscaling", "v2") => 30,
        ("flowcontrol.apiserver.k8s.io" | "resource.k8s.io", "v1") => 21,
        (group, _) if group_priority(group) > 1000 => 15,
        _ => CUSTOM,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Discovery as upstream answers it, one line a resource: `group/version resource kind scope singular verbs short,names categories`.
    const DISCOVERY: &str = include_str!("testdata/discovery.txt");

    fn lines(registry: &Registry) -> Vec<String> {
        let mut out = Vec::new();
        let verbs = |verbs: &[crate::Verb]| verbs.iter().map(|v| v.as_str()).collect::<Vec<_>>().join(",");
        for entry in registry.entries() {
            let info = entry.info();
            let scope = if info.scope == crate::Scope::Namespaced { "Namespaced" } else { "Cluster" };
            let (short, categories) = (info.short_names.join(","), info.categories.join(","));
            out.push(format!(
                "{}/{} {} {} {scope} {} {} [{short}] [{categories}]",
                entry.group,
                entry.version,
                info.plural,
                info.kind,
                info.singular,
                verbs(info.verbs)
            ));
            for sub in info.subresources {
                let kind = sub.body.map_or(info.kind, |body| body.2);
                out.push(format!("{}/{} {}/{} {kind} {}", entry.group, entry.version, info.plural, sub.name, verbs(sub.verbs)));
            }
        }
        out
    }

    #[test]
    fn every_resource_is_discovered_as_upstreams() {
        let recorded: Vec<&str> = DISCOVERY.lines().collect();
        let registry = Registry::of(Profile::Tenant, Minor::UNRECORDED);
        let mine = lines(&registry);
        for line in &mine {
            assert!(recorded.contains(&line.as_str()), "not as recorded: {line}");
        }
        // What is recorded of a served resource and is missing here, in the recorded order.
        let served: Vec<&str> = mine.iter().map(|l| l.split(' ').nth(1).unwrap_or_default().split('/').next().unwrap_or_default()).collect();
        let of_served = |line: &&&str| {
            let mut words = line.split(' ');
            let (version, resource) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
            let resource = resource.split('/').next().unwrap_or_default();
            served.contains(&resource) && mine.iter().any(|m| m.starts_with(&format!("{version} {resource} ")))
        };
        let expected: Vec<&str> = recorded.iter().filter(of_served).copied().collect();
        assert_eq!(mine, expected);
    }

    #[test]
    fn each_minor_adds_its_kinds_and_drops_none() {
        let kinds = |minor| Registry::builtin(minor).kinds().map(|kind| kind.info().kind).collect::<Vec<_>>();
        let mut added = Vec::new();
        for (older, newer) in Minor::all().zip(Minor::all().skip(1)) {
            let (old, new) = (kinds(older), kinds(newer));
            assert!(old.iter().all(|kind| new.contains(kind)));
            added.extend(new.iter().filter(|kind| !old.contains(kind)).map(|kind| format!("{newer} {kind}")));
        }
        let expected = [
            "v1.36 MutatingAdmissionPolicy",
            "v1.36 MutatingAdmissionPolicyBinding",
            "v1.37 ClusterTrustBundle",
            "v1.37 PodCertificateRequest",
            "v1.37 DeviceTaintRule",
            "v1.37 StorageVersionMigration",
        ];
        assert_eq!(added, expected);
        assert!(Minor::all().flat_map(|minor| Registry::builtin(minor).kinds()).all(|kind| kind.schema().is_some()));
    }

    #[test]
    fn groups_come_by_priority_and_versions_by_preference() {
        let groups = Registry::of(Profile::Tenant, Minor::UNRECORDED).groups();
        assert_eq!((groups[0].name, groups[0].priority), ("", 18_000));
        assert_eq!((groups[1].name, groups[1].priority), ("apiregistration.k8s.io", 17_900));
        assert!(groups.is_sorted_by(|a, b| a.priority >= b.priority));
    }

    #[test]
    fn a_kind_is_found_by_both_names_and_in_every_version() {
        let registry = Registry::of(Profile::Tenant, Minor::UNRECORDED);
        let deployment = registry.resource("apps", "v1", "deployments").expect("served");
        assert_eq!(deployment.info().kind, "Deployment");
        assert!(registry.kind("apps", "v1", "Deployment").is_some());
        assert!(registry.kind("apps", "v2", "Deployment").is_none());
        let event = registry.resource("events.k8s.io", "v1", "events").expect("served");
        assert!(event.other_version().is_some());
        assert_eq!(event.info().group, "", "stored as the core group's");
        assert!(registry.resource("authorization.k8s.io", "v1", "subjectaccessreviews").expect("served").kind().is_none());
        assert!(registry.without("", "pods").resource("", "v1", "pods").is_none());
    }
}
