//! Installs the built-in CNI plugin in the machine's standard directories, where installers of chained plugins look for it.
//!
//! ```text
//! <state>/cni/net.d -> /etc/cni/net.d
//! <state>/cni/bin   -> /opt/cni/bin
//! ```
//!
//! The symbolic links are the only record of the choice, so containerd's configuration uses the same paths on every node.
//! A running containerd watches the directory that it found at its start, so a node moves only while its containerd is down.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::{fs, io};

use rustix::fs::{Access, access};
use wheelhouse_cni::PLUGIN;
use wheelhouse_cni::daemon::CONFIG_FILE;
use wheelhouse_runtime::removal::{self, Loss};

use crate::args::DEFAULT_STATE_DIR;
use crate::containerd;
use crate::layout::{FOREIGN_CONFIG, FOREIGN_PLUGINS, Layout, NodeFile};
use crate::network::{PartError, link_plugins};
use crate::own_files::remove_if_present;

const LOOPBACK: &str = "loopback";

/// Checks that `join --builtin-cni` can use the standard directories, and creates them.
pub fn check_builtin(layout: &Layout) -> Result<(), String> {
    if is_shared(layout) {
        return Ok(());
    }
    check_movable(layout, Path::new(FOREIGN_CONFIG), Path::new(FOREIGN_PLUGINS))
        .map_err(|error| format!("--builtin-cni cannot use {FOREIGN_CONFIG} and {FOREIGN_PLUGINS}: {error}"))
}

/// Makes the plugin available to the runtime. Call it before containerd starts.
pub fn prepare(layout: &Layout, file: &NodeFile) -> Result<(), PartError> {
    let failed = |source: io::Error| PartError::Plugin { path: FOREIGN_PLUGINS.into(), source };
    if !layout.attaches_pods(file) {
        // The node may have joined again with other flags.
        return uninstall(layout).map_err(failed);
    }
    let config = Path::new(FOREIGN_CONFIG);
    let plugins = Path::new(FOREIGN_PLUGINS);
    if is_shared(layout) || file.network.builtin_cni {
        return install(layout, config, plugins).map_err(failed);
    }
    if layout.state() == Path::new(DEFAULT_STATE_DIR) && containerd::running(layout).is_empty() {
        match check_movable(layout, config, plugins) {
            Ok(()) => return install(layout, config, plugins).map_err(failed),
            Err(error) => tracing::warn!(%error, "cannot use the standard CNI directories; using those in the state directory"),
        }
    }
    link_plugins(&layout.cni_plugins())
}

/// Removes the node's files from the standard directories. The directories stay, because another runtime may watch them.
pub fn uninstall(layout: &Layout) -> io::Result<()> {
    if is_shared(layout) { remove_shared(layout) } else { Ok(()) }
}

fn is_shared(layout: &Layout) -> bool {
    fs::read_link(layout.cni_plugins()).is_ok_and(|target| target == Path::new(FOREIGN_PLUGINS))
}

fn check_movable(layout: &Layout, config: &Path, plugins: &Path) -> io::Result<()> {
    let added = || foreign_files(&layout.cni_config()).chain(foreign_files(&layout.cni_plugins())).next();
    if let Some(path) = other_network(config).or_else(added) {
        return Err(io::Error::other(format!("{} belongs to another plugin", path.display())));
    }
    for directory in [config, plugins] {
        fs::create_dir_all(directory)?;
        access(directory, Access::WRITE_OK)?;
    }
    Ok(())
}

/// A configuration that the runtime would use instead of the built-in one, at least until that is written.
fn other_network(config: &Path) -> Option<PathBuf> {
    foreign_files(config).find(|path| matches!(path.extension().and_then(|extension| extension.to_str()), Some("conf" | "conflist" | "json")))
}

fn foreign_files(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let paths = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    paths.filter(|path| ![CONFIG_FILE, PLUGIN, LOOPBACK].iter().any(|own| path.ends_with(own)))
}

/// Idempotent. The link to `plugins` comes first, so the next start completes an interrupted move.
fn install(layout: &Layout, config: &Path, plugins: &Path) -> io::Result<()> {
    for (directory, path) in [(plugins, layout.cni_plugins()), (config, layout.cni_config())] {
        fs::create_dir_all(directory)?;
        if !path.is_symlink() {
            // Creates the parent on a new node.
            fs::create_dir_all(&path)?;
            removal::permit(path.parent().unwrap_or(layout.state()), &path, Loss::OwnFiles)?.run()?;
        }
        link(directory, &path)?;
    }
    link(&std::env::current_exe()?, &plugins.join(PLUGIN))?;
    if plugins.join(LOOPBACK).exists() { Ok(()) } else { link(Path::new(PLUGIN), &plugins.join(LOOPBACK)) }
}

/// Points the symbolic link `path` at `target`, in one step.
pub(crate) fn link(target: &Path, path: &Path) -> io::Result<()> {
    if fs::read_link(path).is_ok_and(|present| present == target) {
        return Ok(());
    }
    let next = path.with_extension("next");
    remove_if_present(&next)?;
    symlink(target, &next)?;
    fs::rename(&next, path)
}

fn remove_shared(layout: &Layout) -> io::Result<()> {
    let plugin = layout.cni_plugins().join(PLUGIN);
    let loopback = layout.cni_plugins().join(LOOPBACK);
    if loopback.canonicalize().ok() == plugin.canonicalize().ok() {
        remove_if_present(&loopback)?;
    }
    for path in [layout.cni_config().join(CONFIG_FILE), plugin, layout.cni_config(), layout.cni_plugins()] {
        remove_if_present(&path)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::Place;

    /// A node with private directories, and the machine's directories for configurations and plugins.
    fn machine(root: &Path) -> (Layout, PathBuf, PathBuf) {
        let layout = Layout::new(&Place { state_dir: root.join("state"), run_dir: root.join("run") });
        link_plugins(&layout.cni_plugins()).unwrap();
        check_movable(&layout, &root.join("net.d"), &root.join("bin")).unwrap();
        (layout, root.join("net.d"), root.join("bin"))
    }

    #[test]
    fn a_node_moves_to_the_standard_directories_and_leaves_them_empty() {
        let root = tempfile::tempdir().unwrap();
        let (layout, config, plugins) = machine(root.path());
        install(&layout, &config, &plugins).unwrap();
        fs::write(layout.cni_config().join(CONFIG_FILE), "chained").unwrap();
        install(&layout, &config, &plugins).unwrap();
        assert_eq!(fs::read_to_string(config.join(CONFIG_FILE)).unwrap(), "chained");
        assert_eq!(plugins.join(LOOPBACK).canonicalize().unwrap(), std::env::current_exe().unwrap());
        remove_shared(&layout).unwrap();
        assert_eq!([config, plugins].map(|directory| fs::read_dir(directory).unwrap().count()), [0, 0]);
    }

    #[test]
    fn an_installed_loopback_plugin_is_neither_replaced_nor_removed() {
        let root = tempfile::tempdir().unwrap();
        let (layout, config, plugins) = machine(root.path());
        fs::write(plugins.join(LOOPBACK), "reference").unwrap();
        install(&layout, &config, &plugins).unwrap();
        remove_shared(&layout).unwrap();
        assert_eq!(fs::read_to_string(plugins.join(LOOPBACK)).unwrap(), "reference");
    }

    #[test]
    fn another_network_or_a_plugin_in_the_private_directory_prevents_the_move() {
        let root = tempfile::tempdir().unwrap();
        let (layout, config, plugins) = machine(root.path());
        for path in [config.join("10-flannel.conflist"), layout.cni_plugins().join("istio-cni")] {
            fs::write(&path, "").unwrap();
            assert_eq!(check_movable(&layout, &config, &plugins).unwrap_err().to_string(), format!("{} belongs to another plugin", path.display()));
            fs::remove_file(path).unwrap();
        }
    }
}
