//! `--feature-gates` and `--runtime-config`. The test server has each minor's default gates and APIs, and can only leave some APIs out.

use wheelhouse_kinds::registry::Registry;
use wheelhouse_schema::{Gate, Minor};

use crate::error::CliError;

/// These gates concern several API servers or the watch cache, and the test server has neither.
const WITHOUT_EFFECT: [&str; 7] = [
    "APIServerIdentity",
    "BtreeWatchCache",
    "ConsistentListFromCache",
    "ListFromCacheSnapshot",
    "ResilientWatchCacheInitialization",
    "UnknownVersionInteroperabilityProxy",
    "WatchCacheInitializationPostStartHook",
];

/// The API server works without these groups, each of which has one version.
const OPTIONAL_GROUPS: [&str; 5] = ["apps", "batch", "policy", "resource.k8s.io", "scheduling.k8s.io"];

#[derive(Debug, clap::Args)]
pub struct FeatureFlags {
    /// NAME=BOOL pairs, which must agree with the version's defaults.
    #[arg(long, value_delimiter = ',')]
    feature_gates: Vec<String>,
    /// GROUP/VERSION=BOOL pairs. Some groups can be turned off. Turning on an alpha or beta API that is not served only prints a warning.
    #[arg(long, value_delimiter = ',')]
    runtime_config: Vec<String>,
}

impl FeatureFlags {
    /// Returns the registry without the APIs that are turned off. Controllers need them all.
    pub fn apply(&self, mut registry: Registry, has_controllers: bool) -> Result<Registry, CliError> {
        let minor = registry.minor();
        for setting in Setting::all("--feature-gates", &self.feature_gates) {
            check_gate(&setting, minor)?;
        }
        for setting in Setting::all("--runtime-config", &self.runtime_config) {
            let parts: Vec<&str> = setting.name.split('/').collect();
            let named: Vec<&str> = match parts[..] {
                [group, version, ref plural @ ..] if plural.len() <= 1 => {
                    let entries = registry.entries().iter().filter(|entry| entry.group == group && entry.version == version);
                    entries.map(|entry| entry.info().plural).filter(|own| plural.iter().all(|plural| plural == own)).collect()
                }
                _ => Vec::new(),
            };
            match (&parts[..], setting.value) {
                (["v1"] | ["api", "v1" | "ga"], Some(true)) | (["api", "alpha" | "beta"], Some(false)) => {}
                (_, Some(true)) if !named.is_empty() => {}
                // Suites turn these on for other tests of their project. One that does call such an API gets a 404, so it cannot pass by mistake.
                (["api", "all" | "alpha" | "beta"], Some(true)) => setting.warn("wheelhouse envtest serves only the default APIs"),
                ([_, version] | [_, version, _], Some(true)) if version.contains("alpha") || version.contains("beta") => {
                    setting.warn("wheelhouse envtest does not serve this API");
                }
                ([group, _] | [group, _, _], Some(false)) if *group != "api" && named.is_empty() => {}
                ([group, ..], Some(false)) if OPTIONAL_GROUPS.contains(group) && !named.is_empty() => {
                    if has_controllers {
                        return Err(setting.refuse("the controllers need this API; pass --controllers none"));
                    }
                    registry = named.into_iter().fold(registry, |registry, plural| registry.without(group, plural));
                }
                _ => {
                    return Err(
                        setting.refuse(&format!("wheelhouse envtest has the APIs of {minor}, and can turn off only {}", OPTIONAL_GROUPS.join(", ")))
                    );
                }
            }
        }
        Ok(registry)
    }
}

fn check_gate(setting: &Setting<'_>, minor: Minor) -> Result<(), CliError> {
    let is_default = |minor: &Minor| Gate::from_name(setting.name).is_some_and(|gate| Some(minor.has(gate)) == setting.value);
    if is_default(&minor) {
        return Ok(());
    }
    if setting.value == Some(false) && WITHOUT_EFFECT.contains(&setting.name) {
        setting.warn("the test server does not have the part that this gate switches");
        return Ok(());
    }
    let hint = Minor::all().find(is_default).map(|other| format!("; this is a default with --version {other}")).unwrap_or_default();
    Err(setting.refuse(&format!("wheelhouse envtest has only the defaults of {minor}{hint}")))
}

/// One `NAME=BOOL` of a flag.
struct Setting<'a> {
    flag: &'static str,
    text: &'a str,
    name: &'a str,
    /// `None` if it is not a boolean.
    value: Option<bool>,
}

impl<'a> Setting<'a> {
    fn all(flag: &'static str, pairs: &'a [String]) -> impl Iterator<Item = Self> {
        pairs.iter().filter(|text| !text.is_empty()).map(move |text| {
            let (name, value) = text.split_once('=').unwrap_or((text, "true"));
            Self { flag, text, name: name.trim(), value: value.trim().to_ascii_lowercase().parse().ok() }
        })
    }

    fn warn(&self, reason: &str) {
        eprintln!("warning: ignoring {}={}: {reason}", self.flag, self.text);
    }

    fn refuse(&self, reason: &str) -> CliError {
        CliError::Usage(format!("cannot apply {}={}: {reason}", self.flag, self.text))
    }
}
