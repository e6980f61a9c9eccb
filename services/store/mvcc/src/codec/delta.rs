//! A large value as its difference from another version of the same record.
//!
//! An object's versions mostly differ in its metadata, near the start, and in its status, at the end. So a delta copies two runs from the other
//! version: their common prefix, and one around the middle of the rest. LZ4 cannot find these, because its window is 64 KiB.

use std::ops::Range;

use memchr::memmem;

use super::CodecError;
use super::wire::{Reader, Writer};

/// The bytes that are searched for in the other version.
const PROBE: usize = 128;

/// How far they may have moved, and how many of their matches are compared. Both bound the time for a value that repeats itself.
const WINDOW: usize = 8 << 10;
const MATCHES: usize = 8;

/// Appends `value` as a delta from `base`.
pub(super) fn write(w: &mut Writer<'_>, value: &[u8], base: &[u8]) {
    let prefix = common(value.iter(), base.iter());
    let (run, from) = middle_run(&value[prefix..], &base[prefix..]).unwrap_or_default();
    let rest = &value[prefix..];
    w.len(prefix);
    w.bytes(&rest[..run.start]);
    w.len(prefix + from);
    w.len(run.len());
    w.bytes(&rest[run.end..]);
}

pub(super) fn read(r: &mut Reader<'_>, base: &[u8]) -> Result<Vec<u8>, CodecError> {
    let (prefix, before) = (r.unsigned()? as usize, r.bytes()?);
    let (from, length, after) = (r.unsigned()? as usize, r.unsigned()? as usize, r.bytes()?);
    Ok([&base[..prefix], &before, &base[from..from + length], &after].concat())
}

/// The longest run around the middle of `value` that `base` has too, and where it starts in `base`.
fn middle_run(value: &[u8], base: &[u8]) -> Option<(Range<usize>, usize)> {
    let middle = value.len() / 2;
    let probe = value.get(middle..middle + PROBE)?;
    let first = middle.saturating_sub(WINDOW);
    let window = base.get(first..base.len().min(middle + PROBE + WINDOW))?;
    let runs = memmem::find_iter(window, probe).take(MATCHES).map(|found| {
        let at = first + found;
        let back = common(value[..middle].iter().rev(), base[..at].iter().rev());
        (middle - back..middle + common(value[middle..].iter(), base[at..].iter()), at - back)
    });
    runs.max_by_key(|(run, _)| run.len())
}

fn common<'a>(a: impl Iterator<Item = &'a u8>, b: impl Iterator<Item = &'a u8>) -> usize {
    a.zip(b).take_while(|(a, b)| a == b).count()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Returns the delta's size.
    fn round_trip(value: &[u8], base: &[u8]) -> usize {
        let mut delta = Vec::new();
        write(&mut Writer(&mut delta), value, base);
        assert_eq!(read(&mut Reader(&delta), base).unwrap(), value);
        delta.len()
    }

    #[test]
    fn a_change_of_metadata_and_status_leaves_the_spec_out() {
        let spec: String = (0..20_000).map(|field| format!("field {field},")).collect();
        let size = round_trip(format!("name,one manager,{spec}no status").as_bytes(), format!("name,two managers,{spec}established").as_bytes());
        assert!(size < 40, "{size}");
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 200, failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn any_value_is_read_back(parts in prop::collection::vec((prop::collection::vec(0..2_u8, 0..400), 0..4_u8), 0..6)) {
            let without = |left_out: u8| -> Vec<u8> { parts.iter().filter(|(_, side)| *side != left_out).flat_map(|(part, _)| part.clone()).collect() };
            round_trip(&without(0), &without(1));
        }
    }
}
