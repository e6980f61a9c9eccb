//! kubectl and the CLI, under the clock of the saved data.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use wheelhouse_tests::{Ran, Tenant};

use super::time::SavedTime;

/// libfaketime cannot set a Go program's clock, so kubectl could find the server's certificate expired.
/// It skips that check, and [`SavedTime::verify_server`] makes it instead.
pub struct Kubectl {
    kubectl: wheelhouse_tests::Kubectl,
    /// For the exec plugin.
    environment: Vec<(&'static str, String)>,
}

impl Kubectl {
    pub fn new(kubeconfig: PathBuf) -> Self {
        Self { kubectl: wheelhouse_tests::Kubectl::with_kubeconfig(kubeconfig), environment: Vec::new() }
    }

    pub fn kubeconfig(&self) -> String {
        self.kubectl.kubeconfig()
    }

    pub fn run(&self, arguments: &[&str]) -> Ran {
        let mut command = self.kubectl.command(&[&["--insecure-skip-tls-verify"], arguments].concat());
        Ran::of_output(command.envs(self.environment.clone()).stdin(Stdio::null()).output().expect("kubectl runs"))
    }
}

/// A command line with a profile of its own.
pub struct Person {
    pub tenant: Tenant,
    pub time: SavedTime,
}

impl Person {
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = self.tenant.command(arguments);
        command.envs(self.environment());
        command
    }

    pub fn run(&self, arguments: &[&str]) -> Ran {
        Ran::of_output(self.command(arguments).output().expect("wheelhouse runs"))
    }

    /// kubectl with a new kubeconfig. `flags` are for `cluster kubeconfig`.
    pub fn kubectl(&self, cluster: &str, flags: &[&str]) -> Kubectl {
        let issued = self.run(&[&["cluster", "kubeconfig", cluster], flags].concat()).ok();
        self.time.verify_server(&issued);
        let path = self.tenant.config().join(format!("{cluster}.kubeconfig"));
        std::fs::write(&path, issued).expect("the kubeconfig is written");
        Kubectl { environment: self.environment(), ..Kubectl::new(path) }
    }

    fn environment(&self) -> Vec<(&'static str, String)> {
        let config = self.tenant.config();
        let folders = [("XDG_CONFIG_HOME", config.to_owned()), ("XDG_CACHE_HOME", config.with_file_name("cache"))];
        folders.into_iter().map(|(name, path)| (name, path.display().to_string())).chain(self.time.environment.clone()).collect()
    }
}
