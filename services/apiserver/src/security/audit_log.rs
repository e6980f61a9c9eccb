//! The operator's audit log of one cluster: JSON lines in a file that is rotated by size.
//!
//! ```text
//! AuditSink::write (never waits) --bounded queue--> AuditLog::run --> audit.log, audit.log.1, audit.log.2 …
//! ```
//!
//! A request never waits for the log's disk. When the disk is slower than the requests for so long that the queue is full, events are
//! dropped and counted, and the next line that is written says how many.

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::future::Either;
use tokio::sync::mpsc;
use tokio::time::Instant;
use wheelhouse_access::audit::Event;
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_runtime::ignore_not_found;

/// Events that may wait for the disk: a few seconds of a busy cluster, about 4 MB.
const QUEUE: usize = 4096;

/// Events that are written together.
const BATCH: usize = 1024;

/// After a write, events gather for this long. Handing each one to a thread and to the kernel would cost more than its request.
const PAUSE: Duration = Duration::from_millis(20);

/// One write to the file, unless a single line is longer.
const JOINED_BYTES: usize = 64 * 1024;

/// A file is closed and renamed when it has grown to this size.
const ROTATE_BYTES: u64 = 16 * 1024 * 1024;

/// Files that are kept beside the one being written.
const KEPT_FILES: usize = 3;

/// Where requests put their events. Cheap to clone.
#[derive(Clone, Debug)]
pub struct AuditSink {
    queue: mpsc::Sender<Vec<u8>>,
    dropped: Arc<AtomicU64>,
}

/// The writer's side. It ends when the last sink is gone.
pub struct AuditLog {
    queue: mpsc::Receiver<Vec<u8>>,
    dropped: Arc<AtomicU64>,
    file: RotatedFile,
}

/// A log at `path`, which is created with the first event.
pub fn audit_log(path: PathBuf) -> (AuditSink, AuditLog) {
    let (sender, queue) = mpsc::channel(QUEUE);
    let dropped = Arc::new(AtomicU64::new(0));
    let file = RotatedFile { path, open: None, rotate_bytes: ROTATE_BYTES };
    (AuditSink { queue: sender, dropped: dropped.clone() }, AuditLog { queue, dropped, file })
}

impl AuditSink {
    pub fn write(&self, event: &Event) {
        self.send(event.to_line());
    }

    /// Takes an event without its line feed.
    pub(crate) fn write_line(&self, mut line: Vec<u8>) {
        line.push(b'\n');
        self.send(line);
    }

    fn send(&self, line: Vec<u8>) {
        if self.queue.try_send(line).is_err() {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }
}

impl AuditLog {
    /// Writes until every sink is dropped.
    ///
    /// A lone event sets no timer, and the end of its write wakes nothing: the next batch waits for both instead.
    pub fn run(mut self) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let mut written = Either::Left(std::future::ready(Ok(self.file)));
            let (mut batch, mut next_write) = (Vec::new(), Instant::now());
            while self.queue.recv_many(&mut batch, BATCH).await > 0 {
                if Instant::now() < next_write && batch.len() < BATCH && !self.queue.is_closed() {
                    tokio::time::sleep_until(next_write).await;
                }
                let Ok(mut file) = written.await else { return };
                let room = BATCH - batch.len();
                batch.extend(std::iter::from_fn(|| self.queue.try_recv().ok()).take(room));
                let dropped = self.dropped.swap(0, Ordering::Relaxed);
                if dropped > 0 {
                    tracing::error!(dropped, "audit events were lost because the log could not keep up");
                }
                next_write = Instant::now() + if batch.len() < BATCH { PAUSE } else { Duration::ZERO };
                let lines = std::mem::take(&mut batch);
                written = Either::Right(tokio::task::spawn_blocking(move || {
                    if let Err(error) = file.append_all(&lines) {
                        tracing::error!(%error, path = %file.path.display(), "an audit event could not be written");
                    }
                    file
                }));
            }
            drop(written.await);
        })
    }
}

/// A file that makes room for itself.
struct RotatedFile {
    path: PathBuf,
    open: Option<(File, u64)>,
    rotate_bytes: u64,
}

impl RotatedFile {
    /// Joins short lines, so that they take one system call.
    fn append_all(&mut self, lines: &[Vec<u8>]) -> io::Result<()> {
        let mut joined = Vec::with_capacity(lines.iter().map(Vec::len).sum::<usize>().min(JOINED_BYTES));
        for line in lines {
            if !joined.is_empty() && joined.len() + line.len() > JOINED_BYTES {
                self.append(&joined)?;
                joined.clear();
            }
            joined.extend_from_slice(line);
        }
        self.append(&joined)
    }

    fn append(&mut self, line: &[u8]) -> io::Result<()> {
        if self.open.as_ref().is_some_and(|(_, size)| size + line.len() as u64 > self.rotate_bytes) {
            self.open = None;
            self.rotate()?;
        }
        if self.open.is_none() {
            let file = OpenOptions::new().create(true).append(true).open(&self.path)?;
            let size = file.metadata()?.len();
            self.open = Some((file, size));
        }
        if let Some((file, size)) = &mut self.open {
            file.write_all(line)?;
            *size += line.len() as u64;
        }
        Ok(())
    }

    fn rotate(&self) -> io::Result<()> {
        for number in (1..KEPT_FILES).rev() {
            ignore_not_found(std::fs::rename(self.numbered(number), self.numbered(number + 1)))?;
        }
        ignore_not_found(std::fs::rename(&self.path, self.numbered(1)))
    }

    fn numbered(&self, number: usize) -> PathBuf {
        let mut name = self.path.clone().into_os_string();
        name.push(format!(".{number}"));
        name.into()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;
    use std::task::{Context, Wake, Waker};

    use super::*;

    #[derive(Default)]
    struct WakeUps(AtomicUsize);

    impl Wake for WakeUps {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::SeqCst);
        }
    }

    fn new_file(name: &str) -> PathBuf {
        std::env::temp_dir().join(format!("wheelhouse-audit-{name}-{}.log", std::process::id()))
    }

    #[tokio::test(start_paused = true)]
    async fn a_lone_event_is_written_without_another_wake_up() {
        let (path, wake_ups) = (new_file("lone"), Arc::new(WakeUps::default()));
        let (sink, log) = audit_log(path.clone());
        let mut log = log.run();
        sink.write_line(b"lone".to_vec());
        assert!(log.as_mut().poll(&mut Context::from_waker(&Waker::from(wake_ups.clone()))).is_pending());
        // A paused clock moves only once the blocking write has ended.
        tokio::time::sleep(10 * PAUSE).await;
        assert_eq!((std::fs::read_to_string(&path).unwrap().as_str(), wake_ups.0.load(Ordering::SeqCst)), ("lone\n", 0));
        std::fs::remove_file(path).unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn events_gather_after_a_write_and_are_all_written_when_the_log_ends() {
        let path = new_file("gathered");
        let (sink, log) = audit_log(path.clone());
        let running = tokio::spawn(log.run());
        for line in ["first", "second"] {
            sink.write_line(line.into());
            tokio::time::sleep(PAUSE / 4).await;
        }
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "first\n");

        let later: Vec<_> = (0..3 * BATCH).map(|number| number.to_string()).collect();
        later.iter().for_each(|line| sink.write_line(line.clone().into()));
        drop(sink);
        running.await.unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), format!("first\nsecond\n{}\n", later.join("\n")));
        std::fs::remove_file(path).unwrap();
    }

    #[test]
    fn a_batch_is_written_in_order_and_rotated_between_lines() {
        let folder = std::env::temp_dir().join(format!("wheelhouse-audit-batch-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        let mut file = RotatedFile { path: folder.join("audit.log"), open: None, rotate_bytes: 2 * JOINED_BYTES as u64 };
        let lines: Vec<_> = (0..200).map(|n| format!("{n:999}\n").into_bytes()).collect();
        file.append_all(&lines).unwrap();
        let [older, newer] = ["audit.log.1", "audit.log"].map(|name| std::fs::read(folder.join(name)).unwrap());
        assert!(older.len() <= 2 * JOINED_BYTES && older.ends_with(b"\n"));
        assert!([older, newer].concat() == lines.concat());
        std::fs::remove_dir_all(&folder).unwrap();
    }

    #[test]
    fn files_rotate_and_the_oldest_goes() {
        let folder = std::env::temp_dir().join(format!("wheelhouse-audit-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        let mut file = RotatedFile { path: folder.join("audit.log"), open: None, rotate_bytes: 10 };
        for i in 0..7 {
            file.append(format!("line {i}\n").as_bytes()).unwrap();
        }
        let read = |name: &str| std::fs::read_to_string(folder.join(name)).ok();
        assert_eq!(read("audit.log").as_deref(), Some("line 6\n"));
        assert_eq!(read("audit.log.1").as_deref(), Some("line 5\n"));
        assert_eq!(read("audit.log.3").as_deref(), Some("line 3\n"));
        assert_eq!(read("audit.log.4"), None);
        // A reopened log goes on where it was.
        let mut file = RotatedFile { path: folder.join("audit.log"), open: None, rotate_bytes: 100 };
        file.append(b"x\n").unwrap();
        assert_eq!(read("audit.log").as_deref(), Some("line 6\nx\n"));
        std::fs::remove_dir_all(&folder).unwrap();
    }
}
