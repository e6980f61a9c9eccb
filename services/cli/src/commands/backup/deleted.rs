//! `wheelhouse cluster list --deleted` and `wheelhouse cluster undelete`

use serde_json::{Value, json};

use super::args::Undelete;
use super::show_new;
use crate::api::Api;
use crate::args::Output;
use crate::commands::cluster::ready;
use crate::error::CliError;
use crate::moment::local_field;
use crate::output::{self, text};

pub const PATH: &str = "/v1/deleted-clusters";

const COLUMNS: [output::Column; 4] = [
    ("NAME", |cluster| text(cluster, "name")),
    ("ID", |cluster| text(cluster, "id")),
    ("DELETED", |cluster| local_field(cluster, "deletedAt")),
    ("EXPIRES", |cluster| local_field(cluster, "expiresAt")),
];

pub async fn list(api: &Api, output: Output) -> Result<(), CliError> {
    output::list(output, &api.list(PATH).await?, &COLUMNS, "There are no deleted clusters.");
    Ok(())
}

pub async fn undelete(api: &Api, output: Output, args: Undelete) -> Result<(), CliError> {
    // In this order, so that a deletion that ends in between is in one of the lists.
    let existing = api.list("/v1/clusters").await?;
    let id = find_id(&with_deleting(api.list(PATH).await?, existing), &args.cluster)?;
    let body = args.name.map_or_else(|| json!({}), |name| json!({"name": name}));
    let mut cluster = api.post(&format!("{PATH}/{id}/undelete"), &body).await?;
    if let Some(limit) = args.wait.wait {
        cluster = ready(api, &text(&cluster, "name"), limit).await?;
    }
    show_new(output, &cluster);
    Ok(())
}

/// Adds the clusters that are still being deleted. Their name would otherwise not be found, or select an older cluster.
fn with_deleting(mut deleted: Vec<Value>, mut existing: Vec<Value>) -> Vec<Value> {
    existing.retain(|cluster| cluster["state"] == "Deleting" && deleted.iter().all(|other| other["id"] != cluster["id"]));
    existing.append(&mut deleted);
    existing
}

/// Several deleted clusters can share a name. The user then has to choose by ID.
fn find_id(deleted: &[Value], wanted: &str) -> Result<String, CliError> {
    if deleted.iter().any(|cluster| cluster["id"] == wanted) {
        return Ok(wanted.to_owned());
    }
    let named: Vec<&Value> = deleted.iter().filter(|cluster| cluster["name"] == wanted).collect();
    match named.as_slice() {
        [] => Err(CliError::Refused { code: 404, detail: format!("deleted cluster {wanted:?} not found; see `wheelhouse cluster list --deleted`") }),
        [cluster] => Ok(text(cluster, "id")),
        several => {
            let choice = |cluster: &&Value| match cluster.get("deletedAt") {
                Some(_) => format!("\n  {}  deleted {}", text(cluster, "id"), local_field(cluster, "deletedAt")),
                None => format!("\n  {}  still being deleted", text(cluster, "id")),
            };
            let choices: String = several.iter().map(choice).collect();
            Err(CliError::Usage(format!("{} deleted clusters are named {wanted}; pass the ID of one{choices}", several.len())))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_name_needs_an_id() {
        let deleted = [("shop", "c1"), ("shop", "c2"), ("blog", "c3")].map(|(name, id)| json!({"name": name, "id": id}));
        assert_eq!(["blog", "c2"].map(|wanted| find_id(&deleted, wanted).ok()), [Some("c3".into()), Some("c2".into())]);
        assert!(matches!(find_id(&deleted, "shop"), Err(CliError::Usage(message)) if message.contains("c1") && message.contains("c2")));
        assert!(matches!(find_id(&deleted, "wiki"), Err(CliError::Refused { code: 404, .. })));
    }

    #[test]
    fn cluster_that_is_being_deleted_is_not_mistaken_for_an_older_one() {
        let find = |deleted: &[&str], state: &str| {
            let deleted = deleted.iter().map(|id| json!({"name": "shop", "id": id, "deletedAt": "2026-01-01T00:00:00Z"})).collect();
            find_id(&with_deleting(deleted, vec![json!({"name": "shop", "id": "new", "state": state})]), "shop")
        };
        assert_eq!([find(&[], "Deleting"), find(&["new"], "Deleting"), find(&["old"], "Ready")].map(Result::unwrap), ["new", "new", "old"]);
        assert!(matches!(find(&["old"], "Deleting"), Err(CliError::Usage(message)) if message.contains("new  still being deleted")));
    }
}
