//! Which volume a claim gets: one that it is bound to already, else the smallest that is large enough and fits in every other way. The binder asks for
//! any node, the scheduler for one.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{ObjectReference, PersistentVolume, PersistentVolumeClaim, TopologySelectorTerm};
use k8s_openapi::api::storage::v1::StorageClass;
use wheelhouse_meta::Quantity;

use super::copies::filling::names_copy;
use super::node_disk::volume_name;
use crate::core::node::affinity::NodeTerm;
use crate::owned;
use crate::validation::{items, text};

/// The annotation that named a class before there was a field.
const OLD_CLASS: &str = "volume.beta.kubernetes.io/storage-class";

/// A node that a volume must be reachable from.
#[derive(Clone, Copy, Debug)]
pub struct OnNode<'a> {
    pub name: &'a str,
    pub labels: &'a BTreeMap<String, String>,
}

/// Where the volume shall be found.
#[derive(Clone, Copy, Debug)]
pub enum Search<'a> {
    /// Anywhere.
    Binder,
    /// Only what is reserved for the claim already: its pod's node decides about the rest.
    Reserved,
    Scheduler(OnNode<'a>),
}

/// A claim's class; empty for none.
pub fn class_of(claim: &PersistentVolumeClaim) -> &str {
    let old = claim.metadata.annotations.as_ref().and_then(|annotations| annotations.get(OLD_CLASS));
    old.map_or_else(|| claim.spec.as_ref().map_or("", |spec| text(&spec.storage_class_name)), String::as_str)
}

fn class_of_volume(volume: &PersistentVolume) -> &str {
    let old = volume.metadata.annotations.as_ref().and_then(|annotations| annotations.get(OLD_CLASS));
    old.map_or_else(|| volume.spec.as_ref().map_or("", |spec| text(&spec.storage_class_name)), String::as_str)
}

/// Whether a volume's reference means this claim; one that was written by hand may lack the uid.
pub fn refers_to(reference: &ObjectReference, claim: &PersistentVolumeClaim) -> bool {
    let uid = text(&reference.uid);
    text(&reference.name) == text(&claim.metadata.name)
        && text(&reference.namespace) == text(&claim.metadata.namespace)
        && (uid.is_empty() || uid == text(&claim.metadata.uid))
}

/// Why a volume that a claim names cannot be its own; the texts are upstream's.
pub fn misfit(volume: &PersistentVolume, claim: &PersistentVolumeClaim) -> Option<&'static str> {
    let (Some(offered), Some(wanted)) = (&volume.spec, &claim.spec) else { return Some("the object has no spec") };
    if size(volume).is_none_or(|size| size < requested(claim)) {
        return Some("requested PV is too small");
    }
    if class_of_volume(volume) != class_of(claim) {
        return Some("storageClassName does not match");
    }
    if text(&offered.volume_attributes_class_name) != text(&wanted.volume_attributes_class_name) {
        return Some("volumeAttributesClassName does not match");
    }
    if mode(&offered.volume_mode) != mode(&wanted.volume_mode) {
        return Some("incompatible volumeMode");
    }
    if !items(&wanted.access_modes).iter().all(|mode| items(&offered.access_modes).contains(mode)) {
        return Some("incompatible accessMode");
    }
    None
}

/// The volume for a claim. `taken` are names that other claims of the same pod will get.
pub fn best<'a>(
    claim: &PersistentVolumeClaim,
    volumes: impl IntoIterator<Item = &'a PersistentVolume>,
    search: Search<'_>,
    taken: &BTreeSet<String>,
) -> Option<&'a PersistentVolume> {
    let selector = claim.spec.as_ref().and_then(|spec| spec.selector.as_ref()).map(|selector| owned::selector(Some(selector)));
    let mut smallest: Option<(&PersistentVolume, Quantity)> = None;
    // Any other volume lacks the files of the claim's copy.
    let filled = names_copy(claim).then(|| volume_name(text(&claim.metadata.uid)));
    for volume in volumes.into_iter().filter(|volume| filled.is_none() || volume.metadata.name == filled) {
        let Some(spec) = &volume.spec else { continue };
        let Some(size) = size(volume) else { continue };
        let reserved = spec.claim_ref.as_ref();
        let ours = reserved.is_some_and(|reference| refers_to(reference, claim));
        let away = volume.metadata.deletion_timestamp.is_some() || taken.contains(text(&volume.metadata.name)) || size < requested(claim);
        let other_mode = mode(&spec.volume_mode) != mode(&claim.spec.as_ref().and_then(|spec| spec.volume_mode.clone()));
        if away || other_mode || (reserved.is_some() && !ours) {
            continue;
        }
        let reachable = match search {
            Search::Scheduler(node) => is_reachable(volume, node),
            Search::Binder | Search::Reserved => true,
        };
        if ours {
            // What is reserved is it, or nothing.
            return reachable.then_some(volume);
        }
        if matches!(search, Search::Reserved) || !reachable || misfit(volume, claim).is_some() {
            continue;
        }
        let available = volume.status.as_ref().is_some_and(|status| text(&status.phase) == "Available");
        let selected = selector.as_ref().is_none_or(|selector| owned::matches(selector, volume.metadata.labels.as_ref()));
        if available && selected && smallest.as_ref().is_none_or(|(_, least)| size < *least) {
            smallest = Some((volume, size));
        }
    }
    smallest.map(|(volume, _)| volume)
}

/// Whether a node may use the volume by the volume's own word.
pub fn is_reachable(volume: &PersistentVolume, node: OnNode<'_>) -> bool {
    let required = volume.spec.as_ref().and_then(|spec| spec.node_affinity.as_ref()?.required.as_ref());
    required.is_none_or(|required| required.node_selector_terms.iter().any(|term| NodeTerm::parse(term).matches(node.name, node.labels)))
}

/// Whether the class's `allowedTopologies` admit a node with these labels.
pub fn allows(class: &StorageClass, labels: &BTreeMap<String, String>) -> bool {
    let holds = |term: &TopologySelectorTerm| {
        let expressions = items(&term.match_label_expressions);
        !expressions.is_empty() && expressions.iter().all(|wanted| labels.get(&wanted.key).is_some_and(|value| wanted.values.contains(value)))
    };
    let terms = items(&class.allowed_topologies);
    terms.is_empty() || terms.iter().any(holds)
}

fn size(volume: &PersistentVolume) -> Option<Quantity> {
    volume.spec.as_ref()?.capacity.as_ref()?.get("storage").and_then(|quantity| Quantity::parse(&quantity.0).ok())
}

fn requested(claim: &PersistentVolumeClaim) -> Quantity {
    let requests = claim.spec.as_ref().and_then(|spec| spec.resources.as_ref()?.requests.as_ref());
    requests.and_then(|requests| requests.get("storage")).and_then(|quantity| Quantity::parse(&quantity.0).ok()).unwrap_or_default()
}

fn mode(mode: &Option<String>) -> &str {
    match text(mode) {
        "" => "Filesystem",
        mode => mode,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn volume(name: &str, size: &str, more: Value) -> PersistentVolume {
        let mut spec = json!({"capacity": {"storage": size}, "accessModes": ["ReadWriteOnce"], "storageClassName": "local"});
        more.as_object().unwrap().iter().for_each(|(key, value)| spec[key] = value.clone());
        let object = json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name, "labels": {"disk": name}}, "spec": spec,
            "status": {"phase": "Available"}});
        serde_json::from_value(object).unwrap()
    }

    fn claim(size: &str, more: Value) -> PersistentVolumeClaim {
        let mut spec = json!({"resources": {"requests": {"storage": size}}, "accessModes": ["ReadWriteOnce"], "storageClassName": "local"});
        more.as_object().unwrap().iter().for_each(|(key, value)| spec[key] = value.clone());
        let metadata = json!({"name": "c", "namespace": "ns", "uid": "u"});
        serde_json::from_value(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec})).unwrap()
    }

    fn found(claim: &PersistentVolumeClaim, volumes: &[PersistentVolume], search: Search<'_>) -> Option<String> {
        best(claim, volumes, search, &BTreeSet::new()).and_then(|volume| volume.metadata.name.clone())
    }

    #[test]
    fn the_smallest_that_fits_is_taken() {
        let volumes = [volume("a", "5Gi", json!({})), volume("b", "2Gi", json!({})), volume("c", "1Gi", json!({}))];
        let of = |more: Value| found(&claim("1.5Gi", more), &volumes, Search::Binder);
        assert_eq!(of(json!({})).as_deref(), Some("b"));
        assert_eq!(of(json!({"selector": {"matchLabels": {"disk": "a"}}})).as_deref(), Some("a"));
        for more in [json!({"storageClassName": "x"}), json!({"accessModes": ["ReadWriteMany"]}), json!({"volumeMode": "Block"})] {
            assert_eq!(of(more.clone()), None, "{more}");
        }
        assert_eq!(found(&claim("6Gi", json!({})), &volumes, Search::Binder), None);
        assert_eq!(found(&claim("1Gi", json!({})), &volumes, Search::Reserved), None);
        let taken = BTreeSet::from(["b".to_owned()]);
        assert_eq!(best(&claim("1.5Gi", json!({})), &volumes, Search::Binder, &taken).unwrap().metadata.name.as_deref(), Some("a"));
    }

    #[test]
    fn what_is_reserved_is_taken_and_nothing_of_others() {
        let reference = |name: &str, uid: &str| json!({"claimRef": {"name": name, "namespace": "ns", "uid": uid}});
        let volumes = [volume("small", "1Gi", json!({})), volume("own", "9Gi", reference("c", "")), volume("others", "1Gi", reference("d", "x"))];
        assert_eq!(found(&claim("1Gi", json!({})), &volumes, Search::Binder).as_deref(), Some("own"));
        assert_eq!(found(&claim("1Gi", json!({})), &volumes, Search::Reserved).as_deref(), Some("own"));
        let stale = [volume("old", "1Gi", reference("c", "another"))];
        assert_eq!(found(&claim("1Gi", json!({})), &stale, Search::Binder), None);
    }

    #[test]
    fn a_node_gets_what_it_can_reach() {
        let on = |node: &str| json!({"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}]}}});
        let volumes = [volume("a", "1Gi", on("n1")), volume("b", "2Gi", on("n2"))];
        let at = |node: &str| {
            let labels = BTreeMap::from([("kubernetes.io/hostname".to_owned(), node.to_owned())]);
            found(&claim("1Gi", json!({})), &volumes, Search::Scheduler(OnNode { name: node, labels: &labels }))
        };
        assert_eq!((at("n1").as_deref(), at("n2").as_deref(), at("n3")), (Some("a"), Some("b"), None));
    }
}
