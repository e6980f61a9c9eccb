//! Records the event `SystemOOM` when the kernel kills a process because the whole machine is out of memory.

use std::fs::File;
use std::io::{self, Seek, SeekFrom};
use std::path::Path;

use rustix::fs::{Mode, OFlags};
use tokio::net::unix::pipe::Receiver;
use wheelhouse_client::events::EventQueue;
use wheelhouse_kinds::plan::EventType;

use super::events;

/// The kernel fails a read into a buffer that is shorter than the record, and records have at most this size.
const MAX_RECORD: usize = 8192;
/// Higher priorities mark messages from user space.
const MAX_KERNEL_PRIORITY: u32 = 7;

pub(crate) async fn report(node: String, queue: EventQueue) {
    let record = |message| queue.push(events::about(&node, EventType::Warning, "SystemOOM", message));
    if let Err(error) = follow(Path::new("/dev/kmsg"), record).await {
        tracing::info!(%error, "cannot read the kernel's log; this node will record no SystemOOM events");
    }
}

async fn follow(log: &Path, mut found: impl FnMut(String)) -> io::Result<()> {
    let mut file = File::from(rustix::fs::open(log, OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty())?);
    // Earlier kills were reported by an earlier agent. A pipe in the device's place has no past.
    let _ = file.seek(SeekFrom::End(0));
    let (file, mut buffer) = (Receiver::from_file_unchecked(file)?, vec![0; MAX_RECORD]);
    loop {
        // Not `read`, which takes a short read for the last one. The kernel returns one record at a time.
        file.readable().await?;
        match file.try_read(&mut buffer) {
            Ok(0) => return Ok(()),
            Ok(length) => String::from_utf8_lossy(&buffer[..length]).lines().filter_map(message).for_each(&mut found),
            // A broken pipe means that the kernel overwrote records before they were read.
            Err(error) if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::BrokenPipe) => {}
            Err(error) => return Err(error),
        }
    }
}

/// The event's message for a record `PRIORITY,SEQUENCE,TIME,FLAGS;TEXT`. A kill at a cgroup's limit has another text, and is its pod's matter.
fn message(record: &str) -> Option<String> {
    let (header, text) = record.split_once(';')?;
    header.split(',').next()?.parse().ok().filter(|priority: &u32| *priority <= MAX_KERNEL_PRIORITY)?;
    let (pid, rest) = text.strip_prefix("Out of memory")?.split_once(": Killed process ")?.1.split_once(" (")?;
    let (name, _) = rest.rsplit_once(") total-vm:")?;
    Some(format!("System OOM encountered, victim process: {name}, pid: {pid}"))
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::os::fd::AsRawFd;

    use super::*;

    #[tokio::test]
    async fn only_the_kernels_kills_for_the_whole_machine_are_reported() {
        let (reader, mut writer) = io::pipe().unwrap();
        for record in [
            "3,1,5,-;Out of memory: Killed process 41 (my (app)) total-vm:9kB, anon-rss:1kB, UID:0 pgtables:4kB oom_score_adj:0",
            "3,2,6,-;Memory cgroup out of memory: Killed process 42 (limited) total-vm:9kB",
            "11,3,7,-;Out of memory: Killed process 43 (forged) total-vm:9kB",
            "3,4,8,-;Out of memory (oom_kill_allocating_task): Killed process 44 (java) total-vm:9kB",
        ] {
            writeln!(writer, "{record}").unwrap();
        }
        let (mut messages, mut writer) = (Vec::new(), Some(writer));
        let found = |message| {
            messages.push(message);
            writer.take();
        };
        follow(Path::new(&format!("/proc/self/fd/{}", reader.as_raw_fd())), found).await.unwrap();
        assert_eq!(messages, ["my (app), pid: 41", "java, pid: 44"].map(|victim| format!("System OOM encountered, victim process: {victim}")));
    }
}
