//! What minors without strict IPs and relaxed names ask of a Service.

use k8s_openapi::api::core::v1::Service;
use wheelhouse_meta::validation as names;

use crate::framework::warnings::Field;
use crate::legacy_ip;
use crate::prelude::*;

/// Without `RelaxedServiceNameValidation`, the name of a Service does not start with a digit. `fields` hold such names, or prefixes of them.
pub fn names_with_digit<'a>(fields: impl IntoIterator<Item = Field<'a>>) -> Vec<GatedError> {
    let mut errors = ErrorList::new();
    for field in fields {
        let name = names::mask_trailing_dash(field.text());
        if names::dns1123_label(&name).is_empty() {
            validation::texts(names::dns1035_label(&name), field.text(), &Path::new(&field.path), &mut errors);
        }
    }
    errors.into_iter().map(|error| GatedError::Without(Gate::RelaxedServiceNameValidation, error)).collect()
}

/// Runs `prepare` on a Service whose cluster IPs are in canonical form, if `minor` accepts other forms.
///
/// Kubernetes stores `010.96.0.9` as it came. Here the text is also the key of the allocation, and what DNS answers with.
pub fn with_canonical_ips(service: &mut Service, minor: Minor, prepare: impl FnOnce(&mut Service) -> ErrorList) -> Verdict {
    let mut verdict = Verdict::default();
    if let Some(spec) = service.spec.as_mut().filter(|_| !minor.has(Gate::StrictIPCIDRValidation)) {
        let list = Path::new("spec.clusterIPs");
        let single = spec.cluster_ip.iter_mut().map(|sent| (0, sent));
        for (index, sent) in single.chain(spec.cluster_ips.iter_mut().flatten().enumerate()) {
            let Some(address) = names::parse_ip(sent).filter(|address| address.is_ipv4() && address.to_string() != *sent) else { continue };
            let path = list.index(index);
            verdict.errors.extend(legacy_ip::ip(sent, &path));
            verdict.warnings.push(format!(r#"{path}: non-standard IP address "{sent}" is invalid: use "{address}""#));
            *sent = address.to_string();
        }
        verdict.warnings.dedup();
    }
    verdict.errors.extend(prepare(service));
    verdict
}
