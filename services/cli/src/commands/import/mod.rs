//! `wheelhouse cluster import`
//!
//! ```text
//! snapshot --source (check, decrypt)--> settings --+
//! --pki ------keys---------------------------------+--> POST /v1/imports --> upload --> wait for Ready --> what to change
//! ```
//!
//! The files are read and checked here, before anything is created. The service never parses a database, and never sees the encryption keys.

mod dry_run;
mod encryption;
mod ipv6;
mod keys;
mod settings;
mod source;
mod upload;
mod version;

use std::fmt::Write;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::json;
use wheelhouse_schema::Minor;
use wheelhouse_tenant_client::Api;
use wheelhouse_tenant_types::{self as types, ImportReport, ImportRequest, VersionState};

use crate::args::Output;
use crate::commands::cluster;
use crate::error::CliError;
use crate::output::{self, printable};
use encryption::Decryptor;
use settings::Settings;
use source::Source;
use upload::Upload;

/// The cluster has its objects by then, and only adds those of the bootstrap.
const READY_TIMEOUT: Duration = Duration::from_secs(300);

/// A wrong flag can make every Service invalid.
const MAX_LISTED: usize = 20;

#[derive(Debug, clap::Args)]
pub struct Import {
    /// Name of the new cluster: lower-case letters, digits, hyphens and dots.
    name: String,
    /// A file from `etcdctl snapshot save` or `k3s etcd-snapshot save`.
    #[arg(long, value_name = "FILE")]
    etcd_snapshot: PathBuf,
    /// kubeadm's `/etc/kubernetes/pki` or k3s's `/var/lib/rancher/k3s/server/tls`. Without it, the cluster gets new keys.
    #[arg(long, value_name = "DIR")]
    pki: Option<PathBuf>,
    /// The file of kube-apiserver's `--encryption-provider-config`, if objects are encrypted at rest.
    #[arg(long, value_name = "FILE")]
    encryption_config: Option<PathBuf>,
    /// Control-plane replicas: 3 or 5.
    #[arg(long, default_value_t = 3)]
    replicas: u8,
    /// Kubernetes version of the new cluster, such as 1.36. Defaults to the snapshot's, or to the oldest offered one if the snapshot is older.
    #[arg(long, value_name = "VERSION")]
    to: Option<String>,
    /// Leave out objects that are invalid in this Kubernetes version, instead of stopping.
    #[arg(long)]
    skip_invalid: bool,
    /// Check the files and every object on this machine, and create nothing.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    overrides: settings::Overrides,
}

pub async fn run(api: &Api, output: Output, import: Import) -> Result<(), CliError> {
    let Import { name, etcd_snapshot, pki, encryption_config, replicas, to, skip_invalid, dry_run, overrides } = import;
    let decryptor = encryption_config.as_deref().map(Decryptor::read).transpose()?;
    let source = Source::read(&etcd_snapshot, decryptor.as_ref())?;
    let keys = pki.as_deref().map(|folder| keys::read(folder, &source)).transpose()?;
    let settings = overrides.complete(&source)?;
    let source_minor = version::of(&source);
    if dry_run {
        let chosen = version::choose(source_minor, to.as_deref(), &Minor::all().map(Minor::name).collect::<Vec<_>>())?;
        let minor = chosen.and_then(|version| version.parse().ok()).unwrap_or(Minor::FOR_NEW_CLUSTERS);
        let report = dry_run::run(&name, replicas, minor, &settings, &source)?;
        check_objects(&report, skip_invalid)?;
        let import = json!({"imported": report.imported, "skipped": report.skipped, "invalid": report.invalid, "issuer": settings.issuer});
        let mut result =
            settings.with_pod_ranges(json!({"name": name, "dryRun": true, "version": minor, "network": settings.network, "import": import}));
        if let Some(ranges) = settings.ipv6_cidrs() {
            result["ipv6CIDRs"] = ranges.into();
        }
        let details = details(minor.name(), &settings, &report);
        let summary = format!("Cluster {name} would have {} imported objects.\n{details}\nNothing was created.", report.imported);
        output::result(output, &result, &summary);
        return Ok(());
    }

    let versions = api.versions().await?;
    let offered: Vec<&str> = versions.items.iter().filter(|item| item.state != VersionState::Expired).map(|item| item.version.as_str()).collect();
    let request = ImportRequest {
        name: name.clone(),
        replicas: Some(replicas.into()),
        network: Some(settings.network.clone()),
        // Null if empty, because the hash of an interrupted import has it so.
        additional_pod_cidrs: Some(settings.additional_pod_cidrs.clone()).filter(|ranges| !ranges.is_empty()),
        issuer: Some(settings.issuer.clone()),
        keys,
        version: version::choose(source_minor, to.as_deref(), &offered)?,
        ipv6_cidrs: settings.ipv6_cidrs(),
    };
    let created = api.create_import(&request).await?;
    let upload = Upload::start(api, &name, source.revision).await.map_err(|error| unfinished(&name, error))?;
    let report = upload.send(&source).await.map_err(|error| unfinished(&name, error))?;
    check_objects(&report, skip_invalid).map_err(|error| unfinished(&name, error))?;
    upload.finish().await.map_err(|error| unfinished(&name, error))?;

    let mut result = cluster::ready(api, &name, READY_TIMEOUT).await?;
    result.json["import"] = json!({
        "imported": report.imported, "skipped": report.skipped, "invalid": report.invalid,
        "issuer": settings.issuer, "server": created.server, "tlsServerName": created.tls_server_name,
    });
    output::result(output, &result, &summary(&created, &settings, &report, request.keys.is_some()));
    Ok(())
}

fn check_objects(report: &ImportReport, skip_invalid: bool) -> Result<(), CliError> {
    if report.invalid.is_empty() || skip_invalid {
        return Ok(());
    }
    Err(CliError::Failed(format!("{}Correct them and save a new snapshot, or pass --skip-invalid to leave them out.", invalid_objects(report))))
}

/// Adds what the user can do about a cluster that was created but not filled.
fn unfinished(name: &str, error: CliError) -> CliError {
    match error {
        CliError::Refused { code: 401 | 403 | 404 | 410, .. } => error,
        _ => CliError::Failed(format!(
            "{error}\n  Cluster {name} serves nothing until its import finishes. Run the command again, or `wheelhouse cluster delete {name}`."
        )),
    }
}

fn invalid_objects(report: &ImportReport) -> String {
    let mut list = format!("invalid objects ({}):\n", report.invalid.len());
    for (key, message) in report.invalid.iter().take(MAX_LISTED) {
        let _ = writeln!(list, "  {}", printable(&format!("{key}: {message}")));
    }
    list + if report.invalid.len() > MAX_LISTED { "  …\n  " } else { "  " }
}

/// The settings that were used, and the records that were left out.
fn details(version: &str, settings: &Settings, report: &ImportReport) -> String {
    let types::Network { pod_cidr, service_cidr, dns } = &settings.network;
    let pods = [std::slice::from_ref(pod_cidr), &settings.additional_pod_cidrs].concat().join(", ");
    let ipv6 = settings.ipv6.0.map(|ranges| format!("\nIPv6: Services {}, pods {}", ranges.services, ranges.pods)).unwrap_or_default();
    let mut details =
        format!("Kubernetes {version}\nServices {service_cidr}, pods {pods}, DNS {dns}, issuer {}{ipv6}\n\nSkipped:\n", settings.issuer);
    for (reason, count) in &report.skipped {
        let _ = writeln!(details, "{count:>7}  {}", printable(reason));
    }
    if !report.invalid.is_empty() {
        let _ = writeln!(details, "\nLeft out {}", invalid_objects(report).trim_end());
    }
    details
}

fn summary(import: &types::Import, settings: &Settings, report: &ImportReport, kept_keys: bool) -> String {
    let name = &import.cluster.name;
    let mut summary =
        format!("Cluster {name} is ready, with {} imported objects.\n{}", report.imported, details(&import.cluster.version, settings, report));
    if !kept_keys {
        return format!(
            "{summary}\nThe cluster has new keys, so it refuses old kubeconfigs, nodes and tokens.\nNext: wheelhouse cluster kubeconfig {name} --save"
        );
    }
    let _ = writeln!(summary, "\nIn every kubeconfig, including each kubelet's and kube-proxy's, set:\n    server: {}", import.server);
    if !import.tls_server_name.is_empty() {
        let _ = writeln!(summary, "    tls-server-name: {}", import.tls_server_name);
    }
    summary
}
