//! Faults that leave a host half alive: disks that hang or crawl, a throttled bucket, and slow links.

mod link;
mod storage;

use std::process::Command;

pub use self::link::Link;
pub use self::storage::{Storage, StorageFault};
use crate::Ran;

fn run(program: &str, arguments: &[&str]) {
    Ran::of(Command::new(program).args(arguments)).ok();
}
