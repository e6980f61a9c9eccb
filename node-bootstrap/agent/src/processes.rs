//! Processes that earlier agents have started.

use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use wheelhouse_kubelet::process::has_exited;

use crate::layout::Layout;

/// The agent's name as the kernel keeps it, which are 15 characters.
const AGENT: &str = "wheelhouse-node";
/// What the kernel appends to the path of a program whose file is gone.
const REPLACED: &str = " (deleted)";
/// Between looks at a process that is to end.
const LOOK: Duration = Duration::from_millis(50);

/// Processes of a program that have this argument, as folders of `/proc`. A script runs under its interpreter's name with its own as an argument.
pub fn with(program: &Path, argument: &str) -> Vec<PathBuf> {
    let name = program.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let is_wanted = |process: &PathBuf| {
        let words = std::fs::read(process.join("cmdline")).unwrap_or_default();
        let words: Vec<String> = words.split(|byte| *byte == 0).map(|word| String::from_utf8_lossy(word).into_owned()).collect();
        let is_named = words.iter().take(2).any(|word| Path::new(word).file_name().is_some_and(|file| file.to_string_lossy() == name));
        is_named && words.iter().any(|word| word == argument)
    };
    std::fs::read_dir("/proc").into_iter().flatten().flatten().map(|entry| entry.path()).filter(is_wanted).collect()
}

/// The agent that runs with these directories, as a folder of `/proc`. Never this process.
pub fn agent(layout: &Layout) -> Option<PathBuf> {
    let id: u32 = layout.text(&layout.pid()).ok()?.trim().parse().ok()?;
    let process = PathBuf::from(format!("/proc/{id}"));
    // A number is given out again; the name tells.
    let is_agent = std::fs::read_to_string(process.join("comm")).is_ok_and(|name| name.starts_with(AGENT));
    (is_agent && id != std::process::id()).then_some(process)
}

/// Whether a process is `parent`, or a child of it.
pub(crate) fn belongs_to(process: &Path, parent: &Path) -> bool {
    let status = std::fs::read_to_string(process.join("status")).unwrap_or_default();
    let parent_id = status.lines().find_map(|line| line.strip_prefix("PPid:")?.trim().parse().ok());
    process == parent || parent_id.is_some_and(|id| id_of(parent) == Some(id))
}

/// This process's program, to start it again. A package may have replaced its file.
pub(crate) fn own_program() -> std::io::Result<PathBuf> {
    Ok(std::env::current_exe()?.to_string_lossy().trim_end_matches(REPLACED).into())
}

/// Whether the file of a process's program has been replaced or removed since it started.
pub(crate) fn is_replaced(process: &Path) -> bool {
    std::fs::read_link(process.join("exe")).is_ok_and(|program| program.to_string_lossy().ends_with(REPLACED))
}

pub(crate) fn id_of(process: &Path) -> Option<u32> {
    process.file_name()?.to_str()?.parse().ok()
}

fn signal(id: u32, signal: Signal) {
    if let Some(id) = i32::try_from(id).ok().and_then(Pid::from_raw) {
        let _ = kill_process(id, signal);
    }
}

/// Sends SIGTERM. A process that has already exited is not an error.
pub fn request_stop(id: u32) {
    signal(id, Signal::TERM);
}

/// Kills a process after its children. A subreaper, such as a shim, adopts its children's orphans, so they are killed too.
pub async fn kill_with_children(process: &Path, limit: Duration) {
    let Some(id) = id_of(process) else { return };
    let deadline = tokio::time::Instant::now() + limit;
    while !has_exited(process) {
        let (children, is_late) = (children_of(id), tokio::time::Instant::now() >= deadline);
        children.iter().for_each(|child| signal(*child, Signal::KILL));
        if children.is_empty() || is_late {
            signal(id, Signal::KILL);
        }
        if is_late {
            return;
        }
        tokio::time::sleep(LOOK).await;
    }
}

fn children_of(parent: u32) -> Vec<u32> {
    all_children_of(parent).iter().filter(|process| !has_exited(process)).filter_map(|process| id_of(process)).collect()
}

/// Waits for the children that an earlier agent started in this process, or they would stay
/// zombies. Call it before starting any.
pub(crate) fn reap_inherited() {
    for child in all_children_of(std::process::id()).iter().filter_map(|process| Pid::from_raw(id_of(process)?.try_into().ok()?)) {
        std::thread::spawn(move || rustix::process::waitpid(Some(child), rustix::process::WaitOptions::empty()).is_ok());
    }
}

fn all_children_of(parent: u32) -> Vec<PathBuf> {
    let line = format!("PPid:\t{parent}");
    let is_child = |process: &PathBuf| std::fs::read_to_string(process.join("status")).is_ok_and(|status| status.lines().any(|other| other == line));
    let all = std::fs::read_dir("/proc").into_iter().flatten().flatten().map(|entry| entry.path());
    all.filter(is_child).collect()
}

/// SIGTERM, and a while to follow it.
pub async fn terminate(process: &Path, limit: Duration) {
    if let Some(id) = id_of(process) {
        request_stop(id);
    }
    let started = tokio::time::Instant::now();
    while !has_exited(process) && started.elapsed() < limit {
        tokio::time::sleep(LOOK).await;
    }
}
