//! The shape of a group.

use wheelhouse_schema::Schema;

use crate::fleet::schema::{self as shapes, boolean, int, string, structure, time};

pub(super) fn schema() -> Schema {
    let taint = structure([("key", string()), ("value", string()), ("effect", string()), ("timeAdded", time())]);
    let spec = structure([
        ("clusterRef", string()),
        ("provider", string()),
        ("instanceTypes", shapes::atomic_list(string())),
        ("subnets", shapes::atomic_list(string())),
        ("image", string()),
        ("diskGiB", int()),
        ("min", int()),
        ("desired", int()),
        ("max", int()),
        ("labels", shapes::string_map()),
        ("taints", shapes::atomic_list(taint)),
        ("maxUnavailable", int()),
        ("spot", boolean()),
        ("joinDeadlineSeconds", int()),
        ("drainTimeoutSeconds", int()),
    ]);
    let instance = structure([
        ("id", string()),
        ("ordinal", int()),
        ("node", string()),
        ("state", string()),
        ("instanceType", string()),
        ("zone", string()),
        ("updated", boolean()),
        ("reason", string()),
    ]);
    let launch = structure([
        ("ordinal", int()),
        ("attempt", int()),
        ("template", string()),
        ("fingerprint", string()),
        ("at", time()),
        ("instance", string()),
    ]);
    let template = structure([("id", string()), ("fingerprint", string()), ("token", string()), ("expires", time())]);
    let status = structure([
        ("observedGeneration", int()),
        ("ready", int()),
        ("desired", int()),
        ("updated", int()),
        ("instances", shapes::atomic_list(instance)),
        ("addresses", shapes::atomic_list(string())),
        ("blockedBy", shapes::atomic_list(structure([("reason", string()), ("message", string())]))),
        ("conditions", shapes::conditions()),
        ("launches", shapes::atomic_list(launch)),
        ("lastOrdinal", int()),
        ("template", template),
        ("joinFailures", int()),
        ("lastFailure", structure([("instance", string()), ("at", time()), ("message", string())])),
    ]);
    shapes::object(spec, Some(status))
}
