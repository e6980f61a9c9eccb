//! The worst-case cost of an expression, as cel-go estimates it with Kubernetes' sizes.
//!
//! Public definitions are tuned to just fit the limits, so this follows Kubernetes even where it underestimates: map keys and objects have size
//! 0, and the first field or element of a computed value has the size of `self`.
//!
//! <https://kubernetes.io/docs/reference/using-api/cel/#resource-constraints>

use super::infer::Annotation;
use super::{Environment, Type, function_cost};
use crate::call_cost::{LIST, MAP, OBJECT};
use crate::syntax::{AND, Access, Bind, BindKind, CONDITIONAL, Call, Expr, INDEX, Loop, LoopKind, Node, OR, Select};

pub fn estimate(root: &Expr, nodes: &[Annotation], environment: &Environment) -> u64 {
    Estimator { nodes, environment, scope: Vec::new() }.of(root).cost
}

/// The range of a value's size.
#[derive(Clone, Copy)]
pub struct Extent {
    pub min: u64,
    pub max: u64,
}

impl Extent {
    pub const UNKNOWN: Self = Self::up_to(u64::MAX);

    pub const fn up_to(max: u64) -> Self {
        Self { min: 0, max }
    }

    pub fn exactly(size: u64) -> Self {
        Self { min: size, max: size }
    }

    fn union(self, other: Self) -> Self {
        Self { min: self.min.min(other.min), max: self.max.max(other.max) }
    }
}

/// The sizes inside a list or map that the expression builds.
#[derive(Clone, Copy)]
struct Contents {
    is_list: bool,
    key: Extent,
    value: Extent,
}

impl Contents {
    fn list(value: Extent) -> Option<Self> {
        Some(Self { is_list: true, key: Extent::exactly(1), value })
    }

    fn union(a: Option<Self>, b: Option<Self>) -> Option<Self> {
        a.zip(b).map(|(a, b)| Self { is_list: a.is_list, key: a.key.union(b.key), value: a.value.union(b.value) })
    }
}

/// Where a value is in the declared types.
#[derive(Clone, Copy, Default)]
enum Path<'t> {
    /// The value is computed.
    #[default]
    Empty,
    At(&'t Type),
    Undeclared,
}

impl Path<'_> {
    fn size(self) -> Option<Extent> {
        if let Path::At(of) = self { Some(Extent::up_to(of.size())) } else { None }
    }
}

#[derive(Clone, Copy)]
enum Step<'n> {
    Field(&'n str),
    Elements,
    Keys,
}

#[derive(Clone, Copy, Default)]
struct Estimate<'t> {
    cost: u64,
    size: Option<Extent>,
    contents: Option<Contents>,
    path: Path<'t>,
}

impl Estimate<'_> {
    fn costing(cost: u64) -> Self {
        Self { cost, ..Self::default() }
    }

    fn extent(&self) -> Extent {
        self.size.unwrap_or(Extent::UNKNOWN)
    }
}

pub fn sum(costs: impl IntoIterator<Item = u64>) -> u64 {
    costs.into_iter().fold(0, u64::saturating_add)
}

fn scalar_size(of: &Type) -> Option<Extent> {
    match of {
        Type::Bool | Type::Int | Type::Uint | Type::Double | Type::Timestamp | Type::Duration => Some(Extent::exactly(1)),
        Type::Optional(inner) => scalar_size(inner),
        _ => None,
    }
}

struct Estimator<'t> {
    nodes: &'t [Annotation],
    environment: &'t Environment,
    /// Variables of macros, innermost last.
    scope: Vec<(&'t str, Estimate<'t>)>,
}

impl<'t> Estimator<'t> {
    fn of(&mut self, expr: &'t Expr) -> Estimate<'t> {
        let estimate = match &expr.node {
            Node::Literal(value) => Estimate { size: Some(Extent::exactly(value.size().unwrap_or(1) as u64)), ..Estimate::default() },
            Node::Ident(name) => self.variable(expr, name),
            Node::Select(_) if self.annotation(expr).is_name => self.variable(expr, &expr.qualified_name(|_| false).unwrap_or_default()),
            Node::Select(select) => self.select(select),
            Node::Call(call) => self.call(expr, call),
            Node::List(elements) => {
                let (cost, value) = self.all(elements.iter().map(|element| &element.value));
                Estimate {
                    size: Some(Extent::exactly(elements.len() as u64)),
                    contents: Contents::list(value),
                    ..Estimate::costing(sum([LIST, cost]))
                }
            }
            Node::Map(entries) => {
                let (keys, key) = self.all(entries.iter().map(|(key, _)| key));
                let (values, value) = self.all(entries.iter().map(|(_, element)| &element.value));
                let contents = Some(Contents { is_list: false, key, value });
                Estimate { size: Some(Extent::exactly(entries.len() as u64)), contents, ..Estimate::costing(sum([MAP, keys, values])) }
            }
            Node::Struct(_, fields) => Estimate::costing(sum([OBJECT, self.all(fields.iter().map(|field| &field.element.value)).0])),
            Node::Loop(each) => self.comprehension(expr, each),
            Node::Bind(bind) => self.bind(bind),
        };
        Estimate { size: estimate.size.or(estimate.path.size()).or(scalar_size(&self.annotation(expr).of)), ..estimate }
    }

    fn annotation(&self, expr: &Expr) -> &'t Annotation {
        &self.nodes[expr.id as usize]
    }

    /// The total cost and the common size of some expressions.
    fn all(&mut self, exprs: impl Iterator<Item = &'t Expr>) -> (u64, Extent) {
        let each = exprs.map(|expr| self.of(expr)).map(|estimate| (estimate.cost, estimate.extent()));
        each.reduce(|a, b| (sum([a.0, b.0]), a.1.union(b.1))).unwrap_or((0, Extent::exactly(0)))
    }

    fn step(&self, path: Path<'t>, step: Step<'_>) -> Path<'t> {
        let schema = self.environment.schema.as_ref();
        let next = match (path, step) {
            (Path::Empty, _) => schema,
            (Path::At(Type::Object(object)), Step::Field(name)) => object.fields.get(name),
            (Path::At(Type::List(inner, _) | Type::Map(_, inner, _)), Step::Elements) | (Path::At(Type::Map(inner, ..)), Step::Keys) => {
                Some(&**inner)
            }
            // `attributes['example.com'].model` has a size in a device selector; `self.labels.app` has none in a rule.
            (Path::At(Type::Map(_, value, _)), Step::Field(_)) if schema.is_none() => Some(&**value),
            _ => None,
        };
        next.map_or(Path::Undeclared, Path::At)
    }

    fn variable(&self, expr: &Expr, name: &str) -> Estimate<'t> {
        if let Some((_, local)) = self.scope.iter().rev().find(|(known, _)| *known == name) {
            return Estimate { cost: 1, size: local.path.size().or(scalar_size(&self.annotation(expr).of)).or(local.size), ..*local };
        }
        match self.environment.schema.as_ref().or(self.environment.names.get(name)) {
            Some(declared) => Estimate { path: Path::At(declared), ..Estimate::costing(1) },
            None => Estimate { size: matches!(self.annotation(expr).of, Type::Kind).then_some(Extent::exactly(1)), ..Estimate::costing(1) },
        }
    }

    fn select(&mut self, select: &'t Select) -> Estimate<'t> {
        let operand = self.of(&select.operand);
        match select.access {
            Access::Test => Estimate::costing(operand.cost),
            Access::Optional => Estimate::costing(sum([operand.cost, 1])),
            Access::Plain => {
                let own = u64::from(matches!(self.annotation(&select.operand).of, Type::Map(..) | Type::Object(_)));
                Estimate { path: self.step(operand.path, Step::Field(&select.field)), ..Estimate::costing(sum([operand.cost, own])) }
            }
        }
    }

    fn call(&mut self, expr: &Expr, call: &'t Call) -> Estimate<'t> {
        let args: Vec<Estimate<'t>> = call.args.iter().map(|arg| self.of(arg)).collect();
        let costing = |own: u64| Estimate::costing(sum(args.iter().map(|arg| arg.cost).chain([own])));
        match (&*call.name, args.as_slice()) {
            (AND | OR, _) => costing(0),
            ("dyn", [value]) => Estimate { size: value.size, contents: value.contents, ..costing(1) },
            (CONDITIONAL, [condition, yes, no]) => Estimate {
                size: Some(yes.extent().union(no.extent())),
                contents: Contents::union(yes.contents, no.contents),
                ..Estimate::costing(sum([condition.cost, yes.cost.max(no.cost)]))
            },
            (INDEX, [operand, _]) if !matches!(self.annotation(&call.args[0]).of, Type::Optional(_)) => {
                Estimate { size: operand.contents.map(|contents| contents.value), path: self.step(operand.path, Step::Elements), ..costing(1) }
            }
            (name, _) => {
                let operands: Vec<_> = call.args.iter().zip(&args).map(|(arg, estimate)| self.operand(arg, estimate)).collect();
                let overloads = self.annotation(expr).overloads.iter().map(|overload| function_cost::estimate(name, overload, &operands));
                let size = overloads.clone().filter_map(|(_, size)| size).reduce(Extent::union);
                let contents = if name == "_+_" { Contents::union(args[0].contents, args[1].contents) } else { None };
                Estimate { size, contents, ..costing(overloads.map(|(cost, _)| cost).max().unwrap_or(0)) }
            }
        }
    }

    fn operand(&self, expr: &Expr, estimate: &Estimate<'t>) -> function_cost::Operand<'t> {
        let element = if matches!(estimate.path, Path::Empty) { None } else { self.step(estimate.path, Step::Elements).size() };
        function_cost::Operand {
            of: &self.annotation(expr).of,
            size: estimate.size,
            element_size: element.unwrap_or(Extent::UNKNOWN).max,
            literal: expr.literal().and_then(|value| value.int().ok()),
        }
    }

    fn comprehension(&mut self, expr: &Expr, each: &'t Loop) -> Estimate<'t> {
        let range = self.of(&each.range);
        let is_list = range.contents.map_or(matches!(self.annotation(&each.range).of, Type::List(..)), |contents| contents.is_list);
        let variable = |step, size| Estimate { path: self.step(range.path, step), size, ..Estimate::default() };
        let key = variable(Step::Keys, range.contents.map(|contents| contents.key));
        let value = variable(Step::Elements, range.contents.map(|contents| contents.value));
        let outer = self.scope.len();
        self.scope.push((&each.first, if is_list && each.second.is_none() { value } else { key }));
        self.scope.extend(each.second.as_deref().map(|name| (name, value)));
        let filter = each.filter.as_ref().map_or(0, |filter| self.of(filter).cost);
        let body = self.of(&each.body);
        self.scope.truncate(outer);

        // What cel-go's expansion spends on its accumulator: once, and in each iteration.
        let (once, repeated) = match each.kind {
            LoopKind::All => (1, 3),
            LoopKind::Exists => (1, 4),
            LoopKind::ExistsOne => (2, 2),
            LoopKind::List => (LIST + 1, LIST + 2),
            LoopKind::SortBy => (2 * LIST + 3, LIST + 2),
            LoopKind::TransformMap => (MAP + 1, 3),
            LoopKind::TransformMapEntry => (MAP + 1, 2),
        };
        let count = range.extent();
        let cost = sum([range.cost, once, count.max.saturating_mul(sum([repeated, filter, body.cost]))]);
        match each.kind {
            LoopKind::All | LoopKind::Exists | LoopKind::ExistsOne => Estimate::costing(cost),
            LoopKind::List => Estimate { size: Some(count), contents: Contents::list(Extent::up_to(body.extent().max)), ..Estimate::costing(cost) },
            LoopKind::TransformMap | LoopKind::TransformMapEntry => Estimate { size: Some(count), ..Estimate::costing(cost) },
            LoopKind::SortBy => {
                let sorts = self.annotation(expr).overloads.iter().map(|overload| function_cost::pairwise(overload, count.max));
                let (sort, size) = sorts.max_by_key(|(cost, _)| *cost).unwrap_or_default();
                Estimate { size, ..Estimate::costing(sum([cost, sort])) }
            }
        }
    }

    fn bind(&mut self, bind: &'t Bind) -> Estimate<'t> {
        let value = self.of(&bind.value);
        self.scope.push((&bind.name, if bind.kind == BindKind::Plain { value } else { Estimate::default() }));
        let body = self.of(&bind.body);
        self.scope.pop();
        let cost = sum([LIST, value.cost, body.cost]);
        match bind.kind {
            BindKind::Plain => Estimate { cost, path: Path::Empty, ..body },
            // cel-go evaluates the receiver twice: for `hasValue()` and for `value()`.
            BindKind::OptFlatMap => Estimate::costing(sum([cost, value.cost, 2])),
            BindKind::OptMap => Estimate::costing(sum([cost, value.cost, 3])),
        }
    }
}
