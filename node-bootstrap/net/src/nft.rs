//! Runs `nft`: a transaction in, all or nothing.

use std::sync::Arc;
use std::time::Duration;

pub use crate::netlink::generation;
use crate::program::{self, ProgramError};
use crate::{Family, Holder, Patch, Ruleset, netlink};

/// A full ruleset of 10,000 services loads within a second; a program that takes this long hangs.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, thiserror::Error)]
pub enum NftError {
    #[error("cannot run nft (package nftables)")]
    Spawn(#[source] std::io::Error),
    #[error("nft refused the transaction: {0}")]
    Refused(String),
    #[error("nft timed out after {TIMEOUT:?}")]
    Timeout,
}

/// Applies the text of a transaction. Nothing is changed on an error.
pub async fn apply(text: &str) -> Result<(), NftError> {
    if text.is_empty() {
        return Ok(());
    }
    nft(&["-f", "-"], text).await.map(drop)
}

async fn nft(arguments: &[&str], input: &str) -> Result<String, NftError> {
    program::run("nft", arguments, input, TIMEOUT).await.map_err(|error| match error {
        ProgramError::Spawn(_, source) | ProgramError::Namespace(_, source) => NftError::Spawn(source),
        ProgramError::Failed { message, .. } => NftError::Refused(message),
        ProgramError::Timeout(..) => NftError::Timeout,
    })
}

/// Keeps one table of the kernel equal to a ruleset, and with it the copy that survives a flush.
///
/// What is believed to be loaded is held here. After a refused transaction (somebody flushed the ruleset, or removed the table) nothing is believed and
/// the next one writes the whole table.
pub struct LoadedTable {
    loaded: Option<Arc<Ruleset>>,
    holder: Holder,
}

impl LoadedTable {
    pub fn held_by(holder: Holder) -> Self {
        Self { loaded: None, holder }
    }

    /// Brings the kernel to `wanted`: the difference when the loaded ruleset is known, else everything.
    pub async fn load(&mut self, wanted: Ruleset) -> Result<(), NftError> {
        if self.loaded.as_deref() == Some(&wanted) {
            return Ok(());
        }
        let wanted = Arc::new(wanted);
        self.write(Arc::clone(&wanted)).await?;
        self.holder.hold(&wanted).await;
        Ok(())
    }

    /// Deletes the table (`ip NAME`) and its copy, also those of an earlier process.
    pub async fn remove(&mut self, table: &str) -> Result<(), NftError> {
        self.loaded = None;
        self.holder.forget(table).await;
        if exists(table).await? { apply(&Ruleset::new(table).render_removal()).await } else { Ok(()) }
    }

    async fn write(&mut self, wanted: Arc<Ruleset>) -> Result<(), NftError> {
        if let Some(loaded) = self.loaded.take() {
            let patch: Patch = wanted.diff(&loaded);
            match apply(&patch.render()).await {
                Ok(()) => {
                    self.loaded = Some(wanted);
                    return Ok(());
                }
                Err(NftError::Refused(message)) => {
                    tracing::warn!(table = wanted.table, message, "nftables table was modified externally; rewriting it")
                }
                Err(error) => return Err(error),
            }
        }
        apply(&wanted.render()).await?;
        self.loaded = Some(wanted);
        Ok(())
    }

    /// Forgets what is loaded when the kernel has no such table any more. True when it was gone.
    pub async fn verify(&mut self) -> Result<bool, NftError> {
        let Some(loaded) = &self.loaded else { return Ok(false) };
        self.holder.repair(&loaded.table).await;
        let present = still_exists(&loaded.table).await?;
        if !present {
            self.loaded = None;
        }
        Ok(!present)
    }
}

/// Deletes the tables with these names in both families. Touches only those that exist, because the kernel may not support a family.
pub async fn remove_tables(names: &[&str]) -> Result<(), NftError> {
    let mut removal = String::new();
    for family in Family::BOTH {
        for name in names {
            let table = format!("{} {name}", family.keyword());
            if exists(&table).await? {
                removal.push_str(&Ruleset::new(table).render_removal());
            }
        }
    }
    apply(&removal).await
}

/// Like [`exists`], for periodic checks: it starts no program while the table is there.
pub async fn still_exists(table: &str) -> Result<bool, NftError> {
    Ok(netlink::confirms_table(table) || exists(table).await?)
}

/// Whether the kernel has this table (`ip NAME`).
pub async fn exists(table: &str) -> Result<bool, NftError> {
    let wanted = format!("table {table}");
    Ok(nft(&["list", "tables"], "").await?.lines().any(|line| line.trim() == wanted))
}
