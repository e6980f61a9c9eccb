//! Records an update or an apply by editing `managedFields` as JSON.
//!
//! The general path decodes every entry into a [`Set`](super::Set) and encodes it again, which costs more than the rest of a small write.
//! If the entries are already what that would produce, only the paths that changed need an edit.
//!
//! [`Edit::plan`] declines everything unusual: entries of another version or in another spelling, list keys that need escapes or occur twice,
//! and managers that must be folded. The general path defines the result, and the tests compare the two.

mod applied;
mod diff;
mod fields;
mod keys;
#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use serde_json::{Map, Value};
use wheelhouse_base::Timestamp;
use wheelhouse_schema::Schema;

pub(super) use self::applied::apply;
use self::fields::Fields;
use super::managed::{MAX_UPDATE_MANAGERS, Managed};
use super::manager::{Manager, SingleVersion};
use super::update::update_decoded;
use crate::object::Object;
use crate::time;

/// Entries are compared in pairs, so more than these take the general path.
const MAX_ENTRIES: usize = 16;

static UNOWNED: LazyLock<Value> = LazyLock::new(|| super::update::UNOWNED.to_fields_v1());

/// The paths that one write changed and removed.
pub(super) struct Edit {
    changed: Fields,
    removed: Fields,
}

impl Edit {
    /// Compares the objects. Returns `None` if the write needs the general path.
    pub(super) fn plan(live: &Value, new: &Value, entries: Option<&Value>, manager: &Manager<'_>, schema: &Schema) -> Option<Self> {
        let is_editable = match entries {
            Some(entries) => are_canonical(entries.as_array()?, manager.api_version, schema),
            // An object that exists without managers is not tracked.
            None => live.uid().is_empty(),
        };
        if is_editable { Self::between(live, new, manager, schema) } else { None }
    }

    fn between(live: &Value, new: &Value, manager: &Manager<'_>, schema: &Schema) -> Option<Self> {
        let (mut changed, mut removed) = diff::objects(live, new, schema)?;
        for path in manager.reset_fields {
            fields::remove_subtree(&mut changed, path);
            fields::remove_subtree(&mut removed, path);
        }
        Some(Self { changed, removed })
    }

    /// Edits the entries that [`Self::plan`] saw. Returns `None` if no manager is left.
    pub(super) fn apply(mut self, entries: Option<Value>, manager: &Manager<'_>) -> Option<Value> {
        let mut entries = match entries {
            Some(Value::Array(entries)) => entries,
            _ => Vec::new(),
        };
        self.take_from(&mut entries);
        remove_unowned(&mut self.changed);
        if !self.changed.is_empty() {
            take_ownership(&mut entries, self.changed, manager);
        }
        sort(&mut entries);
        (!entries.is_empty()).then_some(Value::Array(entries))
    }

    /// Takes the paths from their owners, and drops the entries that own nothing else.
    fn take_from(&self, entries: &mut Vec<Value>) {
        entries.retain_mut(|entry| {
            let Some(Value::Object(owned)) = entry.get_mut("fieldsV1") else { return false };
            fields::subtract(owned, &self.changed);
            fields::subtract(owned, &self.removed);
            !owned.is_empty()
        });
    }
}

/// Gives edited entries the order and spelling in which they are stored. Leaves invalid ones alone.
pub fn normalise_entries(entries: &mut Vec<Value>) {
    let api_version = entries.first().and_then(|entry| entry["apiVersion"].as_str()).unwrap_or_default();
    if are_canonical(entries, api_version, &Schema::Any) {
        sort(entries);
    } else if let Ok(managed) = Managed::decode(entries) {
        *entries = managed.encode();
    }
}

/// Panics if an `Edit` and the general path record a write differently. Returns the entries after it, and whether they could be edited in place.
pub fn compare_paths(live: &Value, new: &Value, manager: &Manager<'_>, schema: &Schema) -> (Option<Value>, bool) {
    let entries = live["metadata"].get("managedFields");
    let general = update_decoded(live, new.clone(), None, manager, &SingleVersion { api_version: manager.api_version, schema });
    let expected = general["metadata"].get("managedFields").cloned();
    let Some(edit) = Edit::plan(live, new, entries, manager, schema) else { return (expected, false) };
    assert_eq!(edit.apply(entries.cloned(), manager), expected, "from {live} to {new}");
    (expected, true)
}

fn take_ownership(entries: &mut Vec<Value>, changed: Fields, manager: &Manager<'_>) {
    let now = Value::String(time::rfc3339(manager.now));
    let own = entries.iter_mut().find(|entry| identity(entry) == ("Update", name_of(manager), manager.subresource));
    if let Some(Value::Object(entry)) = own {
        if let Some(Value::Object(owned)) = entry.get_mut("fieldsV1") {
            fields::extend(owned, changed);
        }
        entry.insert("time".to_owned(), now);
        return;
    }
    entries.push(new_entry(manager, "Update", changed, Some(now)));
}

fn new_entry(manager: &Manager<'_>, operation: &str, owned: Fields, time: Option<Value>) -> Value {
    let texts = [
        ("apiVersion", manager.api_version),
        ("fieldsType", "FieldsV1"),
        ("manager", name_of(manager)),
        ("operation", operation),
        ("subresource", manager.subresource),
    ];
    let mut entry = Map::new();
    entry.extend(texts.into_iter().filter(|(_, text)| !text.is_empty()).map(|(key, text)| (key.to_owned(), text.into())));
    entry.insert("fieldsV1".to_owned(), Value::Object(owned));
    entry.extend(time.map(|time| ("time".to_owned(), time)));
    Value::Object(entry)
}

fn name_of<'a>(manager: &Manager<'a>) -> &'a str {
    if manager.name.is_empty() { "unknown" } else { manager.name }
}

fn remove_unowned(set: &mut Fields) {
    if let Value::Object(unowned) = &*UNOWNED {
        fields::subtract(set, unowned);
    }
}

fn sort(entries: &mut [Value]) {
    entries.sort_by(|left, right| order(left).cmp(&order(right)));
}

/// Whether decoding and encoding would leave each entry as it is, and one more manager fits.
fn are_canonical(entries: &[Value], api_version: &str, schema: &Schema) -> bool {
    let is_first_of_its_manager = |(index, entry): (usize, &Value)| entries[..index].iter().all(|earlier| identity(earlier) != identity(entry));
    (1..=MAX_ENTRIES).contains(&entries.len())
        && entries.iter().filter(|entry| entry["operation"] == "Update").count() < MAX_UPDATE_MANAGERS
        && entries.iter().all(|entry| is_canonical(entry, api_version, schema))
        && entries.iter().enumerate().all(is_first_of_its_manager)
}

fn is_canonical(entry: &Value, api_version: &str, schema: &Schema) -> bool {
    let mut required = 0;
    for (key, value) in entry.as_object().into_iter().flatten() {
        match (key.as_str(), value) {
            ("apiVersion", Value::String(text)) if text == api_version && !text.is_empty() => required += 1,
            ("fieldsType", Value::String(text)) if text == "FieldsV1" => required += 1,
            ("operation", Value::String(text)) if text == "Apply" || text == "Update" => required += 1,
            ("fieldsV1", Value::Object(owned)) if fields::is_canonical(owned, schema) => required += 1,
            ("manager" | "subresource" | "time", Value::String(text)) if !text.is_empty() => {}
            _ => return false,
        }
    }
    required == 4
}

/// What tells the managers of one version apart.
fn identity(entry: &Value) -> (&str, &str, &str) {
    let text = |key: &str| entry[key].as_str().unwrap_or_default();
    (text("operation"), text("manager"), text("subresource"))
}

/// The order of [`Managed::encode`].
fn order(entry: &Value) -> (&str, i64, &str, &str) {
    let (operation, manager, subresource) = identity(entry);
    (operation, time::from_json(entry.get("time")).map_or(0, Timestamp::as_secs), manager, subresource)
}
