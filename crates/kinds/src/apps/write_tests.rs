//! The shortcuts of workloads' updates give the results of the whole typed structs.

use serde_json::json;
use wheelhouse_schema::sample::Sampler;
use wheelhouse_schema::{FieldValidation, decode_value};

use super::daemonset::DaemonSetKind;
use super::deployment::DeploymentKind;
use super::replicaset::ReplicaSetKind;
use super::statefulset::StatefulSetKind;
use crate::kind::{Kind, Typed};
use crate::prelude::*;
use crate::typed;

/// A stored object, and the defaulted body of an update that may change `part` of it.
fn sample(kind: &dyn Kind, seed: u64, part: &str) -> (Value, Value) {
    let schema = kind.schema().unwrap();
    let defaulted = |object: Value| {
        let mut object = decode_value(object, &schema, FieldValidation::Ignore).unwrap().value;
        kind.default(&mut object);
        object
    };
    let mut random = Sampler::new(seed);
    let mut old = defaulted(json!({"metadata": {"name": "a"}, "spec": random.value(schema.child("spec").unwrap())}));
    kind.prepare_create(&mut old, &RequestContext::default());
    let mut new = old.clone();
    random.mutate(&mut new[part], schema.child(part).unwrap());
    (old, defaulted(new))
}

#[test]
fn a_status_write_without_the_template_equals_one_that_restores_it() {
    let kinds: [&dyn Kind; 4] = [
        &Typed::<DeploymentKind>::of(wheelhouse_schema::Minor::UNRECORDED),
        &Typed::<ReplicaSetKind>::of(wheelhouse_schema::Minor::UNRECORDED),
        &Typed::<DaemonSetKind>::of(wheelhouse_schema::Minor::UNRECORDED),
        &Typed::<StatefulSetKind>::of(wheelhouse_schema::Minor::UNRECORDED),
    ];
    let cx = RequestContext { subresource: "status", ..RequestContext::default() };
    let mut detached = 0;
    for (seed, kind) in (0..800).zip(kinds.into_iter().cycle()) {
        let (old, new) = sample(kind, seed, "status");
        detached += usize::from(new["spec"]["template"] == old["spec"]["template"]);
        let mut other = new.clone();
        other["spec"]["template"]["metadata"]["name"] = "other".into();
        let [short, whole] = [new, other].map(|mut object| {
            let verdict = kind.prepare_update(&mut object, &old, &cx);
            (verdict.errors.aggregate(), verdict.warnings, object)
        });
        assert_eq!(short, whole, "seed {seed}");
    }
    assert!(detached > 400, "only {detached} templates were detached");
}

#[test]
fn values_and_structs_agree_on_whether_a_deployment_has_changed() {
    let mut answers = [0, 0];
    for (seed, part) in (0..900).zip(["spec", "spec", "metadata"].into_iter().cycle()) {
        let (old, new) = sample(&Typed::<DeploymentKind>::of(wheelhouse_schema::Minor::UNRECORDED), seed, part);
        let Some(changed) = DeploymentKind::spec_changed_from_values(&new, &old) else { continue };
        assert_eq!(DeploymentKind::spec_changed(&typed::from_value(&new).unwrap(), &typed::from_value(&old).unwrap()), Some(changed), "seed {seed}");
        answers[usize::from(changed)] += 1;
    }
    assert!(answers.iter().all(|count| *count > 100), "{answers:?}");
}
