//! Type inference and overload resolution, with cel-go's error messages.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::signatures::{self, PARAMETERS, Signature};
use super::unify::{Substitution, identical, most_general};
use super::{Environment, ObjectType, Size, Type, literals};
use crate::syntax::{AND, Access, Bind, BindKind, Call, Element, Expr, Field, Issue, Loop, LoopKind, Node, OR, Select};
use crate::value::Value;
use crate::{MAX_NESTING, functions, names};

pub struct Inferred {
    pub result: Type,
    /// Indexed by [`Expr::id`].
    pub nodes: Vec<Annotation>,
    pub uses: BTreeSet<String>,
    pub issues: Vec<Issue>,
}

/// What the checker found out about a node.
#[derive(Clone)]
pub struct Annotation {
    /// The two outermost levels of its type.
    pub of: Type,
    /// The overloads that a call may resolve to.
    pub overloads: Vec<&'static Signature>,
    /// Whether a selection is really the dotted name of a variable or a type.
    pub is_name: bool,
}

pub fn infer(root: &Expr, environment: &Environment) -> Inferred {
    let nodes = vec![Annotation { of: Type::Dyn, overloads: Vec::new(), is_name: false }; root.id as usize + 1];
    let found = Inferred { result: Type::Dyn, nodes, uses: BTreeSet::new(), issues: Vec::new() };
    let mut checker = Checker { environment, scope: Vec::new(), types: Substitution::default(), depth: 0, in_format: false, found };
    let result = checker.infer(root);
    let Checker { types, mut found, .. } = checker;
    found.result = types.settle(&result);
    for node in &mut found.nodes {
        node.of = outline(&types.settle(&node.of));
    }
    if found.issues.is_empty() {
        literals::validate(root, &found.nodes, &mut found.issues);
    }
    found
}

fn outline(of: &Type) -> Type {
    of.map_parameters(|parameter| parameter.map_parameters(|_| Type::Dyn))
}

struct Checker<'e> {
    environment: &'e Environment,
    /// Variables of macros, innermost last.
    scope: Vec<(&'e str, Type)>,
    types: Substitution,
    depth: usize,
    /// Inside a call of `format`, list and map literals may mix types.
    in_format: bool,
    found: Inferred,
}

impl<'e> Checker<'e> {
    fn infer(&mut self, expr: &'e Expr) -> Type {
        if self.depth >= MAX_NESTING {
            return self.fail(expr, "the expression nests too deeply".to_owned());
        }
        self.depth += 1;
        let of = match &expr.node {
            Node::Literal(value) => literal_type(value),
            Node::Ident(name) => {
                self.local(name).or_else(|| self.global(name.trim_start_matches('.'))).unwrap_or_else(|| self.undeclared(expr, name))
            }
            Node::Select(select) => self.select(expr, select),
            Node::Call(call) => self.call(expr, call),
            Node::List(elements) => {
                let element = self.common_type(elements.iter().map(|element| (&element.value, element.optional)));
                Type::List(Arc::new(element), Size(elements.len() as u64))
            }
            Node::Map(entries) => self.map(entries),
            Node::Struct(name, fields) => self.structure(expr, name, fields),
            Node::Loop(each) => self.comprehension(expr, each),
            Node::Bind(bind) => self.bind(expr, bind),
        };
        self.depth -= 1;
        let of = self.types.resolve(&of);
        self.found.nodes[expr.id as usize].of = outline(&of);
        of
    }

    fn fail(&mut self, expr: &Expr, message: String) -> Type {
        self.found.issues.push(Issue::new(expr.offset, message));
        Type::Dyn
    }

    fn undeclared(&mut self, expr: &Expr, name: &str) -> Type {
        self.fail(expr, format!("undeclared reference to '{name}' (in container '')"))
    }

    fn mismatch(&mut self, expr: &Expr, wanted: &Type, found: &Type) -> Type {
        self.fail(expr, format!("expected type '{}' but found '{}'", self.types.settle(wanted), self.types.settle(found)))
    }

    /// Requires a type of an expression, and returns it.
    fn require(&mut self, expr: &'e Expr, wanted: Type) -> Type {
        let found = self.infer(expr);
        if self.types.fits(&found, &wanted) { wanted } else { self.mismatch(expr, &wanted, &found) }
    }

    /// The type inside an expression that must be an optional.
    fn unwrapped(&mut self, expr: &'e Expr) -> Type {
        match self.infer(expr) {
            Type::Optional(inner) => Arc::unwrap_or_clone(inner),
            Type::Dyn | Type::Var(_) => Type::Dyn,
            other => self.mismatch(expr, &Type::optional(other.clone()), &other),
        }
    }

    /// The type that the elements of a literal share.
    fn common_type(&mut self, elements: impl Iterator<Item = (&'e Expr, bool)>) -> Type {
        let mut common = None;
        for (expr, optional) in elements {
            let of = if optional { self.unwrapped(expr) } else { self.infer(expr) };
            common = Some(match common {
                None => of,
                Some(previous) if self.types.fits(&previous, &of) => most_general(&previous, &of),
                Some(_) if self.in_format => Type::Dyn,
                Some(previous) => self.mismatch(expr, &previous, &of),
            });
        }
        common.unwrap_or_else(|| self.types.fresh())
    }

    fn map(&mut self, entries: &'e [(Expr, Element)]) -> Type {
        let key = self.common_type(entries.iter().map(|(key, _)| (key, false)));
        let value = self.common_type(entries.iter().map(|(_, element)| (&element.value, element.optional)));
        Type::Map(Arc::new(key), Arc::new(value), Size(entries.len() as u64))
    }

    fn local(&self, name: &str) -> Option<Type> {
        self.scope.iter().rev().find(|(known, _)| *known == name).map(|(_, of)| of.clone())
    }

    fn global(&mut self, name: &str) -> Option<Type> {
        let Some(of) = self.environment.names.get(name) else { return functions::type_named(name).map(|_| Type::Kind) };
        self.found.uses.extend(name.split('.').next().map(str::to_owned));
        Some(of.clone())
    }

    fn select(&mut self, expr: &Expr, select: &'e Select) -> Type {
        if let Some(of) = expr.qualified_name(|root| self.local(root).is_some()).and_then(|name| self.global(&name)) {
            self.found.nodes[expr.id as usize].is_name = true;
            return of;
        }
        let is_composed = select.operand.ident() == Some("variables") && self.local("variables").is_none();
        let (field, chained) = match self.environment.composed.as_ref().filter(|_| is_composed) {
            Some(_) if select.access == Access::Test => return Type::Bool,
            Some(composed) => (composed.get(&*select.field).cloned(), false),
            None => match self.infer(&select.operand) {
                Type::Optional(inner) => (self.field(expr, &inner, &select.field), true),
                operand => (self.field(expr, &operand, &select.field), false),
            },
        };
        let field = field.unwrap_or_else(|| self.fail(expr, format!("undefined field '{}'", select.field)));
        match select.access {
            Access::Test => Type::Bool,
            Access::Plain if !chained => field,
            _ => Type::optional(field),
        }
    }

    fn field(&mut self, expr: &Expr, operand: &Type, name: &str) -> Option<Type> {
        match operand {
            Type::Object(object) => {
                // A reserved word needs no escaping after a dot.
                let escaped = || object.fields.get(&names::escape(name).filter(|_| names::WORDS.contains(&name))?);
                object.fields.get(name).or_else(escaped).cloned().or(object.open.then_some(Type::Dyn))
            }
            Type::Map(_, value, _) => Some((**value).clone()),
            Type::Dyn | Type::Var(_) => Some(Type::Dyn),
            other => Some(self.fail(expr, format!("type '{other}' does not support field selection"))),
        }
    }

    fn call(&mut self, expr: &Expr, call: &'e Call) -> Type {
        if matches!(&*call.name, AND | OR) {
            for arg in &call.args {
                self.require(arg, Type::Bool);
            }
            return Type::Bool;
        }
        let outer = self.in_format;
        self.in_format |= &*call.name == "format";
        let args: Vec<Type> = call.args.iter().map(|arg| self.infer(arg)).collect();
        self.in_format = outer;
        let result = self.resolve_overload(expr, &call.name, call.receiver, &args);
        if let [only] = self.found.nodes[expr.id as usize].overloads[..] {
            call.overload.get_or_init(|| only);
        }
        result
    }

    /// Records the overloads that match. The result is `dyn` if they disagree on it.
    fn resolve_overload(&mut self, expr: &Expr, name: &str, receiver: bool, args: &[Type]) -> Type {
        let signatures = signatures::of(name);
        if signatures.is_empty() {
            return self.undeclared(expr, name);
        }
        let mut result = None;
        for signature in signatures.iter().filter(|signature| signature.receiver == receiver && signature.arguments.len() == args.len()) {
            let mut parameters = [const { None }; PARAMETERS];
            let wanted: Vec<Type> = signature.arguments.iter().map(|of| self.instantiate(of, &mut parameters)).collect();
            if self.types.all_fit(args, &wanted) {
                self.found.nodes[expr.id as usize].overloads.push(signature);
                let of = self.instantiate(&signature.result, &mut parameters);
                let of = self.types.resolve(&of);
                result = Some(if result.is_none_or(|previous| identical(&previous, &of)) { of } else { Type::Dyn });
            }
        }
        result.unwrap_or_else(|| {
            let mut shown: Vec<String> = args.iter().map(|of| self.types.settle(of).to_string()).collect();
            let target = if receiver { shown.remove(0) + "." } else { String::new() };
            self.fail(expr, format!("found no matching overload for '{name}' applied to '{target}({})'", shown.join(", ")))
        })
    }

    /// Replaces the parameters of a signature with fresh variables.
    fn instantiate(&mut self, of: &Type, parameters: &mut [Option<Type>]) -> Type {
        match of {
            Type::Var(at) => parameters[*at].get_or_insert_with(|| self.types.fresh()).clone(),
            other => other.map_parameters(|inner| self.instantiate(inner, parameters)),
        }
    }

    /// `Object{…}`, `Object.spec{…}` and `JSONPatch{…}` of mutating policies.
    fn structure(&mut self, expr: &Expr, name: &str, fields: &'e [Field]) -> Type {
        if name != "Object" && name != "JSONPatch" && !name.starts_with("Object.") {
            return self.undeclared(expr, name);
        }
        for field in fields {
            self.common_type(std::iter::once((&field.element.value, field.element.optional)));
            if name == "JSONPatch" && !matches!(&*field.name, "op" | "path" | "from" | "value") {
                self.found.issues.push(Issue::new(field.offset, format!("undefined field '{}'", field.name)));
            }
        }
        Type::Object(Arc::new(ObjectType { name: name.to_owned(), open: true, ..ObjectType::default() }))
    }

    fn comprehension(&mut self, expr: &Expr, each: &'e Loop) -> Type {
        let range = self.infer(&each.range);
        let (first, second) = match &range {
            Type::List(element, _) if each.second.is_none() => ((**element).clone(), Type::Dyn),
            Type::List(element, _) => (Type::Int, (**element).clone()),
            Type::Map(key, value, _) if each.kind != LoopKind::SortBy => ((**key).clone(), (**value).clone()),
            Type::Dyn | Type::Var(_) => (Type::Dyn, Type::Dyn),
            other => {
                let message = format!("expression of type '{other}' cannot be range of a comprehension (must be list, map, or dynamic)");
                (self.fail(&each.range, message), Type::Dyn)
            }
        };
        let outer = self.scope.len();
        self.scope.push((&each.first, first.clone()));
        self.scope.extend(each.second.as_deref().map(|name| (name, second)));
        if let Some(filter) = &each.filter {
            self.require(filter, Type::Bool);
        }
        let result = match each.kind {
            LoopKind::All | LoopKind::Exists | LoopKind::ExistsOne => self.require(&each.body, Type::Bool),
            LoopKind::List => Type::list(self.infer(&each.body)),
            LoopKind::TransformMap => Type::map(first, self.infer(&each.body)),
            LoopKind::TransformMapEntry => {
                let wanted = Type::map(self.types.fresh(), self.types.fresh());
                self.require(&each.body, wanted)
            }
            LoopKind::SortBy => {
                let keys = Type::list(self.infer(&each.body));
                self.resolve_overload(expr, "sort", true, &[keys]);
                range
            }
        };
        self.scope.truncate(outer);
        result
    }

    fn bind(&mut self, expr: &Expr, bind: &'e Bind) -> Type {
        let value = match bind.kind {
            BindKind::Plain if !self.environment.allows_bind => return self.undeclared(expr, "bind"),
            BindKind::Plain => self.infer(&bind.value),
            BindKind::OptMap | BindKind::OptFlatMap => self.unwrapped(&bind.value),
        };
        self.scope.push((&bind.name, value));
        let result = match (bind.kind, self.infer(&bind.body)) {
            (BindKind::OptMap, body) => Type::optional(body),
            (BindKind::Plain, body) | (_, body @ (Type::Optional(_) | Type::Dyn | Type::Var(_))) => body,
            (_, body) => self.mismatch(&bind.body, &Type::optional(body.clone()), &body),
        };
        self.scope.pop();
        result
    }
}

fn literal_type(value: &Value<'_>) -> Type {
    let size = Size(value.size().unwrap_or(0) as u64);
    match value {
        Value::Null => Type::Null,
        Value::Bool(_) => Type::Bool,
        Value::Int(_) => Type::Int,
        Value::Uint(_) => Type::Uint,
        Value::Double(_) => Type::Double,
        Value::Bytes(_) => Type::Bytes(size),
        _ => Type::String(size),
    }
}
