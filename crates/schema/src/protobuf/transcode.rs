//! Turns the JSON of a stored object into protobuf without building a tree.
//!
//! ```text
//! JSON, members by name --scan--> rope: tags, numbers and slices of the JSON, linked by field number --write--> message
//! ```
//!
//! JSON orders members by name. Protobuf orders fields by number, and puts a length before each nested message. The scan therefore writes nothing:
//! it links the parts of the message in their final order and adds up their sizes. Writing then copies each string once, whatever its depth.
//!
//! The transcoder accepts the JSON that serde_json writes for a valid object of a built-in type. It declines everything else: whitespace, unusual
//! escapes, unsorted maps, unknown or repeated fields, nulls in collections, values that do not fit their field, deep nesting. The caller then
//! parses the JSON and calls [`encode`](super::encode), which also words the errors. Whenever the transcoder accepts, the JSON is valid, a Go client
//! can decode it, and the bytes are those of `encode`.

mod plan;
mod rope;
mod scalar;
#[cfg(test)]
mod tests;

use super::envelope::{put_length, seal_with};
use super::wire::field_len;
use crate::scan::{Scanner, Text};
use crate::types::{Choice, JSON_SCHEMA_PROPS, Scalar, Schema};
use crate::{Wording, struct_catalog};
use plan::{Member, Plan};
use rope::{Chain, Rope};

/// The deepest nesting of JSON that is accepted. One level makes at most two of protobuf, so this stays below [`crate::MAX_DEPTH`].
const MAX_NESTING: usize = 48;

/// serde_json does not read an object with such a key as an object; see [`crate::untrusted`].
const RESERVED_KEY_PREFIX: &[u8] = b"$serde_json";

/// The number of `metadata` in PartialObjectMetadata.
const METADATA: u32 = 1;

/// The number of `items` in every list.
const ITEMS: u32 = 2;

/// A bare message that is ready to be written. It borrows its strings from the JSON.
pub struct Message<'a> {
    rope: Rope<'a>,
    content: Chain,
}

/// Transcodes an object. `json` starts right after `{"metadata":{` and has no resourceVersion. `None` if the transcoder declines.
pub fn transcode<'a>(json: &'a [u8], resource_version: &'a str, schema: &Schema) -> Option<Message<'a>> {
    let plan = Plan::of(schema)?;
    let member = plan.member("metadata")?;
    let mut transcoder = Transcoder::new(json)?;
    let metadata = transcoder.metadata(member.number, member.schema, resource_version)?;
    let content = transcoder.members(plan, Some((member, metadata)), false, 1)?;
    transcoder.json.is_at_end().then_some(Message { rope: transcoder.rope, content })
}

/// Like [`transcode`], but makes a PartialObjectMetadata. What follows the metadata is not checked.
pub fn transcode_metadata<'a>(json: &'a [u8], resource_version: &'a str) -> Option<Message<'a>> {
    Transcoder::new(json)?.partial_object(resource_version)
}

/// Like [`transcode_metadata`], for JSON that is known to be valid, and whose metadata serde_json
/// wrote. The field sets, which are most of it, are copied without a check.
pub fn transcode_valid_metadata<'a>(json: &'a [u8], resource_version: &'a str) -> Option<Message<'a>> {
    Transcoder::over(Scanner::new(json), true).partial_object(resource_version)
}

/// Panics if the transcoder accepts `json` and its bytes are not those of the encoder of trees. Returns whether it accepts.
pub fn compare(json: &[u8], schema: &Schema) -> bool {
    const VERSION: &str = "4711";
    let through_tree = |schema: &Schema| {
        let json = [b"{\"metadata\":{", json].concat();
        let mut object: serde_json::Value = serde_json::from_slice(&json).ok()?;
        object["metadata"].as_object_mut()?.entry("resourceVersion").or_insert(VERSION.into());
        super::encode_worded(&object, schema, &Wording::of_json(&json, schema)).ok()
    };
    let metadata = transcode_metadata(json, VERSION);
    let Some(message) = transcode(json, VERSION, schema) else { return false };
    assert!(Some(message.to_vec()) == through_tree(schema), "{}", json.escape_ascii());
    assert!(metadata.is_none() || metadata.as_ref().map(Message::to_vec) == transcode_valid_metadata(json, VERSION).as_ref().map(Message::to_vec));
    assert!(metadata.is_none_or(|metadata| Some(metadata.to_vec()) == through_tree(struct_catalog().partial_object())), "{}", json.escape_ascii());
    true
}

impl Message<'_> {
    /// The bare message.
    pub fn to_vec(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(self.content.len());
        self.rope.write(self.content, &mut out);
        out
    }

    /// The message in its envelope, as [`seal`](super::seal) writes it.
    pub fn seal(&self, api_version: &str, kind: &str) -> Vec<u8> {
        seal_with(api_version, kind, self.content.len(), |out| self.rope.write(self.content, out))
    }

    /// Appends the message as an item of a list.
    pub fn put_list_item(&self, out: &mut Vec<u8>) {
        out.reserve(self.list_item_len());
        put_length(out, ITEMS, self.content.len());
        self.rope.write(self.content, out);
    }

    /// The number of bytes that [`Message::put_list_item`] appends.
    pub fn list_item_len(&self) -> usize {
        field_len(self.content.len())
    }
}

/// Each method reads one JSON value and returns its protobuf. `depth` counts the objects and arrays that are open.
struct Transcoder<'a> {
    json: Scanner<'a>,
    rope: Rope<'a>,
    /// The fields of the open structs, each struct's by rank.
    fields: Vec<Chain>,
    /// Whether embedded JSON is known to be canonical.
    is_trusted: bool,
}

impl<'a> Transcoder<'a> {
    fn new(json: &'a [u8]) -> Option<Self> {
        Some(Self::over(Scanner::checked(json)?, false))
    }

    fn over(json: Scanner<'a>, is_trusted: bool) -> Self {
        Self { rope: Rope::for_json(json.rest().len()), json, fields: Vec::with_capacity(128), is_trusted }
    }

    fn partial_object(mut self, resource_version: &'a str) -> Option<Message<'a>> {
        let content = self.metadata(METADATA, struct_catalog().partial_object().child("metadata")?, resource_version)?;
        Some(Message { rope: self.rope, content })
    }

    fn metadata(&mut self, number: u32, schema: &Schema, resource_version: &'a str) -> Option<Chain> {
        let plan = Plan::of(schema)?;
        let member = plan.member("resourceVersion")?;
        let version = self.rope.bytes(member.number, Text::Borrowed(resource_version.as_bytes()));
        let content = self.members(plan, Some((member, version)), true, 2)?;
        Some(self.rope.nested(number, content))
    }

    /// Reads the rest of an open struct. `given` is a field that the JSON does not have.
    fn members(&mut self, plan: &'static Plan, given: Option<(&Member, Chain)>, mut is_first: bool, depth: usize) -> Option<Chain> {
        let base = self.fields.len();
        self.fields.resize(base + plan.len(), Chain::EMPTY);
        let (mut present, mut next) = (0_u64, 0);
        if let Some((member, field)) = given {
            present = 1 << member.rank;
            self.fields[base + member.rank] = field;
        }
        while self.json.has_next(b'}', &mut is_first)? {
            let member = plan.read_key(&mut self.json, &mut next)?;
            if present & (1 << member.rank) != 0 {
                return None;
            }
            present |= 1 << member.rank;
            self.fields[base + member.rank] = self.field(plan, member, depth)?;
        }
        let content = plan.assemble(present, &self.fields[base..], &mut self.rope);
        self.fields.truncate(base);
        Some(content)
    }

    fn field(&mut self, plan: &'static Plan, member: &Member, depth: usize) -> Option<Chain> {
        if self.json.eat_null() {
            return Some(self.rope.encoded(plan.unset(member.rank..member.rank + 1)));
        }
        match (member.number, member.schema) {
            // apiVersion and kind have no number.
            (0, Schema::Scalar(Scalar::String)) => self.string().map(|_| Chain::EMPTY),
            (0, _) => None,
            (number, Schema::Scalar(Scalar::String)) => self.string().map(|text| self.rope.bytes(number, text)),
            (number, Schema::List(list)) if !list.wrapped => self.items(number, &list.items, depth),
            (number, Schema::Map(map)) => self.entries(number, &map.values, depth),
            (number, schema) => self.value(number, schema, depth),
        }
    }

    fn value(&mut self, number: u32, schema: &Schema, depth: usize) -> Option<Chain> {
        let content = match schema {
            Schema::Scalar(scalar) => return self.scalar(number, *scalar, depth),
            Schema::Any => return self.embedded_json(number, depth),
            Schema::Struct(_) => {
                let depth = self.open(b'{', depth)?;
                self.members(Plan::of(schema)?, None, true, depth)?
            }
            Schema::List(list) => self.items(1, &list.items, depth)?,
            Schema::Choice(choice) => self.choice(*choice, depth)?,
            Schema::Map(_) => return None,
        };
        Some(self.rope.nested(number, content))
    }

    fn items(&mut self, number: u32, schema: &Schema, depth: usize) -> Option<Chain> {
        let depth = self.open(b'[', depth)?;
        let (mut items, mut is_first) = (Chain::EMPTY, true);
        while self.json.has_next(b']', &mut is_first)? {
            let item = self.value(number, schema, depth)?;
            items = self.rope.join(items, item);
        }
        Some(items)
    }

    fn entries(&mut self, number: u32, schema: &Schema, depth: usize) -> Option<Chain> {
        let depth = self.open(b'{', depth)?;
        let (mut entries, mut is_first, mut previous) = (Chain::EMPTY, true, None);
        while self.json.has_next(b'}', &mut is_first)? {
            let key = self.ascending_key(&mut previous)?;
            let key = self.rope.bytes(1, key);
            let value = self.value(2, schema, depth)?;
            let entry = self.rope.join(key, value);
            let entry = self.rope.nested(number, entry);
            entries = self.rope.join(entries, entry);
        }
        Some(entries)
    }

    fn choice(&mut self, choice: Choice, depth: usize) -> Option<Chain> {
        let props = struct_catalog().definition(JSON_SCHEMA_PROPS)?;
        match (choice, self.json.peek()?) {
            (Choice::SchemaOrBool, b'{') => {
                let allows = self.rope.number(1, 1);
                let schema = self.value(2, &props, depth)?;
                Some(self.rope.join(allows, schema))
            }
            (Choice::SchemaOrBool, _) => self.scalar(1, Scalar::Bool, depth),
            (_, b'{') => self.value(1, &props, depth),
            (Choice::SchemaOrArray, _) => self.items(2, &props, depth),
            (Choice::SchemaOrStringArray, _) => self.items(2, &Schema::Scalar(Scalar::String), depth),
        }
    }

    /// A message whose only field is JSON, such as the `fieldsV1` of managedFields. The JSON is copied as one slice.
    fn embedded_json(&mut self, number: u32, depth: usize) -> Option<Chain> {
        if self.json.eat_null() {
            return Some(self.rope.nested(number, Chain::EMPTY));
        }
        let start = self.json.rest();
        if self.is_trusted {
            self.json.skip_element()?;
        } else {
            self.skip_canonical(depth)?;
        }
        let json = &start[..start.len() - self.json.rest().len()];
        let content = self.rope.bytes(1, Text::Borrowed(json));
        Some(self.rope.nested(number, content))
    }

    /// Skips any value, provided that serde_json would write it in the same way.
    fn skip_canonical(&mut self, depth: usize) -> Option<()> {
        let mut is_first = true;
        match self.json.peek()? {
            b'{' => {
                let (depth, mut previous) = (self.open(b'{', depth)?, None);
                while self.json.has_next(b'}', &mut is_first)? {
                    self.ascending_key(&mut previous)?;
                    // Most values of a field set are empty objects.
                    if !self.json.eat_word(b"{}") {
                        self.skip_canonical(depth)?;
                    }
                }
            }
            b'[' => {
                let depth = self.open(b'[', depth)?;
                while self.json.has_next(b']', &mut is_first)? {
                    self.skip_canonical(depth)?;
                }
            }
            b'"' => _ = self.string()?,
            b't' | b'f' => _ = self.json.boolean()?,
            b'n' => self.json.eat_null().then_some(())?,
            _ => _ = self.json.number()?,
        }
        Some(())
    }

    /// Reads a key and its colon. The key must sort after `previous`, and replaces it.
    fn ascending_key(&mut self, previous: &mut Option<Text<'a>>) -> Option<Text<'a>> {
        let key = self.string()?;
        let name = self.rope.resolve(key);
        let ascends = previous.replace(key).is_none_or(|previous| self.rope.resolve(previous) < name);
        (ascends && !name.starts_with(RESERVED_KEY_PREFIX) && self.json.eat(b':')).then_some(key)
    }

    #[inline]
    fn string(&mut self) -> Option<Text<'a>> {
        self.json.string(self.rope.scratch())
    }

    /// Reads an opening bracket and returns the depth inside it.
    fn open(&mut self, bracket: u8, depth: usize) -> Option<usize> {
        (depth < MAX_NESTING && self.json.eat(bracket)).then_some(depth + 1)
    }
}
