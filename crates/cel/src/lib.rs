//! The Common Expression Language as Kubernetes uses it in policies.
//!
//! ```text
//! text --Program::compile--> syntax tree --Program::run(bindings, budget)--> Value | error
//! ```
//!
//! Parsing and evaluation are ours because expressions come from tenants: every step and every byte that is looked at
//! is paid for out of a [`Budget`], nesting and size are bounded when an expression is compiled, and objects are read in place. [`check`] is what
//! upstream does when a policy or a definition is written: types, and the most that an expression can cost.
//!
//! Language: <https://github.com/google/cel-spec>. Functions beyond the standard's: Kubernetes' lists, regex, strings, quantities, addresses, URLs,
//! versions and named formats, and questions to the authorizer.

pub mod authorization;
mod budget;
mod call_cost;
pub mod check;
mod containers;
mod conversions;
mod date_time;
mod error;
mod evaluate;
mod formatting;
mod functions;
mod libraries;
mod list_functions;
mod lists;
pub mod names;
mod patterns;
mod quantities;
mod semver;
mod strings;
mod syntax;
mod syntax_errors;
mod times;
mod url;
mod value;

use std::sync::Arc;

pub use budget::Budget;
pub use date_time::DateTime;
pub use error::{CompileError, EvalError};
pub use evaluate::Bindings;
pub use lists::Unordered;
pub use value::{Key, Value};

/// How deep evaluation may recurse: a long sum nests as deep as it has terms. A level takes about a kilobyte of the stack.
const MAX_NESTING: usize = 300;

/// Code points of one expression; cel-go's limit.
const MAX_LENGTH: usize = 100_000;

/// A compiled expression.
#[derive(Clone, Debug)]
pub struct Program(Arc<syntax::Expr>);

impl Program {
    pub fn compile(text: &str) -> Result<Self, CompileError> {
        if text.chars().count() > MAX_LENGTH {
            return Err(CompileError::TooLong);
        }
        let root = syntax::parse(text).map_err(|issue| CompileError::Syntax(syntax_errors::at(text, issue.offset as usize, &issue.message)))?;
        Ok(Self(Arc::new(root)))
    }

    pub fn run<'a>(&self, bindings: &Bindings<'a>, budget: &mut Budget) -> Result<Value<'a>, EvalError> {
        evaluate::run(&self.0, bindings, budget)
    }
}

#[cfg(test)]
mod library_tests;
#[cfg(test)]
mod tests;
