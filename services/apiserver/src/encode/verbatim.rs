//! Serves a stored custom object as text, if reading it would change nothing.
//!
//! A read prunes and defaults an object, because its definition may have changed since the write.
//! That is rare, and one scan proves that there is nothing to do. In doubt, the scan gives up.

use std::cell::LazyCell;

use serde_json::Value;
use wheelhouse_base::Revision;
use wheelhouse_objects::resource::Resource;
use wheelhouse_objects::stored;
use wheelhouse_schema::scan::Scanner;
use wheelhouse_schema::{Scalar, Schema, Struct};

use crate::list::literal;

/// A name without escapes, and the JSON of its value.
pub(super) type Member<'a> = (&'a [u8], &'a [u8]);

/// How many fields are compared with a member's name before the name is hashed.
const LOOKAHEAD: usize = 6;

/// An object that is stored with all its defaults and no unknown field.
pub struct Verbatim<'a> {
    resource: &'a Resource,
    pub(super) metadata: Vec<Member<'a>>,
    /// The first is `apiVersion`.
    pub(super) others: Vec<Member<'a>>,
}

impl<'a> Verbatim<'a> {
    /// `None` if the stored value needs a tree, has another version, or is not of a custom resource.
    pub fn of(resource: &'a Resource, value: &'a [u8]) -> Option<Self> {
        Self::scan(resource, value, &|version| version == resource.api_version)
    }

    /// Like [`Self::of`], but also accepts another version that has the same schema.
    pub fn converted(resource: &'a Resource, value: &'a [u8]) -> Option<Self> {
        Self::scan(resource, value, &|version| version == resource.api_version || resource.kind().is_equivalent_to(version))
    }

    fn scan(resource: &'a Resource, value: &'a [u8], accepts_version: &dyn Fn(&str) -> bool) -> Option<Self> {
        // A definition that repeats a built-in kind's name has that kind's schema.
        let props = resource.entry.kind().filter(|kind| kind.is_custom() && !resource.protobuf)?.props()?;
        let root = resource.schema.as_struct()?;
        let (mut metadata, mut others) = (Vec::with_capacity(12), Vec::with_capacity(6));
        // A stored value starts inside its metadata, and the version follows that.
        let mut json = Scanner::new(value);
        members(&mut json, root.field("metadata")?.schema.as_struct()?, &Value::Null, |member| metadata.push(member))?;
        require(json.eat(b','))?;
        let version = Scanner::new(json.rest().strip_prefix(b"\"apiVersion\":")?).unescaped_string()?;
        require(accepts_version(str::from_utf8(version).ok()?))?;
        members(&mut json, root, props, |member| others.push(member))?;
        require(json.is_at_end() && others.iter().all(|(name, _)| *name != b"kind"))?;
        Some(Self { resource, metadata, others })
    }

    /// Appends the object with its members in the order of their names, as Kubernetes does.
    pub fn push(self, out: &mut Vec<u8>, revision: Revision) {
        let quoted = |text: &str| ["\"", text, "\""].concat();
        let (kind, api_version) = (quoted(self.resource.info().kind), quoted(&self.resource.api_version));
        let version = quoted(itoa::Buffer::new().format(revision));
        let (mut inner, mut outer) = (self.metadata, self.others);
        outer[0] = (b"apiVersion".as_slice(), api_version.as_bytes());
        inner.extend((revision != 0).then_some((b"resourceVersion".as_slice(), version.as_bytes())));
        let mut metadata = Vec::new();
        push_sorted(&mut metadata, inner);
        outer.extend([(b"kind".as_slice(), kind.as_bytes()), (b"metadata".as_slice(), metadata.as_slice())]);
        push_sorted(out, outer);
    }
}

fn push_sorted(out: &mut Vec<u8>, mut members: Vec<Member<'_>>) {
    members.sort_unstable_by_key(|(name, _)| *name);
    out.reserve(members.iter().map(|(name, json)| name.len() + json.len() + 4).sum::<usize>() + 2);
    out.push(b'{');
    for (index, (name, json)) in members.into_iter().enumerate() {
        if index > 0 {
            out.push(b',');
        }
        out.push(b'"');
        out.extend_from_slice(name);
        out.extend_from_slice(b"\":");
        out.extend_from_slice(json);
    }
    out.push(b'}');
}

fn require(condition: bool) -> Option<()> {
    condition.then_some(())
}

/// Checks the rest of an open object, and reports each member. `props` is null within metadata.
fn members<'a>(json: &mut Scanner<'a>, of: &Struct, props: &Value, mut found: impl FnMut(Member<'a>)) -> Option<()> {
    require(!of.embedded_resource)?;
    let properties = LazyCell::new(|| &props["properties"]);
    let (mut is_first, mut with_default, mut next) = (true, 0, 0);
    while json.has_next(b'}', &mut is_first)? {
        let name = json.unescaped_string()?;
        require(json.eat(b':'))?;
        let start = json.rest();
        // Members and a definition's fields are both sorted by name.
        let position = match of.fields[next..].iter().take(LOOKAHEAD).position(|field| field.name.as_bytes() == name) {
            Some(skipped) => Some(next + skipped),
            None => of.position(str::from_utf8(name).ok()?),
        };
        next = position.map_or(next, |position| position + 1);
        let field = position.map(|position| &of.fields[position]);
        with_default += usize::from(field.is_some_and(|field| field.default.is_some()));
        match field {
            None => require(of.preserve_unknown && json.skip_element().is_some())?,
            Some(field) if start.starts_with(b"null") => require(field.nullable && json.skip_element().is_some())?,
            // Most fields are scalars, which spares looking up their properties.
            Some(field) if matches!(field.schema, Schema::Scalar(Scalar::String)) && start.starts_with(b"\"") => _ = json.token()?,
            Some(field) if matches!(field.schema, Schema::Scalar(_)) => element(json, &field.schema, &Value::Null)?,
            Some(field) => element(json, &field.schema, &properties[&*field.name])?,
        }
        found((name, &start[..start.len() - json.rest().len()]));
    }
    require(props.is_null() || with_default == of.fields.iter().filter(|field| field.default.is_some()).count())
}

/// Checks one value. It recurses only as deep as the schema.
fn element(json: &mut Scanner<'_>, schema: &Schema, props: &Value) -> Option<()> {
    require(!json.rest().starts_with(b"null"))?;
    let mut is_first = true;
    match schema {
        Schema::Struct(of) => {
            require(json.eat(b'{'))?;
            members(json, of, props, |_| {})
        }
        Schema::List(list) => {
            require(json.eat(b'['))?;
            let items = &props["items"];
            while json.has_next(b']', &mut is_first)? {
                element(json, &list.items, items)?;
            }
            Some(())
        }
        Schema::Map(map) => {
            require(props["properties"].is_null() && json.eat(b'{'))?;
            let values = &props["additionalProperties"];
            while json.has_next(b'}', &mut is_first)? {
                require(json.token().is_some() && json.eat(b':'))?;
                element(json, &map.values, values)?;
            }
            Some(())
        }
        // A schema without a type can still declare parts, which may have defaults.
        raw if raw.is_raw() => {
            require(["properties", "additionalProperties", "items"].iter().all(|part| props[*part].is_null()) && json.skip_element().is_some())
        }
        // Reading rewrites a time of another length, and drops the zero time.
        Schema::Scalar(Scalar::Time) => {
            let time = json.unescaped_string()?;
            require(time.len() == "2000-01-01T00:00:00Z".len() && !time.starts_with(b"0001"))
        }
        _ => require(!matches!(json.skip_element()?, [b'{' | b'[', ..])),
    }
}

/// Panics if the text, or a field selector's view of it, differs from what a tree gives. Returns
/// the tree, and whether text sufficed.
pub fn compare(resource: &Resource, object: &Value, revision: Revision) -> (Value, bool) {
    let value = stored::encode_versioned(object);
    let mut tree = stored::decode(&value, &resource.api_version, resource.info().kind, revision).unwrap_or_default();
    resource.kind().complete(&mut tree);
    resource.kind().to_served(&mut tree);
    literal::compare_custom(resource, &value, "", &tree);
    let Some(verbatim) = Verbatim::converted(resource, &value) else { return (tree, false) };
    let mut text = Vec::new();
    verbatim.push(&mut text, revision);
    assert_eq!(String::from_utf8_lossy(&text), tree.to_string(), "{:?}", resource.kind().props());
    (tree, true)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use proptest::prelude::*;
    use serde_json::json;
    use wheelhouse_kinds::apiextensions::customresource::{VersionSchema, entries_with_schemas};
    use wheelhouse_schema::Minor;
    use wheelhouse_schema::sample::Sampler;

    use super::*;

    fn resource(properties: &Value) -> Resource {
        let schema = Arc::new(VersionSchema::new(&json!({"type": "object", "properties": properties}).to_string()));
        let schemas = [Arc::clone(&schema), schema, Arc::new(VersionSchema::new(r#"{"type":"object"}"#))];
        let versions = json!([{"name": "v1", "served": true, "storage": true}, {"name": "v2"}, {"name": "v1beta1"}]);
        let definition = json!({
            "spec": {"group": "example.com", "scope": "Cluster", "versions": versions},
            "status": {"acceptedNames": {"plural": "things", "singular": "thing", "kind": "Thing"}},
        });
        Resource::custom(Minor::UNRECORDED, 0, 0, &entries_with_schemas(Minor::UNRECORDED, &definition, &schemas, &Default::default())[0])
    }

    fn draw_props(random: &mut Sampler, depth: usize) -> Value {
        let shape = random.below(if depth == 0 { 3 } else { 9 });
        let mut part = || draw_props(random, depth - 1);
        let mut props = match shape {
            0 => json!({"type": "string"}),
            1 => json!({"type": "number"}),
            2 => json!({}),
            3 => json!({"type": "array", "items": part()}),
            4 => json!({"type": "object", "additionalProperties": part()}),
            5 => json!({"properties": {"a": part()}}),
            _ => json!({"type": "object", "properties": {"a": part(), "metadata": part()}}),
        };
        for keyword in ["default", "nullable", "x-kubernetes-preserve-unknown-fields", "x-kubernetes-embedded-resource"] {
            if random.below(6) == 0 {
                props[keyword] = true.into();
            }
        }
        props
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(10))]

        #[test]
        fn the_text_equals_the_tree_under_any_schema(seed: u64) {
            let mut random = Sampler::new(seed).with_defects();
            let mut copied = 0;
            for revision in 0..400 {
                let resource = resource(&json!({"a": draw_props(&mut random, 1), "l": draw_props(&mut random, 0), "spec": draw_props(&mut random, 3)}));
                let mut object = random.value(&resource.schema);
                let Some(fields) = object.as_object_mut() else { continue };
                fields.insert("apiVersion".to_owned(), "example.com/v1".into());
                let (mut completed, _) = compare(&resource, &object, revision);
                copied += usize::from(compare(&resource, &completed, revision).1);
                let mut converted = completed.clone();
                converted["apiVersion"] = "example.com/v2".into();
                prop_assert_eq!(compare(&resource, &converted, revision).1, compare(&resource, &completed, revision).1);
                random.mutate(&mut completed, &resource.schema);
                compare(&resource, &completed, revision);
            }
            prop_assert!(copied > 30, "only {} were copied", copied);
        }
    }

    #[test]
    fn only_a_changed_definition_or_another_schema_needs_a_tree() {
        let managed = json!([{"manager": "m", "time": "2026-01-01T00:00:00Z", "fieldsV1": {"f:size": {}}}]);
        let mut object = json!({"apiVersion": "example.com/v1", "metadata": {"name": "t", "uid": "u", "managedFields": managed}, "size": 1});
        let size = json!({"type": "integer", "default": 2});
        assert!(compare(&resource(&json!({"size": size})), &object, 7).1);
        assert!(!compare(&resource(&json!({"size": size, "new": size})), &object, 7).1);
        assert!(!compare(&resource(&json!({})), &object, 7).1);
        object["apiVersion"] = "example.com/v1beta1".into();
        assert!(!compare(&resource(&json!({"size": size})), &object, 7).1);
    }
}
