//! The estimated cost and result size of each function, from cel-go and Kubernetes' libraries.

use super::Type;
use super::cost::{Extent, sum};
use super::signatures::Signature;
use crate::authorization::QUESTION_COST;
use crate::call_cost::{LIST, regex, scale, selector, traversal};
use crate::syntax::IN;

/// An argument or the receiver of a call.
pub struct Operand<'t> {
    pub of: &'t Type,
    pub size: Option<Extent>,
    /// The declared size of a list's elements.
    pub element_size: u64,
    /// The value of an int literal.
    pub literal: Option<i64>,
}

impl Operand<'_> {
    fn extent(&self) -> Extent {
        self.size.unwrap_or(Extent::UNKNOWN)
    }

    fn count_or(&self, default: u64) -> u64 {
        self.literal.map_or(default, |count| u64::try_from(count).unwrap_or(0))
    }
}

fn is_text(of: &Type) -> bool {
    matches!(of, Type::String(_) | Type::Bytes(_))
}

/// The cost of one overload without its arguments, and the size of its result if that is known.
pub fn estimate(name: &str, overload: &Signature, args: &[Operand<'_>]) -> (u64, Option<Extent>) {
    let size = |at: usize| args[at].extent().max;
    let up_to = |max: u64| Some(Extent::up_to(max));
    match (name, overload.arguments.as_slice()) {
        ("_+_", [of @ (Type::String(_) | Type::Bytes(_) | Type::List(..)), _]) => {
            let total = Extent { min: sum(args.iter().map(|arg| arg.extent().min)), max: sum([size(0), size(1)]) };
            (if is_text(of) { traversal(total.max) } else { 1 }, Some(total))
        }
        ("bytes", [Type::String(_)]) => (traversal(size(0)), up_to(size(0).saturating_mul(4))),
        ("string", [Type::Bytes(_)]) => (traversal(size(0)), up_to(size(0))),
        ("strings.quote", _) => (traversal(size(0)), up_to(size(0).wrapping_mul(2).wrapping_add(2))),
        ("url" | "jsonpatch.escapeKey" | "lowerAscii" | "upperAscii" | "substring" | "trim", _) => (traversal(size(0)), Some(args[0].extent())),
        ("replace", _) => (scale(size(0), 0.2), up_to(replaced_size(size(0), args[1].extent().min, size(2)))),
        ("split", _) => (scale(size(0), 0.2), up_to(args.get(2).and_then(|limit| limit.literal).map_or(size(0), |limit| limit as u64))),
        ("join", _) => {
            let elements = if matches!(args[0].of, Type::List(..)) { size(0).saturating_mul(args[0].element_size) } else { 0 };
            let separators = args.get(1).map_or(0, |separator| separator.extent().max.saturating_mul(size(0).saturating_sub(1)));
            let total = sum([elements, separators]);
            (traversal(total), up_to(total))
        }
        ("find" | "findAll", _) => (regex(size(0), size(1)), up_to(size(0))),
        ("slice", _) => new_list(args[2].count_or(size(0)).wrapping_sub(args[1].count_or(0)), 1.0),
        ("lists.range", _) => new_list(args[0].count_or(u64::MAX), 1.0),
        ("reverse" | "flatten", [Type::List(..)]) => new_list(size(0), 1.0),
        ("flatten", _) => new_list(size(0), args[1].count_or(u64::MAX) as f64),
        ("distinct" | "sort", _) => pairwise(overload, size(0)),
        _ => (without_result_size(name, overload, args), None),
    }
}

fn without_result_size(name: &str, overload: &Signature, args: &[Operand<'_>]) -> u64 {
    let size = |at: usize| args[at].extent().max;
    match (name, overload.arguments.as_slice()) {
        ("_==_", _) => match (args[0].of, args[1].of) {
            (Type::Named("kubernetes.NamedFormat"), Type::Named(_)) => traversal(64),
            (Type::Named("kubernetes.URL"), Type::Named(_)) => traversal(args[1].size.map_or(1, |size| size.max)),
            (Type::Named(_), Type::Named(_)) => 1,
            _ => traversal(size(0).min(size(1))),
        },
        ("_!=_", _) | ("_<_" | "_<=_" | "_>_" | "_>=_", [Type::String(_) | Type::Bytes(_), _]) => traversal(size(0).min(size(1))),
        (IN, [_, Type::List(..)]) => size(1),
        ("startsWith" | "endsWith", _) => traversal(size(1)),
        ("contains", _) => traversal(size(0)).saturating_mul(traversal(size(1))),
        ("matches", _) if overload.receiver => regex(size(0), size(1)),
        ("isSorted" | "sum" | "min" | "max" | "indexOf" | "lastIndexOf", _) => match args[0].of {
            Type::List(element, _) if is_text(element) => size(0).saturating_mul(1 + traversal(args[0].element_size)),
            Type::List(..) => size(0),
            _ => traversal(size(0)),
        },
        ("sets.contains" | "sets.intersects", _) => sum([size(0).saturating_mul(size(1)), 1]),
        ("sets.equivalent", _) => sum([size(0).saturating_mul(size(1)).saturating_mul(2), 1]),
        ("format" | "ip" | "isIP" | "cidr" | "isCIDR" | "quantity" | "isQuantity" | "semver" | "isSemver", [Type::String(_), ..]) => {
            traversal(size(0))
        }
        ("ip.isCanonical", _) => scale(size(0), 0.2),
        ("containsIP" | "containsCIDR", [_, other]) => {
            let comparison = if name == "containsIP" { 4 } else { 7 };
            comparison + if is_text(other) { traversal(size(1)) } else { 0 }
        }
        // Kubernetes assumes a regular expression of 128 characters.
        ("validate", _) => traversal(size(1)).saturating_mul(32),
        ("fieldSelector" | "labelSelector", _) => selector(size(1)),
        ("check", _) => QUESTION_COST as u64,
        _ => 1,
    }
}

/// A function that compares each element with each other. cel-go takes the number of comparisons as the size of the result.
pub fn pairwise(overload: &Signature, length: u64) -> (u64, Option<Extent>) {
    let of_text = matches!(&overload.result, Type::List(element, _) if is_text(element));
    new_list(length.saturating_mul(length), if of_text { 2.1 } else { 2.0 })
}

fn new_list(length: u64, factor: f64) -> (u64, Option<Extent>) {
    (sum([scale(length, factor), LIST + 1]), Some(Extent::up_to(length)))
}

fn replaced_size(input: u64, shortest_match: u64, replacement: u64) -> u64 {
    match shortest_match {
        0 => sum([input, input.saturating_add(1).saturating_mul(replacement)]),
        _ if replacement <= shortest_match => input,
        _ => input.div_ceil(shortest_match).saturating_mul(replacement),
    }
}
