//! What the tests of every crate share: recorded skips, seeds, and the programs that `tools/` installs.

mod installed;
mod seeds;
mod skip;

pub use installed::installed;
pub use seeds::seeds;
pub use skip::skip;
