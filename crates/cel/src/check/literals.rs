//! Refuses literal arguments that would make every evaluation fail.

use wheelhouse_meta::goregex;

use super::Type;
use super::infer::Annotation;
use crate::formatting::{Clause, Piece, next_piece};
use crate::syntax::{Call, Element, Expr, Issue, Node};
use crate::{conversions, times};

pub fn validate(expr: &Expr, nodes: &[Annotation], issues: &mut Vec<Issue>) {
    if let Node::Call(call) = &expr.node {
        issues.extend(call_issue(expr, call, nodes));
    }
    for child in expr.node.children() {
        validate(child, nodes, issues);
    }
}

fn call_issue(expr: &Expr, call: &Call, nodes: &[Annotation]) -> Option<Issue> {
    let name = &*call.name;
    let (argument, is_valid) = match (name, call.args.as_slice()) {
        ("matches" | "find" | "findAll", [_, pattern, ..]) => (pattern, goregex::translate(pattern.literal()?.as_str()?).is_ok()),
        ("duration" | "timestamp", [value]) => (value, times::convert(name, value.literal()?).is_ok()),
        ("bool" | "int" | "uint" | "double" | "string", [value]) => (value, conversions::convert(name, value.literal()?).is_ok()),
        ("format", [template, Expr { node: Node::List(args), .. }]) => return format(expr, template.literal()?.as_str()?, args, nodes).err(),
        _ => return None,
    };
    (!is_valid).then(|| Issue::new(argument.offset, format!("invalid {name} argument")))
}

fn format(call: &Expr, mut template: &str, args: &[Element], nodes: &[Annotation]) -> Result<(), Issue> {
    let issue = |message: String| Issue::new(call.offset, message);
    let mut used = 0;
    while !template.is_empty() {
        if let Piece::Clause(clause) = next_piece(&mut template).map_err(issue)? {
            format_argument(clause, &args.get(used).ok_or_else(|| issue(format!("index {used} out of range")))?.value, nodes)?;
            used += 1;
        }
    }
    if used < args.len() {
        return Err(issue(format!("too many arguments supplied to string.format (expected {used}, got {})", args.len())));
    }
    Ok(())
}

fn format_argument(clause: Clause, argument: &Expr, nodes: &[Annotation]) -> Result<(), Issue> {
    let type_name = match &nodes[argument.id as usize].of {
        Type::Dyn => return Ok(()),
        Type::Null => "null_type",
        Type::List(..) => "list",
        Type::Map(..) => "map",
        Type::Optional(_) => "optional_type",
        Type::Timestamp => "google.protobuf.Timestamp",
        Type::Duration => "google.protobuf.Duration",
        other => &other.to_string(),
    };
    if !clause.accepts(type_name) {
        return Err(Issue::new(argument.offset, clause.mismatch(type_name)));
    }
    match &argument.node {
        Node::List(_) | Node::Map(_) => argument.node.children().into_iter().try_for_each(|child| format_argument(clause, child, nodes)),
        _ => Ok(()),
    }
}
