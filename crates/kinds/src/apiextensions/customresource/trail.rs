//! The path of a value in a custom object, which is printed only for an error.

use std::fmt;

/// A linked list on the stack. Unlike a field path's root, this one prints as the empty string.
pub enum Trail<'a> {
    Root,
    Field(&'a Trail<'a>, &'a str),
    Key(&'a Trail<'a>, &'a str),
    Index(&'a Trail<'a>, usize),
}

impl Trail<'_> {
    fn is_empty(&self) -> bool {
        match self {
            Self::Root => true,
            Self::Field(parent, name) => name.is_empty() && parent.is_empty(),
            Self::Key(..) | Self::Index(..) => false,
        }
    }
}

impl fmt::Display for Trail<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Root => Ok(()),
            Self::Field(parent, name) if parent.is_empty() => f.write_str(name),
            Self::Field(parent, name) => write!(f, "{parent}.{name}"),
            Self::Key(parent, key) => write!(f, "{parent}[{key}]"),
            Self::Index(parent, index) => write!(f, "{parent}[{index}]"),
        }
    }
}
