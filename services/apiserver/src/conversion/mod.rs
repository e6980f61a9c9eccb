//! Custom resources on their way between the store and everybody else.
//!
//! ```text
//! record, in the version it was written in --complete--> served version --> answers, admission, validation, tables, watches
//! object, in the served version            --convert---> storage version --> record
//! ```
//!
//! Built-in kinds are worked on in their stored version and custom resources in the served one, as their definition's schemas, rules and columns differ
//! by version. Where the definition has no webhook, an apiVersion is all that changes, and [`crate::encode::read`] does it on the way. A webhook is
//! asked here, before anything else looks at a record: what comes back is a record again, whole and in the served version, so that nothing
//! behind this module knows of webhooks. Converted records are remembered for a while ([`cache`]); many watches of one kind ask once.
//!
//! A no-op update of an object that lies in an older version writes it anew in the storage version, which is how stored versions are migrated.

mod cache;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use serde_json::Value;
use wheelhouse_kinds::apiextensions::customresource::conversion::{Webhook, failed};
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{Event, KeyRange, KeyValue, Snapshot};
use wheelhouse_objects::resource::Resource;
use wheelhouse_objects::stored;
use wheelhouse_schema::{Wording, prune};

use crate::request::{Answer, decode};
use crate::server::ApiServer;
use crate::storage::Records;
use crate::webhooks::call;

pub use cache::Cache;

/// How long a webhook may take for one review; upstream's.
const TIMEOUT: Duration = Duration::from_secs(30);

/// What one review holds at most, so that a long list is several reviews of a size that webhooks are written for.
const MAX_OBJECTS: usize = 500;
const MAX_BYTES: usize = 1024 * 1024;

/// Objects in other versions that one write may need. A kind has a few versions, and a few states of the object are looked at.
const MAX_REMEMBERED: usize = 100;

/// The webhook that has to be asked for a resource's records.
fn webhook(resource: &Resource) -> Option<&Webhook> {
    resource.entry.kind()?.conversion()
}

/// Whether records have to go through [`records`] before they are looked at.
pub fn is_needed(resource: &Resource) -> bool {
    webhook(resource).is_some()
}

/// A record in the version that its resource is served in.
pub async fn record(server: &ApiServer, resource: &Resource, record: &Arc<KeyValue>) -> Answer<Arc<KeyValue>> {
    if !is_needed(resource) {
        return Ok(Arc::clone(record));
    }
    let converted = Box::pin(records(server, resource, vec![Arc::clone(record)])).await?;
    Ok(converted.into_iter().next().unwrap_or_else(|| Arc::clone(record)))
}

/// Records in the version that their resource is served in, in their order.
pub async fn records(server: &ApiServer, resource: &Resource, mut records: Vec<Arc<KeyValue>>) -> Answer<Vec<Arc<KeyValue>>> {
    let Some(webhook) = webhook(resource) else { return Ok(records) };
    let remembered = |records: &mut Vec<Arc<KeyValue>>| {
        let mut missing = Vec::new();
        for (at, record) in records.iter_mut().enumerate() {
            match server.extensions.converted.get(resource.index, record) {
                Some(converted) => *record = converted,
                None if is_served_version(resource, record) => {}
                None => missing.push(at),
            }
        }
        missing
    };
    let missing = remembered(&mut records);
    let Some(first) = missing.first() else { return Ok(records) };
    let _turn = server.extensions.converted.turn(resource.index, records[*first].mod_revision).await;
    let missing = remembered(&mut records);
    let mut rest = missing.as_slice();
    while !rest.is_empty() {
        let (batch, later) = rest.split_at(batch_size(rest.iter().map(|at| records[*at].value.len())));
        rest = later;
        let objects: Vec<Value> = batch.iter().map(|at| completed(resource, &records[*at])).collect::<Answer<_>>()?;
        let objects = convert(server, webhook, objects, &resource.api_version).await?;
        for (at, object) in batch.iter().zip(objects) {
            let converted = Arc::new(KeyValue { value: shown(resource, object), ..(*records[*at]).clone() });
            server.extensions.converted.put(resource.index, &converted);
            records[*at] = converted;
        }
    }
    Ok(records)
}

/// What a snapshot holds in a range, in the version that its resource is served in.
pub async fn snapshot(server: &ApiServer, resource: &Resource, snapshot: Snapshot, range: &KeyRange) -> Answer<Records> {
    if !is_needed(resource) {
        return Ok(Records::Snapshot(snapshot));
    }
    let records = snapshot.records(range).cloned().collect();
    Ok(Records::History { revision: snapshot.revision(), records: self::records(server, resource, records).await? })
}

/// Events as a watch of the resource sees them: the object and what it was before, converted.
pub async fn events(server: &ApiServer, resource: &Resource, events: &[Event]) -> Answer<Vec<Event>> {
    // A deletion's own record holds nothing.
    let both = events.iter().flat_map(|event| [Some(&event.kv).filter(|kv| !kv.value.is_empty()), event.prev.as_ref()]);
    let there: Vec<bool> = both.clone().map(|record| record.is_some()).collect();
    let mut converted = records(server, resource, both.flatten().cloned().collect()).await?.into_iter();
    let mut next = |at: usize| if there[at] { converted.next() } else { None };
    let events = events.iter().enumerate().map(|(at, event)| {
        let kv = next(2 * at).unwrap_or_else(|| event.kv.clone());
        Event { kv, prev: next(2 * at + 1), ..event.clone() }
    });
    Ok(events.collect())
}

/// How many of the next records go into one review: at least one.
fn batch_size(lengths: impl Iterator<Item = usize>) -> usize {
    let mut bytes = 0;
    let fits = lengths.take(MAX_OBJECTS).take_while(|length| {
        bytes += length;
        bytes <= MAX_BYTES
    });
    fits.count().max(1)
}

fn is_served_version(resource: &Resource, record: &KeyValue) -> bool {
    stored::api_version(&record.value).unwrap_or(&resource.stored_api_version) == resource.api_version
}

/// A stored object with its defaults, in the version that it lies in. What is sent carries no resource version.
fn completed(resource: &Resource, record: &KeyValue) -> Answer<Value> {
    let value = wheelhouse_objects::repair::readable(resource, &record.value)?.value;
    let object = stored::decode(&value, &resource.stored_api_version, resource.info().kind, 0);
    let mut object = object.map_err(Status::internal_error)?;
    resource.kind().complete(&mut object);
    Ok(object)
}

/// A converted object as a record's value, without what the served version does not know.
fn shown(resource: &Resource, mut object: Value) -> Bytes {
    prune(&mut object, &resource.schema);
    stored::encode_whole(&object)
}

/// Objects of one kind in the version asked for. Errors are upstream's unwrapped ones.
async fn convert(server: &ApiServer, webhook: &Webhook, objects: Vec<Value>, desired: &str) -> Answer<Vec<Value>> {
    let uid = uuid::Uuid::new_v4().to_string();
    let review = webhook.review(&objects, desired, &uid);
    // Boxed, because the future of every write would otherwise have room for a TLS handshake.
    let answer = Box::pin(call::send(server, &webhook.client_config, TIMEOUT.as_secs(), &review)).await;
    let answer = answer.map_err(|error| Status::plain(failed(&objects, &error.to_string())))?;
    webhook.read(answer, &objects, desired, &uid).map_err(|why| Status::plain(why).into())
}

/// An object in another served version of its kind.
async fn to_version(server: &ApiServer, resource: &Resource, object: Value, desired: &str) -> Answer<Value> {
    let Some(webhook) = webhook(resource) else { return Ok(object) };
    let converted = convert(server, webhook, vec![object], desired).await?;
    converted.into_iter().next().ok_or_else(|| Status::internal_error("the conversion webhook returned no objects").into())
}

/// What a webhook has made of objects for a pure function that wants them in other versions, and what it still has to.
///
/// The function runs, is given whatever is at hand, and runs again for as long as something was missing.
#[derive(Default)]
pub struct Memo(Mutex<Vec<Remembered>>);

struct Remembered {
    object: Value,
    api_version: String,
    /// `None` until the webhook was asked.
    converted: Option<Value>,
}

impl Memo {
    /// The object in another version, or as it is if nobody has asked the webhook yet.
    pub fn convert(&self, object: Value, api_version: &str) -> Value {
        let mut all = self.0.lock();
        match all.iter().find(|one| one.api_version == api_version && one.object == object) {
            Some(one) => one.converted.clone().unwrap_or(object),
            // After the first miss the function works on an unconverted object, and what it derives
            // from that must not reach the webhook.
            None if all.iter().any(|one| one.converted.is_none()) => object,
            None => {
                all.push(Remembered { object: object.clone(), api_version: api_version.to_owned(), converted: None });
                object
            }
        }
    }

    /// Asks the webhook for the first thing that is missing; false if nothing is.
    pub async fn learn(&self, server: &ApiServer, resource: &Resource) -> Answer<bool> {
        let missing = |all: &[Remembered]| all.iter().position(|one| one.converted.is_none());
        let wanted = {
            let all = self.0.lock();
            missing(&all).map(|at| (at, all[at].object.clone(), all[at].api_version.clone()))
        };
        let Some((at, object, api_version)) = wanted else { return Ok(false) };
        if at >= MAX_REMEMBERED {
            return Err(Status::internal_error("a write needs its object in too many versions").into());
        }
        let converted = to_version(server, resource, object, &api_version).await?;
        self.0.lock()[at].converted = Some(converted);
        Ok(true)
    }
}

/// What a write puts into the store.
pub struct Encoded {
    pub stored: Bytes,
    /// What a reader will see of it in the served version.
    pub shown: Bytes,
}

/// Encodes an object of the version that the registry works in. `wording` is that of what is embedded in it.
pub async fn encode(server: &ApiServer, resource: &Resource, object: &Value, wording: &Wording) -> Answer<Encoded> {
    let webhook = webhook(resource).filter(|_| resource.api_version != resource.stored_api_version);
    let Some(webhook) = webhook else {
        let value = encode_alone(resource, object, wording);
        return Ok(Encoded { stored: value.clone(), shown: value });
    };
    let mut object = object.clone();
    decode::set_type(&mut object, &resource.api_version, resource.info().kind);
    object.metadata_mut().remove("resourceVersion");
    let mut converted = convert(server, webhook, vec![object], &resource.stored_api_version).await?;
    converted.iter_mut().for_each(|object| resource.kind().to_stored(object));
    let stored = converted.first().map(stored::encode_versioned).unwrap_or_default();
    // Upstream answers with what it reads back, and a webhook may lose something on the way.
    converted.iter_mut().for_each(|object| resource.kind().complete(object));
    let back = convert(server, webhook, converted, &resource.api_version).await?;
    Ok(Encoded { stored, shown: back.into_iter().next().map(|object| shown(resource, object)).unwrap_or_default() })
}

/// The stored form of an object that no webhook has to be asked about.
fn encode_alone(resource: &Resource, object: &Value, wording: &Wording) -> Bytes {
    if !resource.is_custom() {
        return stored::encode_worded(object, wording, &resource.stored_schema);
    }
    // An object in the storage version has nothing to convert, so it needs no copy.
    if resource.api_version == resource.stored_api_version && object.api_version() == resource.stored_api_version {
        return stored::encode_versioned(object);
    }
    let mut object = object.clone();
    resource.kind().to_stored(&mut object);
    stored::encode_versioned(&object)
}

/// The stored form of an object; `None` if a webhook has to convert it first.
pub fn encode_without_webhook(resource: &Resource, object: &Value, wording: &Wording) -> Option<Bytes> {
    (!is_needed(resource) || resource.api_version == resource.stored_api_version).then(|| encode_alone(resource, object, wording))
}

/// Whether a write of `new` through a webhook would leave the record as it is. `old` is what the
/// record shows.
pub fn is_stored_as(resource: &Resource, new: &Value, old: &Value, record: &KeyValue) -> bool {
    stored::api_version(&record.value) == Some(resource.stored_api_version.as_str()) && stored::encode(new) == stored::encode(old)
}

/// What an answer shows of an object that goes, or that was never stored.
pub fn show(resource: &Resource, object: &Value, wording: &Wording) -> Bytes {
    if resource.is_custom() {
        let mut object = object.clone();
        decode::set_type(&mut object, &resource.api_version, resource.info().kind);
        stored::encode_whole(&object)
    } else {
        stored::encode_worded(object, wording, &resource.stored_schema)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_kinds::apiextensions::customresource::entries;
    use wheelhouse_schema::Minor;
    use wheelhouse_schema::sample::Sampler;

    use super::*;

    #[test]
    fn any_custom_object_is_encoded_like_its_converted_copy() {
        let versions = ["v1", "v2"].map(|name| {
            let schema = json!({"type": "object", "properties": {name: {"type": "string"}}});
            json!({"name": name, "served": true, "storage": name == "v1", "schema": {"openAPIV3Schema": schema}})
        });
        let served = entries(
            wheelhouse_schema::Minor::UNRECORDED,
            &json!({
                "spec": {"group": "example.com", "scope": "Cluster", "versions": versions},
                "status": {"acceptedNames": {"plural": "things", "singular": "thing", "kind": "Thing"}},
            }),
        );
        let mut random = Sampler::new(1).with_defects();
        for _ in 0..400 {
            let resource = Resource::custom(Minor::UNRECORDED, 0, 0, &served[random.below(2)]);
            let mut object = random.value(&resource.schema);
            let Some(fields) = object.as_object_mut() else { continue };
            fields.insert("apiVersion".to_owned(), format!("example.com/v{}", random.below(3)).into());
            let encoded = encode_alone(&resource, &object, &Wording::default());
            resource.kind().to_stored(&mut object);
            assert_eq!(encoded, stored::encode_versioned(&object));
        }
    }

    #[test]
    fn only_the_first_miss_of_a_run_is_queued_for_the_webhook() {
        let memo = Memo::default();
        memo.convert(json!({"spec": {"size": 1}}), "x/v1");
        memo.convert(json!({"spec": null}), "x/v2");
        assert_eq!(Vec::from_iter(memo.0.lock().iter().map(|one| one.object.clone())), [json!({"spec": {"size": 1}})]);
    }
}
