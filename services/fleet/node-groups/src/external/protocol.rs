//! Version 1 of the drivers' protocol, which `docs/reference/drivers.md` specifies.

use std::collections::BTreeSet;
use std::net::IpAddr;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_base::fnv;
use wheelhouse_kinds::fleet::node_group::is_driver_word;
use wheelhouse_tenant_types::offer::MachineType;

use super::program::{Program, invalid};
use crate::provider::ProviderError;

/// Of types, zones and images each. The Lease carries them in every renewal.
const MAX_CHOICES: usize = 100;
/// Of one machine. They go into the group's status and the cluster's address list.
const MAX_ADDRESSES: usize = 8;

/// The result of `describe`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Description {
    protocol: u32,
    pub(super) types: Vec<MachineType>,
    pub(super) architecture: Option<String>,
    pub(super) zones: Vec<String>,
    pub(super) images: Vec<String>,
    verbs: Vec<String>,
}

/// An item in the result of `list`.
#[derive(Clone, Debug, Deserialize)]
pub(super) struct Listed {
    pub name: String,
    pub note: String,
    pub state: State,
    #[serde(default)]
    pub addresses: Vec<IpAddr>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum State {
    Incomplete,
    Running,
    Stopped,
}

/// What a driver stores with a machine. Later releases must read it, so new fields need defaults.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Note {
    pub service: String,
    pub provider: String,
    pub uid: String,
    pub ordinal: i64,
    pub fingerprint: String,
    pub launched: i64,
    pub instance_type: String,
    pub zone: String,
    pub retained_until: Option<i64>,
}

impl Program {
    /// Runs `describe`, and validates its result.
    pub async fn describe(&self) -> Result<Description, ProviderError> {
        let description: Description = self.read("describe", &json!({})).await?;
        description.validate().map_err(|rule| ProviderError::Refused(format!("in the result of the driver's `describe`, {rule}")))?;
        Ok(description)
    }

    pub(super) async fn list(&self) -> Result<Vec<Listed>, ProviderError> {
        let result: Value = self.read("list", &json!({})).await?;
        let mut machines = Vec::<Listed>::deserialize(&result["machines"]).map_err(|error| invalid("list", &format!("machines: {error}")))?;
        let mut names = BTreeSet::new();
        for machine in &mut machines {
            machine.addresses.truncate(MAX_ADDRESSES);
            if !names.insert(machine.name.clone()) {
                return Err(invalid("list", &format!("{} is listed twice", machine.name)));
            }
        }
        Ok(machines)
    }

    pub(super) async fn console(&self, name: &str) -> Result<String, ProviderError> {
        let result: Value = self.read("console", &json!({"name": name})).await?;
        result["text"].as_str().map(str::to_owned).ok_or_else(|| invalid("console", "`text` must be a string"))
    }
}

impl Description {
    pub(super) fn has(&self, verb: &str) -> bool {
        self.verbs.iter().any(|known| known == verb)
    }

    fn validate(&self) -> Result<(), &'static str> {
        let are_words = self.types.iter().map(|kind| &kind.name).chain(&self.zones).chain(&self.images).all(|name| is_driver_word(name));
        let rules = [
            (self.protocol == 1, "`protocol` must be 1"),
            (!self.types.is_empty(), "`types` must not be empty"),
            (self.types.iter().all(|kind| kind.cpus > 0 && kind.memory_mib > 0), "`cpus` and `memoryMiB` must be positive"),
            (self.types.len().max(self.zones.len()).max(self.images.len()) <= MAX_CHOICES, "a list may have at most 100 items"),
            (are_words, "names must be label values: up to 63 letters and digits, with `-`, `_` or `.` between them"),
            (matches!(self.architecture.as_deref(), None | Some("amd64" | "arm64")), "`architecture` must be amd64 or arm64"),
            (self.has("stop") == self.has("start"), "`verbs` must have both `stop` and `start`, or neither"),
        ];
        rules.into_iter().find(|(holds, _)| !holds).map_or(Ok(()), |(_, rule)| Err(rule))
    }
}

/// How the names of a group's machines begin. It contains nothing that the tenant wrote.
pub(crate) fn name_prefix(uid: &str) -> String {
    format!("wh-{:012x}-", fnv::hash64(uid.bytes()) & 0xffff_ffff_ffff)
}

impl Note {
    /// `None` for a machine that no controller created, such as a copy of one under another name.
    pub fn of(machine: &Listed) -> Option<Self> {
        let note: Self = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(&machine.note).ok()?).ok()?;
        (note.name() == machine.name).then_some(note)
    }

    pub fn encode(&self) -> String {
        URL_SAFE_NO_PAD.encode(json!(self).to_string())
    }

    /// Of the machine and of its Node.
    pub fn name(&self) -> String {
        format!("{}{}", name_prefix(&self.uid), self.ordinal)
    }

    pub fn create_request(&self, image: &str, disk_gib: i64, user_data: &str) -> Value {
        json!({
            "name": self.name(), "note": self.encode(), "type": self.instance_type, "zone": self.zone,
            "image": image, "diskGiB": disk_gib, "userData": user_data,
        })
    }

    pub fn stop_request(&self) -> Value {
        json!({"name": self.name(), "note": self.encode()})
    }
}
