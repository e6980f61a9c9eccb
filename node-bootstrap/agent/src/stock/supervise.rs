//! Keeps a program running: started again when it ends, asked to end when the agent does.

use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use tokio::process::{Child, Command};
use tokio::time::Instant;
use wheelhouse_base::Backoff;
use wheelhouse_runtime::Stop;

use crate::{processes, program_log};

/// Between an end and the next start: at first, and at most.
const FIRST_WAIT: Duration = Duration::from_secs(1);
const LONGEST_WAIT: Duration = Duration::from_secs(30);
/// A program that ran for this long is not in a crash loop.
const SETTLED: Duration = Duration::from_secs(60);
/// What it gets to end after SIGTERM; less than the agent's own tasks get.
const END: Duration = Duration::from_secs(4);

/// What to run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Program {
    pub name: &'static str,
    pub program: PathBuf,
    pub arguments: Vec<String>,
    /// Where its output goes.
    pub log: PathBuf,
}

/// Ends processes that run with this program's configuration already.
pub async fn end_others(program: &Program) {
    let Some(configuration) = program.arguments.first() else { return };
    for process in processes::with(&program.program, configuration) {
        tracing::info!(program = program.name, process = %process.display(), "stopping a process left by the previous agent");
        processes::terminate(&process, END).await;
    }
}

/// Until it is told to stop.
pub async fn run(program: Program, mut stop: Stop) {
    let mut wait = FIRST_WAIT;
    loop {
        let started = Instant::now();
        match start(&program) {
            Ok(mut child) => {
                let ended = tokio::select! {
                    ended = child.wait() => ended,
                    () = stop.stopped() => {
                        end(&mut child).await;
                        return;
                    }
                };
                let status = ended.map_or_else(|error| error.to_string(), |status| status.to_string());
                tracing::warn!(program = program.name, status, log = %program.log.display(), "process exited; restarting it");
            }
            Err(error) => tracing::error!(program = program.name, %error, "failed to start the process; retrying"),
        }
        wait = if started.elapsed() >= SETTLED { FIRST_WAIT } else { wait };
        if stop.or(tokio::time::sleep(wait)).await.is_none() {
            return;
        }
        wait = Backoff { first: FIRST_WAIT, max: LONGEST_WAIT }.after(wait);
    }
}

fn start(program: &Program) -> std::io::Result<Child> {
    let (log, errors) = program_log::open(&program.log)?;
    let mut command = Command::new(&program.program);
    // A group of its own, so that signals reach it in the agent's order. Dropped with the agent's tasks it dies, since another one could not start beside it.
    command.args(&program.arguments).stdin(Stdio::null()).stdout(log).stderr(errors).process_group(0).kill_on_drop(true);
    command.spawn()
}

async fn end(child: &mut Child) {
    if let Some(id) = child.id() {
        processes::request_stop(id);
    }
    if tokio::time::timeout(END, child.wait()).await.is_err() {
        let _ = child.kill().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;
    use std::path::Path;
    use wheelhouse_runtime::shutdown::stop_pair;

    /// A stand-in: writes a line when it starts, and ends by itself the first time.
    fn stand_in(folder: &Path, body: &str) -> Program {
        let path = folder.join("kubelet");
        std::fs::write(&path, format!("#!/bin/sh\necho start \"$1\"\n{body}\n")).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
        let arguments = vec![format!("--config={}", folder.join("kubelet.yaml").display())];
        Program { name: "kubelet", program: path, arguments, log: folder.join("kubelet.log") }
    }

    async fn until_log(program: &Program, wanted: impl Fn(&str) -> bool) -> String {
        let deadline = Instant::now() + Duration::from_secs(20);
        loop {
            let text = std::fs::read_to_string(&program.log).unwrap_or_default();
            if wanted(&text) {
                return text;
            }
            assert!(Instant::now() < deadline, "the log stays: {text}");
            tokio::task::yield_now().await;
        }
    }

    #[tokio::test]
    async fn a_program_that_ends_is_started_again_and_is_asked_to_end() {
        let folder = tempfile::tempdir().unwrap();
        let mark = folder.path().join("once");
        // It waits on a FIFO without forking: a forked shell has the same command line until it calls exec.
        let body = format!(
            "[ -e {mark} ] || {{ mkfifo {mark}; exit 3; }}\ntrap 'echo asked; exit 0' TERM\necho waiting\nread -r line <> {mark}",
            mark = mark.display()
        );
        let program = stand_in(folder.path(), &body);
        let (handle, stop) = stop_pair();
        let running = tokio::spawn(run(program.clone(), stop));
        let log = until_log(&program, |text| text.contains("waiting")).await;
        assert_eq!(log.matches("start").count(), 2, "{log}");
        assert!(log.contains(&format!("start --config={}", folder.path().join("kubelet.yaml").display())), "{log}");
        handle.stop();
        running.await.unwrap();
        assert!(processes::with(&program.program, &program.arguments[0]).is_empty());
        // What an agent left behind that was killed is ended before the next one starts.
        let mut orphan = start(&program).unwrap();
        let process = PathBuf::from(format!("/proc/{}", orphan.id().unwrap()));
        until_log(&program, |text| text.matches("waiting").count() == 2).await;
        assert_eq!(processes::with(&program.program, &program.arguments[0]), [process]);
        let (_, ended) = tokio::join!(end_others(&program), orphan.wait());
        assert!(ended.is_ok());
    }
}
