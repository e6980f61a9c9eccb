//! The types of expressions.
//!
//! Texts, lists and maps carry how large they can become, because what an expression may cost follows from it. Sizes play no part in whether one
//! type fits another.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

#[derive(Clone, Debug)]
pub enum Type {
    /// Known only when it is evaluated.
    Dyn,
    Null,
    Bool,
    Int,
    Uint,
    Double,
    Timestamp,
    Duration,
    String(Size),
    Bytes(Size),
    List(Arc<Type>, Size),
    Map(Arc<Type>, Arc<Type>, Size),
    Object(Arc<ObjectType>),
    Optional(Arc<Type>),
    /// An opaque type, by its name.
    Named(&'static str),
    /// The type of a type.
    Kind,
    /// Not known yet.
    Var(usize),
    /// Gives a size to a type that has none of its own, such as an int-or-string. Only cost estimates see the difference.
    Bounded(Arc<Type>, Size),
}

/// The most characters, bytes, elements or entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Size(pub u64);

impl Size {
    pub const UNKNOWN: Self = Self(u64::MAX);
}

/// What an object of a type may hold.
#[derive(Debug, Default)]
pub struct ObjectType {
    pub name: String,
    /// By the names that expressions use for them.
    pub fields: BTreeMap<String, Type>,
    /// Whether there may be other fields.
    pub open: bool,
}

impl Type {
    pub const STRING: Self = Self::String(Size::UNKNOWN);

    pub fn list(of: Type) -> Self {
        Self::List(Arc::new(of), Size::UNKNOWN)
    }

    pub fn map(key: Type, value: Type) -> Self {
        Self::Map(Arc::new(key), Arc::new(value), Size::UNKNOWN)
    }

    pub fn optional(of: Type) -> Self {
        Self::Optional(Arc::new(of))
    }

    pub fn object(name: &str, fields: impl IntoIterator<Item = (&'static str, Type)>) -> Self {
        let fields = fields.into_iter().map(|(name, of)| (name.to_owned(), of)).collect();
        Self::Object(Arc::new(ObjectType { name: name.to_owned(), fields, open: false }))
    }

    /// The declared size. Kubernetes declares 0 for numbers, booleans and objects.
    pub(super) fn size(&self) -> u64 {
        match self {
            Type::String(size) | Type::Bytes(size) | Type::List(_, size) | Type::Map(_, _, size) | Type::Bounded(_, size) => size.0,
            Type::Dyn | Type::Var(_) => Size::UNKNOWN.0,
            Type::Optional(inner) => inner.size(),
            _ => 0,
        }
    }

    /// Replaces the type parameters of a list, a map or an optional.
    pub(super) fn map_parameters(&self, mut replace: impl FnMut(&Type) -> Type) -> Type {
        match self {
            Type::List(element, size) => Type::List(Arc::new(replace(element)), *size),
            Type::Map(key, value, size) => Type::Map(Arc::new(replace(key)), Arc::new(replace(value)), *size),
            Type::Optional(inner) => Type::optional(replace(inner)),
            other => other.clone(),
        }
    }
}

/// As the language's own checker prints types.
impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Type::Dyn | Type::Var(_) => f.write_str("dyn"),
            Type::Null => f.write_str("null"),
            Type::Bool => f.write_str("bool"),
            Type::Int => f.write_str("int"),
            Type::Uint => f.write_str("uint"),
            Type::Double => f.write_str("double"),
            Type::Timestamp => f.write_str("timestamp"),
            Type::Duration => f.write_str("duration"),
            Type::String(_) => f.write_str("string"),
            Type::Bytes(_) => f.write_str("bytes"),
            Type::List(of, _) => write!(f, "list({of})"),
            Type::Map(key, value, _) => write!(f, "map({key}, {value})"),
            Type::Object(object) => f.write_str(&object.name),
            Type::Optional(of) => write!(f, "optional_type({of})"),
            Type::Named(name) => f.write_str(name),
            Type::Bounded(of, _) => write!(f, "{of}"),
            Type::Kind => f.write_str("type"),
        }
    }
}
