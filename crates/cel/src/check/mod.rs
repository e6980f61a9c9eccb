//! What an expression is, before it runs: its type, the names that it uses, and what it may cost at most.
//!
//! ```text
//! text --parse--> tree --infer(environment)--> types | errors --cost::estimate--> Checked
//! ```
//!
//! Upstream refuses what does not fit when a policy or a definition is written, in the words of the language's own checker, with the place in the
//! text.

mod cost;
mod function_cost;
mod infer;
mod literals;
pub(crate) mod signatures;
mod types;
mod unify;

use std::collections::{BTreeMap, BTreeSet};
#[cfg(test)]
use std::sync::Arc;

pub use types::{ObjectType, Size, Type};

use crate::syntax::Issue;
use crate::{Program, syntax_errors};

/// Errors that one message lists; cel-go's limit.
const MAX_ERRORS: usize = 100;

/// Bytes after which a message lists no further error. Each error repeats its line of the expression.
const MAX_REPORT: usize = 32 * 1024;

/// The names that an expression may use, and what they are.
#[derive(Clone, Debug, Default)]
pub struct Environment {
    names: BTreeMap<String, Type>,
    /// What may be reached as `variables.NAME`; `None` where there is no such thing.
    composed: Option<BTreeMap<String, Type>>,
    schema: Option<Type>,
    allows_bind: bool,
}

impl Environment {
    #[must_use]
    pub fn with(mut self, name: &str, of: Type) -> Self {
        self.names.insert(name.to_owned(), of);
        self
    }

    /// Adds a composed variable, once its own expression has been checked.
    #[must_use]
    pub fn with_variable(mut self, name: &str, of: Type) -> Self {
        self.composed.get_or_insert_default().insert(name.to_owned(), variable_type(&of));
        self
    }

    /// Allows for composed variables even if there is none yet.
    #[must_use]
    pub fn composing(mut self) -> Self {
        self.composed.get_or_insert_default();
        self
    }

    /// Estimates sizes as Kubernetes does for the rules of a custom resource: every path starts at this type, whatever its first segment is.
    #[must_use]
    pub fn with_schema(mut self, root: Type) -> Self {
        self.schema = Some(root);
        self
    }

    /// Allows `cel.bind`, which Kubernetes enables only in device selectors.
    #[must_use]
    pub fn with_bind(mut self) -> Self {
        self.allows_bind = true;
        self
    }
}

/// Kubernetes keeps only the scalar, list and map types of a composed variable.
fn variable_type(of: &Type) -> Type {
    match of {
        Type::Object(_) | Type::Optional(_) | Type::Named(_) | Type::Kind => Type::Dyn,
        other => other.map_parameters(variable_type),
    }
}

/// An expression that fits its environment.
#[derive(Clone, Debug)]
pub struct Checked {
    pub program: Program,
    pub result: Type,
    /// The names of the environment that it uses.
    pub uses: BTreeSet<String>,
    /// The most that it can cost, in upstream's units.
    pub cost: u64,
}

/// Parses and checks an expression. The error is upstream's text, which goes on after `compilation failed: `.
pub fn check(text: &str, environment: &Environment) -> Result<Checked, String> {
    let program = Program::compile(text).map_err(|error| error.to_string())?;
    let inferred = infer::infer(&program.0, environment);
    if !inferred.issues.is_empty() {
        return Err(report(text, inferred.issues));
    }
    let cost = cost::estimate(&program.0, &inferred.nodes, environment);
    Ok(Checked { program, result: inferred.result, uses: inferred.uses, cost })
}

/// Compiles an expression despite type errors, so that a stored rule stays in force when [`check`] refuses it. `None` for a syntax error.
pub fn check_stored(text: &str, environment: &Environment) -> Option<Checked> {
    let program = Program::compile(text).ok()?;
    let inferred = infer::infer(&program.0, environment);
    Some(Checked { program, result: inferred.result, uses: inferred.uses, cost: u64::MAX })
}

/// The errors with their places, in the order of the text.
fn report(text: &str, mut issues: Vec<Issue>) -> String {
    issues.sort_by_key(|issue| issue.offset);
    let mut lines = Vec::new();
    let mut bytes = 0;
    for (at, issue) in issues.iter().enumerate() {
        if at == MAX_ERRORS || bytes > MAX_REPORT {
            lines.push(format!("{} more errors were truncated", issues.len() - at));
            break;
        }
        lines.push(syntax_errors::at(text, issue.offset as usize, &issue.message));
        bytes += lines[at].len();
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests;
