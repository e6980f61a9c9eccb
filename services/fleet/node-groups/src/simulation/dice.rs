//! The simulations' random numbers. A kept seed must draw the same steps for ever, which the
//! generators of `rand` do not promise across versions.

use wheelhouse_base::fnv;

/// A xorshift generator.
pub(super) struct Dice(u64);

impl Dice {
    pub fn new(seed: u64) -> Self {
        Self(fnv::hash64(seed.to_string().bytes()) | 1)
    }

    /// A number below `sides`.
    pub fn draw(&mut self, sides: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 32) as usize % sides
    }
}
