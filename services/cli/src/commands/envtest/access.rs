//! The flags for admission plugins, static tokens and authorization.

use std::collections::HashMap;
use std::path::PathBuf;

use wheelhouse_access::admission::Plugin;
use wheelhouse_access::{Decision, User};
use wheelhouse_apiserver::Security;
use wheelhouse_apiserver::security::TestSwitches;

use super::read;
use crate::error::CliError;

/// The plugins without a switch.
const ALWAYS_ON: [&str; 8] = [
    "CertificateApproval",
    "CertificateSigning",
    "CertificateSubjectRestriction",
    "ClusterTrustBundleAttest",
    "NodeDeclaredFeatureValidator",
    "PodResizeValidator",
    "PodTopologyLabels",
    "ResourceQuota",
];

/// The plugins that kube-apiserver runs only if asked to, and that the test server lacks.
const ALWAYS_OFF: [&str; 12] = [
    "AlwaysAdmit",
    "AlwaysDeny",
    "AlwaysPullImages",
    "DenyServiceExternalIPs",
    "EventRateLimit",
    "ExtendedResourceToleration",
    "ImagePolicyWebhook",
    "LimitPodHardAntiAffinityTopology",
    "NamespaceAutoProvision",
    "NamespaceExists",
    "PodNodeSelector",
    "PodTolerationRestriction",
];
const OWNER_REFERENCES: &str = "OwnerReferencesPermissionEnforcement";

#[derive(Debug, clap::Args)]
pub struct Plugins {
    /// Admission plugins to turn on, separated by commas.
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    enable_admission_plugins: Vec<String>,
    /// Admission plugins to turn off, separated by commas.
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    disable_admission_plugins: Vec<String>,
}

/// How admission differs from kube-apiserver's default.
#[derive(Default)]
pub struct Admission {
    disabled: Vec<Plugin>,
    node_restriction: bool,
    owner_references: bool,
}

impl Plugins {
    fn choices(&self) -> impl Iterator<Item = (&str, bool)> {
        let on = self.enable_admission_plugins.iter().map(|name| (name.as_str(), true));
        let off = self.disable_admission_plugins.iter().map(|name| (name.as_str(), false));
        on.chain(off).filter(|(name, _)| !name.is_empty())
    }

    pub fn flags(&self) -> impl Iterator<Item = String> {
        self.choices().map(|(name, is_on)| format!("--{}-admission-plugins={name}", if is_on { "enable" } else { "disable" }))
    }

    pub fn apply(&self, admission: &mut Admission) -> Result<(), CliError> {
        for (name, is_on) in self.choices() {
            if self.choices().any(|other| other == (name, !is_on)) {
                return Err(CliError::Usage(format!("the admission plugin {name} is both enabled and disabled")));
            }
            if let Some((plugin, _)) = Plugin::NAMED.iter().find(|(_, known)| *known == name) {
                admission.disabled.retain(|disabled| disabled != plugin);
                admission.disabled.extend((!is_on).then_some(*plugin));
            } else if name == "NodeRestriction" {
                admission.node_restriction = is_on;
            } else if name == OWNER_REFERENCES {
                admission.owner_references = is_on;
            } else if !(if is_on { ALWAYS_ON.contains(&name) } else { ALWAYS_OFF.contains(&name) }) {
                let known: Vec<&str> = Plugin::NAMED.iter().map(|(_, name)| *name).chain([OWNER_REFERENCES]).collect();
                return Err(CliError::Usage(format!("cannot switch the admission plugin {name}; choose from NodeRestriction, {}", known.join(", "))));
            }
        }
        Ok(())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
#[value(rename_all = "verbatim")]
enum Mode {
    AlwaysAllow,
    AlwaysDeny,
    Node,
    #[value(name = "RBAC")]
    Rbac,
}

#[derive(Debug, clap::Args)]
pub struct AccessFlags {
    #[command(flatten)]
    plugins: Plugins,
    /// Authorizers. RBAC includes Node.
    #[arg(long, value_delimiter = ',', default_value = "AlwaysAllow")]
    authorization_mode: Vec<Mode>,
    /// Accept requests without credentials. AlwaysAllow turns this off.
    #[arg(long, num_args = 0..=1, default_missing_value = "true")]
    anonymous_auth: Option<bool>,
    /// File with lines of the form `token,user,uid,"group,group"`.
    #[arg(long)]
    token_auth_file: Option<PathBuf>,
}

impl AccessFlags {
    pub fn accepts_anonymous(&self) -> bool {
        self.anonymous_auth.unwrap_or(true) && !self.authorization_mode.contains(&Mode::AlwaysAllow)
    }

    /// `overrides` are the plugins given to `wheelhouse envtest`, which win over the suite's.
    pub fn apply(&self, overrides: &Plugins, security: Security) -> Result<Security, CliError> {
        let mut admission = Admission::default();
        self.plugins.apply(&mut admission)?;
        overrides.apply(&mut admission)?;
        let switches = TestSwitches {
            hides_node_metrics: true,
            resets_metrics: true,
            checks_owner_references: admission.owner_references,
            disabled_plugins: admission.disabled,
            fixed_decision: match self.authorization_mode.as_slice() {
                modes if modes.contains(&Mode::AlwaysAllow) => Some(Decision::Allow { reason: String::new() }),
                modes if modes.contains(&Mode::Rbac) => None,
                modes if modes.contains(&Mode::Node) => return Err(CliError::Usage("--authorization-mode: Node needs RBAC too".to_owned())),
                _ => Some(Decision::NoOpinion { reason: "Everything is forbidden.".to_owned() }),
            },
            static_tokens: self.token_auth_file.as_ref().map(|path| parse_tokens(&read(path)?)).transpose()?.unwrap_or_default(),
        };
        let security = security.with_test_switches(switches);
        Ok(if admission.node_restriction { security.with_node_restriction() } else { security })
    }
}

fn parse_tokens(csv: &str) -> Result<HashMap<String, User>, CliError> {
    let mut tokens = HashMap::new();
    for (index, line) in csv.lines().enumerate().filter(|(_, line)| !line.is_empty()) {
        let mut is_quoted = false;
        let is_separator = |character: char| {
            is_quoted ^= character == '"';
            character == ',' && !is_quoted
        };
        let unquote = |field: &str| field.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(field).replace("\"\"", "\"");
        let mut fields = line.split(is_separator).map(unquote);
        let (Some(token), Some(name), Some(uid)) = (fields.next(), fields.next(), fields.next()) else {
            return Err(CliError::Usage(format!("--token-auth-file: line {} needs a token, a user and a uid", index + 1)));
        };
        let groups = fields.next().map(|groups| groups.split(',').map(str::to_owned).collect()).unwrap_or_default();
        tokens.insert(token, User { name, uid, groups, ..User::default() });
    }
    tokens.remove("");
    Ok(tokens)
}
