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

const LIST_START: &str = "{\n  \"apiVersion\": \"v1\",\n  \"kind\": \"List\",\n  \"items\": [";

pub async fn run(api: &Api, output: Output, args: Export) -> Result<(), CliError> {
    let path = format!("/v1/clusters/{}/backup/export?{}", args.name, args.filter.query(&[("at", Some(args.at))]));
    stream::print(api.download(&path, None).await?, Manifests { output, raw: args.raw }).await
}

struct Manifests {
    output: Output,
    raw: bool,
}

impl Printer for Manifests {
    const LIST: &'static str = "items";

    fn item(&mut self, index: usize, mut object: Value) -> String {
        if !self.raw {
            remove_server_fields(&mut object);
        }
        match self.output {
            Output::Name => format!("{}\n", object_name(&object, &object["metadata"])),
            Output::Json => {
                let separator = if index == 0 { LIST_START } else { "," };
                format!("{separator}\n    {}", output::json(&object).replace('\n', "\n    "))
            }
            Output::Table | Output::Wide | Output::Yaml => format!("---\n{}", yaml::manifest(&object)),
        }
    }

    fn end(&mut self, count: usize, rest: &Value) -> String {
        output::hint(&format!("Exported {count} object{} as of {}.", if count == 1 { "" } else { "s" }, describe_point(&rest["at"])));
        match (self.output, count) {
            (Output::Json, 0) => format!("{LIST_START}]\n}}\n"),
            (Output::Json, _) => "\n  ]\n}\n".to_owned(),
            _ => String::new(),
        }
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
    fn json_output_is_one_list_of_any_length() {
        for count in 0..3 {
            let mut printer = Manifests { output: Output::Json, raw: true };
            let items: String = (0..count).map(|index| printer.item(index, json!({"a": "b\nc"}))).collect();
            let list: Value = serde_json::from_str(&(items + &printer.end(count, &json!({})))).expect("valid JSON");
            assert_eq!(list, json!({"apiVersion": "v1", "kind": "List", "items": vec![json!({"a": "b\nc"}); count]}));
        }
    }
}
