use k8s_openapi::api::{admissionregistration, apps, autoscaling, batch, certificates, coordination, core, policy, rbac, resource};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use serde::de::DeserializeOwned;
use wheelhouse_schema::sample::Sampler;
use wheelhouse_schema::{FieldValidation, catalog, decode_value};

use super::*;

const SEEDS: u64 = 150;

/// Writes random structs over the values that they were read from, and over values that differ from those.
fn compare_paths<T: k8s_openapi::Resource + Serialize + DeserializeOwned>() {
    let schema = &catalog().kind(T::GROUP, T::VERSION, T::KIND).unwrap().schema;
    let decoded = |mut value: Value| {
        value.as_object_mut()?.retain(|key, _| key != "apiVersion" && key != "kind");
        Some(decode_value(value, schema, FieldValidation::Ignore).ok()?.value)
    };
    let mut written_in_place = 0;
    for seed in 0..SEEDS {
        let mut sampler = Sampler::new(seed);
        let Some(mut sent) = decoded(sampler.value(schema)) else { continue };
        let mut edited = sent.clone();
        (0..seed % 4).for_each(|_| sampler.mutate(&mut edited, schema));
        let Some(typed) = decoded(edited).and_then(|edited| typed::from_value::<T>(&edited).ok()) else { continue };
        for stage in [Stage::Defaulted, Stage::Stored] {
            let expected = rebuild(serde_json::to_value(&typed).unwrap(), &sent, Some(schema), &[], stage);
            written_in_place += u64::from(in_place::write(&typed, &mut sent.clone(), schema, stage).is_ok());
            write(&typed, &mut sent, Some(schema), &[], stage);
            assert_eq!(sent, expected, "{} with seed {seed}", T::KIND);
        }
    }
    assert!(written_in_place > SEEDS / 2, "only {written_in_place} samples of {} were written in place", T::KIND);
}

#[test]
fn writing_core_kinds_in_place_equals_rebuilding() {
    compare_paths::<core::v1::Pod>();
    compare_paths::<core::v1::Node>();
    compare_paths::<core::v1::Service>();
    compare_paths::<core::v1::Secret>();
    compare_paths::<core::v1::Event>();
}

#[test]
fn writing_other_kinds_in_place_equals_rebuilding() {
    compare_paths::<apps::v1::StatefulSet>();
    compare_paths::<apps::v1::ControllerRevision>();
    compare_paths::<batch::v1::CronJob>();
    compare_paths::<autoscaling::v2::HorizontalPodAutoscaler>();
    compare_paths::<certificates::v1::CertificateSigningRequest>();
    compare_paths::<coordination::v1::Lease>();
    compare_paths::<policy::v1::PodDisruptionBudget>();
    compare_paths::<rbac::v1::ClusterRole>();
    compare_paths::<resource::v1::ResourceSlice>();
    compare_paths::<admissionregistration::v1::ValidatingWebhookConfiguration>();
    compare_paths::<CustomResourceDefinition>();
}
