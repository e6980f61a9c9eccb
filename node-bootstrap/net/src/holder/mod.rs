//! Keeps a second copy of some tables, which a firewall's `nft flush ruleset` cannot delete.
//!
//! ```text
//! agent ── nft -f ─────────────────────────────▶ table NAME         outlives every process, but not a flush
//!       └─ FIFO ──▶ nft --interactive ─────────▶ table NAME-held    outlives a flush, but not that process
//! ```
//!
//! A flush skips a table with the flag `owner` (Linux 5.12). Only the netlink socket that created such a table can change it, and the table goes when
//! the socket closes. The flag `persist` (Linux 6.9) does not help: it keeps the table, but without an owner, so a flush deletes it again. Therefore one
//! `nft` process owns the copies on every kernel, and each agent takes it over from the one before.
//!
//! A packet must pass both tables, so losing either one opens nothing. That is why the ordinary table stays: if the owned one were alone, one killed
//! process would open every policy. A copy that cannot be updated would block what a newer policy allows, so then the process is ended.

mod process;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::{Ruleset, netlink};
use process::{Pipes, Session};

/// `nft` remembers each line of its input, about 200 bytes for a transaction, so it is replaced after this many.
const MAX_TRANSACTIONS: u32 = 100_000;
/// How long the node does without copies after a new process has failed too.
const RETRY: Duration = Duration::from_secs(20);

/// A handle of the process that owns the copies. The default holds nothing, for a kernel without [`crate::Feature::OwnedTables`].
#[derive(Clone, Debug, Default)]
pub struct Holder(Option<Arc<Mutex<State>>>);

#[derive(Debug)]
struct State {
    pipes: Pipes,
    /// By the name of the copy.
    tables: BTreeMap<String, Arc<Ruleset>>,
    /// Set while the kernel has `tables`.
    session: Option<Session>,
    failed_at: Option<Instant>,
}

impl Holder {
    /// Keeps the process of an earlier agent running, with its copies. `directory` has its pipes. Call it before writing the agent's pid file.
    pub fn attach(directory: &Path) -> io::Result<Self> {
        let state = State { pipes: Pipes::open(directory)?, tables: BTreeMap::new(), session: None, failed_at: None };
        Ok(Self(Some(Arc::new(Mutex::new(state)))))
    }

    /// Keeps the copies after this agent has ended, until another process replaces `pid_file`.
    ///
    /// An agent that has called [`Holder::attach`] by then takes them over. An older agent would never update them, so they go.
    pub async fn outlive(&self, pid_file: &Path) -> io::Result<()> {
        let Some(state) = &self.0 else { return Ok(()) };
        state.lock().await.pipes.start_keeper(pid_file)
    }

    /// Ends the process, and returns once its copies are gone. For a node that leaves its cluster.
    pub async fn release(directory: &Path) -> io::Result<()> {
        process::end_recorded(directory).await
    }

    /// Makes the table's copy equal to `wanted`. A failure is logged, and [`Holder::repair`] tries again.
    pub(crate) async fn hold(&self, wanted: &Arc<Ruleset>) {
        let Some(state) = &self.0 else { return };
        let mut state = state.lock().await;
        let copy = copy_of(&wanted.table);
        let change = match state.tables.insert(copy.clone(), Arc::clone(wanted)) {
            Some(before) => wanted.diff(&before).of_table(&copy).render(),
            None => render(&copy, wanted),
        };
        state.commit(&change, "").await;
    }

    /// Deletes the table's copy, also one of an earlier agent.
    pub(crate) async fn forget(&self, table: &str) {
        let Some(state) = &self.0 else { return };
        let mut state = state.lock().await;
        let copy = copy_of(table);
        state.tables.remove(&copy);
        if netlink::confirms_table(&copy) {
            let removal = render_removal(&copy);
            state.commit(&removal, &removal).await;
        }
    }

    /// Writes all copies again if the kernel lacks this table's, as after the process was killed.
    pub(crate) async fn repair(&self, table: &str) {
        let copy = copy_of(table);
        let Some(state) = self.0.as_ref().filter(|_| !netlink::confirms_table(&copy)) else { return };
        let mut state = state.lock().await;
        state.session = None;
        state.commit("", "").await;
    }
}

impl State {
    /// Applies `change`. If that fails, applies `removal` and all tables: first through the same process, and then through a new one.
    async fn commit(&mut self, change: &str, removal: &str) {
        if self.failed_at.is_some_and(|failed_at| failed_at.elapsed() < RETRY) {
            return;
        }
        // Taken, so that a cancelled call leaves no half-read reply behind.
        if let Some(mut session) = self.session.take() {
            if session.transactions >= MAX_TRANSACTIONS {
                self.end().await;
            } else if let Err(error) = session.apply(&self.pipes, change).await {
                tracing::warn!(%error, "failed to update a held nftables table; rewriting all of them");
            } else {
                self.session = Some(session);
                return;
            }
        }
        let whole: String = self.tables.iter().map(|(copy, ruleset)| render(copy, ruleset)).collect();
        let whole = format!("{removal}{whole}");
        for _ in 0..2 {
            let Err(error) = self.rewrite(&whole).await else { return };
            tracing::warn!(%error, "failed to protect the network rules from a firewall's reload; retrying");
            self.end().await;
        }
        self.failed_at = Some(Instant::now());
    }

    async fn rewrite(&mut self, whole: &str) -> io::Result<()> {
        let mut session = self.pipes.connect().await?;
        session.apply(&self.pipes, whole).await?;
        self.session = Some(session);
        Ok(())
    }

    async fn end(&mut self) {
        if let Err(error) = self.pipes.end().await {
            tracing::warn!(%error, "failed to end the process that holds the nftables tables");
        }
    }
}

fn copy_of(table: &str) -> String {
    format!("{table}-held")
}

/// The command that creates an owned table. The kernel refuses to add an existing one with other flags.
pub(crate) fn render_creation(table: &str) -> String {
    format!("add table {table} {{ flags owner; }}\n")
}

fn render_removal(copy: &str) -> String {
    format!("{}delete table {copy}\n", render_creation(copy))
}

fn render(copy: &str, ruleset: &Ruleset) -> String {
    [render_removal(copy), render_creation(copy), ruleset.as_patch().of_table(copy).render()].concat()
}

#[cfg(test)]
mod tests;
