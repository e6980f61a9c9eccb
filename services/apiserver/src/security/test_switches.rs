//! The settings of kube-apiserver that test suites need, and that no hosted cluster may have.

use std::collections::HashMap;

use wheelhouse_access::admission::Plugin;
use wheelhouse_access::authn::{self, service_account::Accepted};
use wheelhouse_access::{Decision, User};

/// Only `wheelhouse envtest` sets these. The default changes nothing.
#[derive(Default)]
pub struct TestSwitches {
    pub disabled_plugins: Vec<Plugin>,
    /// Bearer tokens and their users.
    pub static_tokens: HashMap<String, User>,
    /// Replaces the Node authorizer and RBAC for users outside `system:masters`.
    pub fixed_decision: Option<Decision>,
    /// Leaves out the built-in `metrics.k8s.io`, which kube-apiserver lacks.
    pub hides_node_metrics: bool,
    /// Serves `DELETE /metrics`. In a hosted cluster, the operator's alerts read the same counters.
    pub resets_metrics: bool,
    /// Runs the admission plugin OwnerReferencesPermissionEnforcement.
    pub checks_owner_references: bool,
}

impl TestSwitches {
    /// A static token is valid for the server's own audiences only.
    pub(super) fn accept(&self, token: &str, own: &[String], asked: &[String]) -> Option<Accepted> {
        let user = authn::authenticated(self.static_tokens.get(token)?.clone());
        let audiences: Vec<String> = own.iter().filter(|audience| asked.contains(audience)).cloned().collect();
        (!audiences.is_empty()).then_some(Accepted { user, audiences, stale_for: None })
    }
}
