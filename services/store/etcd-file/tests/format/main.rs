//! Reads back what the crate writes, with a reader that shares no code with it. `services/store/etcd` also tests the files with a real etcd.

mod bolt;
mod read;
mod reader;
mod snapshot;

use proptest::test_runner::{Config, RngSeed};

/// The same cases in every run.
fn seeded(cases: u32) -> Config {
    Config { cases, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() }
}

/// Bytes that differ from their neighbours, so that a wrong offset shows.
fn pattern(length: usize, salt: usize) -> Vec<u8> {
    let period: Vec<u8> = (0..251).map(|at| ((at + salt) % 251) as u8).collect();
    let mut bytes = period.repeat(length.div_ceil(period.len()));
    bytes.truncate(length);
    bytes
}
