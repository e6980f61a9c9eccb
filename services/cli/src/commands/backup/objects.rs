//! `wheelhouse cluster restore` with `--namespace`, `--kind` or `--request`: puts back only the selected objects.

use serde_json::json;
use tokio::time::Instant;
use wheelhouse_base::{Moment, Point};
use wheelhouse_tenant_client::{Api, Reply};
use wheelhouse_tenant_types::{
    ObjectName, RestoreAction, RestoreObjectsRequest, RestoreVolumesRequest, RestoredObject, RestoredObjects, UndoRequest,
};

use super::args::Restore;
use super::{claims, object_name};
use crate::args::Output;
use crate::error::CliError;
use crate::moment::describe_point;
use crate::output;

/// The report has all of them, up to a thousand.
const MAX_NAMED: usize = 20;

const COLUMNS: [output::Column<RestoredObject>; 3] = [
    ("ACTION", |o| o.action.to_string()),
    ("OBJECT", |o| object_name(&o.object)),
    // Most rows have no message. The blank keeps them from ending in `-`.
    ("MESSAGE", |o| format!("{} ", o.message)),
];

pub async fn run(api: &Api, output: Output, args: Restore) -> Result<(), CliError> {
    let began = Instant::now();
    let mut report = send(api, &args).await?;
    let objects = &report.value.objects;
    let count = |action: RestoreAction| objects.iter().filter(|object| object.action == action).count();
    let (unchanged, failed) = (count(RestoreAction::Unchanged), count(RestoreAction::Failed));
    let changed = objects.len() - unchanged - failed;

    let is_listed = |object: &&RestoredObject| match output {
        Output::Wide => true,
        Output::Name => object.action != RestoreAction::Unchanged,
        _ => object.action != RestoreAction::Unchanged || !object.message.is_empty(),
    };
    let listed: Vec<RestoredObject> = objects.iter().filter(is_listed).cloned().collect();
    match output {
        // They follow the wait, with the claims' last standings.
        Output::Json | Output::Yaml => {}
        Output::Name => listed.iter().for_each(|restored| output::print_text(&format!("{}\n", object_name(&restored.object)))),
        Output::Table | Output::Wide => {
            let at = describe_point(report.at);
            if objects.is_empty() {
                output::print_text(&format!("No objects matched at {at}. Check the names, or choose a moment before the deletion.\n"));
            } else {
                output::list(output, &listed, &COLUMNS, "Nothing differs.");
                let verb = if args.yes { "restored" } else { "would be restored" };
                output::print_text(&format!("\n{changed} {verb} to {at}, {unchanged} unchanged, {failed} failed.\n"));
            }
            output::print_text(&created_since(&report.created_since));
        }
    }
    if !args.yes && changed > 0 {
        output::hint(&format!("Nothing was changed. To make these changes: {}", command_line(&args, report.at)));
    }
    let mut standings = Some(report.claims.clone());
    let waited = claims::wait(api, &args.name, &mut standings, began, args.wait).await;
    if matches!(output, Output::Json | Output::Yaml) {
        report.json["claims"] = json!(standings);
        output::result(output, &report, "");
    }
    if failed > 0 {
        waited.err().inspect(CliError::report);
        return Err(CliError::Failed(format!("{failed} of {} objects cannot be restored", objects.len())));
    }
    waited
}

async fn send(api: &Api, args: &Restore) -> Result<Reply<RestoredObjects>, CliError> {
    let Some(id) = &args.request else {
        let request = RestoreObjectsRequest {
            at: args.at.to_string(),
            namespace: args.namespace.clone(),
            kinds: args.kinds.clone(),
            replace: args.replace,
            without_data: args.without_data,
            dry_run: !args.yes,
        };
        if args.volumes {
            return Ok(api.restore_volumes(&args.name, &RestoreVolumesRequest::new(request, args.copy.clone())).await?);
        }
        return Ok(api.restore_objects(&args.name, &request).await?);
    };
    let Moment::Revision(revision) = args.at else {
        return Err(CliError::Failed("with --request, --at must be the revision that `wheelhouse cluster audit` shows".to_owned()));
    };
    let &Restore { through, replace, without_data, .. } = args;
    let request = UndoRequest { request: id.clone(), revision, through, replace, without_data, dry_run: !args.yes };
    Ok(api.undo(&args.name, &request).await?)
}

/// Names the objects that the restore leaves in place although the moment did not have them.
fn created_since(objects: &[ObjectName]) -> String {
    if objects.is_empty() {
        return String::new();
    }
    let is_release = |object: &&ObjectName| object.name.starts_with("sh.helm.release.");
    let (releases, others): (Vec<&ObjectName>, Vec<_>) = objects.iter().partition(is_release);
    let mut lines = vec!["\nCreated since, and kept:".to_owned()];
    lines.extend(releases.iter().chain(&others).take(MAX_NAMED).map(|object| format!("  {}", object_name(object))));
    lines.extend((objects.len() > MAX_NAMED).then(|| "  and more; see --output json".to_owned()));
    lines.extend((!releases.is_empty()).then(|| "Helm reports the newest sh.helm.release as deployed until you delete it.".to_owned()));
    lines.join("\n") + "\n"
}

/// Names the revision, because an age such as `10m` would select a later state by the time that the user runs it.
fn command_line(args: &Restore, at: Point) -> String {
    let mut words = vec![format!("wheelhouse cluster restore {} --at {}", args.name, at.revision)];
    words.extend(args.namespace.iter().map(|namespace| format!("--namespace {namespace}")));
    words.extend(args.kinds.iter().map(|kind| format!("--kind {kind}")));
    words.extend(args.request.iter().map(|id| format!("--request {id}")));
    words.extend(args.through.map(|revision| format!("--through {revision}")));
    words.extend(args.replace.then(|| "--replace".to_owned()));
    words.extend(args.without_data.then(|| "--without-data".to_owned()));
    words.extend(args.volumes.then(|| "--volumes".to_owned()));
    words.extend(args.copy.iter().map(|copy| format!("--copy {copy}")));
    words.join(" ") + " --yes"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_helm_release_is_named_first_and_explained() {
        let secret = |name: &str| ObjectName { api_version: "v1".into(), kind: "Secret".into(), namespace: "web".into(), name: name.into() };
        let mut objects = vec![secret("other"); MAX_NAMED];
        assert!(!created_since(&objects).contains("Helm") && created_since(&[]).is_empty());
        objects.push(secret("sh.helm.release.v1.app.v2"));
        let text = created_since(&objects);
        assert!(text.contains("kept:\n  secret/web/sh.helm.release.v1.app.v2\n") && text.contains("and more") && text.contains("Helm"), "{text}");
    }
}
