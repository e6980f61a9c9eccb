//! Writes the folder that controller-runtime finds through `KUBEBUILDER_ASSETS`.

use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::{env, fs};

use wheelhouse_pki::sha256_hex;

use super::{Envtest, controllers, failed};
use crate::error::CliError;
use crate::output::quoted;

/// Each set of options has its own folder, so suites with different ones can run side by side.
pub fn write(options: &Envtest) -> Result<PathBuf, CliError> {
    // envtest hides a server's output by default, so mistakes are reported here.
    controllers::select(&options.controllers)?;
    options.plugins.apply(&mut Default::default())?;

    let executable = env::current_exe().map_err(failed("find this program"))?;
    let mut words = vec![executable.display().to_string(), "envtest".to_owned()];
    words.extend([format!("--version={}", options.version), format!("--controllers={}", options.controllers)]);
    words.extend(options.plugins.flags());
    let envtest = words.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ");

    let root = cache()?.join("wheelhouse/envtest");
    let folder = root.join(format!("{}-{}", options.version, &sha256_hex(envtest.as_bytes())[..12]));
    let servers = ["etcd", "kube-apiserver"].map(|name| (name, format!("{envtest} --as {name} --")));
    let kubectl = find_kubectl(&root).map(|path| ("kubectl", quoted(&path.to_string_lossy())));
    for (name, command) in servers.into_iter().chain(kubectl) {
        write_script(&folder, name, &command).map_err(|error| CliError::file(&folder.join(name), error))?;
    }
    Ok(folder)
}

fn cache() -> Result<PathBuf, CliError> {
    let folder = |name: &str| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let cache = folder("XDG_CACHE_HOME").or_else(|| Some(folder("HOME")?.join(".cache")));
    cache.ok_or_else(|| CliError::Failed("cannot find a cache folder; set HOME or XDG_CACHE_HOME".to_owned()))
}

/// Skips the scripts under `own`, one of which would otherwise run itself.
fn find_kubectl(own: &Path) -> Option<PathBuf> {
    let path = env::var_os("PATH")?;
    let mut candidates = env::split_paths(&path).filter_map(|folder| std::path::absolute(folder.join("kubectl")).ok());
    candidates.find(|file| file.is_file() && !file.starts_with(own))
}

/// Closes the script before it gets its name, because Linux cannot run a file that is open for
/// writing, and another suite may be starting it.
fn write_script(folder: &Path, name: &str, command: &str) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    let mut file = tempfile::Builder::new().permissions(fs::Permissions::from_mode(0o755)).tempfile_in(folder)?;
    writeln!(file, "#!/bin/sh\nexec {command} \"$@\"")?;
    Ok(file.into_temp_path().persist(folder.join(name))?)
}
