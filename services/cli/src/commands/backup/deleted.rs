//! `wheelhouse cluster list --deleted` and `wheelhouse cluster undelete`

use wheelhouse_tenant_client::{Api, Reply};
use wheelhouse_tenant_types::{Cluster, ClusterState, DeletedCluster, UndeleteRequest};

use super::args::Undelete;
use super::show_new;
use crate::args::Output;
use crate::commands::cluster::ready;
use crate::error::CliError;
use crate::moment::local_time;
use crate::output;

const COLUMNS: [output::Column<Reply<DeletedCluster>>; 4] = [
    ("NAME", |cluster| cluster.name.clone()),
    ("ID", |cluster| cluster.id.clone()),
    ("DELETED", |cluster| local_time(&cluster.deleted_at)),
    ("EXPIRES", |cluster| local_time(&cluster.expires_at)),
];

pub async fn list(api: &Api, output: Output) -> Result<(), CliError> {
    output::list(output, &api.deleted_clusters().await?, &COLUMNS, "There are no deleted clusters.");
    Ok(())
}

pub async fn undelete(api: &Api, output: Output, args: Undelete) -> Result<(), CliError> {
    // In this order, so that a deletion that ends in between is in one of the lists.
    let existing = api.clusters().await?.into_iter().map(|cluster| cluster.value).collect();
    let deleted = api.deleted_clusters().await?.into_iter().map(|cluster| cluster.value).collect();
    let id = find_id(&with_deleting(deleted, existing), &args.cluster)?;
    let mut cluster = api.undelete(&id, &UndeleteRequest { name: args.name }).await?;
    if let Some(limit) = args.wait.wait {
        cluster = ready(api, &cluster.name, limit).await?;
    }
    show_new(output, &cluster);
    Ok(())
}

/// Adds the clusters that are still being deleted, without times. Their name would otherwise not be found, or select an older cluster.
fn with_deleting(deleted: Vec<DeletedCluster>, mut existing: Vec<Cluster>) -> Vec<DeletedCluster> {
    existing.retain(|cluster| cluster.state == ClusterState::Deleting && deleted.iter().all(|other| other.id != cluster.id));
    existing.into_iter().map(|Cluster { name, id, .. }| DeletedCluster { name, id, ..DeletedCluster::default() }).chain(deleted).collect()
}

/// Several deleted clusters can share a name. The user then has to choose by ID.
fn find_id(deleted: &[DeletedCluster], wanted: &str) -> Result<String, CliError> {
    if deleted.iter().any(|cluster| cluster.id == wanted) {
        return Ok(wanted.to_owned());
    }
    let named: Vec<&DeletedCluster> = deleted.iter().filter(|cluster| cluster.name == wanted).collect();
    match named.as_slice() {
        [] => Err(CliError::Refused { code: 404, detail: format!("deleted cluster {wanted:?} not found; see `wheelhouse cluster list --deleted`") }),
        [cluster] => Ok(cluster.id.clone()),
        several => {
            let choice = |cluster: &&DeletedCluster| match cluster.deleted_at.as_str() {
                "" => format!("\n  {}  still being deleted", cluster.id),
                time => format!("\n  {}  deleted {}", cluster.id, local_time(time)),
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
        let deleted = [("shop", "c1"), ("shop", "c2"), ("blog", "c3")].map(|(name, id)| DeletedCluster {
            name: name.into(),
            id: id.into(),
            ..DeletedCluster::default()
        });
        assert_eq!(["blog", "c2"].map(|wanted| find_id(&deleted, wanted).ok()), [Some("c3".into()), Some("c2".into())]);
        assert!(matches!(find_id(&deleted, "shop"), Err(CliError::Usage(message)) if message.contains("c1") && message.contains("c2")));
        assert!(matches!(find_id(&deleted, "wiki"), Err(CliError::Refused { code: 404, .. })));
    }

    #[test]
    fn cluster_that_is_being_deleted_is_not_mistaken_for_an_older_one() {
        let find = |deleted: &[&str], state: ClusterState| {
            let old = DeletedCluster { name: "shop".into(), deleted_at: "2026-01-01T00:00:00Z".into(), ..DeletedCluster::default() };
            let deleted = deleted.iter().map(|id| DeletedCluster { id: (*id).into(), ..old.clone() }).collect();
            find_id(&with_deleting(deleted, vec![Cluster { name: "shop".into(), id: "new".into(), state, ..Cluster::default() }]), "shop")
        };
        let found = [find(&[], ClusterState::Deleting), find(&["new"], ClusterState::Deleting), find(&["old"], ClusterState::Ready)];
        assert_eq!(found.map(Result::unwrap), ["new", "new", "old"]);
        assert!(matches!(find(&["old"], ClusterState::Deleting), Err(CliError::Usage(message)) if message.contains("new  still being deleted")));
    }
}
