//! The `pattern`s of a schema, each compiled once, at first use.

use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use regex::Regex;
use wheelhouse_meta::goregex::{self, Pattern};

/// The sum of [`Pattern::size`] that one write of a definition may compile: about 1,000 distinct patterns like `^[a-z]{1,253}$`.
const MAX_TOTAL_SIZE: usize = 300_000;

/// What compiling costs beyond a pattern's size, and what a failed attempt counts as.
const BASE_SIZE: usize = 50;
const FAILURE_SIZE: usize = 5_000;

#[derive(Default)]
pub struct Patterns {
    by_source: Mutex<HashMap<String, Arc<Compiled>>>,
    total_size: AtomicUsize,
}

#[derive(Default)]
struct Compiled {
    go: OnceLock<Result<Pattern, goregex::Error>>,
    /// Stored definitions may have patterns that only the `regex` crate accepts, such as `(?x) a`. They keep their meaning.
    legacy: OnceLock<Option<Regex>>,
}

impl Patterns {
    /// A pattern that compiles in neither dialect matches everything.
    pub fn is_match(&self, source: &str, text: &str) -> bool {
        let entry = self.entry(source);
        match entry.go.get_or_init(|| self.compile(source)) {
            Ok(pattern) => pattern.is_match(text),
            Err(_) => entry.legacy.get_or_init(|| super::validate::compile(source).ok()).as_ref().is_none_or(|regex| regex.is_match(text)),
        }
    }

    /// Why a new definition may not have this pattern, if it may not.
    pub fn problem(&self, source: &str) -> Option<String> {
        let entry = self.entry(source);
        if entry.go.get().is_none() && self.total_size.load(Ordering::Relaxed) > MAX_TOTAL_SIZE {
            return Some("the patterns of this definition are too large in total; use maxLength instead of large repetition counts".to_owned());
        }
        let error = entry.go.get_or_init(|| self.compile(source)).as_ref().err()?;
        Some(format!("must be a valid regular expression, but isn't: {error}"))
    }

    fn entry(&self, source: &str) -> Arc<Compiled> {
        let mut by_source = self.by_source.lock().unwrap_or_else(PoisonError::into_inner);
        by_source.get(source).cloned().unwrap_or_else(|| Arc::clone(by_source.entry(source.to_owned()).or_default()))
    }

    fn compile(&self, source: &str) -> Result<Pattern, goregex::Error> {
        let compiled = Pattern::new(source);
        self.total_size.fetch_add(compiled.as_ref().map_or(FAILURE_SIZE, |pattern| BASE_SIZE + pattern.size()), Ordering::Relaxed);
        compiled
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_distinct_patterns_count_towards_the_total() {
        let patterns = Patterns::default();
        assert!((0..1000).all(|_| patterns.problem("a{1000}").is_none()));
        let problem = (0..1000).find_map(|n| patterns.problem(&format!("{n}a{{1000}}"))).unwrap();
        assert!(problem.contains("too large in total"), "{problem}");
    }
}
