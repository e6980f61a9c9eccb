//! The path to a value during a walk: a linked list on the stack, which allocates nothing until it is printed or recorded.

use std::fmt;

use crate::apply::PathElement;

/// Prints as `spec.ports[0]`, and with `{:#}` as `.spec.ports[0]`. Unlike a field path's root, this one prints as the empty string.
pub enum Trail<'a> {
    Root,
    Field(&'a Trail<'a>, &'a str),
    Key(&'a Trail<'a>, &'a str),
    Index(&'a Trail<'a>, usize),
    /// An item of an associative list, and a function that names it.
    Item(&'a Trail<'a>, &'a dyn Fn() -> PathElement),
}

impl Trail<'_> {
    /// The parent and the last step, unless this is the root.
    pub(crate) fn split(&self) -> Option<(&Self, PathElement)> {
        match *self {
            Self::Root => None,
            Self::Field(parent, name) | Self::Key(parent, name) => Some((parent, PathElement::field(name))),
            Self::Index(parent, index) => Some((parent, PathElement::Index(index as i64))),
            Self::Item(parent, name) => Some((parent, name())),
        }
    }

    fn is_empty(&self) -> bool {
        match self {
            Self::Root => true,
            Self::Field(parent, name) => name.is_empty() && parent.is_empty(),
            Self::Key(..) | Self::Index(..) | Self::Item(..) => false,
        }
    }
}

impl fmt::Display for Trail<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Root => Ok(()),
            Self::Field(parent, name) if !f.alternate() && parent.is_empty() => f.write_str(name),
            Self::Field(parent, name) => parent.fmt(f).and_then(|()| write!(f, ".{name}")),
            Self::Key(parent, key) => parent.fmt(f).and_then(|()| write!(f, "[{key}]")),
            Self::Index(parent, index) => parent.fmt(f).and_then(|()| write!(f, "[{index}]")),
            Self::Item(parent, name) => parent.fmt(f).and_then(|()| write!(f, "{}", name())),
        }
    }
}
