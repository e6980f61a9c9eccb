//! Sets of code points.

use regex_syntax::hir::{ClassUnicode, ClassUnicodeRange};

/// An inclusive range of code points. Go's patterns may name surrogates, which `char` cannot hold.
pub type Range = (u32, u32);

pub const MAX_CODE_POINT: u32 = char::MAX as u32;

/// All letters that have another case are in this range.
const CASED: Range = (0x41, 0x1e943);

/// Sorted ranges that neither overlap nor touch.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CharSet(Vec<Range>);

impl CharSet {
    pub fn new(mut ranges: Vec<Range>) -> Self {
        ranges.sort_unstable();
        ranges.dedup_by(|next, kept| {
            let touches = next.0 <= kept.1 + 1;
            if touches {
                kept.1 = kept.1.max(next.1);
            }
            touches
        });
        Self(ranges)
    }

    pub fn from_class(class: &ClassUnicode) -> Self {
        Self::new(class.iter().map(|range| (range.start().into(), range.end().into())).collect())
    }

    pub fn ranges(&self) -> &[Range] {
        &self.0
    }

    pub fn contains(&self, point: u32) -> bool {
        self.0.get(self.0.partition_point(|range| range.1 < point)).is_some_and(|range| range.0 <= point)
    }

    /// The part of the set between two code points.
    pub fn within(&self, (low, high): Range) -> Self {
        Self(self.0.iter().map(|range| (range.0.max(low), range.1.min(high))).filter(|range| range.0 <= range.1).collect())
    }

    pub fn negated_if(self, negate: bool) -> Self {
        if !negate {
            return self;
        }
        let starts = std::iter::once(0).chain(self.0.iter().map(|range| range.1 + 1));
        let ends = self.0.iter().map(|range| range.0).chain([MAX_CODE_POINT + 1]);
        Self(starts.zip(ends).filter(|(start, end)| start < end).map(|(start, end)| (start, end - 1)).collect())
    }

    /// Adds the other cases of every letter, by Unicode's simple case folding.
    pub fn folded(mut self) -> Self {
        let mut class = ClassUnicode::new(self.within(CASED).char_ranges().into_iter().map(|(low, high)| ClassUnicodeRange::new(low, high)));
        class.case_fold_simple();
        self.0.extend(Self::from_class(&class).0);
        Self::new(self.0)
    }

    /// How many code points [`CharSet::folded`] visits at most.
    pub fn fold_steps(&self) -> usize {
        self.within(CASED).0.iter().map(|(low, high)| (high - low + 1) as usize).sum()
    }

    /// Appends the set as one atom in the syntax of the `regex` crate.
    pub fn render(&self, out: &mut String) {
        match self.char_ranges().as_slice() {
            [] => out.push_str("[a&&b]"),
            [(low, high)] if low == high => push_literal(out, *low),
            ranges => {
                out.push('[');
                for &(low, high) in ranges {
                    push_literal(out, low);
                    out.push('-');
                    push_literal(out, high);
                }
                out.push(']');
            }
        }
    }

    /// The ranges without surrogates, which no string contains.
    fn char_ranges(&self) -> Vec<(char, char)> {
        let clipped = self.0.iter().map(|&(low, high)| (char::from_u32(low).unwrap_or('\u{e000}'), char::from_u32(high).unwrap_or('\u{d7ff}')));
        clipped.filter(|(low, high)| low <= high).collect()
    }
}

fn push_literal(out: &mut String, c: char) {
    if regex_syntax::is_meta_character(c) {
        out.push('\\');
    }
    out.push(c);
}
