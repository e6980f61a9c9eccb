//! What the tests of every crate share: recorded skips, seeds, announced breaks, and the programs that `tools/` installs.

mod breaks;
mod installed;
mod seeds;
mod skip;

pub use breaks::{announced_breaks, is_announced};
pub use installed::installed;
pub use seeds::seeds;
pub use skip::skip;
