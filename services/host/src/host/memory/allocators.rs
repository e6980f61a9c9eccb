//! The settings of the host's two allocators: jemalloc for Rust's code, and glibc for RocksDB.
//!
//! Both read them from the environment before `main`, so the host executes itself again. Settings at build time would hold for every program
//! that links jemalloc.

use std::os::unix::process::CommandExt;
use std::process::Command;

use rustix::thread::disable_transparent_huge_pages;
use tikv_jemalloc_ctl::{Access, AsName};

pub(super) const JEMALLOC_VARIABLE: &str = "_RJEM_MALLOC_CONF";

/// jemalloc always asks for [huge pages](super::huge_pages), and the host tells the kernel when to comply.
pub(super) const JEMALLOC_SETTINGS: &str = "thp:always,metadata_thp:always";

/// glibc would keep flushed memtables for reuse: about 50 MiB after a burst. With a fixed threshold, their blocks are mapped one by one and
/// returned at once. Fixing it also fixes the threshold for trimming, whose default is too small.
const GLIBC_SETTINGS: [(&str, &str); 2] = [("MALLOC_MMAP_THRESHOLD_", "262144"), ("MALLOC_TRIM_THRESHOLD_", "4194304")];

/// Marks the new process. glibc removes its own settings from the environment of a program that has file capabilities.
const RESTARTED: (&str, &str) = ("_WHEELHOUSE_RESTARTED", "1");

/// Replaces the process with one that has each setting which the operator has not given. Call it before any thread starts.
///
/// It returns in that new process, if no setting is missing, or after a failure, which leaves the allocators with their defaults.
pub fn prepare() {
    // The new process inherits this.
    let controls_huge_pages = disable_transparent_huge_pages(true).is_ok();
    let settings = missing(|name| std::env::var_os(name).is_some(), controls_huge_pages);
    if settings.is_empty() {
        return;
    }
    let mut arguments = std::env::args_os();
    let error = match std::env::current_exe() {
        Ok(program) => Command::new(program).arg0(arguments.next().unwrap_or_default()).args(arguments).envs(settings).envs([RESTARTED]).exec(),
        Err(error) => error,
    };
    eprintln!("warning: failed to restart with the allocators' settings; the host takes more memory, and large clusters more CPU time: {error}");
}

/// Makes jemalloc give its free pages to the kernel now.
pub(super) fn return_free_pages() -> tikv_jemalloc_ctl::Result<()> {
    for (key, decay) in decay_times()? {
        key.name().write(0_isize)?;
        key.name().write(decay)?;
    }
    Ok(())
}

/// For each arena that threads use: the name and the value of the milliseconds for which it keeps a free page.
///
/// Allocations from 8 MiB have an arena of their own, which returns its pages at once.
pub(super) fn decay_times() -> tikv_jemalloc_ctl::Result<impl Iterator<Item = (String, isize)>> {
    let keys = (0..tikv_jemalloc_ctl::opt::narenas::read()?).map(|arena| format!("arena.{arena}.dirty_decay_ms\0"));
    // An arena that has not started cannot be read.
    Ok(keys.filter_map(|key| key.name().read().ok().map(|decay| (key, decay))))
}

fn missing(is_set: impl Fn(&str) -> bool, controls_huge_pages: bool) -> Vec<(&'static str, &'static str)> {
    if is_set(RESTARTED.0) {
        return Vec::new();
    }
    let jemalloc = controls_huge_pages.then_some((JEMALLOC_VARIABLE, JEMALLOC_SETTINGS));
    GLIBC_SETTINGS.into_iter().chain(jemalloc).filter(|(name, _)| !is_set(name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn glibc_gets_its_settings_whatever_jemalloc_gets() {
        assert_eq!(missing(|name| name == JEMALLOC_VARIABLE, true), GLIBC_SETTINGS);
        assert_eq!(missing(|_| false, false), GLIBC_SETTINGS);
    }

    #[test]
    fn an_operators_setting_stays() {
        assert_eq!(missing(|name| name == GLIBC_SETTINGS[0].0, true), [GLIBC_SETTINGS[1], (JEMALLOC_VARIABLE, JEMALLOC_SETTINGS)]);
    }

    #[test]
    fn the_new_process_does_not_restart_even_if_it_lost_its_settings() {
        assert_eq!(missing(|name| name == RESTARTED.0, true), []);
    }
}
