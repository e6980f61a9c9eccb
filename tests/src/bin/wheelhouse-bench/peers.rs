//! Finds the programs that the benchmarks compare with, and reads their versions.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};

/// The directory of `etcd`.
pub const ETCD: &str = "WHEELHOUSE_ETCD";
const KUBE_APISERVER: &str = "WHEELHOUSE_KUBE_APISERVER";
/// Defaults to the `kube-scheduler` next to `kube-apiserver`.
pub const KUBE_SCHEDULER: &str = "WHEELHOUSE_KUBE_SCHEDULER";
pub const STOCK_NODE: &str = "WHEELHOUSE_STOCK_NODE";
/// The checkouts of `make ecosystem`.
pub const OPERATORS: &str = "WHEELHOUSE_OPERATORS";

/// kube-apiserver needs correct progress notifications to serve consistent lists from its cache. Releases before 3.6 have them only in late
/// patches, and are slower.
const MIN_ETCD: [u32; 2] = [3, 6];

/// The variable that would name a missing peer.
#[derive(Debug)]
pub struct Missing(pub &'static str);

impl std::fmt::Display for Missing {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "set {} to compare", self.0)
    }
}

/// The programs of a Kubernetes control plane.
pub struct Kubernetes {
    pub apiserver: PathBuf,
    pub scheduler: Option<PathBuf>,
    /// The directory of `etcd`.
    pub etcd: PathBuf,
    apiserver_version: String,
    etcd_version: String,
}

impl Kubernetes {
    /// Fails if a variable names a program that does not run.
    pub fn find() -> Result<Result<Self, Missing>> {
        let Some(apiserver) = path(KUBE_APISERVER) else { return Ok(Err(Missing(KUBE_APISERVER))) };
        let Some(etcd) = path(ETCD) else { return Ok(Err(Missing(ETCD))) };
        let scheduler = path(KUBE_SCHEDULER).or_else(|| Some(apiserver.with_file_name("kube-scheduler")).filter(|path| path.is_file()));
        let apiserver_version = version(&apiserver).context(KUBE_APISERVER)?;
        Ok(Ok(Self { apiserver_version, etcd_version: etcd_version(&etcd)?, apiserver, scheduler, etcd }))
    }

    pub fn description(&self) -> String {
        format!("three kube-apiservers {} on three members of etcd {}", self.apiserver_version, self.etcd_version)
    }

    /// The kube-controller-manager next to kube-apiserver.
    pub fn controller_manager(&self) -> PathBuf {
        self.apiserver.with_file_name("kube-controller-manager")
    }

    /// Whether the scheduler and the controller manager are installed too.
    pub fn has_controllers(&self) -> bool {
        self.scheduler.is_some() && self.controller_manager().exists()
    }

    /// Why a comparison with these programs flatters Wheelhouse, if it does.
    pub fn flaw(&self) -> Option<String> {
        is_old(&self.etcd_version).then(|| {
            format!("kube-apiserver may not serve consistent lists from its cache with etcd {}; set {ETCD} to etcd 3.6 or later", self.etcd_version)
        })
    }
}

/// Implements `--require-peers`: fails unless the part has all its peers.
pub fn require(part: &str) -> Result<()> {
    let variable = match part {
        "api" | "life" | "operators" => return require_kubernetes(),
        "grid" => require_kubernetes().map(|()| OPERATORS)?,
        "store" => ETCD,
        "nodes" => STOCK_NODE,
        _ => return Ok(()),
    };
    ensure!(path(variable).is_some(), "{}", Missing(variable));
    Ok(())
}

fn require_kubernetes() -> Result<()> {
    match Kubernetes::find()? {
        Err(missing) => bail!("{missing}"),
        Ok(found) if found.scheduler.is_none() => bail!("{}", Missing(KUBE_SCHEDULER)),
        Ok(found) => found.flaw().map_or(Ok(()), |flaw| bail!("{flaw}")),
    }
}

/// The version of the `etcd` in a directory.
pub fn etcd_version(programs: &Path) -> Result<String> {
    version(&programs.join("etcd")).context(ETCD)
}

/// Fails unless the folder that [`OPERATORS`] names has this checkout.
pub fn require_checkout(folder: &Path, name: &str) -> Result<()> {
    ensure!(folder.join(name).is_dir(), "{OPERATORS}: {} has no checkout of {name}", folder.display());
    Ok(())
}

pub fn path(variable: &str) -> Option<PathBuf> {
    std::env::var_os(variable).filter(|value| !value.is_empty()).map(PathBuf::from)
}

/// The last word of the first line of `--version`: `Kubernetes v1.34.3`, `etcd Version: 3.6.6`.
fn version(program: &Path) -> Result<String> {
    let output = Command::new(program).arg("--version").output().with_context(|| format!("failed to run {}", program.display()))?;
    let printed = String::from_utf8_lossy(&output.stdout);
    let word = printed.lines().next().and_then(|line| line.split_whitespace().last());
    Ok(word.with_context(|| format!("{} --version printed nothing", program.display()))?.trim_start_matches('v').to_owned())
}

fn is_old(etcd_version: &str) -> bool {
    etcd_version.split('.').map_while(|part| part.parse::<u32>().ok()).lt(MIN_ETCD)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn etcd_before_3_6_or_of_unknown_version_is_old() {
        assert_eq!(["3.5.1", "3.5.21", "unknown"].map(is_old), [true; 3]);
        assert_eq!(["3.6.0", "3.6.0-rc.1", "3.10.2", "4.0.0"].map(is_old), [false; 4]);
    }

    #[test]
    fn a_wrong_folder_is_reported_with_its_variable() {
        let wrong = Path::new("/dev/null");
        assert!(format!("{:#}", etcd_version(wrong).unwrap_err()).starts_with("WHEELHOUSE_ETCD: failed to run /dev/null/etcd"));
        assert_eq!(require_checkout(wrong, "argo-cd").unwrap_err().to_string(), "WHEELHOUSE_OPERATORS: /dev/null has no checkout of argo-cd");
        require_checkout(Path::new("/"), "dev").unwrap();
    }
}
