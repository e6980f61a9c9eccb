//! `wheelhouse cluster restore` with `--namespace` or `--kind`: puts back only the selected objects.

use serde_json::{Value, json};

use super::args::Restore;
use super::object_name;
use crate::api::Api;
use crate::args::Output;
use crate::error::CliError;
use crate::moment::describe_point;
use crate::output::{self, printable};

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

    let listed: Vec<Value> = objects.iter().filter(|object| output == Output::Wide || object["action"] != "Unchanged").cloned().collect();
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

/// Names the revision, because an age such as `10m` would select a later state by the time that the user runs it.
fn command_line(args: &Restore, at: &Value) -> String {
    let mut words = vec![format!("wheelhouse cluster restore {} --at {}", args.name, output::text(at, "revision"))];
    words.extend(args.namespace.iter().map(|namespace| format!("--namespace {namespace}")));
    words.extend(args.kinds.iter().map(|kind| format!("--kind {kind}")));
    words.extend(args.replace.then(|| "--replace".to_owned()));
    words.join(" ") + " --yes"
}
