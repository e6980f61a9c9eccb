//! `wheelhouse cluster diff`: what changed between two moments, as unified diffs of YAML.

use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};
use similar::TextDiff;
use wheelhouse_client::yaml;
use wheelhouse_tenant_client::Api;
use wheelhouse_tenant_types::{self as types, Change, DiffQuery, ObjectName};

use super::args::Diff;
use super::object_name;
use super::stream::{self, Printer};
use crate::args::Output;
use crate::error::CliError;
use crate::moment::describe_point;
use crate::output::{self, printable};

/// The shortest diff takes quadratic time. After this long on one object, a longer one is printed.
const DIFF_TIMEOUT: Duration = Duration::from_secs(2);

pub async fn run(api: &Api, output: Output, args: Diff) -> Result<(), CliError> {
    let query =
        DiffQuery { from: args.from.to_string(), to: args.to.map(|to| to.to_string()), namespace: args.filter.namespace, kinds: args.filter.kinds };
    let printer = Changes { output, name_only: args.name_only, show_secrets: args.show_secrets, collected: Vec::new() };
    stream::print(api.diff(&args.name, &query).await?, printer).await
}

struct Changes {
    output: Output,
    name_only: bool,
    show_secrets: bool,
    /// JSON and YAML output is one document, printed at the end.
    collected: Vec<Value>,
}

impl Printer for Changes {
    const LIST: &'static str = "changes";

    fn item(&mut self, mut json: Value) -> String {
        let may_be_secret = ObjectName::deserialize(&json).map_or(true, |object| object.api_version == "v1" && object.kind == "Secret");
        if may_be_secret && !self.show_secrets {
            mask_secret(&mut json);
        }
        if let Some(fields) = json.as_object_mut().filter(|_| self.name_only) {
            fields.retain(|key, _| key != "before" && key != "after");
        }
        match (self.output, Change::deserialize(&json)) {
            (Output::Json | Output::Yaml, _) => {
                self.collected.push(json);
                String::new()
            }
            (_, Err(error)) => format!("cannot read a change: {}\n", printable(&error.to_string())),
            (Output::Name, Ok(change)) => format!("{}\n", object_name(&change.object)),
            (_, Ok(change)) if self.name_only => format!("{}\n", headline(&change)),
            (_, Ok(change)) => format!("{}\n{}\n", headline(&change), unified_diff(&change)),
        }
    }

    fn end(&mut self, count: usize, rest: &Value) -> String {
        let mut document = rest.clone();
        document[Self::LIST] = std::mem::take(&mut self.collected).into();
        match self.output {
            Output::Json => output::json(&document) + "\n",
            Output::Yaml => yaml::for_users(&document),
            Output::Table | Output::Wide | Output::Name => {
                if let Ok(diff) = types::Diff::deserialize(rest) {
                    let (from, to) = (describe_point(diff.from), describe_point(diff.to));
                    output::hint(&format!("{count} object{} changed between {from} and {to}.", if count == 1 { "" } else { "s" }));
                }
                String::new()
            }
        }
    }
}

/// `Changed deployment.apps/shop/web by kubectl-edit; author: acme:ada`. A deletion has no field manager, and controllers are not authors.
fn headline(change: &Change) -> String {
    let parts = [(" by ", change.by.join(", ")), ("; author: ", change.author_names())];
    let by: String = parts.into_iter().filter(|(_, names)| !names.is_empty()).map(|(word, names)| format!("{word}{names}")).collect();
    printable(&format!("{} {}{by}", change.change, object_name(&change.object)))
}

fn unified_diff(change: &Change) -> String {
    let name = object_name(&change.object);
    let side = |label: &str, object: &Option<Value>| match object {
        None => ("/dev/null".to_owned(), String::new()),
        Some(object) => (format!("{label}/{name}"), yaml::for_users(object)),
    };
    let (old_name, old) = side("before", &change.before);
    let (new_name, new) = side("after", &change.after);
    TextDiff::configure().timeout(DIFF_TIMEOUT).diff_lines(&old, &new).unified_diff().header(&old_name, &new_name).to_string()
}

/// Hides a Secret's values, and still shows which of them changed.
///
/// Tools keep a JSON copy of the whole object in an annotation, such as kubectl's last-applied-configuration. Those are masked too.
fn mask_secret(change: &mut Value) {
    let original = change.clone();
    for (side, other) in [("before", "after"), ("after", "before")] {
        for field in ["data", "stringData", "metadata/annotations"] {
            let Some(values) = change.pointer_mut(&format!("/{side}/{field}")).and_then(Value::as_object_mut) else { continue };
            let others = original.pointer(&format!("/{other}/{field}"));
            for (key, value) in values {
                if field == "metadata/annotations" && !value.as_str().is_some_and(|text| text.starts_with('{')) {
                    continue;
                }
                let differs = others.and_then(|others| others.get(key)).is_some_and(|other| other != value);
                *value = if differs { json!(format!("*** ({side})")) } else { json!("***") };
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn printed(output: Output, change: Value) -> String {
        let mut printer = Changes { output, name_only: false, show_secrets: false, collected: Vec::new() };
        printer.item(change) + &printer.end(1, &json!({}))
    }

    #[test]
    fn change_in_a_file_shows_only_its_line() {
        let object = |port: u16| json!({"data": {"app.conf": format!("host a\nport {port}\n")}});
        let change = json!({
            "change": "Changed", "apiVersion": "v1", "kind": "ConfigMap", "namespace": "web", "name": "app", "by": ["helm"],
            "before": object(80), "after": object(81),
        });
        let expected = "Changed configmap/web/app by helm\n--- before/configmap/web/app\n+++ after/configmap/web/app\n@@ -1,4 +1,4 @@\n \
                        data:\n   app.conf: |\n     host a\n-    port 80\n+    port 81\n\n";
        assert_eq!(printed(Output::Table, change), expected);
    }

    #[test]
    fn headline_names_the_tool_and_each_author_once() {
        let (ada, kubeconfig) = (json!({"user": "acme:ada"}), json!({"user": "tenant:t:k1", "issuedBy": "key:abc"}));
        let change = json!({"change": "Changed", "kind": "Node", "name": "a", "by": ["helm"], "authors": [ada, kubeconfig, ada]});
        let text = printed(Output::Table, change);
        assert!(text.starts_with("Changed node/a by helm; author: key:abc (kubeconfig k1), acme:ada\n"), "{text}");
        let text = printed(Output::Table, json!({"change": "Deleted", "kind": "Node", "name": "a", "authors": [ada]}));
        assert!(text.starts_with("Deleted node/a; author: acme:ada\n"), "{text}");
    }

    #[test]
    fn secret_values_appear_in_no_format() {
        let secret = |password: &str| {
            let applied = json!({"stringData": {"password": password}}).to_string();
            json!({"metadata": {"annotations": {"last-applied": applied, "team": "a"}}, "data": {"password": password, "user": "hunter0"}})
        };
        let change = json!({"change": "Changed", "apiVersion": "v1", "kind": "Secret", "before": secret("hunter1"), "after": secret("hunter2")});
        for output in [Output::Table, Output::Json, Output::Yaml] {
            let text = printed(output, change.clone());
            assert!(!text.contains("hunter") && text.contains("*** (before)") && text.contains("team"), "{text}");
        }
    }

    #[test]
    fn cluster_text_cannot_control_the_terminal() {
        let evil = "a\u{1b}[2J\u{9b}2J\r\u{202e}\nb";
        let change = json!({"change": "Created", "kind": "Role", "name": evil, "by": [evil], "authors": [{"user": evil}], "before": null, "after": {evil: evil}});
        for output in [Output::Table, Output::Name, Output::Json, Output::Yaml] {
            let text = printed(output, change.clone());
            assert!(!text.contains(['\u{1b}', '\u{9b}', '\r', '\u{202e}']), "{text:?}");
        }
    }
}
