//! `naming-condition-controller`: accepts a definition's names unless another of its group has them, and establishes it.

use std::collections::BTreeSet;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceConversion, CustomResourceDefinitionCondition, CustomResourceDefinitionNames,
};
use serde::Deserialize;
use wheelhouse_meta::gotext::quote;
use wheelhouse_pki::{CertificateInfo, pem_blocks};

use super::super::Summary;
use super::super::approval::Approval;
use super::DEFINITIONS;
use crate::plan::{Operation, Plan};
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::validation::{items, text, time};
use crate::view::{Key, Record, View};

/// Keyed by the definition.
pub struct NamingConditionController;

impl Reconciler for NamingConditionController {
    type Memory = ();

    fn name(&self) -> &'static str {
        "naming-condition-controller"
    }

    fn is_part_of_the_server(&self) -> bool {
        true
    }

    fn triggers(&self) -> Vec<Trigger> {
        // Names that one definition gives up may be what another waits for.
        let group = Trigger {
            resource: DEFINITIONS,
            keys: |view, change| {
                let sides = [&change.old, &change.new].into_iter().flatten();
                let groups: BTreeSet<String> = sides.filter_map(|record| Some(Summary::of(record)?.spec.group.clone())).collect();
                let all = view.records(&DEFINITIONS, None);
                let of_group = all.filter(|record| Summary::of(record).is_some_and(|definition| groups.contains(&definition.spec.group)));
                of_group.map(|record| record.key.clone()).collect()
            },
        };
        vec![group]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, _: &mut ()) -> Plan {
        let mut plan = Plan::default();
        let Some(record) = view.record(&DEFINITIONS, key).filter(|record| !record.deleting()) else { return plan };
        let Some(definition) = Summary::of(record) else { return plan };
        let taken = Taken::by_others(key, &definition.spec.group, view);
        let mut status = definition.status.clone();
        let accepted = status.accepted_names.clone().unwrap_or_default();
        let (names, conflict) = accept(&definition.spec.names, &accepted, &taken);
        let accepted = conflict.is_none();
        status.accepted_names = Some(names);
        let conditions = status.conditions.get_or_insert_default();
        let condition = |kind: &str, on: bool, reason: &str, message: String| CustomResourceDefinitionCondition {
            type_: kind.to_owned(),
            status: if on { "True" } else { "False" }.to_owned(),
            last_transition_time: time(cx.now),
            reason: Some(reason.to_owned()),
            message: Some(message),
            observed_generation: None,
        };
        if let Some(approval) = Approval::of(&definition.spec.group, &record.meta) {
            let (conforms, reason, message) = approval.condition();
            set(conditions, condition("KubernetesAPIApprovalPolicyConformant", conforms, reason, message));
        }
        let (reason, message) = conflict.unwrap_or(("NoConflicts", "no conflicts found".to_owned()));
        set(conditions, condition("NamesAccepted", accepted, reason, message));
        // What is established once stays so.
        if !conditions.iter().any(|c| c.type_ == "Established" && c.status == "True") {
            let established = accepted && ca_bundle(record).is_none_or(|bundle| has_certificate(&bundle));
            let (reason, message) = if established {
                ("InitialNamesAccepted", "the initial names have been accepted")
            } else if accepted {
                ("InvalidCABundle", "The conversion webhook CABundle is invalid")
            } else {
                ("NotAccepted", "not all names are accepted")
            };
            set(conditions, condition("Established", established, reason, message.to_owned()));
        }
        if status != definition.status {
            let mut object = record.value();
            object["status"] = serde_json::to_value(&status).expect("a status is plain data");
            plan.operations.push(Operation::Update { resource: DEFINITIONS, subresource: "status", object });
        }
        plan
    }
}

/// The conversion webhook's `caBundle`, unless it is empty. Does not decode the schemas.
fn ca_bundle(record: &Record) -> Option<Vec<u8>> {
    #[derive(Deserialize)]
    struct Definition {
        spec: Spec,
    }
    #[derive(Deserialize)]
    struct Spec {
        conversion: Option<CustomResourceConversion>,
    }
    let bundle = record.fields::<Definition>()?.spec.conversion?.webhook?.client_config?.ca_bundle?.0;
    (!bundle.is_empty()).then_some(bundle)
}

fn has_certificate(pem: &[u8]) -> bool {
    pem_blocks(&String::from_utf8_lossy(pem)).iter().any(|block| block.label == "CERTIFICATE" && CertificateInfo::parse(&block.der).is_ok())
}

/// Puts a condition in its place; one that says the same keeps its time.
fn set(conditions: &mut Vec<CustomResourceDefinitionCondition>, new: CustomResourceDefinitionCondition) {
    match conditions.iter_mut().find(|c| c.type_ == new.type_) {
        Some(old) if old.status == new.status && old.reason == new.reason && old.message == new.message => {}
        Some(old) => {
            let time = if old.status == new.status { old.last_transition_time.take() } else { new.last_transition_time };
            *old = CustomResourceDefinitionCondition { last_transition_time: time, observed_generation: old.observed_generation, ..new };
        }
        None => conditions.push(new),
    }
}

/// Names that other definitions of the group hold.
#[derive(Default)]
struct Taken {
    resources: BTreeSet<String>,
    kinds: BTreeSet<String>,
}

impl Taken {
    fn by_others(key: &Key, group: &str, view: &View) -> Self {
        let mut taken = Self::default();
        let others = view.records(&DEFINITIONS, None).filter(|record| record.key != *key).filter_map(|record| Summary::of(record));
        for other in others.filter(|other| other.spec.group == group) {
            let Some(names) = &other.status.accepted_names else { continue };
            let resources =
                std::iter::once(names.plural.as_str()).chain(names.singular.as_deref()).chain(items(&names.short_names).iter().map(String::as_str));
            taken.resources.extend(resources.filter(|name| !name.is_empty()).map(str::to_owned));
            let kinds = std::iter::once(names.kind.as_str()).chain(names.list_kind.as_deref());
            taken.kinds.extend(kinds.filter(|name| !name.is_empty()).map(str::to_owned));
        }
        taken
    }
}

/// The names that can be had, and the last reason why one cannot.
fn accept(
    wanted: &CustomResourceDefinitionNames,
    accepted: &CustomResourceDefinitionNames,
    taken: &Taken,
) -> (CustomResourceDefinitionNames, Option<(&'static str, String)>) {
    let mut names = accepted.clone();
    let mut conflict = None;
    let mut free = |wanted: &str, accepted: &str, taken: &BTreeSet<String>, reason: &'static str| {
        let free = wanted == accepted || !taken.contains(wanted);
        if !free {
            conflict = Some((reason, format!("{} is already in use", quote(wanted))));
        }
        free
    };
    if free(&wanted.plural, &accepted.plural, &taken.resources, "PluralConflict") {
        names.plural.clone_from(&wanted.plural);
    }
    if free(text(&wanted.singular), text(&accepted.singular), &taken.resources, "SingularConflict") {
        names.singular.clone_from(&wanted.singular);
    }
    let short = items(&wanted.short_names);
    let held: BTreeSet<&String> = items(&accepted.short_names).iter().collect();
    if short.iter().all(|name| free(name, if held.contains(&name) { name } else { "" }, &taken.resources, "ShortNamesConflict")) {
        names.short_names.clone_from(&wanted.short_names);
    }
    if free(&wanted.kind, &accepted.kind, &taken.kinds, "KindConflict") {
        names.kind.clone_from(&wanted.kind);
    }
    if free(text(&wanted.list_kind), text(&accepted.list_kind), &taken.kinds, "ListKindConflict") {
        names.list_kind.clone_from(&wanted.list_kind);
    }
    names.categories.clone_from(&wanted.categories);
    (names, conflict)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reconciler::testing::{World, context};
    use serde_json::{Value, json};

    fn definition(plural: &str, status: &Value) -> String {
        json!({
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": format!("{plural}.k.io"), "uid": plural},
            "spec": {"group": "k.io", "scope": "Cluster", "versions": [],
                "names": {"plural": plural, "singular": "thing", "kind": "Thing", "listKind": "ThingList"}},
            "status": status,
        })
        .to_string()
    }

    fn status(world: &World, plural: &str) -> Option<Value> {
        let plan = NamingConditionController.reconcile(&Key::cluster(format!("{plural}.k.io")), world.view(), &context(), &mut ());
        match &plan.operations[..] {
            [Operation::Update { object, subresource: "status", .. }] => Some(object["status"].clone()),
            [] => None,
            other => panic!("{other:?}"),
        }
    }

    /// Recorded from upstream 1.36.
    #[test]
    fn names_are_accepted_unless_another_has_them() {
        let world = World::new().with(&definition("things", &json!({"storedVersions": ["v1"]})));
        let first = status(&world, "things").expect("a change");
        let summary = |status: &Value, at: usize| {
            let text = |key: &str| status["conditions"][at][key].as_str().unwrap_or_default().to_owned();
            [text("type"), text("status"), text("reason"), text("message")]
        };
        assert_eq!(summary(&first, 0), ["NamesAccepted", "True", "NoConflicts", "no conflicts found"]);
        assert_eq!(summary(&first, 1), ["Established", "True", "InitialNamesAccepted", "the initial names have been accepted"]);
        let world = world.with(&definition("things", &first)).with(&definition("others", &json!({"storedVersions": ["v1"]})));
        assert_eq!(status(&world, "things"), None);
        let second = status(&world, "others").expect("a change");
        assert_eq!(summary(&second, 0), ["NamesAccepted", "False", "ListKindConflict", "\"ThingList\" is already in use"]);
        assert_eq!(summary(&second, 1), ["Established", "False", "NotAccepted", "not all names are accepted"]);
        assert_eq!((&second["acceptedNames"]["plural"], &second["acceptedNames"]["kind"]), (&json!("others"), &json!("")));
    }

    #[test]
    fn observed_generations_of_other_writers_are_kept_and_none_is_set() {
        let stale = json!({"type": "NamesAccepted", "status": "False", "observedGeneration": 3});
        let world = World::new().with(&definition("things", &json!({"observedGeneration": 4, "conditions": [stale]})));
        let status = status(&world, "things").expect("a change");
        let generations = [&status, &status["conditions"][0], &status["conditions"][1]].map(|part| part["observedGeneration"].as_i64());
        assert_eq!(generations, [Some(4), Some(3), None]);
    }

    #[test]
    fn unreadable_ca_bundle_keeps_a_definition_from_being_established() {
        let mut object: Value = serde_json::from_str(&definition("things", &json!({}))).unwrap();
        for (bundle, expected) in [("Cg==", ["False", "InvalidCABundle"]), ("", ["True", "InitialNamesAccepted"])] {
            object["spec"]["conversion"] = json!({"strategy": "Webhook", "webhook": {"clientConfig": {"caBundle": bundle}}});
            object["status"] = status(&World::new().with(&object.to_string()), "things").expect("a change");
            let established = &object["status"]["conditions"][1];
            assert_eq!([&established["status"], &established["reason"]], expected);
        }
    }
}
