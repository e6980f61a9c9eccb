//! The syntax tree and its parser.
//!
//! cel-go expands macros into folds over an accumulator. Here they stay nodes of their own, so `map` and `filter` run in linear time and a chain of
//! `optMap` calls does not copy its receiver. The cost models add what the expansion would cost.

mod lexer;
mod macros;
mod parser;

use std::sync::OnceLock;

use crate::check::signatures::Signature;
use crate::value::Value;

pub use parser::parse;

pub const AND: &str = "_&&_";
pub const OR: &str = "_||_";
pub const CONDITIONAL: &str = "_?_:_";
pub const INDEX: &str = "_[_]";
pub const OPTIONAL_INDEX: &str = "_[?_]";
pub const IN: &str = "@in";

/// An error at a byte offset of the source.
#[derive(Debug)]
pub struct Issue {
    pub offset: u32,
    pub message: String,
}

impl Issue {
    pub fn new(offset: u32, message: impl Into<String>) -> Self {
        Self { offset, message: message.into() }
    }
}

#[derive(Debug)]
pub struct Expr {
    /// Unique in the tree. The root has the highest.
    pub id: u32,
    /// The byte offset that errors point at.
    pub offset: u32,
    /// Whether cel-go folds the node into a constant, which has no run-time cost.
    pub constant: bool,
    height: u16,
    pub node: Node,
}

#[derive(Debug)]
pub enum Node {
    Literal(Value<'static>),
    /// A leading dot skips the variables of macros.
    Ident(Box<str>),
    Select(Box<Select>),
    Call(Box<Call>),
    List(Vec<Element>),
    Map(Vec<(Expr, Element)>),
    Struct(Box<str>, Vec<Field>),
    Loop(Box<Loop>),
    Bind(Box<Bind>),
}

#[derive(Debug)]
pub struct Select {
    pub operand: Expr,
    pub field: Box<str>,
    pub access: Access,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// `a.b`
    Plain,
    /// `a.?b`
    Optional,
    /// `has(a.b)`
    Test,
}

/// A function call or an operator. `&&` and `||` take any number of arguments.
#[derive(Debug)]
pub struct Call {
    pub name: Box<str>,
    /// Whether the first argument is written before the dot.
    pub receiver: bool,
    pub args: Vec<Expr>,
    /// Set by the type checker if exactly one overload matches.
    pub overload: OnceLock<&'static Signature>,
}

/// A value in a list, map or object literal.
#[derive(Debug)]
pub struct Element {
    pub value: Expr,
    /// Marked with `?`: omitted if it is `optional.none()`.
    pub optional: bool,
}

#[derive(Debug)]
pub struct Field {
    pub name: Box<str>,
    pub offset: u32,
    pub element: Element,
}

/// A comprehension macro.
#[derive(Debug)]
pub struct Loop {
    pub kind: LoopKind,
    pub range: Expr,
    /// Alone: the element of a list or the key of a map. With `second`: the index or the key.
    pub first: Box<str>,
    pub second: Option<Box<str>>,
    pub filter: Option<Expr>,
    pub body: Expr,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoopKind {
    All,
    Exists,
    ExistsOne,
    /// `map`, `filter` and `transformList`.
    List,
    TransformMap,
    TransformMapEntry,
    SortBy,
}

/// A macro that gives one value a name.
#[derive(Debug)]
pub struct Bind {
    pub kind: BindKind,
    pub name: Box<str>,
    pub value: Expr,
    pub body: Expr,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BindKind {
    /// `cel.bind`
    Plain,
    OptMap,
    OptFlatMap,
}

impl Expr {
    pub fn ident(&self) -> Option<&str> {
        if let Node::Ident(name) = &self.node { Some(name) } else { None }
    }

    pub fn literal(&self) -> Option<&Value<'static>> {
        if let Node::Literal(value) = &self.node { Some(value) } else { None }
    }

    /// The segments of `a.b.c`, if the expression is such a name with at most `limit` of them.
    pub fn segments(&self, limit: usize) -> Option<Vec<&str>> {
        match &self.node {
            Node::Ident(name) => Some(vec![name]),
            Node::Select(select) if select.access == Access::Plain && limit > 1 => {
                let mut segments = select.operand.segments(limit - 1)?;
                segments.push(&select.field);
                Some(segments)
            }
            _ => None,
        }
    }

    /// The dotted name of a variable or type that the expression may refer to, unless a local variable hides it.
    pub fn qualified_name(&self, is_local: impl Fn(&str) -> bool) -> Option<String> {
        const MAX_SEGMENTS: usize = 4;
        let segments = self.segments(MAX_SEGMENTS).filter(|segments| !is_local(segments[0]))?;
        Some(segments.join(".").trim_start_matches('.').to_owned())
    }
}

impl Node {
    fn call(name: &str, receiver: bool, mut args: Vec<Expr>) -> Self {
        args.shrink_to_fit();
        Node::Call(Box::new(Call { name: name.into(), receiver, args, overload: OnceLock::new() }))
    }

    pub fn children(&self) -> Vec<&Expr> {
        match self {
            Node::Literal(_) | Node::Ident(_) => Vec::new(),
            Node::Select(select) => vec![&select.operand],
            Node::Call(call) => call.args.iter().collect(),
            Node::List(elements) => elements.iter().map(|element| &element.value).collect(),
            Node::Map(entries) => entries.iter().flat_map(|(key, element)| [key, &element.value]).collect(),
            Node::Struct(_, fields) => fields.iter().map(|field| &field.element.value).collect(),
            Node::Loop(each) => [&each.range, &each.body].into_iter().chain(&each.filter).collect(),
            Node::Bind(bind) => vec![&bind.value, &bind.body],
        }
    }

    /// Whether the node is a constant if all its children are.
    fn folds(&self) -> bool {
        match self {
            Node::Literal(_) | Node::List(_) | Node::Map(_) => true,
            Node::Call(call) => {
                matches!(&*call.name, "bool" | "bytes" | "double" | "duration" | "dyn" | "int" | "string" | "timestamp" | "type" | "uint")
            }
            _ => false,
        }
    }
}
