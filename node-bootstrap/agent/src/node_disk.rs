//! Creates and deletes the directories of node-disk volumes, as the provisioner requests in annotations of this Node.
//!
//! This runs in the agent and not in the kubelet, so that `--stock` nodes have volumes too.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::{Value, json};
use tokio::sync::watch;
use wheelhouse_client::informer::{Objects, Resource, keep};
use wheelhouse_client::{Client, ClientError, ListOptions, PatchKind};
use wheelhouse_kinds::core::persistentvolume::disk::{DISK_ANNOTATION, Disk};
use wheelhouse_kinds::core::persistentvolume::node_disk::{self, DIRECTORY_ANNOTATION, ENABLED_LABEL, Step};
use wheelhouse_kinds::core::persistentvolume::trash::{self, ERASE_PREFIX, LIST_ANNOTATION};
use wheelhouse_kubelet::volumes::trash::Trash;
use wheelhouse_runtime::removal::{self, Loss};
use wheelhouse_runtime::{Stop, ignore_not_found};

use crate::volume_owners::Owners;

/// Delay before a failed request or watch is retried.
const RETRY: Duration = Duration::from_secs(5);
/// Deleted volumes that the Node lists. They take a sixth of the room for its annotations.
const MAX_LISTED: usize = 1000;
/// Why a deleted volume cannot return.
const ERASED: &str = "its files were erased; delete the claim to start with an empty volume";
const NODES: Resource = Resource { group: "", version: "v1", plural: "nodes" };

pub struct NodeDisk {
    pub client: Client,
    pub node_name: String,
    /// Absolute path of the directory that holds the volumes.
    pub root: PathBuf,
    pub trash: Arc<Trash>,
    /// The id of the node's cluster.
    pub cluster: String,
    /// What the Node reports about the disk. While its sender lives, the Node offers no volumes before the first value.
    pub report: watch::Receiver<Option<Disk>>,
}

impl NodeDisk {
    pub async fn run(self, mut stop: Stop) {
        let (sender, node) = watch::channel(None);
        let own = ListOptions { field_selector: format!("metadata.name={}", self.node_name), ..ListOptions::default() };
        let publish = move |nodes: &Objects<Node>| drop(sender.send_replace(nodes.values().next().map(|node| node.metadata.clone())));
        let informer = keep(self.client.clone(), NODES, own, RETRY, publish);
        // Erasing a large volume takes minutes and must not delay new ones.
        let quick = self.serve(node.clone(), &[Step::Create, Step::Discard]);
        let slow = self.serve(node, &[Step::Delete]);
        stop.or(async { tokio::join!(informer, quick, slow) }).await;
    }

    async fn serve(&self, mut node: watch::Receiver<Option<ObjectMeta>>, steps: &[Step]) {
        let mut report = self.report.clone();
        loop {
            let current = node.borrow_and_update().clone();
            if let Some(current) = current
                && let Err(error) = self.reconcile(&current, steps).await
            {
                tracing::warn!(error = &error as &dyn std::error::Error, "failed to report node-disk volumes; retrying");
            }
            tokio::select! {
                Ok(()) = node.changed() => {}
                Ok(()) = report.changed() => {}
                () = tokio::time::sleep(RETRY) => {}
            }
        }
    }

    /// Executes the requests with one of `steps`, and replies. Public for the node groups' simulation.
    #[doc(hidden)]
    pub async fn reconcile(&self, node: &ObjectMeta, steps: &[Step]) -> Result<(), ClientError> {
        let disk = self.report.borrow().clone();
        let advertises = steps.contains(&Step::Create) && (disk.is_some() || self.report.has_changed().is_err());
        let mut metadata = if advertises { advertisement(node, &self.root, disk.as_ref()) } else { Value::Null };
        let mut pending = node_disk::requests(node);
        let to_erase: Vec<&str> = if steps.contains(&Step::Delete) { trash::to_erase(node).collect() } else { Vec::new() };
        for &volume in &to_erase {
            // A user has asked for it. The annotation stays until that succeeds.
            if !pending.contains_key(volume) && self.erase(volume).await.is_ok() {
                metadata["annotations"][format!("{ERASE_PREFIX}{volume}")] = Value::Null;
            }
        }
        pending.retain(|_, request| steps.contains(&request.step));
        for (volume, request) in pending {
            let owners = Owners { directory: self.root.clone(), cluster: self.cluster.clone() };
            let (name, step) = (volume.to_owned(), request.step);
            // The reply takes the volume off the list, so from then on only its error says that it had files.
            let had_files = trash::listed(node).any(|listed| listed == volume) || request.error.is_some_and(|error| error.ends_with(ERASED));
            let work = move |trash: &Trash| {
                if step == Step::Create && had_files {
                    check_kept(&owners.directory, trash, &name)?;
                }
                execute_if_own(&owners, trash, &name, step)
            };
            let mut result = self.blocking(work).await;
            if step == Step::Delete && result.is_ok() && to_erase.contains(&volume) {
                result = self.erase(volume).await.and(result);
            }
            let reply = match result.map_err(|error| format!("{}: {error}", self.root.join(volume).display())) {
                Ok(done) => done.as_str().to_owned(),
                Err(error) if request.error == Some(error.as_str()) => continue,
                Err(error) => step.failed(&error),
            };
            tracing::info!(volume, reply, "handled a node-disk request");
            metadata["annotations"][node_disk::request_key(volume)] = reply.into();
        }
        // In one patch with the replies, so that a restore always finds the volume or its listing.
        if let Ok(mut kept) = self.blocking(Trash::list).await {
            kept.truncate(MAX_LISTED);
            if !trash::listed(node).eq(kept.iter().map(String::as_str)) {
                metadata["annotations"][LIST_ANNOTATION] = json!((!kept.is_empty()).then(|| kept.join(",")));
            }
        }
        if !metadata.is_null() {
            let nodes = self.client.api("", "v1", "nodes", "");
            nodes.patch::<Value>(&self.node_name, "", PatchKind::Merge, "", &json!({"metadata": metadata})).await?;
        }
        Ok(())
    }

    async fn erase(&self, volume: &str) -> io::Result<()> {
        let volume = volume.to_owned();
        self.blocking(move |trash| trash.erase(&volume)).await
    }

    async fn blocking<T: Send + 'static>(&self, work: impl FnOnce(&Trash) -> io::Result<T> + Send + 'static) -> io::Result<T> {
        let trash = Arc::clone(&self.trash);
        tokio::task::spawn_blocking(move || work(&trash)).await?
    }
}

/// The metadata that the Node lacks, or null. A label that a user set to `false` is kept.
fn advertisement(node: &ObjectMeta, root: &Path, disk: Option<&Disk>) -> Value {
    let mut metadata = Value::Null;
    let root = root.display().to_string();
    if node.annotations.as_ref().and_then(|all| all.get(DIRECTORY_ANNOTATION)) != Some(&root) {
        metadata["annotations"][DIRECTORY_ANNOTATION] = root.into();
    }
    if disk.is_some() && Disk::in_meta(node).as_ref() != disk {
        metadata["annotations"][DISK_ANNOTATION] = json!(disk).to_string().into();
    }
    if !node.labels.as_ref().is_some_and(|all| all.contains_key(ENABLED_LABEL)) {
        metadata["labels"][ENABLED_LABEL] = "true".into();
    }
    metadata
}

/// Fails if a volume that the Node has listed as deleted was erased since, for example while the
/// node was unreachable. An empty directory would pass for the old one.
fn check_kept(root: &Path, trash: &Trash, volume: &str) -> io::Result<()> {
    let is_kept = root.join(volume).try_exists()? || trash.list()?.iter().any(|kept| kept == volume);
    if is_kept { Ok(()) } else { Err(io::Error::other(ERASED)) }
}

/// [`execute`], without touching another cluster's volume of the same name.
fn execute_if_own(owners: &Owners, trash: &Trash, volume: &str, step: Step) -> io::Result<Step> {
    match step {
        Step::Create => owners.claim(volume)?,
        Step::Delete | Step::Discard if !owners.may_delete(volume) => return Ok(Step::Deleted),
        _ => {}
    }
    let reply = execute(&owners.directory, trash, volume, step)?;
    owners.release(volume).map(|()| reply)
}

/// Executes a request idempotently and returns the reply.
fn execute(root: &Path, trash: &Trash, volume: &str, step: Step) -> io::Result<Step> {
    let path = root.join(volume);
    let removal = match step {
        Step::Created | Step::Deleted => return Ok(step),
        Step::Create => return trash.recover(volume).and_then(|()| create(root, &path)).map(|()| Step::Created),
        Step::Discard => fs::remove_dir(&path).or_else(|error| if error.kind() == ErrorKind::DirectoryNotEmpty { Ok(()) } else { Err(error) }),
        Step::Delete => match trash.put(volume) {
            // Deleting a claim must free a disk that is too full for a rename.
            Err(error) if error.kind() == ErrorKind::StorageFull && !trash.can_free(root) => removal::permit(root, &path, Loss::Requested)?.run(),
            moved => moved,
        },
    };
    ignore_not_found(removal).map(|()| Step::Deleted)
}

/// Any user of a pod can write to its volume, and the parent directory keeps out the machine's other users.
fn create(root: &Path, path: &Path) -> io::Result<()> {
    if !path.is_dir() {
        let staged = path.with_extension("new");
        DirBuilder::new().recursive(true).mode(0o700).create(&staged)?;
        fs::set_permissions(root, Permissions::from_mode(0o700))?;
        fs::set_permissions(&staged, Permissions::from_mode(0o777))?;
        fs::rename(&staged, path)?;
    }
    // A bound volume whose directory was lost in a power failure would never mount.
    root.ancestors().take(2).try_for_each(|directory| File::open(directory)?.sync_all())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_delete_removes_content_and_it_follows_no_links() {
        let state = tempfile::tempdir().unwrap();
        let root = state.path().join("volumes");
        let trash = Trash::open(&root, "c-1");
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        for name in ["pvc-a", "pvc-b"] {
            assert_eq!(execute(&root, &trash, name, Step::Create).unwrap(), Step::Created);
            fs::write(root.join(name).join("data"), name).unwrap();
        }
        assert_eq!((mode(&root), mode(&root.join("pvc-a"))), (0o700, 0o777));
        for step in [Step::Create, Step::Discard] {
            execute(&root, &trash, "pvc-a", step).unwrap();
            assert!(root.join("pvc-a/data").exists());
        }
        std::os::unix::fs::symlink("../pvc-b", root.join("pvc-a/link")).unwrap();
        for _ in 0..2 {
            assert_eq!(execute(&root, &trash, "pvc-a", Step::Delete).unwrap(), Step::Deleted);
        }
        execute(&root, &trash, "pvc-a", Step::Create).unwrap();
        assert!(root.join("pvc-a/data").exists(), "it returns from the trash");
        execute(&root, &trash, "pvc-a", Step::Delete).unwrap();
        trash.erase("pvc-a").unwrap();
        assert_eq!(fs::read_dir(&root).unwrap().count(), 1);
        assert!(!root.join("pvc-a").exists() && root.join("pvc-b/data").exists());
    }

    /// Starts the agent of `cluster`, and executes a request for `pvc-a`. Returns that directory.
    fn request(root: &Path, cluster: &str, step: Step) -> io::Result<PathBuf> {
        let owners = Owners::of(root, cluster);
        owners.adopt()?;
        execute_if_own(&owners, &Trash::open(&owners.directory, cluster), "pvc-a", step)?;
        Ok(owners.directory.join("pvc-a"))
    }

    fn written_by_an_older_agent() -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("pvc-a/rows")).unwrap();
        root
    }

    #[test]
    fn a_clone_neither_reads_nor_deletes_the_originals_volume() {
        for last_step in [Step::Created, Step::Delete] {
            let state = written_by_an_older_agent();
            let root = state.path();
            let original = request(root, "c-1", last_step).unwrap();
            Owners::join(root, "c-clone.example.com").unwrap();
            let cloned = request(root, "c-clone", Step::Create).unwrap();
            assert_ne!(cloned, original);
            assert_eq!(fs::read_dir(&cloned).unwrap().count(), 0);
            request(root, "c-clone", Step::Delete).unwrap();
            assert_eq!(original.join("rows").exists(), last_step == Step::Created);

            Owners::join(root, "c-1.example.com").unwrap();
            assert_eq!(request(root, "c-1", Step::Create).unwrap(), original);
            assert!(original.join("rows").exists());
            assert_eq!(Owners::of(root, "c-1").other_directories(root), [cloned.parent().unwrap()]);
        }
    }

    #[test]
    fn a_volume_left_before_a_join_is_given_to_no_new_claim_but_can_be_deleted_and_restored() {
        let state = written_by_an_older_agent();
        let root = state.path();
        Owners::join(root, "c-clone").unwrap();
        assert!(request(root, "c-clone", Step::Create).unwrap_err().to_string().contains("belongs to another cluster"));
        assert!(request(root, "c-clone", Step::Discard).unwrap().join("rows").exists());
        Owners::join(root, "c-1").unwrap();
        assert!(!request(root, "c-1", Step::Delete).unwrap().exists());
        assert!(request(root, "c-1", Step::Create).unwrap().join("rows").exists());
        assert!(request(root, "c-clone", Step::Delete).unwrap().join("rows").exists(), "it is recorded now");
    }

    #[test]
    fn requests_for_other_paths_are_ignored() {
        let annotations = ["pvc-a", "..", "pvc-a/../..", "backup", ""].map(|name| (node_disk::request_key(name), "delete".to_owned()));
        let node = ObjectMeta { annotations: Some(annotations.into()), ..ObjectMeta::default() };
        assert_eq!(node_disk::requests(&node).into_keys().collect::<Vec<_>>(), ["pvc-a"]);
    }

    #[test]
    fn node_that_opted_out_keeps_its_label() {
        let node = ObjectMeta { labels: Some([(ENABLED_LABEL.into(), "false".into())].into()), ..ObjectMeta::default() };
        assert_eq!(advertisement(&node, Path::new("/v"), None), json!({"annotations": {DIRECTORY_ANNOTATION: "/v"}}));
    }

    #[test]
    fn disk_is_reported_in_the_patch_that_offers_volumes_and_only_once() {
        let disk = Disk { capacity_bytes: 100, available_bytes: 50, unable: None };
        let node: ObjectMeta = serde_json::from_value(advertisement(&ObjectMeta::default(), Path::new("/v"), Some(&disk))).unwrap();
        assert_eq!(Disk::in_meta(&node).as_ref(), Some(&disk));
        assert_eq!(advertisement(&node, Path::new("/v"), Some(&disk)), Value::Null);
    }
}
