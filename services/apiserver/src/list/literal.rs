//! Decides most field selectors without parsing the object.
//!
//! Each selectable field of a built-in kind is a string of the object, a number, a boolean, or empty. So `spec.nodeName=a` cannot match a stored
//! value that does not contain `"a"`. A kubelet's list thus parses only the pods of its own node.
//!
//! A custom resource gets its defaults when it is read, so the search proves nothing there. But a
//! read can only keep or prune a string that is stored, so another string in the field rules it out.

use memchr::memmem::Finder;
use serde_json::Value;
use wheelhouse_kinds::apiextensions::customresource::JsonPath;
use wheelhouse_objects::resource::Resource;
use wheelhouse_objects::stored;
use wheelhouse_schema::scan::Scanner;

/// The value of a field selector's requirement, and where a matching stored value has it.
#[derive(Clone)]
pub enum Literal {
    /// A matching object need not contain it.
    Optional,
    /// As stored JSON spells it.
    Anywhere(Box<Finder<'static>>),
    /// Each key has its quotes and its colon.
    At { keys: Vec<String>, value: String },
}

impl Literal {
    pub fn new(resource: &Resource, field: &str, value: &str) -> Self {
        if resource.is_custom() {
            return keys(field).filter(|_| !value.is_empty()).map_or(Self::Optional, |keys| Self::At { keys, value: value.to_owned() });
        }
        if !resource.protobuf || matches!(value, "" | "true" | "false") || value.parse::<f64>().is_ok() {
            return Self::Optional;
        }
        Self::Anywhere(Box::new(Finder::new(&Value::from(value).to_string()).into_owned()))
    }

    /// True only if the stored value's field does not equal the requirement's value.
    pub fn is_absent_from(&self, stored: &[u8]) -> bool {
        match self {
            Self::Optional => false,
            Self::Anywhere(finder) => finder.find(stored).is_none(),
            Self::At { keys, value } => string_at(stored, keys).is_some_and(|found| found != value.as_bytes()),
        }
    }
}

/// `None` if a read may rewrite the field: it converts the version, and normalises metadata.
fn keys(field: &str) -> Option<Vec<String>> {
    let path = JsonPath::parse(&format!(".{field}"))?;
    let key = |name: &str| (!matches!(name, "apiVersion" | "metadata")).then(|| format!("{}:", Value::from(name)));
    path.fields()?.into_iter().map(key).collect()
}

/// The string under `keys`, if it exists and has no escapes.
fn string_at<'a>(stored: &'a [u8], keys: &[String]) -> Option<&'a [u8]> {
    // A stored value starts inside its metadata.
    let mut json = Scanner::new(stored);
    json.skip_collection()?;
    for (depth, key) in keys.iter().enumerate() {
        (json.eat(if depth == 0 { b',' } else { b'{' }) && json.seek(key.as_bytes())?).then_some(())?;
    }
    json.unescaped_string()
}

/// Panics if a selectable value of the object counts as absent. Returns how many of them are searched for.
pub fn compare(resource: &Resource, object: &Value) -> usize {
    let value = stored::encode(object);
    let mut searched = 0;
    for (field, selected) in resource.kind().selectable_fields(object) {
        let literal = Literal::new(resource, field, &selected);
        assert!(!literal.is_absent_from(&value), "{field} of {object}");
        searched += usize::from(!matches!(literal, Literal::Optional));
    }
    searched
}

/// Panics if any field of a custom object counts as absent from the value that it was read from.
/// `path` leads to `part`, and is empty for the whole object.
pub fn compare_custom(resource: &Resource, stored: &[u8], path: &str, part: &Value) {
    let members = part.as_object().into_iter().flatten();
    for (name, member) in members.filter(|(name, _)| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric())) {
        let (field, selected) = (format!("{path}{name}"), member.as_str().map_or_else(|| member.to_string(), str::to_owned));
        assert!(member.is_null() || !Literal::new(resource, &field, &selected).is_absent_from(stored), "{field} of {}", stored.escape_ascii());
        compare_custom(resource, stored, &format!("{field}."), member);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_kinds::registry::{Profile, Registry};
    use wheelhouse_objects::resource::Catalogue;
    use wheelhouse_schema::{Scalar, Schema};

    use super::*;

    /// An object whose strings are all set, down to `depth` levels, and differ from each other.
    fn filled(schema: &Schema, path: &str, depth: usize) -> Option<Value> {
        match schema {
            Schema::Scalar(Scalar::String) => Some(format!("Some \"{path}\"\n").into()),
            Schema::List(list) => Some(json!([filled(&list.items, path, depth)?])),
            Schema::Struct(of) if depth > 0 => {
                let fields = of.fields.iter().filter(|field| depth < 3 || !matches!(&*field.name, "apiVersion" | "kind"));
                Some(fields.filter_map(|field| Some((&*field.name, filled(&field.schema, &format!("{path}.{}", field.name), depth - 1)?))).collect())
            }
            _ => None,
        }
    }

    /// Fails for a kind that computes or defaults a selectable string, which [`Literal`] would then have to know.
    #[test]
    fn no_selectable_value_of_a_built_in_kind_counts_as_absent() {
        let catalogue = Catalogue::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED));
        let mut strings = 0;
        for resource in catalogue.resources().iter().filter(|resource| resource.is_stored() && resource.protobuf) {
            for depth in 1..=3 {
                let mut object = filled(&resource.stored_schema, "", depth).unwrap();
                (object["apiVersion"], object["kind"]) = (resource.stored_api_version.as_str().into(), resource.info().kind.into());
                strings += compare(resource, &object);
                assert!(Literal::new(resource, "spec.nodeName", "node-1").is_absent_from(&stored::encode(&object)));
            }
        }
        assert!(strings > 20, "{strings}");
    }
}
