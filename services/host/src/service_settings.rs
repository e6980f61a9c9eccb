//! The settings that all hosts share. They stand once, in a ConfigMap of the system cluster.
//!
//! ```text
//! a host's changed flags ─▶ ConfigMap service-settings ─▶ service.json on every host ─▶ the next start of a host without flags
//!                                                              └─▶ the answer to a join
//! ```
//!
//! A host starts from its copy, because it must start while the system cluster is down. One that does not archive to the service's location
//! says so in its Host, and gets no new replicas.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use serde_json::{Value, json};
use wheelhouse_archive::RecoveryPublicKey;
use wheelhouse_backup::Backups;
use wheelhouse_base::{Clock, ClusterId, SystemClock};
use wheelhouse_client::PatchKind;
use wheelhouse_fleet::names::{SERVICE_SETTINGS, SETTINGS_KEY};
use wheelhouse_fleet::service_settings::{self as decide, Archive, FILE, Saved};
pub(crate) use wheelhouse_fleet::service_settings::{ArchiveGap, Settings};
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_runtime::Stop;

use crate::config::{ArchiveFlags, Run};
use crate::directory::{Directory, DirectoryError};
use crate::host::Host;

/// Between attempts while the system cluster or the archive does not answer.
const RETRY: Duration = Duration::from_secs(1);

const PROBE_TIMEOUT: Duration = Duration::from_secs(10);

const NEEDS_CHOICE: &str = "a new service needs an archive for its backups; pass --archive and --recovery-public-key (with the package: set them in \
                            /etc/wheelhouse/host.env), or pass --no-archive to run without backups and audit logs";

/// One process's settings, and its part in keeping the service's.
pub struct Follower {
    own: Settings,
    /// Whether `own` comes from flags.
    has_flags: bool,
    /// Whether the host has failed to open an inherited archive.
    is_unusable: bool,
    /// Whether an inherited folder has not answered since this process started. Its mount may be missing.
    awaits_folder: bool,
    /// Flags are published only at the start of a process, so that two hosts do not take turns.
    may_publish: bool,
    saved: Saved,
}

/// The service's settings as this host knows them, for a host that joins.
pub(crate) fn known(directory: &Directory) -> Option<Settings> {
    directory.read_json_or_default::<Saved>(FILE).ok()?.service
}

/// Saves the settings that came with the answer to a join.
pub(crate) fn inherit(directory: &Directory, service: Option<Settings>) -> Result<(), DirectoryError> {
    directory.write_json(FILE, &Saved { service, ..Saved::default() })
}

/// Makes the first start of a new service choose between an archive and none.
pub(crate) fn demand_choice(directory: &Directory) -> Result<(), DirectoryError> {
    directory.write_json(FILE, &Saved { is_undecided: true, ..Saved::default() })
}

impl Follower {
    /// Opens the archive that the flags name, or else the service's. `service` is the hash of the service's CA.
    pub fn start(directory: &Directory, flags: &Run, service: String) -> anyhow::Result<(Self, Option<Backups>)> {
        let mut saved: Saved = directory.read_json_or_default(FILE)?;
        let given = of_flags(flags)?;
        let has_flags = given.is_some();
        anyhow::ensure!(has_flags || !saved.is_undecided, NEEDS_CHOICE);
        if saved.service.is_none() && has_flags {
            saved.is_undecided = false;
            // Other hosts may join before the system cluster has its first objects.
            saved.service.clone_from(&given);
            save(directory, &saved);
        }
        let own = given.or_else(|| saved.service.clone()).unwrap_or_default();
        let opened = match &own.archive {
            None => {
                tracing::warn!("running without an archive: there are no backups and no audit logs, and a deleted cluster is gone for good");
                Ok(None)
            }
            Some(archive) if has_flags => Backups::open(&as_flags(archive, &flags.archive), directory.root(), service),
            Some(archive) => Backups::inherit(&as_flags(archive, &flags.archive), directory.root(), service),
        };
        let (backups, is_unusable) = match opened {
            Err(error) if !has_flags => {
                tracing::error!(error = format!("{error:#}"), "failed to open the service's archive; taking no new replicas");
                (None, true)
            }
            opened => (opened?, false),
        };
        if let Some(service) = saved.prevailing(&own) {
            adopt_recovery_key(backups.as_ref(), &own, service);
        }
        if let Some((backups, old)) = backups.as_ref().zip(saved.abandoned_location(&own)) {
            tracing::warn!(
                old,
                new = own.location(),
                "the archive's location has changed; restore points, audit events and deleted clusters that were not copied are unreachable"
            );
            backups.note_move(SystemClock.now());
        }
        let awaits_folder = !has_flags && own.location().is_some_and(|location| location.starts_with("file:") || !location.contains("://"));
        Ok((Self { own, has_flags, is_unusable, awaits_folder, may_publish: has_flags, saved }, backups))
    }

    /// What is known of this host's gap before the system cluster answers.
    pub fn first_gap(&self) -> Option<ArchiveGap> {
        (self.is_unusable || self.needs_probe()).then_some(ArchiveGap::Unreachable)
    }

    /// Compares this host's settings with the service's at every heartbeat, until stopped.
    pub async fn run(mut self, host: Arc<Host>, mut stop: Stop) {
        let mut last_error = String::new();
        while let Some(result) = stop.or(self.sync(&host)).await {
            let pause = if result.is_ok() { host.patience.heartbeat } else { RETRY };
            let error = result.err().map(|error| format!("{error:#}")).unwrap_or_default();
            if !error.is_empty() && error != last_error {
                tracing::info!(error, "failed to check the service's settings; retrying");
            }
            last_error = error;
            stop.or(tokio::time::sleep(pause)).await;
        }
    }

    async fn sync(&mut self, host: &Host) -> anyhow::Result<()> {
        let api = host.system.api("", "v1", "configmaps", SYSTEM_NAMESPACE);
        let object: Value = api.get(SERVICE_SETTINGS).await?;
        let stored = object["data"][SETTINGS_KEY].as_str().map(serde_json::from_str::<Settings>).transpose().context("the ConfigMap is malformed")?;
        // Until a host has published something, a joining host knows better from the host that it joined through.
        let mut service = stored.clone().or_else(|| self.saved.service.clone().filter(|_| !self.has_flags)).unwrap_or_default();
        if self.may_publish && decide::publishes(&self.own, self.saved.agreed.as_ref(), &service) {
            let data = json!({SETTINGS_KEY: serde_json::to_string_pretty(&self.own)?});
            let patch = json!({"metadata": {"resourceVersion": object["metadata"]["resourceVersion"]}, "data": data});
            api.patch::<Value>(SERVICE_SETTINGS, "", PatchKind::Merge, "wheelhouse-host", &patch).await?;
            tracing::info!(archive = self.own.location(), "changed the service's settings");
            service = self.own.clone();
        }
        self.may_publish = false;
        adopt_recovery_key(host.backups.as_ref(), &self.own, &service);

        let gap = decide::gap(&self.own, self.has_flags, &service);
        let probed = if gap.is_none() && service.archive.is_some() { self.probe(host).await } else { Ok(()) };
        let gap = gap.or(probed.is_err().then_some(ArchiveGap::Unreachable));
        host.vitals.send_if_modified(|vitals| std::mem::replace(&mut vitals.archive_gap, gap) != gap);

        let agreed = if gap.is_none() && self.own == service { Some(service.clone()) } else { self.saved.agreed.clone() };
        let next = Saved { service: Some(service), agreed, is_undecided: false };
        if next != self.saved {
            if next.service.as_ref() != Some(&self.own) {
                tracing::warn!("this host's archive settings differ from the service's; restart it with the service's, or without any");
            }
            if save(&host.directory, &next) {
                self.saved = next;
            }
        }
        probed
    }

    /// An inherited location says nothing about this machine's credentials and mounts, until the host has read from it once.
    fn needs_probe(&self) -> bool {
        let proven = self.saved.agreed.as_ref().and_then(Settings::location);
        !self.has_flags && self.own.archive.is_some() && proven != self.own.location()
    }

    async fn probe(&mut self, host: &Host) -> anyhow::Result<()> {
        anyhow::ensure!(!self.is_unusable, "the archive could not be opened when this host started");
        let Some((archive, backups)) = self.own.archive.as_ref().zip(host.backups.as_ref()) else { return Ok(()) };
        if !self.awaits_folder && !self.needs_probe() {
            return Ok(());
        }
        let lookup = tokio::time::timeout(PROBE_TIMEOUT, backups.bucket().has_keys(&ClusterId::system())).await;
        anyhow::ensure!(lookup.context("the archive does not answer")??, "{} holds no backup of the system cluster", archive.location);
        self.awaits_folder = false;
        Ok(())
    }
}

fn adopt_recovery_key(backups: Option<&Backups>, own: &Settings, service: &Settings) {
    let Some((backups, key)) = backups.zip(decide::recovery_key(own, service)) else { return };
    match key.parse::<RecoveryPublicKey>() {
        Ok(key) => backups.set_recipient(&key),
        Err(error) => tracing::warn!(%error, "the service's recovery key is malformed; keeping this host's"),
    }
}

/// A full disk must not keep a host from starting, so a failure is only logged.
fn save(directory: &Directory, saved: &Saved) -> bool {
    directory.write_json(FILE, saved).inspect_err(|error| tracing::warn!(%error, "failed to save the service's settings")).is_ok()
}

/// `None` if the flags leave the archive to the service.
fn of_flags(run: &Run) -> anyhow::Result<Option<Settings>> {
    if run.no_archive {
        return Ok(Some(Settings::default()));
    }
    let flags = &run.archive;
    let Some((location, key)) = flags.checked()? else { return Ok(None) };
    let archive = Archive {
        location: location.to_owned(),
        recovery_public_key: key.to_string(),
        days: flags.archive_days,
        daily_days: flags.archive_daily_days,
        tenant_bucket_endpoints: flags.tenant_bucket_endpoints.clone(),
    };
    Ok(Some(Settings { archive: Some(archive) }))
}

fn as_flags(archive: &Archive, given: &ArchiveFlags) -> ArchiveFlags {
    let mut flags = given.clone();
    flags.archive = Some(archive.location.clone());
    flags.recovery_public_key = Some(archive.recovery_public_key.clone());
    flags.archive_days = archive.days;
    flags.archive_daily_days = archive.daily_days;
    flags.tenant_bucket_endpoints.clone_from(&archive.tenant_bucket_endpoints);
    flags
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::config::{Cli, Command};

    #[test]
    fn only_the_first_start_of_a_new_service_must_choose() {
        let folder = tempfile::tempdir().unwrap();
        let directory = Directory::new(folder.path());
        let start = |flags: &[&str]| {
            let Some(Command::Run(run)) = Cli::parse_from([&["wheelhouse-host", "run", "--data-dir=d"], flags].concat()).command else { panic!() };
            Follower::start(&directory, &run, String::new()).err().map(|error| error.to_string())
        };
        assert_eq!(start(&[]), None, "an earlier release has created this service");
        demand_choice(&directory).unwrap();
        assert_eq!([start(&[]), start(&["--no-archive"]), start(&[])], [Some(NEEDS_CHOICE.to_owned()), None, None]);
    }
}
