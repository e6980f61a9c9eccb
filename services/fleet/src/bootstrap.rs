//! Objects that a control plane has from its first leader on: namespaces and roles of the fleet in the system's, the tenants' admin binding in
//! every hosted one, and the system cluster's own Cluster object.

use serde_json::{Value, json};
use wheelhouse_base::ClusterId;
use wheelhouse_kinds::fleet::account_settings::PLURAL as SETTINGS;
use wheelhouse_kinds::fleet::cluster::{ClusterSpec, DEFAULT_REPLICAS, FINALIZER, Member};
use wheelhouse_kinds::fleet::level::{self, ServiceLevel};
use wheelhouse_kinds::fleet::{Cluster, GROUP, Object, SYSTEM_NAMESPACE, audit_policy, destinations, meter, notification};
use wheelhouse_tenant_types::{agent_offer, provider_grants};

use crate::names::{
    CLUSTER_ADMINS_GROUP, CONSOLE_NAMESPACE, HOSTS_GROUP, NODE_BOOTSTRAPPERS_GROUP, NODE_GROUP_ACCESS_NAMESPACE, NODE_GROUPS_USER, OPERATORS_GROUP,
    SERVICE_SETTINGS,
};

/// What a tenant may do in its namespace, through the tenant API.
pub const TENANT_ROLE: &str = "wheelhouse:tenant";

const HOST_ROLE: &str = "wheelhouse:host";
const FLEET_ROLE: &str = "wheelhouse:fleet-controllers";
const API_ROLE: &str = "wheelhouse:tenant-api";

/// The user of the tenant API's own certificate.
pub const TENANT_API_USER: &str = "wheelhouse:tenant-api";

/// An object to create if it is missing: where, and what.
pub struct Wanted {
    /// Group, version, plural.
    pub resource: (&'static str, &'static str, &'static str),
    /// Empty for cluster-scoped objects.
    pub namespace: &'static str,
    pub object: Value,
}

const CLUSTER_ROLES: (&str, &str, &str) = ("rbac.authorization.k8s.io", "v1", "clusterroles");
const ROLES: (&str, &str, &str) = ("rbac.authorization.k8s.io", "v1", "roles");
const ROLE_BINDINGS: (&str, &str, &str) = ("rbac.authorization.k8s.io", "v1", "rolebindings");
const CLUSTER_ROLE_BINDINGS: (&str, &str, &str) = ("rbac.authorization.k8s.io", "v1", "clusterrolebindings");

fn role(name: &str, rules: Value) -> Wanted {
    let object = json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": name}, "rules": rules});
    Wanted { resource: CLUSTER_ROLES, namespace: "", object }
}

fn binding(name: &str, role: &str, subjects: Value) -> Wanted {
    let role_ref = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": role});
    let object = json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": name}, "subjects": subjects, "roleRef": role_ref});
    Wanted { resource: CLUSTER_ROLE_BINDINGS, namespace: "", object }
}

/// What a user may do in one namespace: a Role of its name, and the binding.
fn rights_in(name: &str, namespace: &'static str, rules: Value) -> [Wanted; 2] {
    let metadata = json!({"name": name, "namespace": namespace});
    let role = json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role", "metadata": metadata, "rules": rules});
    let role_ref = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": name});
    let binding = json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding", "metadata": metadata, "subjects": user(name), "roleRef": role_ref});
    [Wanted { resource: ROLES, namespace, object: role }, Wanted { resource: ROLE_BINDINGS, namespace, object: binding }]
}

/// What the controllers of node groups may do in one namespace.
fn node_groups_in(namespace: &'static str, rules: Value) -> [Wanted; 2] {
    rights_in(NODE_GROUPS_USER, namespace, rules)
}

fn user(name: &str) -> Value {
    json!([{"kind": "User", "apiGroup": "rbac.authorization.k8s.io", "name": name}])
}

fn group(name: &str) -> Value {
    json!([{"kind": "Group", "apiGroup": "rbac.authorization.k8s.io", "name": name}])
}

/// In every hosted cluster: who carries a tenant's credential administers it, by a binding that the tenant can see; and what lets machines join, as
/// kubeadm grants it: a node token may ask for a node's certificate and gets it, a node may renew its own, and serving certificates are approved for a
/// node's own addresses. The controllers of node groups may empty nodes and take them out, and make node tokens without being able to read any.
pub fn hosted_cluster() -> Vec<Wanted> {
    const CSRS: &str = "system:certificates.k8s.io:certificatesigningrequests";
    let nodes = json!([
        {"apiGroups": [""], "resources": ["nodes"], "verbs": ["get", "list", "patch", "delete"]},
        {"apiGroups": [""], "resources": ["pods"], "verbs": ["list", "watch"]},
        {"apiGroups": [""], "resources": ["pods/eviction"], "verbs": ["create"]},
        {"apiGroups": ["policy"], "resources": ["poddisruptionbudgets"], "verbs": ["list"]},
        // The autoscaler reads what the scheduler's filters read, and explains its decisions.
        {"apiGroups": [""], "resources": ["namespaces", "persistentvolumeclaims", "persistentvolumes"], "verbs": ["list"]},
        {"apiGroups": ["apps"], "resources": ["daemonsets"], "verbs": ["list"]},
        {"apiGroups": ["storage.k8s.io", "resource.k8s.io"], "resources": ["*"], "verbs": ["list"]},
        {"apiGroups": [""], "resources": ["events"], "verbs": ["create", "patch"]},
    ]);
    let [tokens, tokens_bound] = node_groups_in("kube-system", json!([{"apiGroups": [""], "resources": ["secrets"], "verbs": ["create"]}]));
    let approver = json!([{"kind": "ServiceAccount", "name": "certificate-controller", "namespace": "kube-system"}]);
    vec![
        binding("wheelhouse:node-bootstrapper", "system:node-bootstrapper", group(NODE_BOOTSTRAPPERS_GROUP)),
        binding("wheelhouse:node-autoapprove-bootstrap", &format!("{CSRS}:nodeclient"), group(NODE_BOOTSTRAPPERS_GROUP)),
        binding("wheelhouse:node-autoapprove-rotation", &format!("{CSRS}:selfnodeclient"), group("system:nodes")),
        binding("wheelhouse:kubelet-serving-approver", "system:certificates.k8s.io:kubelet-serving-approver", approver),
        role(NODE_GROUPS_USER, nodes),
        binding(NODE_GROUPS_USER, NODE_GROUPS_USER, user(NODE_GROUPS_USER)),
        tokens,
        tokens_bound,
        // The last one: where it is, all are.
        binding(CLUSTER_ADMINS_GROUP, "cluster-admin", group(CLUSTER_ADMINS_GROUP)),
    ]
}

/// In the system cluster.
pub fn system_cluster() -> Vec<Wanted> {
    let service_account = |name: &str| json!({"kind": "ServiceAccount", "name": name, "namespace": "kube-system"});
    let controllers =
        ["fleet-cluster-controller", "fleet-host-controller", "fleet-node-group-controller", "fleet-tenant-controller"].map(service_account);
    let controllers = json!(controllers);
    let all = json!(["get", "list", "watch", "create", "update", "patch", "delete"]);
    // Without `delete`, which would undo every revocation.
    let settings_rule = json!({"apiGroups": [GROUP], "resources": [SETTINGS], "verbs": ["get", "list", "watch", "create", "update", "patch"]});
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": SYSTEM_NAMESPACE}});
    let accesses = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NODE_GROUP_ACCESS_NAMESPACE}});
    let settings = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": SERVICE_SETTINGS, "namespace": SYSTEM_NAMESPACE}});
    let [access, access_bound] =
        node_groups_in(NODE_GROUP_ACCESS_NAMESPACE, json!([{"apiGroups": [""], "resources": ["secrets"], "verbs": ["get"]}]));
    // By which the controllers of one provider choose the one that is at work.
    let [leases, leases_bound] = node_groups_in(
        SYSTEM_NAMESPACE,
        json!([{"apiGroups": ["coordination.k8s.io"], "resources": ["leases"], "verbs": ["get", "create", "update"]}]),
    );
    let console = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": CONSOLE_NAMESPACE}});
    let [records, records_bound] =
        rights_in(TENANT_API_USER, CONSOLE_NAMESPACE, json!([{"apiGroups": [""], "resources": ["configmaps"], "verbs": all}]));
    vec![
        Wanted { resource: ("", "v1", "namespaces"), namespace: "", object: namespace },
        Wanted { resource: ("", "v1", "namespaces"), namespace: "", object: console },
        Wanted { resource: ("", "v1", "namespaces"), namespace: "", object: accesses },
        Wanted { resource: ("", "v1", "configmaps"), namespace: SYSTEM_NAMESPACE, object: settings },
        access,
        access_bound,
        leases,
        leases_bound,
        records,
        records_bound,
        role(
            NODE_GROUPS_USER,
            json!([
                {"apiGroups": [GROUP], "resources": ["nodegroups"], "verbs": ["get", "list", "watch", "patch", "update"]},
                {"apiGroups": [GROUP], "resources": ["nodegroups/status"], "verbs": ["get", "patch", "update"]},
                {"apiGroups": [GROUP], "resources": ["clusters"], "verbs": ["get", "list", "watch"]},
                {"apiGroups": [""], "resources": ["configmaps"], "resourceNames": [provider_grants::NAME], "verbs": ["get"]},
            ]),
        ),
        binding(NODE_GROUPS_USER, NODE_GROUPS_USER, user(NODE_GROUPS_USER)),
        binding(OPERATORS_GROUP, "cluster-admin", group(OPERATORS_GROUP)),
        role(
            HOST_ROLE,
            json!([
                {"apiGroups": [GROUP], "resources": ["controlplanereplicas"], "verbs": ["get", "list", "watch", "patch", "update"]},
                {"apiGroups": [GROUP], "resources": ["controlplanereplicas/status"], "verbs": ["get", "patch", "update"]},
                {"apiGroups": [GROUP], "resources": ["hosts"], "verbs": ["get", "list", "watch", "create", "patch", "update"]},
                {"apiGroups": [GROUP], "resources": ["hosts/status"], "verbs": ["get", "patch", "update"]},
                {"apiGroups": [""], "resources": ["configmaps"], "resourceNames": [SERVICE_SETTINGS], "verbs": ["get", "patch"]},
                {"apiGroups": [GROUP], "resources": [SETTINGS], "verbs": ["get", "list", "watch"]},
                {"apiGroups": [GROUP], "resources": [audit_policy::PLURAL, destinations::PLURAL], "verbs": ["get", "list", "watch"]},
                {"apiGroups": [GROUP], "resources": [notification::PLURAL], "verbs": ["get", "create", "update"]},
            ]),
        ),
        binding(HOST_ROLE, HOST_ROLE, group(HOSTS_GROUP)),
        role(
            FLEET_ROLE,
            json!([
                {"apiGroups": [GROUP], "resources": ["*"], "verbs": all},
                {"apiGroups": [""], "resources": ["namespaces", "secrets", "events"], "verbs": all},
                {"apiGroups": [""], "resources": ["configmaps"], "verbs": ["create", "delete"]},
                {"apiGroups": [""], "resources": ["configmaps"], "resourceNames": [level::NAME], "verbs": ["patch"]},
                {"apiGroups": ["events.k8s.io"], "resources": ["events"], "verbs": all},
                {"apiGroups": ["rbac.authorization.k8s.io"], "resources": ["roles", "rolebindings"], "verbs": all},
                // They hand out access to bundles and to tenants' namespaces, which they do not have themselves.
                {"apiGroups": ["rbac.authorization.k8s.io"], "resources": ["roles", "clusterroles"], "verbs": ["escalate", "bind"]},
            ]),
        ),
        binding(FLEET_ROLE, FLEET_ROLE, controllers),
        role(
            TENANT_ROLE,
            json!([
                {"apiGroups": [GROUP], "resources": ["clusters", "nodegroups", "apikeys"], "verbs": ["get", "list", "watch", "create", "patch", "update", "delete"]},
                {"apiGroups": [GROUP], "resources": ["clusters/status", "nodegroups/status"], "verbs": ["get"]},
                settings_rule,
                {"apiGroups": [GROUP], "resources": [audit_policy::PLURAL], "verbs": all},
                // Without `delete`: a removed destination must still learn of its removal.
                {"apiGroups": [GROUP], "resources": [destinations::PLURAL], "verbs": ["get", "list", "watch", "create", "update", "patch"]},
                {"apiGroups": [GROUP], "resources": [notification::PLURAL], "verbs": ["get", "list"]},
                // They describe the clusters that can be undeleted.
                {"apiGroups": [""], "resources": ["configmaps"], "verbs": ["get", "list"]},
            ]),
        ),
        role(
            API_ROLE,
            json!([
                {"apiGroups": [GROUP], "resources": ["tenants", "apikeys"], "verbs": all},
                {"apiGroups": [GROUP], "resources": ["clusters", "nodegroups"], "verbs": ["get", "list", "watch"]},
                settings_rule,
                {"apiGroups": [GROUP], "resources": [meter::PLURAL], "verbs": ["get"]},
                {"apiGroups": [GROUP], "resources": ["hosts"], "verbs": ["get", "list"]},
                {"apiGroups": [""], "resources": ["namespaces"], "verbs": ["get", "list", "watch", "create"]},
                {"apiGroups": [""], "resources": ["secrets"], "verbs": ["get"]},
                {"apiGroups": [""], "resources": ["configmaps"], "resourceNames": [agent_offer::NAME], "verbs": ["get"]},
                {"apiGroups": [""], "resources": ["configmaps"], "resourceNames": [level::NAME], "verbs": ["get"]},
                {"apiGroups": [""], "resources": ["configmaps"], "resourceNames": [provider_grants::NAME], "verbs": ["get", "update"]},
                {"apiGroups": ["coordination.k8s.io"], "resources": ["leases"], "verbs": ["get", "list"]},
                {"apiGroups": [""], "resources": ["users", "groups"], "verbs": ["impersonate"]},
                {"apiGroups": ["rbac.authorization.k8s.io"], "resources": ["rolebindings"], "verbs": ["get", "create"]},
                {"apiGroups": ["rbac.authorization.k8s.io"], "resources": ["clusterroles"], "resourceNames": [TENANT_ROLE], "verbs": ["bind"]},
            ]),
        ),
        binding(API_ROLE, API_ROLE, user(TENANT_API_USER)),
    ]
}

/// The service's first level.
pub fn level(first: ServiceLevel) -> Wanted {
    let metadata = json!({"name": level::NAME, "namespace": SYSTEM_NAMESPACE});
    let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": first.data()});
    Wanted { resource: ("", "v1", "configmaps"), namespace: SYSTEM_NAMESPACE, object }
}

/// On a role that keeps the rules that it has, as upstream reads it.
const AUTOUPDATE: &str = "rbac.authorization.kubernetes.io/autoupdate";

/// All rules of a stored role and those of `wanted` that it lacks; `None` if it lacks none, or is no role, or an operator keeps it as it is. A service that
/// was made by an earlier version gets its new rights so.
pub fn completed_rules(stored: &Value, wanted: &Value) -> Option<Vec<Value>> {
    let has = stored["rules"].as_array()?;
    let kept = stored["metadata"]["annotations"][AUTOUPDATE] == "false";
    let missing: Vec<Value> = wanted["rules"].as_array()?.iter().filter(|rule| !has.iter().any(|stored| covers(stored, rule))).cloned().collect();
    (!kept && !missing.is_empty()).then(|| has.iter().cloned().chain(missing).collect())
}

/// Whether a rule allows at least what another does.
fn covers(rule: &Value, wanted: &Value) -> bool {
    let items = |rule: &Value, field: &str| rule[field].as_array().cloned().unwrap_or_default();
    let all = |field: &str| items(wanted, field).iter().all(|item| items(rule, field).contains(item));
    ["apiGroups", "resources", "verbs"].into_iter().all(all) && items(rule, "resourceNames") == items(wanted, "resourceNames")
}

/// The system cluster as an object of itself, with its founder as the only member so far.
pub fn system_cluster_object(founder: Member) -> Cluster {
    let spec = ClusterSpec { replicas: DEFAULT_REPLICAS, last_replica_id: founder.replica_id.0, members: vec![founder], ..ClusterSpec::default() };
    let mut cluster: Cluster = Object::new("Cluster", SYSTEM_NAMESPACE, ClusterId::SYSTEM, spec);
    cluster.metadata.finalizers = Some(vec![FINALIZER.to_owned()]);
    cluster
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_role_of_an_earlier_version_gets_what_it_lacks_once() {
        let rule = |resources: Value, verbs: Value| json!({"apiGroups": [""], "resources": resources, "verbs": verbs});
        let wanted = json!({"rules": [rule(json!(["pods", "nodes"]), json!(["get"])), rule(json!(["secrets"]), json!(["get"]))]});
        let stored = json!({"rules": [rule(json!(["secrets"]), json!(["get", "list"]))]});
        let rules = completed_rules(&stored, &wanted).unwrap();
        assert_eq!(rules, [stored["rules"][0].clone(), wanted["rules"][0].clone()], "what somebody added stays");
        assert_eq!(completed_rules(&json!({"rules": rules}), &wanted), None);
        let kept = json!({"metadata": {"annotations": {AUTOUPDATE: "false"}}, "rules": []});
        assert_eq!((completed_rules(&kept, &wanted), completed_rules(&json!({"subjects": []}), &wanted)), (None, None));
    }

    /// Every tenant's binding names the one role, so existing tenants get its new rules too.
    #[test]
    fn stored_roles_get_access_to_the_settings_and_hosts_only_read_them() {
        let is_about_settings = |rule: &Value| rule["resources"] == json!([SETTINGS]);
        for (name, writes) in [(TENANT_ROLE, true), (API_ROLE, true), (HOST_ROLE, false)] {
            let is_it = |wanted: &Wanted| wanted.resource == CLUSTER_ROLES && wanted.object["metadata"]["name"] == name;
            let wanted = system_cluster().into_iter().find(is_it).unwrap().object;
            let mut stored = wanted.clone();
            stored["rules"].as_array_mut().unwrap().retain(|rule| !is_about_settings(rule));
            let added = completed_rules(&stored, &wanted).unwrap().into_iter().find(is_about_settings).unwrap();
            let allows = |verb: &str| added["verbs"].as_array().unwrap().contains(&json!(verb));
            assert_eq!(["watch", "update", "delete"].map(allows), [true, writes, false], "{name}");
        }
    }
}
