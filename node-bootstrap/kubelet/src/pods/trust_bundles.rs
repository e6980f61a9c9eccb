//! The files of `clusterTrustBundle` volume sources (KEP-3257).
//!
//! Bundles are read like ConfigMaps: when a container starts, and once a minute for all pods of the node together. So they need no watch.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::ClusterTrustBundleProjection;
use serde::Deserialize;
use wheelhouse_client::ClientError;
use wheelhouse_kinds::certificates::clustertrustbundle::ClusterTrustBundle;
use wheelhouse_kinds::validation::selects;
use wheelhouse_pki::{certificates_to_pem, pem_blocks};

use super::executor::text;
use super::remembered::{Freshness, Place, Remembered};
use crate::spec::{SourceFiles, meta};

#[derive(Deserialize)]
struct List {
    items: Option<Vec<ClusterTrustBundle>>,
}

/// Returns the file of one source of the pod `uid`, or the message for its `FailedMount` event.
pub(super) async fn read(
    objects: &Remembered,
    uid: &str,
    source: &ClusterTrustBundleProjection,
    freshness: Freshness,
) -> Result<SourceFiles, String> {
    let bundles = candidates(objects, uid, source, freshness).await.map_err(|error| format!("while getting ClusterTrustBundle: {}", text(error)))?;
    Ok(SourceFiles(vec![(source.path.clone(), anchors(source, &bundles)?)]))
}

/// The bundle of the source's name, or all of its signer.
async fn candidates(
    objects: &Remembered,
    uid: &str,
    source: &ClusterTrustBundleProjection,
    freshness: Freshness,
) -> Result<Vec<ClusterTrustBundle>, ClientError> {
    let mut place = Place::new("certificates.k8s.io", "clustertrustbundles", "", meta(&source.name));
    if source.name.is_some() {
        return Ok(objects.find_with::<ClusterTrustBundle>(uid, &place, freshness).await?.into_iter().collect());
    }
    place.field_selector = Some(format!("spec.signerName={}", meta(&source.signer_name)));
    Ok(objects.find_with::<List>(uid, &place, freshness).await?.and_then(|list| list.items).unwrap_or_default())
}

/// The selected certificates as PEM, without duplicates or comments. They are sorted, so that the file changes only when they do.
fn anchors(source: &ClusterTrustBundleProjection, candidates: &[ClusterTrustBundle]) -> Result<String, String> {
    // A missing selector matches nothing, and an empty one everything.
    let is_selected = |bundle: &&ClusterTrustBundle| {
        source.name.is_some() || source.label_selector.as_ref().is_some_and(|selector| selects(selector, &bundle.metadata.labels))
    };
    let selected: Vec<&ClusterTrustBundle> = candidates.iter().filter(is_selected).collect();
    if selected.is_empty() && source.optional != Some(true) {
        return Err(match &source.name {
            Some(name) => format!("while getting ClusterTrustBundle: clustertrustbundle.certificates.k8s.io {name:?} not found"),
            None => "combination of signerName and labelSelector matched zero ClusterTrustBundles".to_owned(),
        });
    }
    let certificates: BTreeSet<Vec<u8>> = selected.iter().flat_map(|bundle| pem_blocks(&bundle.spec.trust_bundle)).map(|block| block.der).collect();
    Ok(certificates_to_pem(certificates.iter().map(Vec::as_slice)))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    /// One certificate for each byte.
    fn pem(certificates: &[u8]) -> String {
        certificates_to_pem(certificates.chunks(1))
    }

    #[test]
    fn selected_certificates_are_merged_sorted_and_stripped_of_comments() {
        let bundle = |stage: &str, certificates: &[u8]| -> ClusterTrustBundle {
            let text = format!("a comment\n{}", pem(certificates));
            from_value(json!({"metadata": {"labels": {"stage": stage}}, "spec": {"trustBundle": text}})).unwrap()
        };
        let bundles = [bundle("live", &[3, 1]), bundle("live", &[1, 2]), bundle("old", &[4])];
        let of = |mut source: Value, bundles: &[ClusterTrustBundle]| {
            source["path"] = "ca.pem".into();
            anchors(&from_value(source).unwrap(), bundles)
        };
        assert_eq!(of(json!({"signerName": "s", "labelSelector": {"matchLabels": {"stage": "live"}}}), &bundles), Ok(pem(&[1, 2, 3])));
        assert_eq!(of(json!({"signerName": "s", "labelSelector": {}}), &bundles), Ok(pem(&[1, 2, 3, 4])));
        assert_eq!(of(json!({"signerName": "s", "optional": true}), &bundles), Ok(String::new()));
        assert!(of(json!({"signerName": "s"}), &bundles).unwrap_err().ends_with("matched zero ClusterTrustBundles"));
        assert_eq!(of(json!({"name": "a"}), &bundles[..1]), Ok(pem(&[1, 3])));
        assert_eq!(of(json!({"name": "a", "optional": true}), &[]), Ok(String::new()));
        assert!(of(json!({"name": "a"}), &[]).unwrap_err().ends_with(r#""a" not found"#));
    }
}
