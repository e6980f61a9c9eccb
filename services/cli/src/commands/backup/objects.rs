//! `wheelhouse cluster restore` with `--namespace` or `--kind`: puts back only the selected objects.

use serde_json::{Value, json};

use super::args::Restore;
use super::object_name;
use crate::api::Api;
use crate::args::Output;
use crate::error::CliError;
use crate::moment::describe_point;
use crate::output::{self, printable};

/// The report has all of them, up to a thousand.
const MAX_NAMED: usize = 20;

const COLUMNS: [output::Column; 3] = [
    ("ACTION", |object| output::text(object, "action")),
    ("OBJECT", |object| object_name(object, object)),
    ("MESSAGE", |object| printable(object["message"].as_str().unwrap_or_default())),
];

pub async fn run(api: &Api, output: Output, args: Restore) -> Result<(), CliError> {
    let mut body = json!({"at": args.at, "kinds": args.kinds, "replace": args.replace, "dryRun": !args.yes});
    if let Some(namespace) = &args.namespace {
        body["namespace"] = json!(namespace);
    }
    let report = api.download(&format!("/v1/clusters/{}/backup/restore-objects", args.name), Some(&body)).await?.json().await?;
    let objects = report["objects"].as_array().map(Vec::as_slice).unwrap_or_default();
    let count = |action: &str| objects.iter().filter(|object| object["action"] == action).count();
    let (unchanged, failed) = (count("Unchanged"), count("Failed"));
    let changed = objects.len() - unchanged - failed;

    let is_listed = |object: &&Value| match output {
        Output::Wide => true,
        Output::Name => object["action"] != "Unchanged",
        _ => object["action"] != "Unchanged" || object["message"] != "",
    };
    let listed: Vec<Value> = objects.iter().filter(is_listed).cloned().collect();
    match output {
        Output::Json | Output::Yaml => output::result(output, &report, ""),
        Output::Name => listed.iter().for_each(|object| output::print_text(&format!("{}\n", object_name(object, object)))),
        Output::Table | Output::Wide => {
            let at = describe_point(&report["at"]);
            if objects.is_empty() {
                output::print_text(&format!("No objects matched at {at}.\n"));
            } else {
                output::list(output, &listed, &COLUMNS, "Nothing differs.");
                let verb = if args.yes { "restored" } else { "would be restored" };
                output::print_text(&format!("\n{changed} {verb} to {at}, {unchanged} unchanged, {failed} failed.\n"));
            }
            output::print_text(&created_since(report["createdSince"].as_array().map(Vec::as_slice).unwrap_or_default()));
        }
    }
    if !args.yes && changed > 0 {
        output::hint(&format!("Nothing was changed. To make these changes: {}", command_line(&args, &report["at"])));
    }
    if failed > 0 {
        return Err(CliError::Failed(format!("{failed} of {} objects cannot be restored", objects.len())));
    }
    Ok(())
}

/// Names the objects that the restore leaves in place although the moment did not have them.
fn created_since(objects: &[Value]) -> String {
    if objects.is_empty() {
        return String::new();
    }
    let is_release = |object: &&Value| object["name"].as_str().is_some_and(|name| name.starts_with("sh.helm.release."));
    let (releases, others): (Vec<&Value>, Vec<&Value>) = objects.iter().partition(is_release);
    let mut lines = vec!["\nCreated since, and kept:".to_owned()];
    lines.extend(releases.iter().chain(&others).take(MAX_NAMED).map(|object| format!("  {}", object_name(object, object))));
    lines.extend((objects.len() > MAX_NAMED).then(|| "  and more; see --output json".to_owned()));
    lines.extend((!releases.is_empty()).then(|| "Helm reports the newest sh.helm.release as deployed until you delete it.".to_owned()));
    lines.join("\n") + "\n"
}

/// Names the revision, because an age such as `10m` would select a later state by the time that the user runs it.
fn command_line(args: &Restore, at: &Value) -> String {
    let mut words = vec![format!("wheelhouse cluster restore {} --at {}", args.name, output::text(at, "revision"))];
    words.extend(args.namespace.iter().map(|namespace| format!("--namespace {namespace}")));
    words.extend(args.kinds.iter().map(|kind| format!("--kind {kind}")));
    words.extend(args.replace.then(|| "--replace".to_owned()));
    words.join(" ") + " --yes"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_helm_release_is_named_first_and_explained() {
        let secret = |name: &str| json!({"apiVersion": "v1", "kind": "Secret", "namespace": "web", "name": name});
        let mut objects = vec![secret("other"); MAX_NAMED];
        assert!(!created_since(&objects).contains("Helm") && created_since(&[]).is_empty());
        objects.push(secret("sh.helm.release.v1.app.v2"));
        let text = created_since(&objects);
        assert!(text.contains("kept:\n  secret/web/sh.helm.release.v1.app.v2\n") && text.contains("and more") && text.contains("Helm"), "{text}");
    }
}
