//! The commands that work on an archive. `wheelhouse_backup` does the work.

pub mod probe;
pub mod recover;
