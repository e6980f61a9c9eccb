//! Tells whether a process that is not a child has exited.

use std::path::Path;

/// Whether the process with this folder of `/proc` has released its files, sockets and namespaces. If it is the first process of a PID namespace,
/// all others in it have exited too.
///
/// An empty command line does not show that, because the kernel drops a process's memory first. And the folder stays until the parent waits.
pub fn has_exited(process: &Path) -> bool {
    let Ok(status) = std::fs::read_to_string(process.join("status")) else { return true };
    let field = |name: &str| status.lines().find_map(|line| line.strip_prefix(name)).map_or("", str::trim);
    // The main thread is a zombie while the others are still exiting.
    field("State:").starts_with(['Z', 'X']) && matches!(field("Threads:"), "0" | "1")
}

#[cfg(test)]
mod tests {
    use std::process::Stdio;

    use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};

    use super::*;

    #[test]
    fn a_process_has_exited_before_its_parent_waits() {
        let mut child = std::process::Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
        let process = Path::new("/proc").join(child.id().to_string());
        assert!(!has_exited(&process));
        drop(child.stdin.take());
        waitid(WaitId::Pid(Pid::from_child(&child)), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT).unwrap();
        assert!(process.exists() && has_exited(&process));
        child.wait().unwrap();
        assert!(has_exited(&process));
    }

    #[test]
    fn a_process_without_a_command_line_may_still_be_exiting() {
        let process = tempfile::tempdir().unwrap();
        std::fs::write(process.path().join("cmdline"), "").unwrap();
        for (state, threads, expected) in [("S (sleeping)", 1, false), ("Z (zombie)", 4, false), ("Z (zombie)", 1, true)] {
            std::fs::write(process.path().join("status"), format!("Name:\tsh\nState:\t{state}\nThreads:\t{threads}\n")).unwrap();
            assert_eq!(has_exited(process.path()), expected, "{state} with {threads} threads");
        }
    }
}
