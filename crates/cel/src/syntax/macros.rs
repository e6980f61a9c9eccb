//! Recognizes the calls that are macros or namespaced functions.

use super::{Access, Bind, BindKind, Expr, Issue, Loop, LoopKind, Node};
use crate::check::signatures;

/// The node for `name(args)`.
pub fn function(name: &str, mut args: Vec<Expr>) -> Result<Node, Issue> {
    if name != "has" || args.len() != 1 {
        return Ok(Node::call(name, false, args));
    }
    let argument = args.remove(0);
    match argument.node {
        Node::Select(mut select) if select.access != Access::Optional => {
            select.access = Access::Test;
            Ok(Node::Select(select))
        }
        _ => Err(Issue::new(argument.offset, "invalid argument to has() macro")),
    }
}

/// The node for `receiver.name(args)`.
pub fn method(name: &str, receiver: Expr, mut args: Vec<Expr>) -> Result<Node, Issue> {
    let (kind, variables) = match (name, args.len()) {
        ("all", count @ (2 | 3)) => (LoopKind::All, count - 1),
        ("exists", count @ (2 | 3)) => (LoopKind::Exists, count - 1),
        ("exists_one" | "existsOne", count @ (2 | 3)) => (LoopKind::ExistsOne, count - 1),
        ("map", 2 | 3) | ("filter", 2) => (LoopKind::List, 1),
        ("sortBy", 2) => (LoopKind::SortBy, 1),
        ("transformList", 3 | 4) => (LoopKind::List, 2),
        ("transformMap", 3 | 4) => (LoopKind::TransformMap, 2),
        ("transformMapEntry", 3 | 4) => (LoopKind::TransformMapEntry, 2),
        ("optMap", 2) => return bind(BindKind::OptMap, receiver, args),
        ("optFlatMap", 2) => return bind(BindKind::OptFlatMap, receiver, args),
        ("bind", 3) if receiver.ident() == Some("cel") => return bind(BindKind::Plain, args.remove(1), args),
        _ => return Ok(plain_call(name, receiver, args)),
    };
    let first = variable(&args[0])?;
    let second = (variables == 2).then(|| variable(&args[1])).transpose()?;
    if second.as_ref() == Some(&first) {
        return Err(Issue::new(args[1].offset, format!("duplicate variable name: {first}")));
    }
    // `filter(x, p)` is `map(x, p, x)`.
    let has_filter = name == "filter" || args.len() == variables + 2;
    let body = args.remove(if name == "filter" { 0 } else { args.len() - 1 });
    let filter = args.pop().filter(|_| has_filter);
    Ok(Node::Loop(Box::new(Loop { kind, range: receiver, first, second, filter, body })))
}

fn plain_call(name: &str, receiver: Expr, mut args: Vec<Expr>) -> Node {
    if let Some(namespace) = receiver.ident() {
        let qualified = format!("{}.{name}", namespace.trim_start_matches('.'));
        if signatures::of(&qualified).iter().any(|signature| signature.arguments.len() == args.len()) {
            return Node::call(&qualified, false, args);
        }
    }
    args.insert(0, receiver);
    Node::call(name, true, args)
}

fn bind(kind: BindKind, value: Expr, mut args: Vec<Expr>) -> Result<Node, Issue> {
    Ok(Node::Bind(Box::new(Bind { kind, name: variable(&args[0])?, value, body: args.remove(1) })))
}

fn variable(expr: &Expr) -> Result<Box<str>, Issue> {
    expr.ident().map(Box::from).ok_or_else(|| Issue::new(expr.offset, "argument must be a simple name"))
}
