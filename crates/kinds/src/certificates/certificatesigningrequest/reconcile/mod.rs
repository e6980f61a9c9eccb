//! The controllers of requests for certificates: one approves nodes' own, one signs what is approved, one cleans up.

mod approving;
mod cleaner;
mod node_request;
mod serving_names;
mod signing;

pub use approving::{Approver, ApprovingController};
pub use cleaner::CleanerController;
pub use signing::SigningController;

use k8s_openapi::api::certificates::v1::CertificateSigningRequest;

use crate::plan::Plan;
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::view::{Key, ResourceName, View};

const REQUESTS: ResourceName = ResourceName::new("certificates.k8s.io", "certificatesigningrequests");
/// The service account of all three.
const SERVICE_ACCOUNT: &str = "certificate-controller";

/// Signers of a cluster's own CA.
pub const CLIENT_KUBELET: &str = "kubernetes.io/kube-apiserver-client-kubelet";
pub const CLIENT: &str = "kubernetes.io/kube-apiserver-client";
pub const KUBELET_SERVING: &str = "kubernetes.io/kubelet-serving";
pub const LEGACY_UNKNOWN: &str = "kubernetes.io/legacy-unknown";

/// A controller that is keyed by the requests and keeps nothing in mind.
pub trait RequestController: Send + Sync + 'static {
    /// Upstream's name.
    const NAME: &'static str;

    /// What else it looks at besides the requests themselves.
    fn also(&self) -> Vec<Trigger> {
        Vec::new()
    }

    fn decide(&self, csr: &CertificateSigningRequest, key: &Key, view: &View, cx: &Context<'_>) -> Plan;
}

impl<C: RequestController> Reconciler for C {
    type Memory = ();

    fn name(&self) -> &'static str {
        C::NAME
    }

    fn service_account(&self) -> &'static str {
        SERVICE_ACCOUNT
    }

    fn triggers(&self) -> Vec<Trigger> {
        std::iter::once(Trigger::itself(REQUESTS)).chain(self.also()).collect()
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, (): &mut ()) -> Plan {
        let csr = view.get::<CertificateSigningRequest>("", &key.name);
        csr.map_or_else(Plan::default, |csr| self.decide(&csr, key, view, cx))
    }
}

fn has(csr: &CertificateSigningRequest, condition: &str) -> bool {
    csr.status.iter().flat_map(|status| status.conditions.iter().flatten()).any(|known| known.type_ == condition)
}

fn issued(csr: &CertificateSigningRequest) -> Option<&[u8]> {
    csr.status.as_ref()?.certificate.as_ref().map(|certificate| certificate.0.as_slice()).filter(|bytes| !bytes.is_empty())
}
