//! Names and labels of what the fleet writes.

use wheelhouse_base::{ClusterId, HostName};
use wheelhouse_kinds::view::ResourceName;

pub const CLUSTERS: ResourceName = ResourceName::new("fleet.wheelhouse.dev", "clusters");
pub const REPLICAS: ResourceName = ResourceName::new("fleet.wheelhouse.dev", "controlplanereplicas");
pub const HOSTS: ResourceName = ResourceName::new("fleet.wheelhouse.dev", "hosts");
pub const NODE_GROUPS: ResourceName = ResourceName::new("fleet.wheelhouse.dev", "nodegroups");
pub const TENANTS: ResourceName = ResourceName::new("fleet.wheelhouse.dev", "tenants");
pub const API_KEYS: ResourceName = ResourceName::new("fleet.wheelhouse.dev", "apikeys");
pub const ACCOUNT_SETTINGS: ResourceName = ResourceName::new("fleet.wheelhouse.dev", "accountsettings");
pub const AUDIT_POLICIES: ResourceName = ResourceName::new("fleet.wheelhouse.dev", "auditpolicies");
pub const DESTINATIONS: ResourceName = ResourceName::new("fleet.wheelhouse.dev", "destinations");
pub const NOTIFICATIONS: ResourceName = ResourceName::new("fleet.wheelhouse.dev", "notifications");
pub const METERS: ResourceName = ResourceName::new("fleet.wheelhouse.dev", "meters");
pub const SECRETS: ResourceName = ResourceName::new("", "secrets");
pub const CONFIG_MAPS: ResourceName = ResourceName::new("", "configmaps");
pub const NAMESPACES: ResourceName = ResourceName::new("", "namespaces");
pub const ROLES: ResourceName = ResourceName::new("rbac.authorization.k8s.io", "roles");
pub const ROLE_BINDINGS: ResourceName = ResourceName::new("rbac.authorization.k8s.io", "rolebindings");

/// On everything that belongs to one hosted cluster.
pub const CLUSTER_LABEL: &str = "fleet.wheelhouse.dev/cluster-id";

/// The group of all hosts, an organisation in their certificates.
pub const HOSTS_GROUP: &str = "wheelhouse:hosts";

/// The group that tenants' credentials carry; bound to cluster-admin in every hosted cluster.
pub const CLUSTER_ADMINS_GROUP: &str = "wheelhouse:cluster-admins";

/// The group of node tokens: who may ask for a node's client certificate.
pub(crate) use wheelhouse_kinds::core::secret::bootstrap_token::NODE_BOOTSTRAPPERS as NODE_BOOTSTRAPPERS_GROUP;

/// Operators' group in the system cluster, bound to cluster-admin there.
pub const OPERATORS_GROUP: &str = "wheelhouse:operators";

/// The user of the controllers of node groups, in the system cluster and in every hosted one.
pub const NODE_GROUPS_USER: &str = wheelhouse_access::admission::node_groups::USER;

/// Where the system cluster keeps those controllers' credentials for hosted clusters: one Secret for each, named by the cluster's id.
pub const NODE_GROUP_ACCESS_NAMESPACE: &str = "wheelhouse-node-groups";

/// Where the tenant API records the console's used forms and ended sessions, in ConfigMaps.
pub const CONSOLE_NAMESPACE: &str = "wheelhouse-console";

/// The ConfigMap in `wheelhouse-system` with the settings that all hosts share.
pub const SERVICE_SETTINGS: &str = "service-settings";

/// The key in that ConfigMap's data.
pub const SETTINGS_KEY: &str = "settings.json";

/// The Secret, Role and RoleBinding of a cluster's keys, in `wheelhouse-system`.
pub fn bundle_name(cluster: &ClusterId) -> String {
    format!("bundle-{cluster}")
}

/// The key of the bundle Secret's data that holds the wrapped bundle.
pub const BUNDLE_KEY: &str = "bundle";

/// The type of the bundle Secret.
pub const BUNDLE_TYPE: &str = "fleet.wheelhouse.dev/bundle";

/// A host's user name, the common name in its certificate.
pub fn host_user(host: &HostName) -> String {
    format!("wheelhouse:host:{host}")
}

/// The host that a user name names.
pub fn host_of_user(user: &str) -> Option<HostName> {
    user.strip_prefix("wheelhouse:host:")?.parse().ok()
}
