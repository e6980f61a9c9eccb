//! Who listens on a port of this machine.

use std::fs;
use std::path::{Path, PathBuf};

use crate::processes;

/// The kernel's number for a socket that listens.
const LISTEN: &str = "0A";

/// The program and process that hold a TCP port open for connections; empty where it is free, and "another process" where nobody can be named.
pub fn holder(port: u16) -> Option<String> {
    if std::net::TcpListener::bind(("0.0.0.0", port)).is_ok() {
        return None;
    }
    let Some(process) = listener(port) else { return Some("another process".to_owned()) };
    let name = fs::read_to_string(process.join("comm")).unwrap_or_default();
    Some(format!("{} (process {})", name.trim(), process.file_name().unwrap_or_default().display()))
}

/// A process that listens on a TCP port, as a folder of `/proc`.
pub(crate) fn listener(port: u16) -> Option<PathBuf> {
    let inodes = |table| listening(&fs::read_to_string(table).unwrap_or_default(), port);
    ["/proc/net/tcp", "/proc/net/tcp6"].into_iter().flat_map(inodes).find_map(|inode| process_of(&inode))
}

/// Inodes of sockets that listen on `port`, of a table as in `/proc/net/tcp`.
fn listening(table: &str, port: u16) -> Vec<String> {
    let wanted = format!(":{port:04X}");
    let line = |line: &str| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let (local, state, inode) = (words.get(1)?, words.get(3)?, words.get(9)?);
        (local.ends_with(&wanted) && *state == LISTEN).then(|| (*inode).to_owned())
    };
    table.lines().filter_map(line).collect()
}

fn process_of(inode: &str) -> Option<PathBuf> {
    let link = format!("socket:[{inode}]");
    let holds = |process: &Path| {
        let handles = fs::read_dir(process.join("fd")).into_iter().flatten().flatten();
        handles.into_iter().any(|handle| fs::read_link(handle.path()).is_ok_and(|to| to.to_string_lossy() == link))
    };
    fs::read_dir("/proc").ok()?.flatten().map(|entry| entry.path()).find(|process| processes::id_of(process).is_some() && holds(process))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_holder_of_a_port_is_named() {
        let listener = std::net::TcpListener::bind("0.0.0.0:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let holder_now = holder(port).unwrap();
        assert!(holder_now.contains(&format!("(process {})", std::process::id())), "{holder_now}");
        drop(listener);
        assert_eq!(holder(port), None);
        let table = "  sl  local_address rem_address   st\n   0: 0100007F:280A 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 77 1 x\n\
                     1: 0100007F:280A 0100007F:1234 01 00000000:00000000 00:00000000 00000000     0        0 78 1 x\n";
        assert_eq!(listening(table, 10250), ["77"]);
    }
}
