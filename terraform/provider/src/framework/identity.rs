//! Resource identity: the attributes that name an object. Import IDs and the arguments of list resources follow from them.

use super::{Attribute, Diagnostic, Schema, Value};

pub struct Identity {
    /// Required strings, parents first.
    pub attributes: Vec<Attribute>,
}

impl Identity {
    pub fn new(schema: &Schema, names: &[&str]) -> Self {
        let find =
            |name: &&str| schema.attributes.iter().find(|attribute| attribute.name == *name).expect("identities name their schema's attributes");
        Self { attributes: names.iter().map(|name| Attribute { replaces: false, ..find(name).clone().required() }).collect() }
    }

    pub fn is_empty(&self) -> bool {
        self.attributes.is_empty()
    }

    /// The identity of a state. `None` if the object does not exist yet, or no longer, or if its resource has no identity.
    pub fn of(&self, state: &Value) -> Option<Value> {
        let parts = self.attributes.iter().map(|attribute| Some((attribute.name.to_owned(), Value::from(state.get(attribute.name).text()?))));
        parts.collect::<Option<_>>().filter(|_| !self.is_empty()).map(Value::Map)
    }

    /// The import ID of a state or an identity.
    pub fn id(&self, value: &Value) -> String {
        self.attributes.iter().map(|attribute| value.get(attribute.name).text().unwrap_or_default()).collect::<Vec<_>>().join("/")
    }

    /// The form of an import ID, such as `<cluster>/<name>`.
    pub fn pattern(&self) -> String {
        self.attributes.iter().map(|attribute| format!("<{}>", attribute.name)).collect::<Vec<_>>().join("/")
    }

    /// Parses an import ID. Its parts become path segments of API requests, so only the characters of names are allowed.
    pub fn parse(&self, id: &str) -> Result<Value, Diagnostic> {
        if self.is_empty() {
            return Err(Diagnostic::error("Import is not supported", "This resource records an action, so there is no object to import."));
        }
        let parts: Vec<&str> = id.split('/').collect();
        let is_name = |part: &&str| part.starts_with(char::is_alphanumeric) && part.chars().all(|c| c.is_ascii_alphanumeric() || "-.".contains(c));
        if parts.len() != self.attributes.len() || !parts.iter().all(is_name) {
            return Err(Diagnostic::error("Invalid import ID", format!("Expected `{}`, got {id:?}.", self.pattern())));
        }
        Ok(Value::Map(self.attributes.iter().zip(parts).map(|(attribute, part)| (attribute.name.to_owned(), part.into())).collect()))
    }

    /// The `config` block of the resource's list: the parents.
    pub fn list_schema(&self) -> Schema {
        let parents = self.attributes.split_last().map_or_else(Vec::new, |(_, parents)| parents.to_vec());
        Schema::new("Lists the existing objects for `terraform query`. Results contain no secrets.", parents)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_import_id_has_one_name_for_each_attribute() {
        let identity = Identity { attributes: vec![Attribute::text("cluster", ""), Attribute::text("name", "")] };
        let parsed = identity.parse("a.b/c-1").unwrap();
        assert_eq!(parsed, Value::map([("cluster", "a.b".into()), ("name", "c-1".into())]));
        assert_eq!(identity.id(&parsed), "a.b/c-1");
        for id in ["", "a", "a/", "/b", "a/b/c", "../b", "a/b?watch=1", "a/b c"] {
            assert_eq!(identity.parse(id).unwrap_err().detail, format!("Expected `<cluster>/<name>`, got {id:?}."));
        }
    }
}
