//! Merges this plugin's entry into the network configuration, to which Istio, Linkerd and others append theirs.

use serde_json::{Value, json};

/// The version that containerd 1.6 and 2 both read.
const CNI_VERSION: &str = "1.0.0";

/// The file's new content, or `None` if it already has `entry`. A file without an entry of this plugin is replaced.
pub fn merge(present: &[u8], entry: Value) -> Option<Value> {
    let mut list: Value = serde_json::from_slice(present).unwrap_or_default();
    let Some(index) = list["plugins"].as_array().and_then(|plugins| plugins.iter().position(|plugin| plugin["type"] == crate::PLUGIN)) else {
        return Some(json!({"cniVersion": CNI_VERSION, "name": crate::NETWORK, "plugins": [entry]}));
    };
    // The name selects the directory of the address records, which the daemon reads.
    if list["plugins"][index] == entry && list["name"] == crate::NETWORK {
        return None;
    }
    list["plugins"][index] = entry;
    list["name"] = crate::NETWORK.into();
    Some(list)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(mtu: u32) -> Value {
        json!({"type": "wheelhouse-cni", "mtu": mtu})
    }

    #[test]
    fn a_chained_plugin_survives_a_resync_and_a_change() {
        let list = |mtu| json!({"cniVersion": "1.0.0", "name": "wheelhouse", "plugins": [entry(mtu), {"type": "istio-cni"}]});
        let present = serde_json::to_vec_pretty(&list(1450)).unwrap();
        assert_eq!(merge(&present, entry(1450)), None);
        assert_eq!(merge(&present, entry(1400)), Some(list(1400)));
    }

    #[test]
    fn a_missing_or_damaged_file_is_replaced() {
        for present in ["", "{", "[]", r#"{"plugins": [1]}"#] {
            assert_eq!(merge(present.as_bytes(), entry(1450)).unwrap()["plugins"], json!([entry(1450)]));
        }
    }
}
