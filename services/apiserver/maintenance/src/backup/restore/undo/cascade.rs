//! What controllers delete after a deletion, according to the state just before it. Pure.

use std::collections::{HashMap, HashSet};

use bytes::Bytes;
use wheelhouse_objects::definition;
use wheelhouse_objects::stored::Meta;

use super::Writes;
use crate::backup::order::annotated_edges;
use crate::backup::state::Stored;

/// The effects of one deletion.
pub struct Cascade {
    /// For each object, whether the request or a controller after it deletes it.
    pub is_deleted: Vec<bool>,
    /// The uids of those objects.
    pub uids: HashSet<String>,
}

impl Cascade {
    pub fn of(objects: &[Stored], writes: &Writes) -> Self {
        let mut contents = contents(objects);
        let mut dependents: HashMap<String, Vec<usize>> = HashMap::new();
        let mut owners_left = vec![0_usize; objects.len()];
        for (index, object) in objects.iter().enumerate() {
            for owner in meta(&object.record.value).owner_references {
                dependents.entry(owner.uid).or_default().push(index);
                owners_left[index] += 1;
            }
        }

        let mut cascade = Self { is_deleted: vec![false; objects.len()], uids: HashSet::new() };
        let mut queue: Vec<usize> = (0..objects.len()).filter(|index| writes.own.contains_key(&objects[*index].record.key)).collect();
        while let Some(index) = queue.pop() {
            if std::mem::replace(&mut cascade.is_deleted[index], true) {
                continue;
            }
            let record = &objects[index].record;
            queue.extend(contents.remove(&record.key).unwrap_or_default());
            let uid = meta(&record.value).uid;
            let deleted = writes.own.get(&record.key).unwrap_or(record);
            let orphans = meta(&deleted.value).finalizers.iter().any(|finalizer| finalizer == "orphan");
            for dependent in dependents.remove(&uid).filter(|_| !orphans).unwrap_or_default() {
                owners_left[dependent] -= 1;
                queue.extend((owners_left[dependent] == 0).then_some(dependent));
            }
            cascade.uids.insert(uid);
        }
        cascade
    }
}

/// By an object's key, the indexes of the objects that go with it without naming it as an owner.
fn contents(objects: &[Stored]) -> HashMap<Bytes, Vec<usize>> {
    let mut contents: HashMap<Bytes, Vec<usize>> = HashMap::new();
    let mut by_kind: HashMap<(&str, &str, &str), Vec<usize>> = HashMap::new();
    let namespace = objects.iter().find(|object| object.of.is_namespace());
    for (index, object) in objects.iter().enumerate() {
        let of = &object.of;
        let namespace = namespace.filter(|_| of.namespaced).map(|namespace| namespace.of.key("", object.namespace()));
        let definition = of.builtin.is_none().then(|| format!("{}{}.{}", definition::PREFIX, of.plural, of.group));
        for key in namespace.into_iter().chain(definition) {
            contents.entry(key.into()).or_default().push(index);
        }
        by_kind.entry((of.group.as_str(), of.plural.as_str(), object.namespace())).or_default().push(index);
    }
    for (follower, first) in annotated_edges(objects) {
        contents.entry(objects[first].record.key.clone()).or_default().push(follower);
    }
    for object in objects {
        if let Some((kind, collects)) = object.of.backup.restore().collects
            && let Some(others) = by_kind.get(&(kind.group, kind.plural, object.namespace()))
            && let Some(before) = object.decode()
        {
            let collected = others.iter().copied().filter(|other| collects(&before, None, objects[*other].name()));
            contents.entry(object.record.key.clone()).or_default().extend(collected);
        }
    }
    contents
}

/// Empty for a removed or unreadable record.
pub fn meta(value: &[u8]) -> Meta {
    Meta::read(value).unwrap_or_default()
}
