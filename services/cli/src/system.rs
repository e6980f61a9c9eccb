//! The connection to the system control plane, for operators' commands.

use std::path::PathBuf;

use wheelhouse_client::Client;
use wheelhouse_client::kubeconfig::{self, KubeconfigError};

use crate::error::CliError;

#[derive(Debug, clap::Args)]
pub struct System {
    /// Kubeconfig of the system cluster: system.kubeconfig of `wheelhouse up`, or a host's credentials/operator.kubeconfig.
    #[arg(long, global = true, env = "WHEELHOUSE_SYSTEM_KUBECONFIG", value_name = "FILE", default_value = ".wheelhouse/system.kubeconfig")]
    kubeconfig: PathBuf,
}

impl System {
    pub fn connect(&self) -> Result<Client, CliError> {
        let path = self.kubeconfig.display();
        kubeconfig::read(&self.kubeconfig).and_then(|text| kubeconfig::client(&text)).map_err(|error| {
            let cause = std::error::Error::source(&error).map(|cause| format!(": {cause}")).unwrap_or_default();
            match &error {
                KubeconfigError::Read { path: file, .. } if *file == self.kubeconfig => CliError::Failed(format!(
                    "cannot read {path}{cause}\n  this command is for operators; pass the system kubeconfig with --kubeconfig"
                )),
                _ => CliError::Usage(format!("{path}: {error}{cause}")),
            }
        })
    }
}
