//! Schemas of the REST API's bodies and of the Cluster and NodeGroup objects, which share their fields.

use serde_json::{Value, json};
use wheelhouse_fleet::scaling::{DEFAULT_DELAY_SECONDS, DELAY_SECONDS};
use wheelhouse_kinds::fleet::cluster::pod_ranges::{DEFAULT_ADDITIONAL_POD_CIDRS, MAX_ADDITIONAL_POD_CIDRS};
use wheelhouse_kinds::fleet::cluster::{DEFAULT_DNS, DEFAULT_POD_CIDR, DEFAULT_SERVICE_CIDR, VERSIONS};
use wheelhouse_kinds::fleet::node_group::{DEFAULT_DISK_GIB, DEFAULT_JOIN_DEADLINE_SECONDS, MAX_LOCAL_SIZE, MAX_SIZE, Provider};

use super::backups;
use super::fields::{array, between, boolean, integer, object, one_of, page, patch, request, string, time, with};
use crate::credentials::Ttl;
use crate::{kubeconfigs, node_tokens};

const DNS_LABEL: &str = "[a-z0-9]([-a-z0-9]*[a-z0-9])?";

/// `components.schemas` of the REST API.
pub fn all() -> Value {
    [tenants(), api_keys(), clusters(), node_groups(), credentials(), usage(), backups::schemas(), service()]
        .into_iter()
        .fold(super::import::schemas(), with)
}

/// The Cluster object as tenants see it.
pub fn cluster_object() -> Value {
    let status = with(cluster_status(), json!({"clusterID": string("Unique ID of the cluster."), "observedGeneration": observed_generation()}));
    kubernetes_object("A hosted Kubernetes control plane.", with(cluster_spec(), json!({"suspended": suspended()})), status)
}

/// The NodeGroup object as tenants see it.
pub fn node_group_object() -> Value {
    let identity = json!({"clusterRef": string("Name of the Cluster that the nodes join. Immutable."), "provider": provider()});
    let description = "Machines that the service creates and joins to a cluster. The name must be <cluster>.<group>.";
    kubernetes_object(description, with(node_group_settings(), identity), node_group_status())
}

fn kubernetes_object(description: &str, spec: Value, status: Value) -> Value {
    object(description, &[], json!({"spec": object("Desired state.", &[], spec), "status": object("Observed state. Read-only.", &[], status)}))
}

fn tenants() -> Value {
    let contact = json!({
        "name": with(string("Name of the person or organization."), json!({"minLength": 1, "maxLength": 256, "pattern": "\\S"})),
        "email": with(string("Contact address. It is not verified."), json!({"format": "email", "maxLength": 254})),
    });
    let quota = json!({"clusters": integer("Maximum number of clusters."), "nodes": integer("Maximum sum of `max` over all node groups.")});
    let tenant = json!({
        "id": string("Unique ID of the account."),
        "name": string("Name of the person or organization."),
        "email": string("Contact address."),
        "quota": object("Limits that the operator sets.", &[], quota),
        "suspended": boolean("Whether the operator has suspended the account."),
        "createdAt": time("Creation time."),
    });
    let key = object("The first API key.", &["id", "key"], json!({"id": string("ID of the key."), "key": string("The secret. Returned only once.")}));
    let invitation = json!({"invitation": string("Invitation code, if the service requires one.")});
    json!({
        "SignUp": request("An account to create.", &["name", "email"], with(contact, invitation)),
        "Tenant": object("An account.", &["id"], tenant.clone()),
        "NewTenant": object("A new account.", &["id", "apiKey"], with(tenant, json!({"apiKey": key}))),
    })
}

fn api_keys() -> Value {
    let scope = "`account`, the default, gives full access. `kubernetes` only gives access to Cluster and NodeGroup objects.";
    let settings = json!({
        "description": with(string("What the key is for."), json!({"maxLength": 256})),
        "scope": one_of(scope, &["account", "kubernetes"]),
    });
    let key = with(settings.clone(), json!({"id": string("ID of the key."), "createdAt": time("Creation time.")}));
    json!({
        "ApiKeyRequest": request("An API key to create.", &[], settings),
        "ApiKey": object("An API key, without its secret.", &["id"], key.clone()),
        "NewApiKey": object("A new API key.", &["id", "key"], with(key, json!({"key": string("The secret. Returned only once.")}))),
        "ApiKeyList": page("ApiKey"),
    })
}

fn clusters() -> Value {
    let limits = json!({"minLength": 1, "maxLength": 253, "pattern": format!("^{DNS_LABEL}(\\.{DNS_LABEL})*$")});
    let name = with(string("Unique in the account. Lowercase letters, digits, `-` and `.`. Immutable."), limits);
    let spec = with(cluster_spec(), json!({"name": name}));
    let creation = with(spec.clone(), json!({"from": backups::clone_source()}));
    let summary = json!({
        "id": string("Unique ID of the cluster."),
        "state": one_of("Summary of the conditions.", &["Pending", "Ready", "Suspended", "Deleting"]),
        "replicas": integer("Desired number of control plane replicas."),
        "suspended": suspended(),
    });
    let cluster = [cluster_status(), summary, backups::cluster_fields(), versioning()].into_iter().fold(spec.clone(), with);
    json!({
        "ClusterPatch": patch(json!({
            "replicas": spec["replicas"], "suspended": suspended(), "deletionProtection": spec["deletionProtection"],
            "additionalPodCIDRs": spec["additionalPodCIDRs"],
        })),
        "ClusterRequest": request("A cluster to create.", &["name"], creation),
        "Cluster": object("A hosted Kubernetes control plane.", &["name", "id", "state"], cluster),
        "ClusterList": page("Cluster"),
    })
}

/// The fields that a tenant sets when it creates a cluster.
pub fn cluster_spec() -> Value {
    let network = json!({
        "podCIDR": string(&format!("IPv4 CIDR for pods, /8 to /23. Each node gets a /24. Defaults to `{DEFAULT_POD_CIDR}`.")),
        "serviceCIDR": string(&format!("IPv4 CIDR for Services, /12 to /28, outside `podCIDR`. Defaults to `{DEFAULT_SERVICE_CIDR}`.")),
        "dns": string(&format!("IP of the cluster DNS, inside `serviceCIDR`. Defaults to `{DEFAULT_DNS}`.")),
    });
    let additional = format!(
        "IPv4 CIDRs for pods, /8 to /23, used in order once `network.podCIDR` is full. A change may only append. A new cluster without \
         `network.podCIDR` defaults to `{}`.",
        DEFAULT_ADDITIONAL_POD_CIDRS.join("` and `")
    );
    json!({
        "additionalPodCIDRs": with(array(&additional, json!({"type": "string"})), json!({"maxItems": MAX_ADDITIONAL_POD_CIDRS})),
        "replicas": with(integer("Number of control plane replicas. A new cluster defaults to 3."), json!({"enum": [3, 5]})),
        "version": one_of("Kubernetes version. Defaults to the newest.", VERSIONS),
        "network": object("Address ranges. Immutable.", &[], network),
        "deletionProtection": boolean("Refuses to delete the cluster, and its account, until this is turned off."),
    })
}

fn cluster_status() -> Value {
    let usage = json!({
        "name": string("The limit, such as `storedBytes` or `streams`."),
        "used": integer("Use of the replica that is nearest to the limit. Small changes appear within five minutes."),
        "limit": integer("The value in effect. The operator can change it."),
    });
    json!({
        "usage": array("How near each limit is. Empty while no replica runs.", object("One limit.", &["name", "used", "limit"], usage)),
        "readyReplicas": integer("Number of replicas that serve requests."),
        "endpoint": string("URL of the Kubernetes API."),
        "serverName": string("TLS server name that selects this cluster at the endpoint."),
        "conditions": conditions(),
    })
}

fn node_groups() -> Value {
    let limits = json!({"minLength": 1, "maxLength": 40, "pattern": format!("^{DNS_LABEL}$")});
    let name = with(string("Unique in the cluster. Lowercase letters, digits and `-`. Immutable."), limits);
    let settings = with(node_group_settings(), node_group_autoscaling());
    let remove = array("Machines to drain and terminate. Lowers `desired` by their number.", json!({"type": "string"}));
    let spec = with(settings.clone(), json!({"name": name, "provider": provider()}));
    let mut status = node_group_status();
    status["lastFailure"]["type"] = json!(["object", "null"]);
    let summary = json!({
        "cluster": string("Name of the cluster."),
        "state": one_of("Summary of the conditions.", &["Pending", "Ready", "Updating", "Blocked", "Deleting"]),
    });
    let group = [status, summary, versioning()].into_iter().fold(spec.clone(), with);
    json!({
        "NodeGroupRequest": request("A node group to create.", &["name"], spec),
        "NodeGroupPatch": patch(with(settings, json!({"removeInstances": remove}))),
        "NodeGroup": object("Machines that the service creates and joins to a cluster.", &["name", "cluster", "provider", "state"], group),
        "NodeGroupList": page("NodeGroup"),
    })
}

/// Fields of the REST API that are annotations of the NodeGroup object.
fn node_group_autoscaling() -> Value {
    let enabled = "Whether pending pods and unneeded nodes set `desired`. On by default if a group is created with `min` and `max` and without \
                   `desired`. A later change of `desired` turns it off.";
    let delay = format!("Autoscaling removes a node that has been unneeded for this long. Defaults to {DEFAULT_DELAY_SECONDS}.");
    json!({"autoscaling": boolean(enabled), "scaleDownDelaySeconds": between(&delay, *DELAY_SECONDS.start(), *DELAY_SECONDS.end())})
}

fn node_group_settings() -> Value {
    let list = |description, pattern: &str, most: usize| {
        with(array(description, json!({"type": "string", "pattern": pattern})), json!({"maxItems": most, "uniqueItems": true}))
    };
    let taint = json!({
        "key": string("Taint key."),
        "value": string("Taint value."),
        "effect": one_of("Effect on pods that do not tolerate the taint.", &["NoSchedule", "PreferNoSchedule", "NoExecute"]),
    });
    let max = format!("Maximum number of nodes; counts toward the quota. At most {MAX_LOCAL_SIZE} for `local`. Defaults to `desired`.");
    let deadline = format!("A machine that is not a Ready node after this long is replaced. Defaults to {DEFAULT_JOIN_DEADLINE_SECONDS}.");
    json!({
        "instanceTypes": list("Instance types in order of preference. EC2 only, and required there.", "^[a-z0-9-]{1,32}\\.[a-z0-9-]{1,32}$", 10),
        "subnets": list("Subnet IDs. EC2 only. Defaults to the operator's subnets.", "^subnet-[0-9a-f]{1,32}$", 12),
        "image": with(string("AMI ID. EC2 only. Defaults to the operator's image."), json!({"pattern": "^(ami-[0-9a-f]{1,32})?$"})),
        "diskGiB": between(&format!("Size of the root disk. EC2 only. Defaults to {DEFAULT_DISK_GIB}."), 8, 16_384),
        "spot": boolean("Use Spot Instances. EC2 only."),
        "min": between("Minimum number of nodes. Defaults to 0.", 0, MAX_SIZE),
        "desired": between("Desired number of nodes, from `min` to `max`. Defaults to 1, within that range.", 0, MAX_SIZE),
        "max": between(&max, 0, MAX_SIZE),
        "labels": {"type": "object", "description": "Labels for each node.", "additionalProperties": {"type": "string"}, "maxProperties": 32},
        "taints": with(array("Taints for each node.", object("A taint.", &["key", "effect"], taint)), json!({"maxItems": 16})),
        "maxUnavailable": between("Nodes that may be unavailable during a rolling replacement. Defaults to 1.", 1, MAX_SIZE),
        "joinDeadlineSeconds": between(&deadline, 60, 86_400),
        "drainTimeoutSeconds": between("A draining machine is terminated after this long. The default, 0, waits forever.", 0, 604_800),
    })
}

fn node_group_status() -> Value {
    let instance = json!({
        "id": string("The provider's ID of the machine."),
        "ordinal": integer("Sequence number in the group. Never reused."),
        "node": string("Name of its Node."),
        "state": one_of("Lifecycle state.", &["Pending", "Joining", "Ready", "NotReady", "Stopped", "Starting", "Draining", "Terminating"]),
        "instanceType": string("EC2 instance type."),
        "zone": string("Availability zone."),
        "updated": boolean("Whether it matches the current settings."),
        "reason": string("Why it is being removed."),
    });
    let blocker = json!({"reason": string("Machine-readable cause."), "message": string("The cause and what to do about it.")});
    let failure = json!({"instance": string("ID of the machine."), "at": time("Time of the failure."), "message": string("Cause and boot log.")});
    json!({
        "ready": integer("Number of Ready nodes."),
        "updated": integer("Number of machines that match the current settings."),
        "instances": array("The group's machines.", object("A machine.", &["id", "state"], instance)),
        "blockedBy": array("What keeps the group from its desired state.", object("A blocker.", &["reason", "message"], blocker)),
        "lastFailure": object("The last machine that failed to join.", &["instance", "message"], failure),
        "conditions": conditions(),
        "observedGeneration": observed_generation(),
    })
}

fn credentials() -> Value {
    let description = string("What the credential is for.");
    let creation = |summary, ttl: Ttl| {
        let ttl = with(integer(&format!("Lifetime. Defaults to {}.", ttl.default)), json!({"minimum": ttl.min, "maximum": ttl.max}));
        request(summary, &[], json!({"ttlSeconds": ttl, "description": description}))
    };
    let credential = json!({
        "id": string("ID of the credential."), "createdAt": time("Creation time."), "expiresAt": time("Expiry time."), "description": description,
    });
    let kubeconfig = json!({
        "kubeconfig": string("The file, as YAML. It grants cluster-admin."),
        "caCertificate": string("The cluster's CA certificate, as PEM."),
        "clientCertificate": string("Client certificate, as PEM."),
        "clientKey": string("Private key, as PEM."),
    });
    let token = json!({
        "token": string("The bootstrap token."),
        "caCertHash": string("Hash with which a node verifies the cluster's CA."),
        "joinCommand": string("Command to run as root on the machine."),
    });
    json!({
        "CredentialRequest": creation("A kubeconfig to create.", kubeconfigs::TTL),
        "NodeTokenRequest": creation("A node token to create.", node_tokens::TTL),
        "Credential": object("A kubeconfig or node token, without its secret.", &["id"], credential.clone()),
        "CredentialList": page("Credential"),
        "NewKubeconfig": object("A new kubeconfig. Returned only once.", &["id"], with(credential.clone(), kubeconfig)),
        "NewNodeToken": object("A new node token. Returned only once.", &["id"], with(credential, token)),
    })
}

fn usage() -> Value {
    let sample = json!({
        "time": time("Start of the minute."),
        "requests": integer("Authenticated Kubernetes API requests from users, pods and nodes."),
        "cpuMillicores": integer("CPU used on the nodes that reported. Absent if none did."),
        "cpuAllocatableMillicores": integer("Allocatable CPU of those nodes."),
        "memoryMiB": integer("Memory working set of those nodes."),
        "memoryAllocatableMiB": integer("Allocatable memory of those nodes."),
    });
    let items = array("Oldest first. Minutes without requests and nodes are omitted.", object("One minute.", &["time", "requests"], sample));
    json!({"Usage": object("A cluster's usage over the last 24 hours.", &["items"], json!({"items": items}))})
}

fn service() -> Value {
    let version = object("A version.", &["version"], json!({"version": string("Kubernetes minor version.")}));
    let versions = json!({"items": array("Oldest first.", version), "default": string("Version of a cluster that does not specify one.")});
    let provider = object("A provider.", &["name"], json!({"name": one_of("Value for a node group's `provider`.", Provider::ALL)}));
    let error = json!({"field": string("Path of the field."), "message": string("What is wrong with it.")});
    let problem = json!({
        "type": string("Stable URI that identifies the kind of error."),
        "title": string("Summary of that kind of error."),
        "status": integer("HTTP status code."),
        "detail": string("What failed and what to do next."),
        "errors": array("The invalid fields of the request.", object("An invalid field.", &["field", "message"], error)),
    });
    json!({
        "Versions": object("The supported Kubernetes versions.", &["items", "default"], versions),
        "Providers": object("Node group providers.", &["items"], json!({"items": array("Providers with a running controller.", provider)})),
        "Problem": object("An error, as defined by RFC 9457.", &["type", "title", "status"], problem),
    })
}

fn conditions() -> Value {
    let condition = json!({
        "type": string("Aspect that the condition reports, such as `Ready`."),
        "status": string("`True`, `False` or `Unknown`."),
        "reason": string("Machine-readable cause."),
        "message": string("Human-readable cause."),
        "lastTransitionTime": time("When `status` last changed."),
        "observedGeneration": observed_generation(),
    });
    array("Kubernetes conditions.", object("A condition.", &["type", "status"], condition))
}

fn versioning() -> Value {
    json!({
        "createdAt": time("Creation time."),
        "generation": integer("Increases when the desired state changes."),
        "resourceVersion": string("Changes with every update. Pass it as `after` to wait for the next one."),
    })
}

fn observed_generation() -> Value {
    integer("The generation that this status reflects.")
}

fn suspended() -> Value {
    boolean("Stops the Kubernetes API and keeps the data.")
}

fn provider() -> Value {
    one_of("Where the machines run. Defaults to `ec2`. Immutable.", Provider::ALL)
}
