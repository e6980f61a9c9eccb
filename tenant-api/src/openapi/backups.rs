//! Schemas and query parameters of the backup routes.

use serde_json::{Value, json};

use super::fields::{array, boolean, integer, object, one_of, request, string, time, with};

const MOMENT: &str = "A time in RFC 3339, a revision, or `latest`.";
const KINDS: &str = "as kubectl names them, such as `deployments` or `widgets.example.com`. Defaults to all kinds.";

pub fn schemas() -> Value {
    [past(), restores(), deleted_clusters()].into_iter().fold(json!({}), with)
}

/// The query parameters of an export or a diff; none for other operations.
pub fn parameters(operation: &str) -> Vec<Value> {
    let parameter = |name: &str, schema: Value, description: &str| json!({"name": name, "in": "query", "description": description, "schema": schema});
    let single = |name, description: &str| parameter(name, json!({"type": "string"}), description);
    let mut parameters = match operation {
        "exportCluster" => vec![with(single("at", &format!("The moment to export. {MOMENT}")), json!({"required": true}))],
        "diffCluster" => vec![
            with(single("from", &format!("The earlier moment. {MOMENT}")), json!({"required": true})),
            single("to", "The later moment. Defaults to now."),
        ],
        _ => return Vec::new(),
    };
    parameters.push(single("namespace", "Selects the objects of one namespace."));
    parameters.push(parameter("kind", json!({"type": "array", "items": {"type": "string"}}), &format!("Selects kinds, {KINDS}")));
    parameters
}

/// `from` of a request to create a cluster.
pub fn clone_source() -> Value {
    let fields = json!({"cluster": string("Name of the source."), "at": string(&format!("{MOMENT} Defaults to `latest`."))});
    request("Clones a cluster of the account. The clone has its `version` and `network`, and is held.", &["cluster"], fields)
}

/// What a cluster reports about backups.
pub fn cluster_fields() -> Value {
    let restore = json!({
        "id": string("ID of the restore."),
        "phase": one_of("A failed restore has changed nothing.", &["Running", "Succeeded", "Failed"]),
        "restored": nullable(point("The state that was asked for, once it is found.")),
        "message": string("Why the restore failed, what delays it, or which claims did not find their volumes."),
    });
    json!({
        "held": boolean("Nothing acts outside the cluster until it is released. A new clone is held."),
        "restore": nullable(object("The last restore, or the loading of a clone or an undeleted cluster.", &["id", "phase"], restore)),
    })
}

fn past() -> Value {
    let span = object("A period.", &["from", "to"], json!({"from": point("The first moment."), "to": point("The last moment.")}));
    let status = json!({
        "enabled": boolean("Whether the service has an archive."),
        "spans": array("The periods of which every moment can be restored, oldest first.", span),
        "lagSeconds": {"type": "number", "description": "Age of the oldest change that is not archived yet, except node heartbeats."},
    });
    let export = json!({
        "at": point("The state that was exported."),
        "items": array("Whole objects without `managedFields`, in an order in which they can be applied.", json!({"type": "object"})),
    });
    let state = |description| json!({"type": ["object", "null"], "description": description});
    let change = json!({
        "change": one_of("What happened to the object.", &["Created", "Changed", "Deleted"]),
        "by": array("The field managers whose entries changed.", json!({"type": "string"})),
        "before": state("The object at `from`."),
        "after": state("The object at `to`."),
    });
    let changes = array("The objects that differ.", object("A change.", &["change", "kind", "name"], with(identity(), change)));
    let diff = json!({"from": point("The earlier state."), "to": point("The later state."), "changes": changes});
    json!({
        "Backup": object("What can be restored.", &["enabled", "spans", "lagSeconds"], status),
        "Export": object("A cluster's objects as they were.", &["at", "items"], export),
        "Diff": object("What changed between two moments.", &["from", "to", "changes"], diff),
    })
}

fn restores() -> Value {
    let restore = json!({
        "at": string(&format!("{MOMENT} Required unless `lost` is set.")),
        "lost": boolean("Gives up the replicas of a cluster without a quorum, and builds new ones from the archive."),
    });
    let selection = json!({
        "at": string(MOMENT),
        "namespace": string("Selects the objects of one namespace. Required without `kinds`."),
        "kinds": array(&format!("Selects kinds, {KINDS}"), json!({"type": "string"})),
        "replace": boolean("Deletes and creates objects whose immutable fields differ."),
        "dryRun": boolean("Reports what would happen and changes nothing."),
    });
    let outcome = json!({
        "action": one_of("What was done, or would be.", &["Create", "Update", "Replace", "Unchanged", "Failed"]),
        "message": string("Why the object failed, or how it differs from the original."),
    });
    let report = json!({
        "at": point("The state that the objects come from."),
        "dryRun": boolean("Whether this was a dry run."),
        "objects": array("The selected objects.", object("One object.", &["action", "kind", "name"], with(identity(), outcome))),
        "createdSince": array("Up to 1,000 selected objects that are newer, and are kept.", object("One object.", &["kind", "name"], identity())),
    });
    json!({
        "RestoreRequest": request("A restore in place.", &[], restore),
        "RestoreObjectsRequest": request("Objects to put back. Objects that were created since are kept.", &["at"], selection),
        "RestoredObjects": object("The outcome of a restore of objects.", &["at", "dryRun", "objects"], report),
    })
}

fn deleted_clusters() -> Value {
    let deleted = json!({
        "name": string("The name that it had."),
        "id": string("Unique ID of the cluster."),
        "deletedAt": time("Deletion time."),
        "expiresAt": time("It can be undeleted until this time."),
    });
    let items = array("Newest first.", object("A deleted cluster.", &["name", "id", "deletedAt", "expiresAt"], deleted));
    json!({
        "DeletedClusters": object("The clusters that can be undeleted.", &["items"], json!({"items": items})),
        "UndeleteRequest": request("A cluster to undelete.", &[], json!({"name": string("A new name. Defaults to the old one.")})),
    })
}

fn point(description: &str) -> Value {
    let fields = json!({"revision": integer("The store's revision."), "time": time("When the cluster had reached it.")});
    object(description, &["revision", "time"], fields)
}

fn identity() -> Value {
    json!({
        "apiVersion": string("The object's API version."),
        "kind": string("The object's kind."),
        "namespace": string("The object's namespace, if it has one."),
        "name": string("The object's name."),
    })
}

fn nullable(schema: Value) -> Value {
    with(schema, json!({"type": ["object", "null"]}))
}
