//! An object, and what it was before, against the rules.

use std::cell::LazyCell;
use std::collections::HashMap;

use serde_json::Value;
use wheelhouse_cel::{Bindings, Budget, EvalError, Value as Cel};
use wheelhouse_meta::field::{BadValue, FieldError, FieldErrorKind};
use wheelhouse_meta::gotext::quote;
use wheelhouse_meta::trail::Trail;

use super::super::validate::error;
use super::shape::value;
use super::{Node, Reason, Rule, Rules};

/// What all rules may cost for one object; upstream's limit.
const OBJECT_BUDGET: u64 = 10 * Budget::EXPRESSION;

/// Bytes of the result of a `messageExpression`; Kubernetes' limit.
const MAX_MESSAGE: usize = 5 * 1024;

/// Bytes of errors and warnings for one object. Without a limit, each item of a long list could repeat a long message.
const MAX_REPORTED: usize = 1 << 20;

const OUT_OF_BUDGET: &str = "failed due to running out of cost budget, no further validation rules will be run";
const UNTYPED: &str = "rule compiler initialization error: failed to convert to declType for CEL validation rules";
const OVER_LIMIT: &str = "no further validation rules will be run due to call cost exceeds limit";

/// What the rules say of an object.
#[derive(Debug, Default)]
pub struct Findings {
    pub errors: Vec<FieldError>,
    /// Of values that nobody changed.
    pub warnings: Vec<String>,
}

impl Rules {
    /// `old` is what an update replaces.
    pub fn check(&self, new: &Value, old: Option<&Value>) -> Findings {
        let is_deleted = old.is_some_and(|old| old["metadata"]["deletionTimestamp"].is_string());
        let mut walk = Walk { budget: Budget::shared(OBJECT_BUDGET), is_deleted, exhausted: false, reported: 0, findings: Findings::default() };
        if let Some(node) = &self.0 {
            walk.node(node, &Trail::Root, new, old);
        }
        walk.findings
    }
}

struct Walk {
    budget: Budget,
    /// A fault of the schema must not keep the finalizers on such an object.
    is_deleted: bool,
    exhausted: bool,
    /// Bytes of the findings so far.
    reported: usize,
    findings: Findings,
}

impl Walk {
    fn node(&mut self, node: &Node, path: &Trail<'_>, new: &Value, old: Option<&Value>) {
        if new.is_null() || self.exhausted {
            return;
        }
        let old = old.filter(|old| !old.is_null());
        self.rules(node, path, new, old);
        match new {
            Value::Object(fields) => {
                for (name, field) in fields {
                    let before = || old.and_then(|old| old.get(name));
                    if let Some(below) = node.properties.get(name) {
                        self.node(below, &Trail::Field(path, name), field, before());
                    } else if let Some(below) = &node.values {
                        self.node(below, &Trail::Key(path, name), field, before());
                    }
                }
            }
            Value::Array(items) => {
                let Some(below) = node.items.as_deref() else { return };
                let keyed = node.keys.as_deref().zip(old.and_then(Value::as_array));
                let by_key: HashMap<_, _> = keyed.iter().flat_map(|(keys, old)| old.iter().rev().map(|item| (identity(item, keys), item))).collect();
                // Without keys, an item that was there before is still one that nobody changed.
                let unchanged = node.keys.is_none() && old == Some(new);
                for (at, item) in items.iter().enumerate() {
                    let before = keyed.and_then(|(keys, _)| by_key.get(&identity(item, keys)).copied()).or(unchanged.then_some(item));
                    self.node(below, &Trail::Index(path, at), item, before);
                }
            }
            _ => {}
        }
    }

    fn rules(&mut self, node: &Node, path: &Trail<'_>, new: &Value, old: Option<&Value>) {
        if node.is_untyped && !self.is_deleted {
            self.reported += path.to_string().len() + UNTYPED.len();
            self.exhausted |= self.reported > MAX_REPORTED;
            self.findings.errors.push(error(FieldErrorKind::Invalid, path, node.kind.as_str().into(), UNTYPED.to_owned()));
            return;
        }
        let current = LazyCell::new(|| value(new, node.shape.as_deref()));
        let previous = LazyCell::new(|| old.map(|old| value(old, node.shape.as_deref())));
        let unchanged = LazyCell::new(|| old == Some(new));
        for rule in &node.rules {
            if self.exhausted || (rule.uses_old && !rule.optional_old && old.is_none()) {
                continue;
            }
            if self.reported > MAX_REPORTED && !rule.uses_old && *unchanged {
                continue;
            }
            let mut bindings = Bindings::default().with("self", current.clone());
            if rule.optional_old {
                bindings = bindings.with("oldSelf", Cel::optional(previous.clone()));
            } else if (rule.uses_old || rule.message_program.is_some())
                && let Some(previous) = previous.clone()
            {
                bindings = bindings.with("oldSelf", previous);
            }
            let found = match rule.program.run(&bindings, &mut self.budget).map(|value| value.as_bool()) {
                Ok(Some(true)) => continue,
                Ok(_) => self.refusal(rule, node, path, new, &bindings),
                Err(why) => error(FieldErrorKind::Invalid, path, node.kind.as_str().into(), self.failure(rule, &why)),
            };
            let message = format!("{}: {}", found.field, found.body());
            self.reported += message.len();
            // Once the whole budget is used up, changed values go unchecked too, so that is never only a warning.
            if !rule.uses_old && *unchanged && !self.budget.is_exhausted() {
                self.exhausted = false;
                self.findings.warnings.push(message);
            } else {
                self.exhausted |= self.reported > MAX_REPORTED;
                self.findings.errors.push(found);
            }
        }
    }

    /// The message for a rule that could not be evaluated.
    fn failure(&mut self, rule: &Rule, why: &EvalError) -> String {
        let name = if rule.message.is_empty() { &rule.text } else { &rule.message };
        self.exhausted = *why == EvalError::Budget;
        match why {
            EvalError::Budget if self.budget.is_exhausted() => format!("validation {OUT_OF_BUDGET}"),
            EvalError::Budget => format!("'{why}': {OVER_LIMIT} for rule: {name}"),
            EvalError::NoOverload => {
                format!("'{why}': call arguments did not match a supported operator, function or macro signature for rule: {name}")
            }
            _ => format!("{why} evaluating rule: {name}"),
        }
    }

    fn refusal(&mut self, rule: &Rule, node: &Node, path: &Trail<'_>, new: &Value, bindings: &Bindings<'_>) -> FieldError {
        let at = if rule.field.is_empty() { path } else { &Trail::Field(path, &rule.field) };
        let composed = match rule.message_program.as_ref().map(|(text, program)| (text, program.run(bindings, &mut self.budget))) {
            Some((text, Err(EvalError::Budget))) => {
                self.exhausted = true;
                let why = if self.budget.is_exhausted() {
                    format!("messageExpression evaluation {OUT_OF_BUDGET}")
                } else {
                    format!("{OVER_LIMIT} for messageExpression: {}", quote(text))
                };
                return error(FieldErrorKind::Invalid, at, node.kind.as_str().into(), why);
            }
            Some((_, Ok(value))) => value.as_str().map(|text| text.trim().to_owned()),
            _ => None,
        };
        let composed = composed.filter(|text| (1..=MAX_MESSAGE).contains(&text.len()) && !text.contains('\n'));
        let fixed = || if rule.message.is_empty() { format!("failed rule: {}", rule.text) } else { rule.message.clone() };
        let detail = composed.unwrap_or_else(fixed);
        let is_whole = matches!(node.kind.as_str(), "object" | "array");
        let shown = || if is_whole { BadValue::Omitted } else { new.into() };
        match rule.reason {
            Reason::Invalid => error(FieldErrorKind::Invalid, at, shown(), detail),
            Reason::Forbidden => error(FieldErrorKind::Forbidden, at, BadValue::Omitted, detail),
            Reason::Required => error(FieldErrorKind::Required, at, BadValue::Omitted, detail),
            Reason::Duplicate => error(FieldErrorKind::Duplicate, at, shown(), String::new()),
        }
    }
}

/// The values of the keys of an item in a list of type `map`.
fn identity<'a>(item: &'a Value, keys: &[String]) -> Vec<Option<&'a Value>> {
    keys.iter().map(|key| item.get(key)).collect()
}
