//! Random choices that depend only on a seed and on what is asked.

use wheelhouse_base::fnv;
use wheelhouse_schema::sample::Sampler;

/// A choice does not depend on earlier ones, so a new field in the schema changes little of a seed's scenario.
#[derive(Clone, Copy)]
pub struct Dice(u64);

impl Dice {
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// The dice for one question.
    pub fn of(self, question: &str) -> Self {
        Self(fnv::hash64(self.0.to_le_bytes().into_iter().chain(question.bytes())))
    }

    pub fn below(self, limit: usize) -> usize {
        Sampler::new(self.0).below(limit)
    }

    pub fn pick<T>(self, choices: &[T]) -> &T {
        &choices[self.below(choices.len())]
    }
}
