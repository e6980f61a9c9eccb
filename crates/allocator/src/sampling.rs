//! Which allocations are charged, and with how many bytes.
//!
//! A thread counts the bytes of its small allocations, and takes the one that crosses each of a series of marks. That one stands for all the bytes
//! between two marks. The gaps vary, so that they cannot fall into step with a loop's allocations.

use std::cell::Cell;

/// Larger allocations are all charged. It is also the shortest gap, so a small allocation crosses one mark at most.
const SMALL: usize = 8 << 10;

const MEAN_GAP: usize = 2 * SMALL;

/// A smaller allocation cannot carry a header, and leaves its turn to the next one.
pub(crate) const MIN_SAMPLED: usize = 16;

thread_local! {
    static UNTIL_MARK: Cell<isize> = const { Cell::new(SMALL as isize) };
    static RANDOM: Cell<u32> = const { Cell::new(1) };
}

/// Counts an allocation, and says whether it is charged.
#[inline]
pub(crate) fn takes(size: usize) -> bool {
    if size > SMALL {
        return true;
    }
    let left = UNTIL_MARK.get() - size as isize;
    UNTIL_MARK.set(left);
    left < 0 && size >= MIN_SAMPLED && set_next_mark(left)
}

#[cold]
fn set_next_mark(left: isize) -> bool {
    let random = RANDOM.get().wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
    RANDOM.set(random);
    UNTIL_MARK.set(left + (SMALL + (random >> 16) as usize % MEAN_GAP) as isize);
    true
}

/// The bytes that a charged allocation stands for.
pub(crate) fn weight(size: usize) -> usize {
    if size > SMALL { size } else { MEAN_GAP * size_class(size) / size }
}

/// jemalloc rounds up to a multiple of 16, and to one of four sizes between two powers of two.
fn size_class(size: usize) -> usize {
    size.next_multiple_of((size.next_power_of_two() / 8).max(16))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_rounded_as_jemalloc_does() {
        assert_eq!([16, 17, 128, 129, 257, 4096, 4097].map(size_class), [16, 32, 128, 160, 320, 4096, 5120]);
    }

    #[test]
    fn the_samples_add_up_to_what_was_allocated_at_any_size() {
        for size in [16, 48, 1024, SMALL, SMALL + 2048, 1 << 20] {
            let count = (64 << 20) / size;
            let charged: usize = (0..count).filter(|_| takes(size)).map(|_| weight(size)).sum();
            assert!(charged.abs_diff(count * size) < count * size / 50, "{charged} bytes for {count} of {size}");
        }
    }
}
