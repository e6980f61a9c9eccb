//! Which controllers there are, and which of them run.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use wheelhouse_kinds::core::node::reconcile::{NodeIpamController, NodeLifecycleController};
use wheelhouse_kinds::reconciler::AnyReconciler;
use wheelhouse_pki::AltName;
use wheelhouse_schema::{Gate, Minor};

/// [`of`] for a cluster with the default pod range, whose nodes may be silent for the default time.
pub fn all(minor: Minor, ca: &str) -> Vec<Arc<dyn AnyReconciler>> {
    of(minor, ca, NodeIpamController::default(), NodeLifecycleController::default().grace, Vec::new())
}

/// The names of the controllers of every minor, each once.
pub fn names() -> Vec<&'static str> {
    let mut seen = HashSet::new();
    Minor::all().flat_map(|minor| all(minor, "")).map(|controller| controller.name()).filter(|name| seen.insert(*name)).collect()
}

/// The controllers of a cluster of `minor`, in no particular order. `ca` is the PEM of the cluster's CA, `pods` allocates from its pod range, and a node that is
/// silent for `grace` is not ready. `server_names` are those of the API server's certificate.
pub fn of(minor: Minor, ca: &str, pods: NodeIpamController, grace: Duration, server_names: Vec<AltName>) -> Vec<Arc<dyn AnyReconciler>> {
    use wheelhouse_kinds::certificates::certificatesigningrequest::reconcile as csr;
    use wheelhouse_kinds::certificates::{clustertrustbundle, podcertificaterequest};
    use wheelhouse_kinds::storagemigration::storageversionmigration;
    use wheelhouse_kinds::{
        admissionregistration, apiextensions, apiregistration, apps, autoscaling, batch, core, flowcontrol, networking, policy, rbac, storage,
    };
    let gated: [(Gate, Arc<dyn AnyReconciler>); 4] = [
        (Gate::DRADeviceTaints, Arc::new(crate::resource_claim::DeviceTaintEvictionController)),
        (Gate::ClusterTrustBundle, Arc::new(clustertrustbundle::reconcile::TrustBundlePublisher { ca: ca.to_owned() })),
        (Gate::PodCertificateRequest, Arc::new(podcertificaterequest::reconcile::CleanerController)),
        (Gate::StorageVersionMigrator, Arc::new(storageversionmigration::reconcile::MigrationController)),
    ];
    let mut controllers: Vec<Arc<dyn AnyReconciler>> = vec![
        Arc::new(admissionregistration::validatingadmissionpolicy::reconcile::PolicyStatusController),
        Arc::new(apiregistration::apiservice::reconcile::AutoRegisterController),
        Arc::new(apiregistration::apiservice::reconcile::AvailableController),
        Arc::new(apiextensions::customresourcedefinition::reconcile::CrdFinalizer),
        Arc::new(apiextensions::customresourcedefinition::reconcile::NamingConditionController),
        Arc::new(apps::deployment::reconcile::DeploymentController),
        Arc::new(apps::replicaset::reconcile::ReplicaSetController),
        Arc::new(apps::statefulset::reconcile::StatefulSetController),
        Arc::new(apps::daemonset::reconcile::DaemonSetController),
        Arc::new(autoscaling::horizontalpodautoscaler::reconcile::HorizontalPodAutoscalerController),
        Arc::new(batch::job::reconcile::JobController),
        Arc::new(batch::job::reconcile::TtlAfterFinishedController),
        Arc::new(batch::cronjob::reconcile::CronJobController),
        Arc::new(flowcontrol::flowschema::reconcile::DanglingController),
        Arc::new(networking::ipaddress::reconcile::AddressRepair),
        Arc::new(networking::servicecidr::reconcile::ServiceCidrController),
        Arc::new(core::replicationcontroller::reconcile::ReplicationControllerController),
        Arc::new(policy::poddisruptionbudget::reconcile::BudgetController),
        Arc::new(core::pod::reconcile::StaleDisruptionController),
        Arc::new(core::pod::reconcile::EphemeralVolumeController),
        Arc::new(core::node::reconcile::TtlController),
        Arc::new(core::namespace::reconcile::NamespaceController),
        Arc::new(core::namespace::reconcile::RootCaPublisher { ca: ca.to_owned() }),
        Arc::new(core::serviceaccount::reconcile::ServiceAccountController),
        Arc::new(crate::account_token::TrackingController),
        Arc::new(crate::account_token::LegacyTokenCleaner),
        Arc::new(core::service::reconcile::EndpointsController),
        Arc::new(core::service::reconcile::EndpointSliceController),
        Arc::new(core::service::reconcile::EndpointSliceMirroringController),
        Arc::new(NodeLifecycleController { grace }),
        Arc::new(core::node::reconcile::TaintEvictionController),
        Arc::new(core::node::reconcile::NodeDepartureController),
        Arc::new(pods),
        Arc::new(core::pod::reconcile::PodGarbageCollector::default()),
        Arc::new(core::secret::reconcile::TokenCleanerController),
        Arc::new(core::configmap::reconcile::BootstrapSignerController),
        Arc::new(core::persistentvolume::reconcile::PvBinderController),
        Arc::new(core::persistentvolume::reconcile::PvProtectionController),
        Arc::new(core::persistentvolumeclaim::reconcile::PvcProtectionController),
        Arc::new(storage::volumeattributesclass::reconcile::VacProtectionController),
        Arc::new(crate::storage::DefaultStorageClassController),
        Arc::new(crate::storage::NodeDiskProvisioner),
        Arc::new(crate::storage::ExpandController),
        Arc::new(crate::attach::AttachDetachController),
        Arc::new(crate::load_balancer::LoadBalancerController),
        Arc::new(crate::load_balancer::PendingAddressController),
        Arc::new(crate::resource_claim::ResourceClaimController),
        Arc::new(crate::garbage_collector::GarbageCollector),
        Arc::new(csr::Approver { server_names }),
        Arc::new(csr::SigningController),
        Arc::new(csr::CleanerController),
        Arc::new(crate::resource_quota::ResourceQuotaController),
        Arc::new(rbac::clusterrole::reconcile::ClusterRoleAggregation),
    ];
    controllers.extend(gated.into_iter().filter(|(gate, _)| minor.has(*gate)).map(|(_, controller)| controller));
    controllers
}

/// Upstream's `--controllers`: names to run, `-name` to leave out, `*` for all that are on by default.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selection(Vec<String>);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown controller {name:?}; valid names: {known}")]
pub struct SelectionError {
    name: String,
    known: String,
}

impl Default for Selection {
    fn default() -> Self {
        Self(vec!["*".to_owned()])
    }
}

impl Selection {
    /// A comma-separated list, checked against `known`.
    pub fn parse(list: &str, known: &[&str]) -> Result<Self, SelectionError> {
        let names: Vec<String> = list.split(',').map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned).collect();
        for name in &names {
            let bare = name.strip_prefix('-').unwrap_or(name);
            if bare != "*" && !known.contains(&bare) {
                return Err(SelectionError { name: bare.to_owned(), known: known.join(", ") });
            }
        }
        Ok(Self(names))
    }

    /// Whether a controller runs. What upstream keeps inside the API server is not selected: it always does.
    pub fn takes(&self, reconciler: &dyn AnyReconciler) -> bool {
        reconciler.is_part_of_the_server() || self.runs(reconciler.name())
    }

    /// The first mention decides; `*` takes in whatever is not mentioned.
    pub fn runs(&self, name: &str) -> bool {
        for choice in &self.0 {
            if choice == name {
                return true;
            }
            if choice.strip_prefix('-') == Some(name) {
                return false;
            }
        }
        self.0.iter().any(|choice| choice == "*")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_controller_takes_an_undecodable_service_for_a_deleted_one() {
        use wheelhouse_kinds::plan::Operation;
        use wheelhouse_kinds::reconciler::testing::{World, context};
        use wheelhouse_kinds::view::Key;

        let deletions = |world: &World| {
            let mut operations = Vec::new();
            for controller in all(Minor::UNRECORDED, "") {
                for key in [Key::new("n", "s"), Key::cluster("10.96.0.5")] {
                    operations.extend(controller.reconcile(&key, world.view(), &context(), controller.new_memory().as_mut()).operations);
                }
            }
            operations.iter().filter(|operation| matches!(operation, Operation::Delete { .. })).count()
        };
        let world = World::new().with(r#"{"apiVersion":"v1","kind":"Endpoints","metadata":{"namespace":"n","name":"s","uid":"e"}}"#).with(
            r#"{"apiVersion":"networking.k8s.io/v1","kind":"IPAddress","spec":{"parentRef":{"resource":"services","namespace":"n","name":"s"}},
                "metadata":{"name":"10.96.0.5","uid":"i","labels":{"ipaddress.kubernetes.io/managed-by":"ipallocator.k8s.io"}}}"#,
        );
        assert_eq!(deletions(&world), 2);
        let world = world.with(r#"{"apiVersion":"v1","kind":"Service","metadata":{"namespace":"n","name":"s","uid":"s"},"spec":{"ports":1}}"#);
        assert_eq!(deletions(&world), 0);
    }

    #[test]
    fn selections_read_as_upstreams() {
        let known = ["a", "b", "c"];
        let runs = |list: &str| known.into_iter().filter(|name| Selection::parse(list, &known).unwrap().runs(name)).collect::<Vec<_>>();
        assert_eq!(runs("*"), ["a", "b", "c"]);
        assert_eq!(runs("*,-b"), ["a", "c"]);
        assert_eq!(runs("b"), ["b"]);
        assert_eq!(runs("-b"), Vec::<&str>::new());
        assert!(Selection::parse("*,-d", &known).unwrap_err().to_string().contains("\"d\""));
    }
}
