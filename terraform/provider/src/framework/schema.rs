//! Schemas as data. One table of attributes says what Terraform is told, what is checked, and what a change of each attribute means.

use super::{Check, Value};

/// The shape of a provider's configuration, a resource, a data source or an ephemeral resource.
#[derive(Clone, Debug, Default)]
pub struct Schema {
    /// Of the state file's format: a resource that raises it reads older states in `upgrade`.
    pub version: i64,
    /// Markdown.
    pub description: &'static str,
    pub attributes: Vec<Attribute>,
}

#[derive(Clone, Debug)]
pub struct Attribute {
    pub name: &'static str,
    pub kind: Kind,
    pub presence: Presence,
    /// Markdown, a sentence or two.
    pub description: &'static str,
    /// Terraform shows `(sensitive value)` in its place.
    pub sensitive: bool,
    /// A change makes a new object instead of changing the old one.
    pub replaces: bool,
    /// Computed anew by every change of the object; other computed attributes stay what they are.
    pub follows_changes: bool,
    /// What counts where the configuration says nothing. Such an attribute is shown as computed.
    pub default: Option<Value>,
    pub checks: Vec<Check>,
}

#[derive(Clone, Debug)]
pub enum Kind {
    Text,
    Number,
    Bool,
    Texts,
    TextMap,
    /// One nested object.
    Object(Vec<Attribute>),
    /// A list of them.
    Objects(Vec<Attribute>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    Required,
    Optional,
    /// The configuration may say it; else the service does.
    OptionalComputed,
    Computed,
}

impl Attribute {
    /// Optional unless told otherwise.
    pub fn new(name: &'static str, kind: Kind, description: &'static str) -> Self {
        Self {
            name,
            kind,
            presence: Presence::Optional,
            description,
            sensitive: false,
            replaces: false,
            follows_changes: false,
            default: None,
            checks: Vec::new(),
        }
    }

    pub fn text(name: &'static str, description: &'static str) -> Self {
        Self::new(name, Kind::Text, description)
    }

    pub fn number(name: &'static str, description: &'static str) -> Self {
        Self::new(name, Kind::Number, description)
    }

    pub fn required(self) -> Self {
        Self { presence: Presence::Required, ..self }
    }

    pub fn computed(self) -> Self {
        Self { presence: Presence::Computed, ..self }
    }

    pub fn optional_computed(self) -> Self {
        Self { presence: Presence::OptionalComputed, ..self }
    }

    pub fn default(self, value: impl Into<Value>) -> Self {
        Self { presence: Presence::OptionalComputed, default: Some(value.into()), ..self }
    }

    pub fn sensitive(self) -> Self {
        Self { sensitive: true, ..self }
    }

    pub fn replaces(self) -> Self {
        Self { replaces: true, ..self }
    }

    pub fn follows_changes(self) -> Self {
        Self { follows_changes: true, ..self }
    }

    pub fn check(mut self, check: Check) -> Self {
        self.checks.push(check);
        self
    }

    /// Whether the service may say it.
    pub fn is_computed(&self) -> bool {
        matches!(self.presence, Presence::Computed | Presence::OptionalComputed)
    }

    /// The attributes inside, of nested objects.
    pub fn inner(&self) -> &[Attribute] {
        match &self.kind {
            Kind::Object(inner) | Kind::Objects(inner) => inner,
            _ => &[],
        }
    }
}

impl Schema {
    pub fn new(description: &'static str, attributes: Vec<Attribute>) -> Self {
        Self { version: 0, description, attributes }
    }

    /// The value with exactly the schema's attributes: Terraform demands that all are there, null where there is nothing to say.
    pub fn complete(&self, value: Value) -> Value {
        complete(&self.attributes, value)
    }
}

fn complete(attributes: &[Attribute], value: Value) -> Value {
    let Value::Map(mut map) = value else { return value };
    let whole = attributes.iter().map(|attribute| {
        let value = map.remove(attribute.name).unwrap_or_default();
        let value = match (&attribute.kind, value) {
            (Kind::Object(inner), value) => complete(inner, value),
            (Kind::Objects(inner), Value::List(items)) => Value::List(items.into_iter().map(|item| complete(inner, item)).collect()),
            (_, value) => value,
        };
        (attribute.name.to_owned(), value)
    });
    Value::Map(whole.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_completed_at_every_depth() {
        let inner = vec![Attribute::text("a", ""), Attribute::text("b", "")];
        let schema = Schema::new("", vec![Attribute::new("one", Kind::Object(inner.clone()), ""), Attribute::new("many", Kind::Objects(inner), "")]);
        let value = Value::map([("many", Value::List(vec![Value::map([("a", "x".into())])])), ("unheard_of", Value::Bool(true))]);
        let expected = Value::List(vec![Value::map([("a", "x".into()), ("b", Value::Null)])]);
        assert_eq!(schema.complete(value), Value::map([("one", Value::Null), ("many", expected)]));
        assert_eq!(schema.complete(Value::Null), Value::Null);
    }
}
