//! Decides most field selectors without parsing the object.
//!
//! Each selectable field of a built-in kind is a string of the object, a number, a boolean, or empty. So `spec.nodeName=a` cannot match a stored
//! value that does not contain `"a"`. A kubelet's list thus parses only the pods of its own node.

use memchr::memmem::Finder;
use serde_json::Value;

use crate::resource::Resource;
use crate::stored;

/// The value of a field selector's requirement, as stored JSON spells it. Holds nothing if a matching object need not contain it.
#[derive(Clone)]
pub struct Literal(Option<Box<Finder<'static>>>);

impl Literal {
    pub fn new(resource: &Resource, value: &str) -> Self {
        // A custom resource gets its defaults when it is read.
        let is_built_in = resource.protobuf && !resource.is_custom();
        let needs_string = !matches!(value, "" | "true" | "false") && value.parse::<f64>().is_err();
        Self((is_built_in && needs_string).then(|| Box::new(Finder::new(&Value::from(value).to_string()).into_owned())))
    }

    /// True only if no selectable field of the stored value equals the requirement's value.
    pub fn is_absent_from(&self, stored: &[u8]) -> bool {
        self.0.as_ref().is_some_and(|finder| finder.find(stored).is_none())
    }
}

/// Panics if a selectable value of the object counts as absent. Returns how many of them are searched for.
pub fn compare(resource: &Resource, object: &Value) -> usize {
    let value = stored::encode(object);
    let mut searched = 0;
    for (field, selected) in resource.kind().selectable_fields(object) {
        let literal = Literal::new(resource, &selected);
        assert!(!literal.is_absent_from(&value), "{field} of {object}");
        searched += usize::from(literal.0.is_some());
    }
    searched
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_kinds::registry::{Profile, Registry};
    use wheelhouse_schema::{Scalar, Schema};

    use super::*;
    use crate::resource::Catalogue;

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
        let catalogue = Catalogue::new(Registry::new(Profile::Tenant));
        let mut strings = 0;
        for resource in catalogue.resources().iter().filter(|resource| resource.is_stored() && resource.protobuf) {
            for depth in 1..=3 {
                let mut object = filled(&resource.stored_schema, "", depth).unwrap();
                (object["apiVersion"], object["kind"]) = (resource.stored_api_version.as_str().into(), resource.info().kind.into());
                strings += compare(resource, &object);
                assert!(Literal::new(resource, "node-1").is_absent_from(&stored::encode(&object)));
            }
        }
        assert!(strings > 20, "{strings}");
    }
}
