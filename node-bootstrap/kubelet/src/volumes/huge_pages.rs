//! The page size of an emptyDir with the medium `HugePages` or `HugePages-<size>`. Pure.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::Pod;
use wheelhouse_meta::Quantity;

pub(super) const MEDIUM: &str = "HugePages";

/// In bytes. The pod must request pages of that size, because its cgroup allows no others.
pub(super) fn page_size(pod: &Pod, medium: &str) -> Result<i64, String> {
    let bytes = |size: &str| Quantity::parse(size).ok().map(|size| size.value());
    let containers = pod.spec.iter().flat_map(crate::spec::containers);
    let resources = containers.filter_map(|container| container.resources.as_ref()).chain(pod.spec.iter().filter_map(|spec| spec.resources.as_ref()));
    let names = resources.flat_map(|resources| resources.requests.iter().chain(&resources.limits).flat_map(|amounts| amounts.keys()));
    let mut sizes: BTreeSet<i64> = names.filter_map(|name| bytes(name.strip_prefix("hugepages-")?)).collect();
    if medium != MEDIUM {
        let named = medium.strip_prefix("HugePages-").and_then(bytes).ok_or_else(|| format!("medium {medium:?} does not name a page size"))?;
        sizes.retain(|size| *size == named);
    }
    match sizes.pop_first() {
        None => Err(format!("medium {medium} needs a resource request for huge pages of its size")),
        Some(size) if sizes.is_empty() => Ok(size),
        Some(_) => Err(format!("medium {medium} is ambiguous because the pod requests several page sizes; use HugePages-<size>")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn size(medium: &str, limits: &Value) -> Result<i64, String> {
        let pod = json!({"metadata": {}, "spec": {"containers": [{"name": "c", "resources": {"limits": limits}}]}});
        page_size(&serde_json::from_value(pod).unwrap(), medium)
    }

    #[test]
    fn the_page_size_is_the_one_that_the_pod_requests() {
        let (one, two) = (json!({"hugepages-2Mi": "4Mi", "cpu": "1"}), json!({"hugepages-2Mi": "4Mi", "hugepages-1Gi": "1Gi"}));
        assert_eq!([size("HugePages", &one), size("HugePages-2048Ki", &one), size("HugePages-1Gi", &two)], [Ok(2 << 20), Ok(2 << 20), Ok(1 << 30)]);
        assert!(size("HugePages", &two).unwrap_err().contains("ambiguous"));
        assert!(size("HugePages-1Gi", &one).unwrap_err().contains("needs a resource request"));
        assert!(size("HugePages-big", &one).unwrap_err().contains("does not name a page size"));
    }
}
