//! One object in every form that a client may ask for.
//!
//! The stored version as JSON is copied, never encoded. As protobuf it is transcoded without a tree. Every other form decodes the stored value first.

pub mod inputs;
pub mod row_input;
pub mod verbatim;

use std::borrow::Cow;
use std::io::Write;
use std::sync::Arc;

use bytes::Bytes;
use serde_json::{Value, json};
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_meta::Status;
use wheelhouse_objects::repair::Verified;
use wheelhouse_objects::resource::Resource;
use wheelhouse_objects::stored;
use wheelhouse_schema::{protobuf, struct_catalog};

use self::verbatim::Verbatim;
use crate::request::Answer;
use crate::request::media::{Encoding, Media, View};
use crate::request::query::Query;

/// How much of the object a table's row carries (`includeObject`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Default)]
pub enum RowObject {
    None,
    #[default]
    Metadata,
    Object,
}

impl RowObject {
    pub fn parse(query: &Query) -> Answer<Self> {
        match query.text("includeObject") {
            "" | "Metadata" => Ok(Self::Metadata),
            "None" => Ok(Self::None),
            "Object" => Ok(Self::Object),
            other => {
                let quoted = wheelhouse_meta::gotext::quote(other);
                let why = format!("includeObject: Invalid value: {quoted}: must be 'Metadata', 'Object', 'None', or empty");
                Err(Status::bad_request(format!("Unable to convert to Table as requested: {why}")).into())
            }
        }
    }
}

/// A negotiated form of a resource's objects.
#[derive(Clone)]
pub struct Form {
    pub resource: Arc<Resource>,
    pub media: Media,
    pub row_object: RowObject,
    pub now: Timestamp,
    pub verified: Arc<Verified>,
}

/// A stored value with its revision; revision 0 is an object that was not stored (a dry run).
#[derive(Clone, Copy)]
pub struct Item<'a> {
    pub revision: Revision,
    pub value: &'a [u8],
}

impl Form {
    /// Whether stored bytes are served as they are.
    pub fn copies(&self) -> bool {
        self.media == Media::default() && self.resource.other_version().is_none() && !self.resource.is_custom()
    }

    /// A custom object that can be copied in this form.
    fn verbatim<'a>(&'a self, item: Item<'a>) -> Option<Verbatim<'a>> {
        if self.media == Media::default() { Verbatim::converted(&self.resource, item.value) } else { None }
    }

    /// Whether only metadata is shown, so that JSON needs no decoding.
    fn partial_json(&self) -> Option<&'static str> {
        match self.media {
            Media { encoding: Encoding::Json, view: View::Partial { beta } | View::PartialList { beta } } => Some(meta_version(beta)),
            _ => None,
        }
    }

    /// [`Self::object`] as a response. Stored JSON gets its final newline here, to spare a copy.
    pub fn response(&self, item: Item<'_>) -> Answer<Bytes> {
        if !self.copies() {
            return self.object(item);
        }
        let mut out = Vec::new();
        stored::push_object(&mut out, &self.resource.api_version, self.resource.info().kind, item.revision, item.value);
        out.push(b'\n');
        Ok(out.into())
    }

    /// A whole object.
    pub fn object(&self, item: Item<'_>) -> Answer<Bytes> {
        let resource = &self.resource;
        if self.copies() {
            let mut out = Vec::new();
            stored::push_object(&mut out, &resource.api_version, resource.info().kind, item.revision, item.value);
            return Ok(out.into());
        }
        if let Some(verbatim) = self.verbatim(item) {
            let mut out = Vec::new();
            verbatim.push(&mut out, item.revision);
            return Ok(out.into());
        }
        match self.media.view {
            View::Object if self.media.encoding == Encoding::Protobuf => {
                let (version, kind) = (&resource.api_version, resource.info().kind);
                match self.transcode(item, |message| message.seal(version, kind)) {
                    Some(sealed) => Ok(sealed.into()),
                    None => Ok(protobuf::seal(version, kind, &self.protobuf_from_tree(item)?).into()),
                }
            }
            View::Object => self.encode(&self.served(item)?),
            View::Partial { beta } => {
                if self.media.encoding == Encoding::Json {
                    return Ok(self.partial(item, meta_version(beta))?.into());
                }
                if let Some(sealed) = self.transcode(item, |message| message.seal(meta_version(beta), "PartialObjectMetadata")) {
                    return Ok(sealed.into());
                }
                self.encode(&self.partial_value(item, meta_version(beta))?)
            }
            View::PartialList { .. } => {
                let message =
                    format!("you requested PartialObjectMetadataList, but the requested object is not a list ({})", resource.go_type(false));
                Err(Status::not_acceptable_because(message).into())
            }
            View::Table { beta } => {
                let mut out = Vec::new();
                self.table_head(&mut out, meta_version(beta), item.revision, &ListTail::default(), true);
                self.row(&mut out, item, true)?;
                out.extend_from_slice(b"]}");
                Ok(self.finish_json(out))
            }
        }
    }

    /// The object of a watch event. Tables carry their columns in the first event only, and only with them cells beyond the last column are left out.
    pub fn event_object(&self, item: Item<'_>, columns: bool) -> Answer<Bytes> {
        let View::Table { beta } = self.media.view else { return self.object(item) };
        let mut out = Vec::new();
        self.table_head(&mut out, meta_version(beta), item.revision, &ListTail::default(), columns);
        self.row(&mut out, item, columns)?;
        out.extend_from_slice(b"]}");
        Ok(out.into())
    }

    /// One item of a list in JSON, without a comma: an object, partial metadata or a row.
    pub fn push_list_item(&self, out: &mut Vec<u8>, item: Item<'_>) -> Answer<()> {
        if self.copies() {
            stored::push_item(out, item.revision, item.value);
            return Ok(());
        }
        if let Some(verbatim) = self.verbatim(item) {
            verbatim.push(out, item.revision);
            return Ok(());
        }
        if let Some(version) = self.partial_json() {
            return self.push_partial(out, item.revision, stored::metadata_part(item.value), version);
        }
        if let View::Table { .. } = self.media.view {
            return self.row(out, item, true);
        }
        let mut object = self.served(item)?;
        // Upstream's items of a typed list have lost their type; those of a custom resource never do.
        if let Some(fields) = object.as_object_mut().filter(|_| !self.resource.is_custom()) {
            fields.remove("apiVersion");
            fields.remove("kind");
        }
        serde_json::to_writer(out, &object).expect("a Vec takes every byte");
        Ok(())
    }

    /// The beginning of a list in JSON, up to and without its first item. `tail` is what its metadata says besides the revision.
    pub fn push_list_head(&self, out: &mut Vec<u8>, revision: Revision, tail: &ListTail) {
        if let View::Table { beta } = self.media.view {
            return self.table_head(out, meta_version(beta), revision, tail, true);
        }
        let (version, kind) = self.list_type();
        let _ = write!(out, "{{\"kind\":\"{kind}\",\"apiVersion\":\"{version}\",\"metadata\":");
        if self.resource.is_custom() && self.media.view == View::Object && tail.continue_token.is_empty() {
            // Upstream writes the empty token of these lists, which are made of maps.
            let _ = write!(out, "{{\"continue\":\"\",\"resourceVersion\":\"{revision}\"}}");
        } else {
            tail.push(out, revision);
        }
        out.extend_from_slice(b",\"items\":[");
    }

    /// apiVersion and kind of a list that is no table.
    fn list_type(&self) -> (String, String) {
        match self.media.view {
            View::Partial { beta } | View::PartialList { beta } => (meta_version(beta).into(), "PartialObjectMetadataList".into()),
            View::Object | View::Table { .. } => (self.resource.api_version.clone(), self.resource.list_kind()),
        }
    }

    /// The bytes of a list in protobuf before and after its items, which take `items_len` bytes.
    pub fn protobuf_list_frame(&self, revision: Revision, tail: &ListTail, items_len: usize) -> Answer<[Vec<u8>; 2]> {
        let mut metadata = Vec::new();
        tail.push(&mut metadata, revision);
        let metadata: Value = serde_json::from_slice(&metadata).map_err(Status::internal_error)?;
        let (version, kind) = self.list_type();
        Ok(protobuf::list_frame(&version, &kind, &metadata, items_len).map_err(Status::internal_error)?)
    }

    /// One item of such a list.
    pub fn protobuf_item(&self, item: Item<'_>) -> Answer<Vec<u8>> {
        self.transcode(item, |message| message.to_vec()).map_or_else(|| self.protobuf_from_tree(item), Ok)
    }

    /// Transcodes an item to protobuf and passes it to `write`. `None` if the form or the value needs a tree.
    pub(crate) fn transcode<T>(&self, item: Item<'_>, write: impl FnOnce(&protobuf::Message<'_>) -> T) -> Option<T> {
        let resource = &self.resource;
        if self.media.encoding != Encoding::Protobuf {
            return None;
        }
        let version = if item.revision == 0 { String::new() } else { item.revision.to_string() };
        let message = match self.media.view {
            View::Object if resource.other_version().is_none() && !resource.is_custom() => {
                protobuf::transcode(item.value, &version, &resource.schema)
            }
            View::Partial { .. } | View::PartialList { .. } if resource.kind().annotations_from_fields().is_empty() => {
                // Only a list of whole objects leaves the check of a record to the transcoder.
                protobuf::transcode_valid_metadata(item.value, &version)
            }
            _ => None,
        };
        message.as_ref().map(write)
    }

    fn protobuf_from_tree(&self, item: Item<'_>) -> Answer<Vec<u8>> {
        let encoded = match self.media.view {
            View::Partial { beta } | View::PartialList { beta } => {
                let version = meta_version(beta).trim_start_matches("meta.k8s.io/");
                let kind = struct_catalog().kind("meta.k8s.io", version, "PartialObjectMetadata");
                let kind = kind.ok_or_else(|| Status::internal_error("partial metadata has no schema"))?;
                protobuf::encode(&self.partial_value(item, meta_version(beta))?, &kind.schema)
            }
            View::Object | View::Table { .. } => {
                protobuf::encode_worded(&self.served(item)?, &self.resource.schema, &self.resource.wording(item.value))
            }
        };
        encoded.map_err(|error| Status::internal_error(error).into())
    }

    fn table_head(&self, out: &mut Vec<u8>, version: &str, revision: Revision, tail: &ListTail, columns: bool) {
        let _ = write!(out, "{{\"kind\":\"Table\",\"apiVersion\":\"{version}\",\"metadata\":");
        tail.push(out, revision);
        out.extend_from_slice(b",\"columnDefinitions\":");
        if columns {
            let columns: Vec<Value> = self.resource.kind().columns().iter().map(column).collect();
            serde_json::to_writer(&mut *out, &columns).expect("a Vec takes every byte");
        } else {
            out.extend_from_slice(b"null");
        }
        out.extend_from_slice(b",\"rows\":[");
    }

    fn row(&self, out: &mut Vec<u8>, item: Item<'_>, columns: bool) -> Answer<()> {
        let input = row_input::of(&self.resource, item.value);
        let kind = self.resource.kind();
        let mut cells = match input.as_ref().and_then(|input| input.cells(&self.resource, item.revision, self.now)) {
            Some(cells) => cells,
            None => kind.row(&inputs::decode(&self.resource, item.value).map_or_else(|| self.stored_object(item), Ok)?, self.now),
        };
        if columns {
            cells.truncate(kind.columns().len());
        }
        out.extend_from_slice(b"{\"cells\":");
        serde_json::to_writer(&mut *out, &cells).expect("a Vec takes every byte");
        out.extend_from_slice(b",\"object\":");
        let beta = self.media.view == View::Table { beta: true };
        match self.row_object {
            RowObject::None => out.extend_from_slice(b"null"),
            RowObject::Metadata => {
                let metadata = input.map_or_else(|| stored::metadata_part(item.value), |input| input.metadata);
                self.push_partial(out, item.revision, metadata, meta_version(beta))?;
            }
            RowObject::Object => serde_json::to_writer(&mut *out, &self.served(item)?).expect("a Vec takes every byte"),
        }
        out.push(b'}');
        Ok(())
    }

    fn stored_object(&self, item: Item<'_>) -> Answer<Value> {
        read(&self.resource, item)
    }

    /// The object in the served version.
    pub fn served(&self, item: Item<'_>) -> Answer<Value> {
        let mut object = self.stored_object(item)?;
        self.resource.to_served(&mut object);
        Ok(object)
    }

    fn partial(&self, item: Item<'_>, version: &str) -> Answer<Vec<u8>> {
        let mut out = Vec::new();
        self.push_partial(&mut out, item.revision, stored::metadata_part(item.value), version)?;
        Ok(out)
    }

    /// Appends a PartialObjectMetadata. `metadata` is a [`stored::metadata_part`].
    fn push_partial(&self, out: &mut Vec<u8>, revision: Revision, metadata: &[u8], version: &str) -> Answer<()> {
        match self.resource.kind().annotations_from_fields() {
            [] => stored::push_object(out, version, "PartialObjectMetadata", revision, metadata),
            dropped => {
                let metadata = without_annotations(&stored::metadata_json(metadata, revision), dropped)?;
                let _ = write!(out, "{{\"kind\":\"PartialObjectMetadata\",\"apiVersion\":\"{version}\",\"metadata\":{metadata}");
            }
        }
        out.push(b'}');
        Ok(())
    }

    fn partial_value(&self, item: Item<'_>, version: &str) -> Answer<Value> {
        serde_json::from_slice(&self.partial(item, version)?).map_err(|error| Status::internal_error(error).into())
    }

    /// A value that is complete: a list made of values, a review, a Scale.
    pub fn encode(&self, value: &Value) -> Answer<Bytes> {
        encode_value(value, self.media.encoding)
    }

    /// Text that is written as JSON, in the form asked for.
    pub fn finish_json(&self, json: Vec<u8>) -> Bytes {
        if self.media.encoding == Encoding::Yaml { crate::respond::yaml(&json) } else { json.into() }
    }
}

/// Any value with apiVersion and kind, in any encoding.
pub fn encode_value(value: &Value, encoding: Encoding) -> Answer<Bytes> {
    match encoding {
        Encoding::Json => Ok(serde_json::to_vec(value).map_err(Status::internal_error)?.into()),
        Encoding::Yaml => Ok(crate::yaml::to_string(value).into()),
        Encoding::Protobuf => {
            let text = |name: &str| value.get(name).and_then(Value::as_str).unwrap_or("");
            // The core group's list of resources names no version.
            let api_version = Some(text("apiVersion")).filter(|version| !version.is_empty()).unwrap_or("v1");
            let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
            let kind = struct_catalog().kind(group, version, text("kind"));
            let schema = kind.map(|kind| Cow::Borrowed(&kind.schema));
            let schema = schema.ok_or_else(|| Status::not_acceptable_because(format!("{} has no protobuf form", text("kind"))))?;
            Ok(protobuf::encode_object(value, &schema).map_err(Status::internal_error)?.into())
        }
    }
}

/// Reads a stored value in the version that the registry works in: the stored one, and for custom resources the served one.
pub fn read(resource: &Resource, item: Item<'_>) -> Answer<Value> {
    let mut object = stored::decode(item.value, &resource.stored_api_version, resource.info().kind, item.revision).map_err(Status::internal_error)?;
    let is_complete = !resource.is_custom() || Verbatim::of(resource, item.value).is_some() || stored::is_whole(item.value);
    if let Some(kind) = resource.entry.kind().filter(|_| !is_complete) {
        kind.complete(&mut object);
        kind.to_served(&mut object);
    }
    Ok(object)
}

fn meta_version(beta: bool) -> &'static str {
    if beta { "meta.k8s.io/v1beta1" } else { "meta.k8s.io/v1" }
}

/// Metadata without some annotations; without any when none is left.
fn without_annotations(metadata: &[u8], dropped: &[&str]) -> Answer<Value> {
    let mut metadata: Value = serde_json::from_slice(metadata).map_err(Status::internal_error)?;
    if let Some(annotations) = metadata.get_mut("annotations").and_then(Value::as_object_mut) {
        annotations.retain(|name, _| !dropped.contains(&name.as_str()));
        if annotations.is_empty()
            && let Some(fields) = metadata.as_object_mut()
        {
            fields.remove("annotations");
        }
    }
    Ok(metadata)
}

fn column(column: &wheelhouse_kinds::Column) -> Value {
    json!({
        "name": column.name, "type": column.kind, "format": column.format, "description": column.description, "priority": column.priority,
    })
}

/// What a list's metadata says besides its revision.
#[derive(Clone, Debug, Default)]
pub struct ListTail {
    pub continue_token: String,
    pub remaining: Option<usize>,
}

impl ListTail {
    fn push(&self, out: &mut Vec<u8>, revision: Revision) {
        out.push(b'{');
        if revision != 0 {
            let _ = write!(out, "\"resourceVersion\":\"{revision}\"");
        }
        if !self.continue_token.is_empty() {
            // A token is URL-safe base64, so it needs no escaping.
            let _ = write!(out, ",\"continue\":\"{}\"", self.continue_token);
        }
        if let Some(remaining) = self.remaining {
            let _ = write!(out, ",\"remainingItemCount\":{remaining}");
        }
        out.push(b'}');
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_list_of_resources_has_a_protobuf_form() {
        for list in [json!({}), json!({"apiVersion": "v1"})] {
            let mut list = list;
            (list["kind"], list["groupVersion"], list["resources"]) = ("APIResourceList".into(), "v1".into(), json!([]));
            let sealed = encode_value(&list, Encoding::Protobuf).unwrap();
            let opened = protobuf::open(&sealed).unwrap();
            assert_eq!((opened.kind.as_str(), opened.api_version.as_str()), ("APIResourceList", list["apiVersion"].as_str().unwrap_or_default()));
        }
    }
}
