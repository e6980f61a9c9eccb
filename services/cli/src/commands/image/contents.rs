//! Finds the images of a Docker archive or an OCI layout, checks their digests, and gives them full names.
//!
//! containerd moves a name to the new image before it unpacks that, so a damaged layer would replace a working build. It also stores an OCI layout's
//! names as they are, where no pod would find `shop:1`. So the archive gets a new table of contents.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::members::Members;
use super::reference;
use crate::json::{elements, text};

const DOCKER_TABLE: &str = "manifest.json";
const OCI_TABLE: &str = "index.json";
const CONTAINERD_NAME: &str = "io.containerd.image.name";
const OCI_NAME: &str = "org.opencontainers.image.ref.name";
/// Docker nests one index in another.
const MAX_DEPTH: usize = 4;

/// The digest of an image's configuration for each Linux architecture.
type Ids = BTreeMap<String, String>;

#[derive(Debug, PartialEq)]
pub(super) struct Image {
    pub name: String,
    pub ids: Ids,
}

pub(super) struct Contents {
    pub images: Vec<Image>,
    /// The name and the new content of the table of contents.
    pub table: (&'static str, Value),
}

/// `rename` replaces the names of the archive's only image.
pub(super) fn read(members: &Members<'_>, rename: Option<&str>) -> Result<Contents, String> {
    // Docker 25 and later write both formats, and containerd then reads this one.
    let contents = if members.has("oci-layout") {
        oci(members, rename)?
    } else if members.has(DOCKER_TABLE) {
        docker(members, rename)?
    } else {
        return Err(format!("it has neither {DOCKER_TABLE} nor oci-layout; write it with `docker save`, not `docker export`"));
    };
    let mut seen = BTreeMap::new();
    for Image { name, ids } in &contents.images {
        if ids.is_empty() {
            return Err(format!("{name} is not an image for Linux"));
        }
        if seen.insert(name, ids).is_some_and(|other| other != ids) {
            return Err(format!("it has two images with the name {name}"));
        }
    }
    Ok(contents)
}

fn docker(members: &Members<'_>, rename: Option<&str>) -> Result<Contents, String> {
    let table = members.json(DOCKER_TABLE)?;
    let entries = elements(&table).map(|entry| (entry, elements(&entry["RepoTags"]).map(text).collect())).collect();
    let (mut images, mut kept) = (Vec::new(), Vec::new());
    for (entry, names) in named(entries, rename)? {
        let config = members.json(text(&entry["Config"]))?;
        let (layers, digests) = (elements(&entry["Layers"]), elements(&config["rootfs"]["diff_ids"]));
        if layers.len() != digests.len() {
            return Err(format!("{} has {} layers, and its configuration lists {}", names[0], layers.len(), digests.len()));
        }
        for (layer, expected) in layers.map(text).zip(digests) {
            if members.layer_digest(layer)?.is_some_and(|digest| digest != text(expected)) {
                return Err(format!("{layer} is damaged: its digest is wrong"));
            }
        }
        let ids = ids_of(&config, members.digest(text(&entry["Config"]))?);
        kept.push(json!({"Config": entry["Config"], "Layers": entry["Layers"], "RepoTags": names}));
        images.extend(names.into_iter().map(|name| Image { name, ids: ids.clone() }));
    }
    Ok(Contents { images, table: (DOCKER_TABLE, kept.into()) })
}

fn oci(members: &Members<'_>, rename: Option<&str>) -> Result<Contents, String> {
    let index = members.json(OCI_TABLE)?;
    let mut entries: BTreeMap<&str, (&Value, Vec<&str>)> = BTreeMap::new();
    for descriptor in elements(&index["manifests"]) {
        let annotation = |key: &str| descriptor["annotations"][key].as_str();
        // The standard annotation often holds only a tag.
        let name = annotation(CONTAINERD_NAME).or(annotation(OCI_NAME).filter(|name| name.contains([':', '/'])));
        entries.entry(text(&descriptor["digest"])).or_insert((descriptor, Vec::new())).1.extend(name);
    }
    let (mut images, mut kept, mut blobs) = (Vec::new(), Vec::new(), Blobs { members, checked: BTreeMap::new() });
    for (descriptor, names) in named(entries.into_values().collect(), rename)? {
        let ids = blobs.image(descriptor, MAX_DEPTH)?;
        for name in names {
            let mut descriptor = descriptor.clone();
            descriptor["annotations"] = json!({CONTAINERD_NAME: name});
            kept.push(descriptor);
            images.push(Image { name, ids: ids.clone() });
        }
    }
    Ok(Contents { images, table: (OCI_TABLE, json!({"schemaVersion": 2, "manifests": kept})) })
}

/// The entries that have a name, with their full names. Signatures and attestations have none.
fn named<'a>(entries: Vec<(&'a Value, Vec<&str>)>, rename: Option<&str>) -> Result<Vec<(&'a Value, Vec<String>)>, String> {
    let has_names = entries.iter().any(|(_, names)| !names.is_empty());
    let entries: Vec<_> = entries.into_iter().filter(|(_, names)| !has_names || !names.is_empty()).collect();
    match (rename, &entries[..]) {
        (_, []) => Err("it has no image".to_owned()),
        (Some(name), [(entry, _)]) => Ok(vec![(*entry, vec![name.to_owned()])]),
        (Some(_), _) => Err(format!("it has {} images, and --name can name only one", entries.len())),
        (None, _) if !has_names => Err("its image has no name; give it one with --name".to_owned()),
        (None, _) => {
            entries.into_iter().map(|(entry, names)| Ok((entry, names.into_iter().map(reference::normalize).collect::<Result<_, _>>()?))).collect()
        }
    }
}

struct Blobs<'a> {
    members: &'a Members<'a>,
    /// By path, so that a blob that many images share is read once. A manifest or an index has its result here.
    checked: BTreeMap<String, Option<Ids>>,
}

impl Blobs<'_> {
    fn image(&mut self, descriptor: &Value, depth: usize) -> Result<Ids, String> {
        let path = self.check(descriptor)?;
        if let Some(Some(ids)) = self.checked.get(&path) {
            return Ok(ids.clone());
        }
        let document = self.members.json(&path)?;
        let mut ids = Ids::new();
        if document["manifests"].is_array() {
            let depth = depth.checked_sub(1).ok_or("its indexes are nested too deeply")?;
            // An index lists all platforms, even if only one was saved.
            let members = self.members;
            for child in elements(&document["manifests"]).filter(|child| members.has(&blob_path(child))).rev() {
                ids.extend(self.image(child, depth)?);
            }
        } else {
            let config = self.members.json(&self.check(&document["config"])?)?;
            elements(&document["layers"]).try_for_each(|layer| self.check(layer).map(drop))?;
            ids = ids_of(&config, text(&document["config"]["digest"]).to_owned());
        }
        self.checked.insert(path, Some(ids.clone()));
        Ok(ids)
    }

    /// Returns the blob's path.
    fn check(&mut self, descriptor: &Value) -> Result<String, String> {
        let path = blob_path(descriptor);
        if !self.checked.contains_key(&path) {
            if self.members.digest(&path)? != text(&descriptor["digest"]) {
                return Err(format!("{path} is damaged: its digest is wrong"));
            }
            self.checked.insert(path.clone(), None);
        }
        Ok(path)
    }
}

fn blob_path(descriptor: &Value) -> String {
    format!("blobs/{}", text(&descriptor["digest"]).replacen(':', "/", 1))
}

/// Empty for Windows and for an attestation.
fn ids_of(config: &Value, digest: String) -> Ids {
    (config["os"] == "linux").then(|| (text(&config["architecture"]).to_owned(), digest)).into_iter().collect()
}
