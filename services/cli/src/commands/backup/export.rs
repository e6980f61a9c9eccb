//! `wheelhouse cluster export`: past objects as manifests that `kubectl apply` accepts.

use serde_json::Value;

use super::args::Export;
use super::object_name;
use super::stream::{self, Printer};
use crate::api::Api;
use crate::args::Output;
use crate::error::CliError;
use crate::moment::describe_point;
use crate::{output, yaml};

/// An old uid or resourceVersion makes an apply fail. An owner reference with an old uid makes the garbage collector delete the object.
const SERVER_METADATA: [&str; 7] =
    ["uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "ownerReferences"];

/// The labels that tie a Job's pods to its uid.
const JOB_UID_LABELS: [&str; 2] = ["controller-uid", "batch.kubernetes.io/controller-uid"];

/// Kinds that a controller creates from their owner. A copy without its owner would run next to the new one.
const DEPENDENT_KINDS: [(&str, &str); 5] =
    [("v1", "Pod"), ("apps/v1", "ReplicaSet"), ("apps/v1", "ControllerRevision"), ("batch/v1", "Job"), ("discovery.k8s.io/v1", "EndpointSlice")];

/// Objects in which a cluster publishes its own address, CA and networks. They would be wrong in any other cluster.
const CLUSTER_IDENTITY: [(&str, &str); 4] = [
    ("default", "kubernetes"),
    ("kube-public", "cluster-info"),
    ("kube-system", "extension-apiserver-authentication"),
    ("kube-system", "wheelhouse-network"),
];

const LIST_START: &str = "{\n  \"apiVersion\": \"v1\",\n  \"kind\": \"List\",\n  \"items\": [";

pub async fn run(api: &Api, output: Output, args: Export) -> Result<(), CliError> {
    let path = format!("/v1/clusters/{}/backup/export?{}", args.name, args.filter.query(&[("at", Some(args.at))]));
    let printer = Manifests { output, raw: args.raw, skips_generated: !args.raw && args.filter.kinds.is_empty(), printed: 0 };
    stream::print(api.download(&path, None).await?, printer).await
}

struct Manifests {
    output: Output,
    raw: bool,
    skips_generated: bool,
    printed: usize,
}

impl Printer for Manifests {
    const LIST: &'static str = "items";

    fn item(&mut self, mut object: Value) -> String {
        if self.skips_generated && is_generated(&object) {
            return String::new();
        }
        self.printed += 1;
        if !self.raw {
            remove_server_fields(&mut object);
        }
        match self.output {
            Output::Name => format!("{}\n", object_name(&object, &object["metadata"])),
            Output::Json => {
                let separator = if self.printed == 1 { LIST_START } else { "," };
                format!("{separator}\n    {}", output::json(&object).replace('\n', "\n    "))
            }
            Output::Table | Output::Wide | Output::Yaml => format!("---\n{}", yaml::manifest(&object)),
        }
    }

    fn end(&mut self, count: usize, rest: &Value) -> String {
        let plural = if self.printed == 1 { "" } else { "s" };
        output::hint(&format!("Exported {} object{plural} as of {}.", self.printed, describe_point(&rest["at"])));
        if count > self.printed {
            output::hint(&format!("Left out {} that controllers create, such as pods and events; --raw includes them.", count - self.printed));
        }
        match (self.output, self.printed) {
            (Output::Json, 0) => format!("{LIST_START}]\n}}\n"),
            (Output::Json, _) => "\n  ]\n}\n".to_owned(),
            _ => String::new(),
        }
    }
}

fn is_generated(object: &Value) -> bool {
    let metadata = &object["metadata"];
    let field = |name: &str| metadata[name].as_str().unwrap_or_default();
    let is_controlled = metadata["ownerReferences"].as_array().into_iter().flatten().any(|owner| owner["controller"] == true);
    match (object["apiVersion"].as_str().unwrap_or_default(), object["kind"].as_str().unwrap_or_default()) {
        ("v1" | "events.k8s.io/v1", "Event") | ("coordination.k8s.io/v1", "Lease") | ("networking.k8s.io/v1", "IPAddress") => true,
        ("v1", "ConfigMap") if field("name") == "kube-root-ca.crt" => true,
        (_, "ConfigMap" | "Service" | "Endpoints" | "EndpointSlice") if CLUSTER_IDENTITY.contains(&(field("namespace"), field("name"))) => true,
        ("v1", "Endpoints") => metadata["labels"]["endpoints.kubernetes.io/managed-by"].is_string(),
        kind => is_controlled && DEPENDENT_KINDS.contains(&kind),
    }
}

fn remove_server_fields(object: &mut Value) {
    remove(object, "", &["status"]);
    remove(object, "/metadata", &SERVER_METADATA);
    if object["apiVersion"] == "batch/v1" && object["kind"] == "Job" && object["spec"]["manualSelector"] != true {
        remove(object, "/spec", &["selector"]);
        remove(object, "/metadata/labels", &JOB_UID_LABELS);
        remove(object, "/spec/template/metadata/labels", &JOB_UID_LABELS);
    }
}

fn remove(object: &mut Value, pointer: &str, keys: &[&str]) {
    if let Some(fields) = object.pointer_mut(pointer).and_then(Value::as_object_mut) {
        fields.retain(|key, _| !keys.contains(&key.as_str()));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn job_loses_everything_that_names_its_old_uid() {
        let labels = json!({"app": "a", "controller-uid": "u1", "batch.kubernetes.io/controller-uid": "u1"});
        let mut job = json!({
            "apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "a", "uid": "u1", "labels": labels}, "status": {"active": 1},
            "spec": {"selector": {"matchLabels": {"controller-uid": "u1"}}, "template": {"metadata": {"labels": labels}}},
        });
        remove_server_fields(&mut job);
        let metadata = json!({"name": "a", "labels": {"app": "a"}});
        let spec = json!({"template": {"metadata": {"labels": {"app": "a"}}}});
        assert_eq!(job, json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": spec}));
    }

    #[test]
    fn only_what_a_controller_creates_again_counts_as_generated() {
        let object =
            |kind: &str, controller: bool| json!({"apiVersion": "v1", "kind": kind, "metadata": {"ownerReferences": [{"controller": controller}]}});
        assert_eq!([object("Pod", true), object("Pod", false), object("Secret", true)].map(|object| is_generated(&object)), [true, false, false]);
    }

    #[test]
    fn json_output_is_one_list_of_any_length() {
        for count in 0..3 {
            let mut printer = Manifests { output: Output::Json, raw: false, skips_generated: true, printed: 0 };
            assert_eq!(printer.item(json!({"apiVersion": "v1", "kind": "Event"})), "");
            let items: String = (0..count).map(|_| printer.item(json!({"a": "b\nc"}))).collect();
            let list: Value = serde_json::from_str(&(items + &printer.end(count, &json!({})))).expect("valid JSON");
            assert_eq!(list, json!({"apiVersion": "v1", "kind": "List", "items": vec![json!({"a": "b\nc"}); count]}));
        }
    }
}
