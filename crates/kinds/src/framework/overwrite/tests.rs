use k8s_openapi::api::{admissionregistration, apps, autoscaling, batch, certificates, coordination, core, policy, rbac, resource};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use wheelhouse_schema::sample::Sampler;

use super::*;

const SEEDS: u64 = 150;

/// Writes random structs over the values that they were read from, and over values that differ from those.
fn compare_samples<T: k8s_openapi::Resource + Serialize + DeserializeOwned>() {
    let schema = &struct_catalog().kind(T::GROUP, T::VERSION, T::KIND).unwrap().schema;
    let mut written_in_place = 0;
    for seed in 0..SEEDS {
        let mut sampler = Sampler::new(seed);
        let sent = sampler.value(schema);
        let mut edited = sent.clone();
        (0..seed % 4).for_each(|_| sampler.mutate(&mut edited, schema));
        written_in_place += compare_paths::<T>(&sent, &edited).unwrap_or(0);
    }
    assert!(written_in_place > SEEDS / 2, "only {written_in_place} samples of {} were written in place", T::KIND);
}

#[test]
fn writing_core_kinds_in_place_equals_rebuilding() {
    compare_samples::<core::v1::Pod>();
    compare_samples::<core::v1::Node>();
    compare_samples::<core::v1::Service>();
    compare_samples::<core::v1::Secret>();
    compare_samples::<core::v1::Event>();
}

#[test]
fn writing_other_kinds_in_place_equals_rebuilding() {
    compare_samples::<apps::v1::StatefulSet>();
    compare_samples::<apps::v1::ControllerRevision>();
    compare_samples::<batch::v1::CronJob>();
    compare_samples::<autoscaling::v2::HorizontalPodAutoscaler>();
    compare_samples::<certificates::v1::CertificateSigningRequest>();
    compare_samples::<coordination::v1::Lease>();
    compare_samples::<policy::v1::PodDisruptionBudget>();
    compare_samples::<rbac::v1::ClusterRole>();
    compare_samples::<resource::v1::ResourceSlice>();
    compare_samples::<admissionregistration::v1::ValidatingWebhookConfiguration>();
    compare_samples::<CustomResourceDefinition>();
}
