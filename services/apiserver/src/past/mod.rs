//! A cluster's past: exports, differences, and restores of single objects.

mod source;

pub use source::{BackupStatus, Past, RecallError, Recalled};
