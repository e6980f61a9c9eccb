//! A FUSE file system in memory that loses unsynced writes when its power is cut.
//!
//! `wheelhouse-disk MOUNTPOINT` prints `ok` once it is mounted, and exits when its input ends. It answers each command with `on` or `off`:
//!
//! | Command | Effect |
//! |---|---|
//! | `cut` | Cuts the power now. Every operation then fails with EIO. |
//! | `cut N` | Lets N syncs finish, and cuts the power during the next. |
//! | `restore SEED` | Decides which unsynced changes survive, and restores the power. Files that were open stay unusable. |
//! | `state` | None. |
//!
//! [`mod@file`] and [`tree`] say what may survive. Cuts during syncs cover all other moments: whatever an earlier cut could leave behind, a cut during
//! the next sync can too.
//!
//! It is a process of its own because a process that is killed while it waits for its own FUSE thread never exits.

mod file;
mod fuse;
mod luck;
mod power;
mod tree;

use std::error::Error;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::power::Disk;

fn main() -> Result<(), Box<dyn Error>> {
    let mountpoint = std::env::args_os().nth(1).ok_or("usage: wheelhouse-disk MOUNTPOINT")?;
    let disk = Arc::new(Mutex::new(Disk::default()));
    let _session = fuser::Session::new(fuse::Fuse(Arc::clone(&disk)), mountpoint, &fuser::Config::default())?.spawn()?;
    println!("ok");
    for line in std::io::stdin().lines() {
        let line = line?;
        let mut disk = disk.lock();
        match line.split(' ').collect::<Vec<_>>()[..] {
            ["cut"] => disk.cut(),
            ["cut", syncs] => disk.cut_after(syncs.parse()?),
            ["restore", seed] => disk.restore(seed.parse()?),
            ["state"] => {}
            _ => return Err(format!("unknown command {line:?}").into()),
        }
        println!("{}", if disk.is_on() { "on" } else { "off" });
    }
    Ok(())
}
