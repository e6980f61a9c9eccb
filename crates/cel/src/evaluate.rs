//! The walk over the syntax tree.

mod macros;

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use wheelhouse_meta::gotext::quote;

use crate::budget::Usage;
use crate::error::EvalError;
use crate::syntax::{AND, Access, CONDITIONAL, Call, Element, Expr, Field, IN, INDEX, Node, OPTIONAL_INDEX, OR, Select};
use crate::value::{Key, Outcome, Value};
use crate::{Budget, MAX_NESTING, Program, call_cost, conversions, functions};

/// Values that the smallest allocation of a map has room for, counting its keys.
const MAP_NODE: usize = 20;

/// The names that an expression may use.
#[derive(Default)]
pub struct Bindings<'a> {
    values: HashMap<&'a str, Value<'a>>,
    /// Whether any name contains a dot.
    has_qualified: bool,
    /// `variables.NAME`: evaluated when first used, and once.
    variables: Vec<(&'a str, &'a Program)>,
    known: RefCell<HashMap<&'a str, Outcome<'a>>>,
}

impl<'a> Bindings<'a> {
    #[must_use]
    pub fn with(mut self, name: &'a str, value: Value<'a>) -> Self {
        self.has_qualified |= name.contains('.');
        self.values.insert(name, value);
        self
    }

    /// Adds a composed variable. It may use those that were added before it.
    #[must_use]
    pub fn with_variable(mut self, name: &'a str, program: &'a Program) -> Self {
        self.variables.push((name, program));
        self
    }
}

pub(crate) fn run<'a>(expression: &Expr, bindings: &Bindings<'a>, budget: &mut Budget) -> Outcome<'a> {
    budget.expression = Usage::default();
    let visible = bindings.variables.len();
    let value = Evaluation { bindings, visible, scope: Vec::new(), depth: 0, free_variable: false, budget }.eval(expression)?;
    // The caller may convert the result to JSON.
    value.pay_for_copy(budget)?;
    Ok(value)
}

struct Evaluation<'e, 'p, 'a> {
    bindings: &'e Bindings<'a>,
    /// How many of the composed variables may be used: a variable sees those before it.
    visible: usize,
    /// Variables of comprehensions, innermost last.
    scope: Vec<(&'p str, Value<'a>)>,
    depth: usize,
    /// Whether reading the next variable costs nothing; see [`Evaluation::attribute`].
    free_variable: bool,
    budget: &'e mut Budget,
}

impl<'p, 'a> Evaluation<'_, 'p, 'a> {
    fn eval(&mut self, expression: &'p Expr) -> Outcome<'a> {
        self.budget.work(1)?;
        if self.depth >= MAX_NESTING {
            return Err(EvalError::TooDeep);
        }
        let memory = self.budget.expression.memory;
        self.depth += 1;
        let value = self.node(expression);
        self.depth -= 1;
        // These results cannot refer to anything that was allocated for them.
        if matches!(value, Ok(Value::Bool(_) | Value::Int(_) | Value::Text(_) | Value::JsonMap(_)) | Err(EvalError::Budget)) {
            self.budget.expression.memory = memory;
        }
        value
    }

    fn node(&mut self, expression: &'p Expr) -> Outcome<'a> {
        match &expression.node {
            Node::Literal(value) => Ok(value.clone()),
            Node::Ident(name) => self.variable(name),
            Node::Select(select) => self.select(expression, select),
            Node::Call(call) => self.call(call, expression.constant),
            Node::List(elements) => self.list(elements, expression.constant),
            Node::Map(entries) => self.map(entries, expression.constant),
            Node::Struct(name, fields) => self.structure(name, fields),
            Node::Loop(each) => self.comprehension(each),
            Node::Bind(bind) => self.bind(bind),
        }
    }

    /// Evaluates an index or a branch of a conditional. If it is a path like `a.b[0]`, cel-go does not charge for `a`.
    fn attribute(&mut self, expression: &'p Expr) -> Outcome<'a> {
        self.free_variable = match &expression.node {
            Node::Call(call) => matches!(&*call.name, INDEX | OPTIONAL_INDEX),
            node => matches!(node, Node::Ident(_) | Node::Select(_)),
        };
        self.eval(expression)
    }

    fn condition(&mut self, expression: &'p Expr) -> Result<bool, EvalError> {
        self.eval(expression)?.as_bool().ok_or(EvalError::NoOverload)
    }

    fn local(&self, name: &str) -> Option<&Value<'a>> {
        self.scope.iter().rev().find(|(known, _)| *known == name).map(|(_, value)| value)
    }

    fn variable(&mut self, name: &str) -> Outcome<'a> {
        let is_free = std::mem::take(&mut self.free_variable);
        self.budget.scan(name.len())?;
        let global = name.trim_start_matches('.');
        match self.local(name).or_else(|| self.bindings.values.get(global)).cloned() {
            Some(value) => self.budget.pay(u64::from(!is_free)).map(|()| value),
            None => functions::type_named(global).ok_or_else(|| EvalError::NoSuchVariable(global.to_owned())),
        }
    }

    /// The variable or type that has the whole of `a.b.c` as its name.
    fn qualified(&self, expression: &Expr) -> Option<Value<'a>> {
        let name = expression.qualified_name(|root| self.local(root).is_some())?;
        self.bindings.values.get(name.as_str()).cloned().or_else(|| functions::type_named(&name))
    }

    fn composed(&mut self, name: &str) -> Result<Option<Value<'a>>, EvalError> {
        let Evaluation { bindings, depth, .. } = *self;
        if let Some(known) = bindings.known.borrow().get(name) {
            return known.clone().map(Some);
        }
        self.budget.work(self.visible)?;
        let Some(visible) = bindings.variables[..self.visible].iter().position(|(known, _)| *known == name) else { return Ok(None) };
        let (name, program) = bindings.variables[visible];
        let value =
            self.budget.variable(|budget| Evaluation { bindings, visible, scope: Vec::new(), depth, free_variable: false, budget }.eval(&program.0));
        if self.budget.is_exhausted() {
            return Err(EvalError::Budget);
        }
        let value = value.map_err(|error| EvalError::other(format!("composited variable {} fails to evaluate: {error}", quote(name))));
        bindings.known.borrow_mut().insert(name, value.clone());
        value.map(Some)
    }

    fn select(&mut self, expression: &'p Expr, select: &'p Select) -> Outcome<'a> {
        self.budget.scan(select.field.len())?;
        if self.bindings.has_qualified
            && let Some(value) = self.qualified(expression)
        {
            return Ok(value);
        }
        let (found, chained) = if select.operand.ident() == Some("variables") && self.local("variables").is_none() {
            (self.composed(&select.field)?, false)
        } else {
            match self.eval(&select.operand) {
                Ok(Value::Optional(inner)) => (inner.and_then(|inner| inner.field(&select.field).ok().flatten()), true),
                Ok(operand) => (operand.field(&select.field).ok().flatten(), false),
                Err(error @ EvalError::NoSuchVariable(_)) => return self.qualified(expression).ok_or(error),
                Err(error) => return Err(error),
            }
        };
        if select.access == Access::Test {
            return Ok(Value::Bool(found.is_some()));
        }
        self.budget.pay(u64::from(found.is_some()))?;
        if chained || select.access == Access::Optional {
            return Ok(Value::optional(found));
        }
        found.ok_or_else(|| EvalError::NoSuchKey(select.field.to_string()))
    }

    fn index(&mut self, operand: &'p Expr, index: &'p Expr, optional: bool) -> Outcome<'a> {
        let (operand, optional) = match self.eval(operand)? {
            Value::Optional(None) => return Ok(Value::Optional(None)),
            Value::Optional(Some(inner)) => (Arc::unwrap_or_clone(inner), true),
            operand => (operand, optional),
        };
        let index = self.attribute(index)?;
        self.budget.scan(index.byte_len())?;
        let found = if operand.is_list() {
            let unsupported = || EvalError::other(format!("unsupported index type '{}' in list", index.type_name()));
            let at = index.whole_number().and_then(|at| i64::try_from(at).ok()).ok_or_else(unsupported)?;
            usize::try_from(at).ok().and_then(|at| operand.element(at)).ok_or(EvalError::OutOfBounds(at))
        } else {
            operand.lookup(&index).ok_or_else(|| EvalError::no_such_key(conversions::to_string(&index).unwrap_or_default()))
        };
        self.budget.pay(u64::from(found.is_ok()))?;
        if optional { Ok(Value::optional(found.ok())) } else { found }
    }

    fn call(&mut self, call: &'p Call, constant: bool) -> Outcome<'a> {
        match (&*call.name, call.args.as_slice()) {
            (AND, args) => junction(args.iter().map(|arg| self.condition(arg)), false),
            (OR, args) => junction(args.iter().map(|arg| self.condition(arg)), true),
            // cel-go does not evaluate the left side of this.
            (IN, [_, Expr { node: Node::List(elements), .. }]) if elements.is_empty() => Ok(Value::Bool(false)),
            (CONDITIONAL, [condition, yes, no]) => {
                let branch = if self.condition(condition)? { yes } else { no };
                self.attribute(branch)
            }
            (name @ (INDEX | OPTIONAL_INDEX), [operand, index]) => self.index(operand, index, name == OPTIONAL_INDEX),
            (name @ ("or" | "orValue"), [optional, fallback]) if call.receiver => match self.eval(optional)? {
                Value::Optional(None) => self.eval(fallback),
                Value::Optional(Some(value)) if name == "orValue" => Ok(Arc::unwrap_or_clone(value)),
                // cel-go also returns a `dyn` receiver unchanged if it is not an optional.
                receiver => Ok(receiver),
            },
            (_, args) => {
                let mut values = Vec::with_capacity(args.len());
                for arg in args {
                    values.push(self.eval(arg)?);
                }
                if !constant {
                    let cost = call_cost::of_arguments(call, &values, self.budget)?;
                    self.budget.pay(cost)?;
                }
                let result = functions::call(call, &values, self.budget)?;
                self.budget.pay(call_cost::of_result(call, &result))?;
                Ok(result)
            }
        }
    }

    /// `None` for an optional element without a value.
    fn element(&mut self, element: &'p Element) -> Result<Option<Value<'a>>, EvalError> {
        match (self.eval(&element.value)?.nested(self.budget)?, element.optional) {
            (Value::Optional(value), true) => Ok(value.map(Arc::unwrap_or_clone)),
            (_, true) => Err(EvalError::NoOverload),
            (value, false) => Ok(Some(value)),
        }
    }

    fn list(&mut self, elements: &'p [Element], constant: bool) -> Outcome<'a> {
        self.budget.pay(if constant { 0 } else { call_cost::LIST })?;
        let mut items = Vec::new();
        for element in elements {
            items.extend(self.element(element)?);
        }
        Ok(Value::list(items))
    }

    fn map(&mut self, entries: &'p [(Expr, Element)], constant: bool) -> Outcome<'a> {
        self.budget.pay(if constant { 0 } else { call_cost::MAP })?;
        self.budget.allocate_values(MAP_NODE)?;
        let mut map = BTreeMap::new();
        for (key, element) in entries {
            let key = self.eval(key)?;
            self.budget.allocate(key.byte_len())?;
            match self.element(element)? {
                Some(value) => map.insert(key.key()?, value),
                None => map.remove(&key.key()?),
            };
        }
        Ok(Value::Map(Arc::new(map)))
    }

    fn structure(&mut self, name: &str, fields: &'p [Field]) -> Outcome<'a> {
        self.budget.pay(call_cost::OBJECT)?;
        self.budget.allocate(name.len())?;
        let mut map = BTreeMap::new();
        for field in fields {
            self.budget.allocate(field.name.len())?;
            if let Some(value) = self.element(&field.element)? {
                map.insert(Key::String((*field.name).into()), value);
            }
        }
        Ok(Value::Object(name.into(), Arc::new(map)))
    }
}

/// `&&`, `||`, `all` and `exists`: a deciding operand wins over errors in the others.
fn junction<'a>(operands: impl Iterator<Item = Result<bool, EvalError>>, decides: bool) -> Outcome<'a> {
    let mut failed = None;
    for operand in operands {
        match operand {
            Ok(value) if value == decides => return Ok(Value::Bool(decides)),
            Ok(_) => {}
            Err(EvalError::Budget) => return Err(EvalError::Budget),
            Err(error) => failed = failed.or(Some(error)),
        }
    }
    failed.map_or(Ok(Value::Bool(!decides)), Err)
}
