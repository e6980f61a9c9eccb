//! Validation of the in-tree volume plugins for cloud disks and network storage.

use std::sync::LazyLock;

use k8s_openapi::api::core::v1::{ISCSIVolumeSource, Volume};
use regex::Regex;

use super::optional_name;
use super::volume_source::Source;
use crate::prelude::*;

/// Validates the source named `plugin`. `volume_path` is that of the volume.
pub fn validate(volume: &Volume, plugin: &str, volume_path: &Path<'_>, errors: &mut ErrorList) {
    let json = serde_json::to_value(volume).unwrap_or_default();
    let mut source = Source::new(&json, plugin, volume_path, errors);
    source.validate_shared(plugin);
    match (plugin, &volume.iscsi) {
        ("iscsi", Some(typed)) => {
            source.byte("lun", 0);
            iscsi(typed, &volume.name, volume_path, errors);
        }
        ("fc", _) => {
            source.fibre_channel_lun();
            source.fibre_channel();
        }
        ("quobyte", _) => {
            source.quobyte(|host| !host.contains([':', '[', ']']) || (host.starts_with('[') && host.ends_with(']')));
            source.require(&["volume"]);
        }
        _ => {}
    }
}

fn iscsi(source: &ISCSIVolumeSource, volume_name: &str, volume_path: &Path<'_>, errors: &mut ErrorList) {
    let path = volume_path.child("iscsi");
    optional_name(&source.iqn, iscsi_name, &path.child("iqn"), errors);
    if (source.chap_auth_discovery == Some(true) || source.chap_auth_session == Some(true)) && source.secret_ref.is_none() {
        errors.push(FieldError::required(&path.child("secretRef"), ""));
    }
    let Some(initiator) = &source.initiator_name else { return };
    validation::texts(iscsi_name(initiator), initiator, &path.child("initiatorname"), errors);
    if volume_name.len() + source.target_portal.len() >= 64 {
        let detail = "Total length of <volume name>:<iscsi.targetPortal> must be under 64 characters if iscsi.initiatorName is specified.";
        errors.push(FieldError::invalid(&volume_path.child("name"), volume_name, detail));
    }
}

/// Checks the name formats of RFC 3720 and RFC 3980.
fn iscsi_name(name: &str) -> Vec<String> {
    const PATTERN: &str = r"(iqn\.[0-9]{4}-[0-9]{2}\.[-.[:alnum:]]+:[^,;*&$|[:space:]]+|^eui.[[:alnum:]]{16}|^naa.[[:alnum:]]{32})$";
    static FORMAT: LazyLock<Regex> = LazyLock::new(|| Regex::new(PATTERN).expect("the pattern is a valid constant"));
    match name.get(..3) {
        Some("iqn" | "eui" | "naa") if FORMAT.is_match(name) => Vec::new(),
        Some("iqn" | "eui" | "naa") => vec!["must be valid format".to_owned()],
        _ => vec!["must be valid format starting with iqn, eui, or naa".to_owned()],
    }
}
