//! The real `terraform` with the provider of this build, in a folder of its own.

use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use serde_json::Value;
use tempfile::TempDir;
use wheelhouse_test_support::installed;

use crate::service::{Ran, Tenant, binary};

const MISSING: &str = "terraform is not on the PATH; run these tests through `make test-peers` or `make suite`, which install it";

/// A root module and its state.
pub struct Terraform {
    program: PathBuf,
    folder: TempDir,
    environment: Vec<(String, String)>,
}

impl Terraform {
    /// As the tenant: an empty provider block finds the profile that signing up saved.
    pub fn of(tenant: &Tenant) -> Self {
        let mut terraform = Self::new();
        terraform.set("XDG_CONFIG_HOME", &tenant.config().display().to_string());
        terraform
    }

    /// As nobody.
    pub fn new() -> Self {
        assert!(Command::new("terraform").arg("-version").output().is_ok(), "{MISSING}");
        let folder = tempfile::tempdir().expect("a temporary folder");
        let provider = folder.path().join("provider");
        std::fs::create_dir(&provider).expect("a folder for the provider");
        let program = "terraform-provider-wheelhouse";
        std::os::unix::fs::symlink(binary(program), provider.join(program)).expect("a link to the provider");
        let override_ = format!(
            "provider_installation {{\n  dev_overrides {{\n    \"wheelhouse/wheelhouse\" = \"{}\"\n  }}\n  direct {{}}\n}}\n",
            provider.display()
        );
        std::fs::write(folder.path().join("terraform.rc"), override_).expect("the CLI's configuration is written");
        std::fs::create_dir(folder.path().join("module")).expect("a folder for the module");
        let mut terraform = Self { program: "terraform".into(), folder, environment: Vec::new() };
        terraform.set("TF_CLI_CONFIG_FILE", &terraform.folder.path().join("terraform.rc").display().to_string());
        // Nothing of whoever runs the tests.
        terraform.set("XDG_CONFIG_HOME", &terraform.folder.path().display().to_string());
        for (name, value) in [("TF_IN_AUTOMATION", "1"), ("TF_INPUT", "0"), ("CHECKPOINT_DISABLE", "1"), ("TF_CLI_ARGS", "-no-color")] {
            terraform.set(name, value);
        }
        terraform
    }

    /// Uses conda-forge's `terraform` or `opentofu`. `None` if it cannot be installed here.
    pub fn release(self, package: &str, version: &str) -> Option<Self> {
        let prefix = installed("conda-package", &[package, version])?;
        Some(Self { program: prefix.join("bin").join(if package == "opentofu" { "tofu" } else { package }), ..self })
    }

    pub fn same_release_as(self, other: &Self) -> Self {
        Self { program: other.program.clone(), ..self }
    }

    /// Replaces the provider's program, for all runs from now on.
    pub fn use_provider(&self, program: &std::path::Path) {
        let link = self.folder.path().join("provider/terraform-provider-wheelhouse");
        std::fs::remove_file(&link).and_then(|()| std::os::unix::fs::symlink(program, link)).expect("a link to the provider");
    }

    /// Makes the AWS provider available without `terraform init`. `None` if it cannot be installed here.
    pub fn with_aws_provider(self) -> Option<Self> {
        let overrides = format!("dev_overrides {{\n    \"hashicorp/aws\" = \"{}\"", installed("aws-provider", &[])?.display());
        let file = self.folder.path().join("terraform.rc");
        let text = std::fs::read_to_string(&file).expect("the CLI's configuration is read");
        std::fs::write(file, text.replace("dev_overrides {", &overrides)).expect("the CLI's configuration is written");
        Some(self)
    }

    /// For all runs from now on.
    pub fn set(&mut self, name: &str, value: &str) {
        self.environment.retain(|(known, _)| known != name);
        self.environment.push((name.to_owned(), value.to_owned()));
    }

    pub fn folder(&self) -> PathBuf {
        self.folder.path().join("module")
    }

    /// Replaces the configuration: the requirement of the provider, and `text`.
    pub fn configure(&self, text: &str) {
        let required = "terraform {\n  required_providers {\n    wheelhouse = {\n      source = \"wheelhouse/wheelhouse\"\n    }\n  }\n}\n\n";
        std::fs::write(self.folder().join("main.tf"), format!("{required}{text}")).expect("the configuration is written");
    }

    pub fn run(&self, arguments: &[&str]) -> Ran {
        Ran::of_output(self.command(arguments).output().expect("terraform runs"))
    }

    pub fn apply(&self) -> Ran {
        self.run(&["apply", "-auto-approve"])
    }

    /// Panics unless there is nothing to do.
    pub fn settled(&self) {
        let ran = self.run(&["plan", "-detailed-exitcode"]);
        assert_eq!(ran.code, 0, "there should be nothing to do: {}{}", ran.out, ran.err);
    }

    /// Started and not waited for.
    pub fn start(&self, arguments: &[&str]) -> Child {
        self.command(arguments).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("terraform runs")
    }

    pub fn output(&self, name: &str) -> Value {
        self.run(&["output", "-json", name]).json()
    }

    /// The state file.
    pub fn state(&self) -> Value {
        let text = std::fs::read(self.folder().join("terraform.tfstate")).unwrap_or_default();
        serde_json::from_slice(&text).unwrap_or_default()
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command.env("AWS_EC2_METADATA_DISABLED", "true");
        command.args(arguments).current_dir(self.folder()).stdin(Stdio::null());
        for name in ["WHEELHOUSE_ENDPOINT", "WHEELHOUSE_API_KEY", "WHEELHOUSE_CA", "WHEELHOUSE_PROFILE", "TF_LOG", "TF_LOG_PROVIDER"] {
            command.env_remove(name);
        }
        command.envs(self.environment.iter().map(|(name, value)| (name, value)));
        command
    }
}

impl Default for Terraform {
    fn default() -> Self {
        Self::new()
    }
}
