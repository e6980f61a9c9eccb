//! The API versions in which kube-apiserver stores objects but which this server does not serve.
//!
//! An object stays in the version of its last write, and a new kind is stored in its beta version for one more release, to allow a rollback.

use serde_json::{Map, Value, json};
use wheelhouse_base::limits::MAX_VALUE_BYTES;

pub const DEFINITIONS_V1BETA1: &str = "apiextensions.k8s.io/v1beta1";

/// Beta versions that the stable version decodes, in JSON and in protobuf. An empty kind stands for all.
const COMPATIBLE: &[(&str, &str)] = &[
    ("admissionregistration.k8s.io/v1beta1", "MutatingAdmissionPolicy"),
    ("admissionregistration.k8s.io/v1beta1", "MutatingAdmissionPolicyBinding"),
    ("admissionregistration.k8s.io/v1beta1", "ValidatingAdmissionPolicy"),
    ("admissionregistration.k8s.io/v1beta1", "ValidatingAdmissionPolicyBinding"),
    ("apiregistration.k8s.io/v1beta1", ""),
    ("batch/v1beta1", "CronJob"),
    ("certificates.k8s.io/v1alpha1", "ClusterTrustBundle"),
    ("certificates.k8s.io/v1beta1", "ClusterTrustBundle"),
    ("certificates.k8s.io/v1beta1", "PodCertificateRequest"),
    ("coordination.k8s.io/v1beta1", "Lease"),
    ("flowcontrol.apiserver.k8s.io/v1beta2", ""),
    ("flowcontrol.apiserver.k8s.io/v1beta3", ""),
    ("networking.k8s.io/v1beta1", "IPAddress"),
    ("networking.k8s.io/v1beta1", "ServiceCIDR"),
    ("resource.k8s.io/v1alpha3", "DeviceTaintRule"),
    ("resource.k8s.io/v1beta1", "DeviceClass"),
    ("resource.k8s.io/v1beta2", ""),
    ("storage.k8s.io/v1beta1", "CSIStorageCapacity"),
    ("storage.k8s.io/v1beta1", "VolumeAttributesClass"),
    ("storagemigration.k8s.io/v1beta1", "StorageVersionMigration"),
];

pub fn is_compatible(api_version: &str, kind: &str) -> bool {
    COMPATIBLE.iter().any(|known| known.0 == api_version && (known.1.is_empty() || known.1 == kind))
}

/// Converts a CustomResourceDefinition from v1beta1 to v1.
///
/// kube-apiserver stores definitions in v1beta1 because it is smaller: what all versions share appears once, in `spec`.
pub fn upgrade_definition(definition: &mut Value) -> Result<(), String> {
    let Some(spec) = definition.get_mut("spec").and_then(Value::as_object_mut) else { return Ok(()) };
    let shared = [
        ("validation", "schema"),
        ("subresources", "subresources"),
        ("additionalPrinterColumns", "additionalPrinterColumns"),
        ("selectableFields", "selectableFields"),
    ];
    let shared = shared.map(|(old, new)| (new, spec.remove(old)));
    let only = spec.remove("version");
    let versions = spec.entry("versions").or_insert_with(|| json!([{"name": only, "served": true, "storage": true}]));
    let shared_bytes: usize = shared.iter().filter_map(|(_, value)| value.as_ref()).map(|value| value.to_string().len()).sum();
    if shared_bytes.saturating_mul(versions.as_array().map_or(0, Vec::len)) > MAX_VALUE_BYTES {
        return Err(format!("with a copy of the schema for each version, the definition exceeds {MAX_VALUE_BYTES} bytes"));
    }
    for version in versions.as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut) {
        for (field, value) in &shared {
            version.extend(value.clone().map(|value| ((*field).to_owned(), value)));
        }
        let columns = version.get_mut("additionalPrinterColumns").and_then(Value::as_array_mut);
        columns.into_iter().flatten().filter_map(Value::as_object_mut).for_each(|column| rename(column, "JSONPath", "jsonPath"));
    }
    if let Some(conversion) = spec.get_mut("conversion").and_then(Value::as_object_mut) {
        let client = conversion.remove("webhookClientConfig");
        let review_versions = conversion.remove("conversionReviewVersions");
        conversion.extend(client.map(|client| ("webhook".to_owned(), json!({"clientConfig": client, "conversionReviewVersions": review_versions}))));
    }
    Ok(())
}

fn rename(object: &mut Map<String, Value>, old: &str, new: &str) {
    if let Some(value) = object.remove(old) {
        object.insert(new.to_owned(), value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_parts_of_a_definition_move_into_each_version() {
        let mut definition = json!({"spec": {
            "version": "v2", "validation": {"openAPIV3Schema": {"type": "object"}},
            "versions": [{"name": "v2", "additionalPrinterColumns": [{"JSONPath": ".a"}]}, {"name": "v1"}],
            "conversion": {"strategy": "Webhook", "webhookClientConfig": {"url": "https://a"}, "conversionReviewVersions": ["v1"]},
        }});
        upgrade_definition(&mut definition).expect("a small definition");
        let schema = json!({"openAPIV3Schema": {"type": "object"}});
        let expected = json!({"spec": {
            "versions": [{"name": "v2", "schema": schema, "additionalPrinterColumns": [{"jsonPath": ".a"}]}, {"name": "v1", "schema": schema}],
            "conversion": {"strategy": "Webhook", "webhook": {"clientConfig": {"url": "https://a"}, "conversionReviewVersions": ["v1"]}},
        }});
        assert_eq!(definition, expected);
    }

    #[test]
    fn definition_that_would_multiply_is_refused() {
        let mut definition = json!({"spec": {"validation": "x".repeat(100_000), "versions": vec![json!({}); 1000]}});
        assert!(upgrade_definition(&mut definition).is_err());
    }
}
