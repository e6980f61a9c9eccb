//! Replaces the non-ASCII characters that a pattern cannot tell apart with one symbol.
//!
//! Go matches code points and the `regex` crate matches bytes, so `\pL` is one instruction in Go and tens of kilobytes here, once for each
//! repetition. After the replacement, in the pattern and in the text, `\pL` is `[A-Za-z]` and one more character.

use std::collections::HashMap;

use super::set::{CharSet, MAX_CODE_POINT, Range};

const ASCII: Range = (0, 0x7f);
const NON_ASCII: Range = (0x80, MAX_CODE_POINT);

/// Above this many symbols or distinct sets a pattern keeps the real characters. A `u64` has a bit for each set.
const MAX_SYMBOLS: usize = 64;

#[derive(Clone, Debug)]
pub struct Alphabet {
    /// The first code point of each run of equivalent characters, sorted, with the run's symbol.
    runs: Vec<(u32, char)>,
    /// One code point for each symbol.
    samples: Vec<(u32, char)>,
}

impl Alphabet {
    /// `None` if the sets are all ASCII, or too diverse.
    pub fn new<'a>(sets: impl Iterator<Item = &'a CharSet>) -> Option<Self> {
        let mut distinct = Vec::new();
        for set in sets.map(|set| set.within(NON_ASCII)) {
            if !set.ranges().is_empty() && !distinct.contains(&set) {
                distinct.push(set);
            }
            if distinct.len() > MAX_SYMBOLS {
                return None;
            }
        }
        let edges = distinct.iter().flat_map(CharSet::ranges).flat_map(|&(low, high)| [low, high + 1]);
        let mut starts: Vec<u32> = edges.chain([NON_ASCII.0]).collect();
        starts.sort_unstable();
        starts.dedup();
        let mut unused = ('\u{80}'..).take(MAX_SYMBOLS);
        let mut symbols = HashMap::new();
        let mut alphabet = Self { runs: Vec::new(), samples: Vec::new() };
        for start in starts {
            let membership = distinct.iter().fold(0u64, |bits, set| (bits << 1) | u64::from(set.contains(start)));
            let symbol = symbols.get(&membership).copied().or_else(|| unused.next())?;
            if symbols.insert(membership, symbol).is_none() {
                alphabet.samples.push((start, symbol));
            }
            alphabet.runs.push((start, symbol));
        }
        (!distinct.is_empty()).then_some(alphabet)
    }

    pub fn encode(&self, text: &str) -> String {
        let symbol = |c: char| {
            let run = self.runs.partition_point(|run| run.0 <= u32::from(c)).checked_sub(1);
            run.map_or(c, |run| self.runs[run].1)
        };
        text.chars().map(symbol).collect()
    }

    /// `set` must be one of those that the alphabet was built from.
    pub fn encode_set(&self, set: &CharSet) -> CharSet {
        let symbols = self.samples.iter().filter(|(sample, _)| set.contains(*sample)).map(|&(_, symbol)| (symbol.into(), symbol.into()));
        CharSet::new(set.within(ASCII).ranges().iter().copied().chain(symbols).collect())
    }
}
