//! The `nft --interactive` that owns the copies, and the named pipes by which any agent reaches it.
//!
//! It ends when no process has its input open for writing. While no agent runs, a shell keeps that pipe open.

use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind, Write};
use std::os::fd::OwnedFd;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use rustix::fs::{CWD, Mode};
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};
use tokio::io::unix::AsyncFd;
use tokio::io::{AsyncBufReadExt, BufReader, Interest};
use tokio::net::unix::pipe;
use tokio::process::{ChildStdin, Command};

use crate::{nft, program};

const COMMANDS: &str = "commands";
const ERRORS: &str = "errors";
const TRANSACTION: &str = "transaction";
const PID: &str = "pid";

/// Sleeps until the agent exits or executes another build, which closes its input. Its output is the pipe `$1`, and descriptor 2 is the agent's pid
/// file `$2` as it was written. An agent that stops removes that file.
const KEEPER: &str = r#"read -r _; while [ -p "$1" ] && { [ "$2" -ef /proc/self/fd/2 ] || [ ! -e "$2" ]; }; do sleep 1 || exit; done"#;

#[derive(Debug)]
pub(super) struct Pipes {
    directory: PathBuf,
    commands: File,
    keeper: Option<ChildStdin>,
    /// A pidfd of the last process that was connected to.
    process: Option<OwnedFd>,
}

/// A connection to a process that has answered all earlier commands.
#[derive(Debug)]
pub(super) struct Session {
    errors: BufReader<pipe::Receiver>,
    pub transactions: u32,
}

impl Pipes {
    pub fn open(directory: &Path) -> io::Result<Self> {
        DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
        for name in [COMMANDS, ERRORS] {
            match rustix::fs::mkfifoat(CWD, directory.join(name), Mode::RUSR | Mode::WUSR) {
                Ok(()) | Err(Errno::EXIST) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(Self { directory: directory.to_owned(), commands: open_both_ends(&directory.join(COMMANDS))?, keeper: None, process: None })
    }

    pub fn start_keeper(&mut self, pid_file: &Path) -> io::Result<()> {
        let mut keeper = Command::from(program::command("/bin/sh", &["-c", KEEPER, "wheelhouse-held-tables"]));
        keeper.arg(self.directory.join(COMMANDS)).arg(pid_file).process_group(0);
        self.keeper = keeper.stdin(Stdio::piped()).stdout(self.commands.try_clone()?).stderr(File::open(pid_file)?).spawn()?.stdin.take();
        Ok(())
    }

    /// Starts the process unless it runs.
    pub async fn connect(&mut self) -> io::Result<Session> {
        self.process = Some(find(&self.directory).map_or_else(|| self.start(), Ok)?);
        let errors = BufReader::new(pipe::OpenOptions::new().open_receiver(self.directory.join(ERRORS))?);
        let mut session = Session { errors, transactions: 0 };
        // Skips the errors that an earlier agent has not read.
        session.exchange(self, "", program::TIMEOUT).await?;
        Ok(session)
    }

    fn start(&self) -> io::Result<OwnedFd> {
        let mut nft = Command::from(program::command("nft", &["--interactive"]));
        // It would keep a history file in its home.
        nft.env("HOME", "/dev/null").current_dir(&self.directory).process_group(0);
        nft.stdin(File::open(self.directory.join(COMMANDS))?).stdout(Stdio::null()).stderr(open_both_ends(&self.directory.join(ERRORS))?);
        let mut child = nft.spawn()?;
        let id = child.id().ok_or(ErrorKind::NotFound)?;
        fs::write(self.directory.join(PID), id.to_string()).and_then(|()| open_process(id)).inspect_err(|_| drop(child.start_kill()))
    }

    pub async fn end(&mut self) -> io::Result<()> {
        let Some(process) = self.process.take() else { return Ok(()) };
        kill(process).await
    }
}

impl Session {
    /// Applies the text of a transaction. Nothing is changed if nft refuses it.
    pub async fn apply(&mut self, pipes: &Pipes, text: &str) -> io::Result<()> {
        if text.is_empty() {
            return Ok(());
        }
        // Each line of the input is a transaction of its own, but an included file is one as a whole.
        fs::write(pipes.directory.join(TRANSACTION), text)?;
        self.transactions += 1;
        let printed = self.exchange(pipes, &format!("include \"./{TRANSACTION}\"\n"), nft::TIMEOUT).await?;
        // The last error is about the marker.
        let errors: Vec<&str> = printed.lines().filter(|line| line.contains("Error:")).collect();
        match errors[..] {
            [first, _, ..] => Err(io::Error::other(format!("nft refused the transaction: {first}"))),
            _ => Ok(()),
        }
    }

    /// Sends lines, and returns what nft has printed by the time it has run them.
    ///
    /// nft is silent after a success. So a marker follows, which is not a command, and which nft quotes in its error.
    async fn exchange(&mut self, pipes: &Pipes, lines: &str, timeout: Duration) -> io::Result<String> {
        let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
        let marker = format!("end-{}-{}", now.tv_sec, now.tv_nsec);
        (&pipes.commands).write_all(format!("{lines}{marker}\n").as_bytes())?;
        let reading = async {
            let mut printed = String::new();
            while !printed.trim_end().ends_with(&marker) {
                if self.errors.read_line(&mut printed).await? == 0 {
                    return Err(io::Error::other(format!("nft --interactive has exited: {}", printed.trim())));
                }
            }
            Ok(printed)
        };
        tokio::time::timeout(timeout, reading).await?
    }
}

/// Ends the process of these pipes, if it runs.
pub(super) async fn end_recorded(directory: &Path) -> io::Result<()> {
    let Some(process) = find(directory) else { return Ok(()) };
    kill(process).await
}

/// Opening a pipe this way never blocks, and writing to it never raises SIGPIPE.
fn open_both_ends(path: &Path) -> io::Result<File> {
    File::options().read(true).write(true).open(path)
}

fn open_process(id: u32) -> io::Result<OwnedFd> {
    let id = i32::try_from(id).ok().and_then(Pid::from_raw).ok_or(ErrorKind::InvalidData)?;
    Ok(pidfd_open(id, PidfdFlags::empty())?)
}

/// The recorded process, if it still reads the pipe. Its id may belong to another process by now.
fn find(directory: &Path) -> Option<OwnedFd> {
    let id = fs::read_to_string(directory.join(PID)).ok()?.parse().ok()?;
    let process = open_process(id).ok()?;
    let identity = |path: PathBuf| fs::metadata(path).ok().map(|file| (file.dev(), file.ino()));
    (identity(format!("/proc/{id}/fd/0").into())? == identity(directory.join(COMMANDS))?).then_some(process)
}

/// A pidfd becomes readable after the process has closed its sockets, and so after its tables are gone.
#[expect(deprecated, reason = "the alternative is unsafe, and an OwnedFd never changes its descriptor")]
async fn kill(process: OwnedFd) -> io::Result<()> {
    match pidfd_send_signal(&process, Signal::KILL) {
        Ok(()) | Err(Errno::SRCH) => {}
        Err(error) => return Err(error.into()),
    }
    let process = AsyncFd::with_interest(process, Interest::READABLE)?;
    tokio::time::timeout(program::TIMEOUT, process.readable()).await?.map(drop)
}
