//! `wheelhouse cluster export`: past objects as manifests that `kubectl apply` accepts.

use serde::Deserialize;
use serde_json::Value;
use wheelhouse_client::yaml;
use wheelhouse_kinds::backup::{self, Meaning, Rank};
use wheelhouse_kinds::framework::external_addresses;
use wheelhouse_tenant_client::Api;
use wheelhouse_tenant_types::{self as types, ExportQuery, ObjectName};

use super::args::Export;
use super::object_name;
use super::stream::{self, Printer};
use crate::args::Output;
use crate::error::CliError;
use crate::moment::describe_point;
use crate::output;

/// An old uid or resourceVersion makes an apply fail. An owner reference with an old uid makes the garbage collector delete the object.
const SERVER_METADATA: [&str; 7] =
    ["uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "ownerReferences"];

const LIST_START: &str = "{\n  \"apiVersion\": \"v1\",\n  \"kind\": \"List\",\n  \"items\": [";

pub async fn run(api: &Api, output: Output, args: Export) -> Result<(), CliError> {
    let scope = match (args.raw, args.filter.kinds.is_empty()) {
        (true, _) => Scope::Raw,
        (false, true) => Scope::Requested,
        (false, false) => Scope::NamedKinds,
    };
    let query = ExportQuery { at: args.at.to_string(), namespace: args.filter.namespace, kinds: args.filter.kinds };
    stream::print(api.export(&args.name, &query).await?, Manifests::new(output, scope)).await
}

/// Which of the selected objects are printed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    /// All, as they were stored.
    Raw,
    /// All that another cluster may have.
    NamedKinds,
    /// Only what no controller would create again.
    Requested,
}

struct Manifests {
    output: Output,
    scope: Scope,
    printed: usize,
    /// Definitions come before their objects.
    has_definition: bool,
    needs_second_apply: bool,
    has_changed_policy: bool,
    has_dropped_address: bool,
}

impl Manifests {
    fn new(output: Output, scope: Scope) -> Self {
        Self { output, scope, printed: 0, has_definition: false, needs_second_apply: false, has_changed_policy: false, has_dropped_address: false }
    }

    fn includes(&self, meaning: Meaning) -> bool {
        match self.scope {
            Scope::Raw => true,
            _ if meaning == Meaning::AddressPool => false,
            Scope::NamedKinds => !meaning.belongs_to_cluster(),
            Scope::Requested => meaning.is_requested(),
        }
    }

    fn make_portable(&mut self, object: &mut Value) {
        let rules = backup::of_object(object);
        self.has_definition |= rules.rank == Rank::Definition;
        self.needs_second_apply |= self.has_definition && rules.rank == Rank::Custom;
        let policies = [&object["spec"]["persistentVolumeReclaimPolicy"], &object["spec"]["deletionPolicy"]];
        self.has_changed_policy |= rules.meaning == Meaning::External && policies.iter().any(|policy| policy.is_string() && **policy != "Retain");
        self.has_dropped_address |= external_addresses::are_requested_by(object);
        if let Some(make_portable) = rules.make_portable {
            make_portable(object);
        }
        remove(object, "", &["status"]);
        remove(object, "/metadata", &SERVER_METADATA);
    }

    /// `left_out` counts the selected objects that were not printed.
    fn hints(&self, left_out: usize) -> Vec<String> {
        let mut hints = Vec::new();
        if left_out > 0 {
            hints.push(format!("Left out {left_out} that controllers create or that belong to this cluster alone; --raw includes them."));
        }
        if self.has_changed_policy {
            hints.push("Volumes and snapshots have the policy Retain, so that a second cluster cannot delete their data.".to_owned());
        }
        if self.has_dropped_address {
            hints.push("External addresses are left out, so that a second cluster cannot take their traffic; --raw has them.".to_owned());
        }
        if self.needs_second_apply {
            hints.push("Where the definitions are missing, run `kubectl apply` twice: kubectl looks up all kinds before it creates any.".to_owned());
        }
        hints
    }
}

impl Printer for Manifests {
    const LIST: &'static str = "items";

    fn item(&mut self, mut object: Value) -> String {
        if !self.includes(backup::meaning(&object)) {
            return String::new();
        }
        self.printed += 1;
        if self.scope != Scope::Raw {
            self.make_portable(&mut object);
        }
        match self.output {
            Output::Name => {
                let [api_version, kind, namespace, name] = ["/apiVersion", "/kind", "/metadata/namespace", "/metadata/name"]
                    .map(|field| object.pointer(field).and_then(Value::as_str).unwrap_or_default().to_owned());
                format!("{}\n", object_name(&ObjectName { api_version, kind, namespace, name }))
            }
            Output::Json => {
                let separator = if self.printed == 1 { LIST_START } else { "," };
                format!("{separator}\n    {}", output::json(&object).replace('\n', "\n    "))
            }
            Output::Table | Output::Wide | Output::Yaml => format!("---\n{}", yaml::for_users(&object)),
        }
    }

    fn end(&mut self, count: usize, rest: &Value) -> String {
        let plural = if self.printed == 1 { "" } else { "s" };
        if let Ok(export) = types::Export::deserialize(rest) {
            output::hint(&format!("Exported {} object{plural} as of {}.", self.printed, describe_point(export.at)));
        }
        self.hints(count - self.printed).iter().for_each(|hint| output::hint(hint));
        match (self.output, self.printed) {
            (Output::Json, 0) => format!("{LIST_START}]\n}}\n"),
            (Output::Json, _) => "\n  ]\n}\n".to_owned(),
            _ => String::new(),
        }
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

    fn object(api_version: &str, kind: &str, name: &str) -> Value {
        json!({"apiVersion": api_version, "kind": kind, "metadata": {"namespace": "kube-system", "name": name, "uid": "old-uid"}})
    }

    #[test]
    fn scope_decides_about_observations_and_credentials() {
        let objects = [object("v1", "Secret", "own"), object("v1", "Event", "a"), object("v1", "Secret", "wheelhouse-backup-bucket")];
        let printed = |scope| objects.clone().map(|object| !Manifests::new(Output::Yaml, scope).item(object).is_empty());
        assert_eq!(printed(Scope::Requested), [true, false, false]);
        assert_eq!(printed(Scope::NamedKinds), [true, true, false]);
        assert_eq!(printed(Scope::Raw), [true, true, true]);
    }

    #[test]
    fn address_pool_and_external_addresses_are_only_in_a_raw_export() {
        let mut service = object("v1", "Service", "web");
        service["spec"] = json!({"type": "LoadBalancer", "loadBalancerIP": "192.0.2.7"});
        for scope in [Scope::Requested, Scope::NamedKinds, Scope::Raw] {
            let mut printer = Manifests::new(Output::Yaml, scope);
            let has_pool = !printer.item(object("v1", "ConfigMap", "wheelhouse-load-balancer")).is_empty();
            assert_eq!([has_pool, printer.item(service.clone()).contains("192.0.2.7"), printer.hints(0).is_empty()], [scope == Scope::Raw; 3]);
        }
    }

    #[test]
    fn volume_names_no_old_uid_and_its_new_policy_is_announced() {
        let mut volume = object("v1", "PersistentVolume", "disk");
        volume["spec"] = json!({"claimRef": {"name": "data", "uid": "old-uid"}, "persistentVolumeReclaimPolicy": "Delete"});
        let mut printer = Manifests::new(Output::Yaml, Scope::NamedKinds);
        let manifest = printer.item(volume.clone());
        assert!(!manifest.contains("old-uid") && manifest.contains("Retain"), "{manifest}");
        assert!(printer.hints(0).concat().contains("Retain"));
        assert!(Manifests::new(Output::Yaml, Scope::Raw).item(volume).contains("Delete"));
    }

    #[test]
    fn definition_with_its_objects_asks_for_a_second_apply() {
        let mut printer = Manifests::new(Output::Yaml, Scope::Requested);
        printer.item(object("apiextensions.k8s.io/v1", "CustomResourceDefinition", "widgets.example.com"));
        assert!(printer.hints(0).is_empty());
        printer.item(object("example.com/v1", "Widget", "w"));
        assert!(printer.hints(0).concat().contains("twice"));
    }

    #[test]
    fn json_output_is_one_list_of_any_length() {
        for count in 0..3 {
            let mut printer = Manifests::new(Output::Json, Scope::Requested);
            assert_eq!(printer.item(json!({"apiVersion": "v1", "kind": "Event"})), "");
            let items: String = (0..count).map(|_| printer.item(json!({"a": "b\nc"}))).collect();
            let list: Value = serde_json::from_str(&(items + &printer.end(count, &json!({})))).expect("valid JSON");
            assert_eq!(list, json!({"apiVersion": "v1", "kind": "List", "items": vec![json!({"a": "b\nc"}); count]}));
        }
    }
}
