//! Schemas of the bodies of an import.

use serde_json::{Value, json};

use super::fields::{array, integer, object, request, string, with};
use super::schemas::cluster_spec;

pub fn schemas() -> Value {
    let keys = json!({
        "caCertificate": string("The CA by which clients verify the API server."),
        "caKey": string("Its private key: RSA with 2048 to 4096 bits, or ECDSA on P-256."),
        "clientCaCertificates": string("Further CAs whose client certificates are accepted."),
        "serviceAccountKey": string("The private key that signs service-account tokens."),
    });
    let spec = cluster_spec();
    let settings = json!({
        "name": string("Name of the new cluster."),
        "replicas": spec["replicas"],
        "network": spec["network"],
        "additionalPodCIDRs": spec["additionalPodCIDRs"],
        "issuer": string("The `iss` of service-account tokens."),
        "keys": request("All PEM. Without them, the cluster gets new keys.", &["caCertificate", "caKey", "serviceAccountKey"], keys),
    });
    let import = json!({
        "cluster": {"$ref": "#/components/schemas/Cluster", "description": "The new cluster."},
        "server": string("The `server` for existing kubeconfigs."),
        "tlsServerName": string("Their `tls-server-name`. Empty if they need none."),
    });
    let attempt = json!({"attempt": string("Identifies the newest start. Requests of an older one get a 409.")});
    let record = json!({"key": string("Its key in etcd, below `/registry/`."), "value": string("Its decrypted value, in base64.")});
    let records = array(
        "At most 1,000, in a body of at most 3 MiB. Send CustomResourceDefinitions, ServiceCIDRs and IPAddresses in earlier batches than the rest.",
        request("A record of etcd.", &["key", "value"], record),
    );
    let map = |description: &str, values: &str| json!({"type": "object", "description": description, "additionalProperties": {"type": values}});
    let report = json!({
        "imported": integer("Number of stored objects."),
        "skipped": map("Number of skipped records, by reason.", "integer"),
        "invalid": map("Why a record was refused, by its key.", "string"),
    });
    json!({
        "ImportRequest": request("A cluster to import. The same request returns the same cluster.", &["name"], settings),
        "Import": object("A cluster that serves nothing until its import finishes.", &["cluster", "server"], import),
        "ImportStart": request("The snapshot to import.", &["revision"], json!({"revision": integer("The revision of the snapshot.")})),
        "ImportAttempt": request("One attempt to send the records.", &["attempt"], attempt.clone()),
        "ImportBatch": request("Records to store. A batch can be sent again.", &["attempt", "records"], with(attempt, json!({"records": records}))),
        "ImportReport": object("What became of the records of a batch.", &["imported"], report),
    })
}
