//! `matches`, `find` and `findAll`, with Go's regular expression syntax.
//!
//! Compiled patterns are kept in one bounded cache for the process instead of in each program: many clusters install the same definitions, and
//! the memory that rules hold should not depend on their patterns.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock, PoisonError, RwLock};

use regex::{Regex, RegexBuilder};
use wheelhouse_meta::goregex;

use crate::Budget;
use crate::error::EvalError;
use crate::value::Value;

/// Size limits that compilation tries in turn, because the `regex` crate does not report the size of a compiled pattern.
const SIZE_CLASSES: [usize; 4] = [32 << 10, 256 << 10, 2 << 20, 16 << 20];

/// The cache is emptied when its patterns add up to this many bytes.
const CACHE_BYTES: usize = 64 << 20;

/// Steps of work for parsing one byte of a pattern.
const PARSE_WORK: usize = 32;

/// Approximate bytes of a compiled pattern for each unit of [`goregex::Pattern::size`].
const BYTES_PER_UNIT: usize = 256;

static CACHE: LazyLock<RwLock<Cache>> = LazyLock::new(RwLock::default);

#[derive(Default)]
struct Cache {
    patterns: HashMap<Request, Arc<Pattern>>,
    bytes: usize,
}

#[derive(PartialEq, Eq, Hash)]
pub struct Request {
    pub source: String,
    /// Whether the caller needs the position of a match.
    pub locates: bool,
    /// A literal may also use the syntax of the `regex` crate, as stored expressions do. The checker refuses that in new ones.
    pub is_literal: bool,
}

pub struct Pattern {
    engine: Engine,
    /// Approximate bytes.
    size: usize,
}

enum Engine {
    Test(goregex::Pattern),
    Locate(Regex),
}

pub fn compile(request: Request, budget: &mut Budget) -> Result<Arc<Pattern>, EvalError> {
    if let Some(pattern) = CACHE.read().unwrap_or_else(PoisonError::into_inner).patterns.get(&request) {
        return Ok(Arc::clone(pattern));
    }
    let pattern = Arc::new(build(&request, budget)?);
    let mut cache = CACHE.write().unwrap_or_else(PoisonError::into_inner);
    if cache.bytes > CACHE_BYTES {
        *cache = Cache::default();
    }
    cache.bytes += request.source.len() + pattern.size;
    cache.patterns.insert(request, Arc::clone(&pattern));
    Ok(pattern)
}

fn build(request: &Request, budget: &mut Budget) -> Result<Pattern, EvalError> {
    budget.work(request.source.len() * PARSE_WORK)?;
    if !request.locates
        && let Ok(pattern) = goregex::Pattern::new(&request.source)
    {
        let size = SIZE_CLASSES[0] + pattern.size() * BYTES_PER_UNIT;
        budget.scan(size)?;
        return Ok(Pattern { engine: Engine::Test(pattern), size });
    }
    let (source, classes, failure) = match goregex::translate(&request.source) {
        Ok(translated) => (translated, &SIZE_CLASSES[..], "error parsing regexp: expression too large".to_owned()),
        Err(error) if request.is_literal => (request.source.clone(), &SIZE_CLASSES[..2], error.to_string()),
        Err(error) => return Err(EvalError::other(format!("{}{error}", if request.locates { "Illegal regex: " } else { "" }))),
    };
    for &size in classes {
        budget.work(size / 4 + source.len() * PARSE_WORK)?;
        if let Ok(regex) = RegexBuilder::new(&source).size_limit(size).dfa_size_limit(2 * size).build() {
            return Ok(Pattern { engine: Engine::Locate(regex), size });
        }
    }
    Err(EvalError::other(failure))
}

impl Pattern {
    pub fn call<'a>(&self, name: &str, text: &str, args: &[Value<'a>], budget: &mut Budget) -> Result<Value<'a>, EvalError> {
        budget.work(text.len() * (self.size / SIZE_CLASSES[0]))?;
        let regex = match &self.engine {
            Engine::Test(pattern) => return Ok(Value::Bool(pattern.is_match(text))),
            Engine::Locate(regex) => regex,
        };
        let limit = match (name, args) {
            ("matches", []) => return Ok(Value::Bool(regex.is_match(text))),
            ("find", []) => return Ok(Value::text(regex.find(text).map_or("", |found| found.as_str()))),
            ("findAll", []) => usize::MAX,
            ("findAll", [limit]) => usize::try_from(limit.int()?).unwrap_or(usize::MAX),
            _ => return Err(EvalError::NoOverload),
        };
        let mut matches = Vec::new();
        for found in regex.find_iter(text).take(limit) {
            // Each search may read to the end of the input.
            budget.scan((text.len() - found.start()) / 2)?;
            budget.allocate(2 * size_of::<Value<'_>>() + found.len())?;
            matches.push(Value::text(found.as_str()));
        }
        Ok(Value::list(matches))
    }
}
