//! Admission webhooks: which are concerned by a write, what they are asked, and what their answers mean. Calling them is the API server's affair.
//!
//! ```text
//! configurations by name, hooks in their order -> rules, selectors, match conditions -> Review -> (called) -> allowed | refused | a patch
//! ```
//!
//! Rules: <https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/>. The configurations themselves, and policies, are
//! never asked about, so that a broken hook can be repaired. With `ExcludeAdmissionWebhookVirtualResources`, neither are reviews.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use wheelhouse_cel::Budget;
use wheelhouse_kinds::admissionregistration::review_versions;
use wheelhouse_meta::{GroupResource, Status};
use wheelhouse_schema::{FieldValidation, Gate, Scalar, Schema, decode_value};

use super::pod::text;
use super::policies::{Environment, Failure, conditions, conditions_hold, describe, is_review, matching};
use super::server::Matched;
use super::{Notes, Request};
use crate::lookups::Lookups;

/// What the conditions of one hook may cost together; upstream's limit.
const CONDITIONS_BUDGET: u64 = 10 * Budget::EXPRESSION;

/// Seconds for a hook that says nothing, and at most.
const TIMEOUT: u64 = 10;
const MAX_TIMEOUT: u64 = 30;

const GROUP: &str = "admissionregistration.k8s.io";

/// One webhook of a configuration.
#[derive(Clone, Debug, PartialEq)]
pub struct Hook {
    /// Of the configuration.
    pub configuration: String,
    pub name: String,
    pub mutating: bool,
    webhook: Value,
}

/// A request as a hook is asked about it: objects are in the version that its rules name.
pub struct Seen<'a> {
    pub request: &'a Request<'a>,
    pub matched: Matched,
    pub object: Option<&'a Value>,
    pub old: Option<&'a Value>,
}

/// An answer that was understood.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Answered {
    /// JSON patch operations, for mutating hooks.
    pub patch: Option<Vec<u8>>,
}

/// Why a hook's answer does not let the request through.
#[derive(Clone, Debug, PartialEq)]
pub enum Refusal {
    /// The hook said no.
    Denied(Box<Status>),
    /// The hook did not say anything that can be understood; its failure policy decides.
    Failed(String),
}

/// The webhooks of a configuration, in their order.
pub fn hooks(configuration: &Value, mutating: bool) -> Vec<Hook> {
    let name = text(&configuration["metadata"], "name").to_owned();
    let of = |webhook: &Value| Hook { configuration: name.clone(), name: text(webhook, "name").to_owned(), mutating, webhook: webhook.clone() };
    configuration["webhooks"].as_array().into_iter().flatten().map(of).collect()
}

impl Hook {
    pub fn client_config(&self) -> &Value {
        &self.webhook["clientConfig"]
    }

    pub fn timeout_seconds(&self) -> u64 {
        self.webhook["timeoutSeconds"].as_u64().unwrap_or(TIMEOUT).clamp(1, MAX_TIMEOUT)
    }

    /// Whether the hook's own failures refuse the request.
    pub fn fails_closed(&self) -> bool {
        self.webhook["failurePolicy"] != "Ignore"
    }

    /// Whether it wants to see what others changed after it.
    pub fn is_reinvoked(&self) -> bool {
        self.webhook["reinvocationPolicy"] == "IfNeeded"
    }

    fn has_side_effects(&self) -> bool {
        !matches!(text(&self.webhook, "sideEffects"), "None" | "NoneOnDryRun")
    }

    /// Where the request is this hook's business by its rules and selectors, if it is.
    pub fn matches(&self, request: &Request<'_>, object: Option<&Value>, lookups: &dyn Lookups) -> Option<Matched> {
        // Unlike a binding's, a hook's missing rules are about nothing.
        let has_rules = self.webhook["rules"].as_array().is_some_and(|rules| !rules.is_empty());
        if request.group() == GROUP || !has_rules || (is_review(request) && request.has(Gate::ExcludeAdmissionWebhookVirtualResources)) {
            return None;
        }
        let resources = json!({
            "resourceRules": self.webhook["rules"], "matchPolicy": self.webhook["matchPolicy"],
            "namespaceSelector": self.webhook["namespaceSelector"], "objectSelector": self.webhook["objectSelector"],
        });
        matching::find(&resources, request, object, lookups)
    }

    /// Whether [`Self::wants`] has CEL to evaluate.
    pub fn has_conditions(&self) -> bool {
        self.webhook["matchConditions"].as_array().is_some_and(|conditions| !conditions.is_empty())
    }

    /// Whether its conditions hold. An error is one that cannot be evaluated and must not be passed over.
    pub fn wants(&self, seen: &Seen<'_>, lookups: &dyn Lookups) -> Result<bool, Box<Status>> {
        if !self.has_conditions() {
            return Ok(true);
        }
        let environment = Environment::new(seen.request, seen.matched, seen.object, seen.old, lookups);
        let bindings = environment.bindings(seen.object.unwrap_or(&Value::Null));
        let hold = conditions(&self.webhook).and_then(|conditions| conditions_hold(&conditions, &bindings, &mut Budget::new(CONDITIONS_BUDGET)));
        match hold {
            Ok(hold) => Ok(hold),
            Err(_) if !self.fails_closed() => Ok(false),
            Err(Failure(why)) => {
                let name = seen.request.name_of(seen.object.or(seen.old));
                Err(Box::new(Status::forbidden(&GroupResource::new(seen.request.group(), seen.request.resource()), name, why)))
            }
        }
    }

    /// Refuses a dry run for a hook that would have effects.
    pub fn check_dry_run(&self, request: &Request<'_>) -> Result<(), Box<Status>> {
        if request.dry_run && self.has_side_effects() {
            return Err(Status::bad_request(format!("admission webhook {:?} does not support dry run", self.name)).into());
        }
        Ok(())
    }

    fn version(&self) -> &'static str {
        let versions = self.webhook["admissionReviewVersions"].as_array();
        let known = review_versions::common(versions.into_iter().flatten().filter_map(Value::as_str));
        if known == Some("v1beta1") { "admission.k8s.io/v1beta1" } else { "admission.k8s.io/v1" }
    }

    /// The `AdmissionReview` to send, with a fresh `uid`.
    pub fn review(&self, seen: &Seen<'_>, uid: &str) -> Value {
        let mut asked = describe(seen.request, seen.matched, seen.object.or(seen.old));
        (asked["uid"], asked["object"], asked["oldObject"]) =
            (uid.into(), seen.object.cloned().unwrap_or_default(), seen.old.cloned().unwrap_or_default());
        let mut review = json!({"kind": "AdmissionReview", "apiVersion": self.version()});
        review["request"] = asked;
        review
    }

    /// What an answer means. Warnings and annotations are noted also when it refuses.
    pub fn read(&self, answer: &Value, uid: &str, notes: &mut Notes) -> Result<Answered, Refusal> {
        let patch = self.verified(answer, uid).map_err(|why| Refusal::Failed(format!("received invalid webhook response: {why}")))?;
        let response = &answer["response"];
        notes.warnings.extend(response["warnings"].as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned));
        let annotations: BTreeMap<&String, &str> =
            response["auditAnnotations"].as_object().into_iter().flatten().filter_map(|(key, value)| Some((key, value.as_str()?))).collect();
        for (key, value) in annotations {
            notes.annotate(format!("{}/{key}", self.name), value);
        }
        if response["allowed"] != true {
            return Err(Refusal::Denied(self.denial(&response["status"])));
        }
        Ok(Answered { patch: Some(patch).filter(|patch| !patch.is_empty()) })
    }

    /// The patch of an answer that is one to what was asked; empty if there is none.
    fn verified(&self, answer: &Value, uid: &str) -> Result<Vec<u8>, String> {
        let response = &answer["response"];
        if !response.is_object() {
            return Err("webhook response was absent".to_owned());
        }
        // Go also reads bytes from a list of numbers, and from base64 in lines.
        let decoded = decode_value(response["patch"].clone(), &Schema::Scalar(Scalar::Bytes), FieldValidation::Ignore);
        let decoded = decoded.map_err(|error| format!("response.patch is not base64: {error}"))?;
        let (patch, patch_type) = (decoded.value.as_str().unwrap_or_default(), &response["patchType"]);
        // What the older review's answers carry was never checked.
        if self.version() == "admission.k8s.io/v1" {
            if text(response, "uid") != uid {
                return Err(format!("expected response.uid={uid:?}, got {:?}", text(response, "uid")));
            }
            let (version, kind) = (text(answer, "apiVersion"), text(answer, "kind"));
            if kind != "AdmissionReview" || version != self.version() {
                return Err(format!("expected webhook response of {}, Kind=AdmissionReview, got {version}, Kind={kind}", self.version()));
            }
            match (self.mutating, patch.is_empty(), patch_type.is_null()) {
                (false, false, _) => return Err("validating webhook may not return response.patch".to_owned()),
                (false, _, false) => return Err("validating webhook may not return response.patchType".to_owned()),
                (true, false, true) => return Err("webhook returned response.patch but not response.patchType".to_owned()),
                (true, true, false) => return Err("webhook returned response.patchType but not response.patch".to_owned()),
                (true, false, false) if *patch_type != "JSONPatch" => {
                    return Err(format!("webhook returned invalid response.patchType of {:?}", patch_type.as_str().unwrap_or_default()));
                }
                _ => {}
            }
        }
        if !self.mutating {
            return Ok(Vec::new());
        }
        STANDARD.decode(patch).map_err(|error| format!("response.patch is not base64: {error}"))
    }

    /// The Status of a refusal, in the hook's words as far as it gave any.
    fn denial(&self, status: &Value) -> Box<Status> {
        let denied_by = format!("admission webhook {:?} denied the request", self.name);
        let mut result: Status = serde_json::from_value(status.clone()).unwrap_or_else(|_| Status::plain(""));
        // Without a Status of its own a refusal is a bad request.
        if status.is_null() {
            result.code = 0;
        }
        result.code = result.code.max(400);
        result.status = "Failure".to_owned();
        let reason = text(status, "reason");
        result.message = match (text(status, "message"), reason) {
            ("", "") => format!("{denied_by} without explanation"),
            ("", reason) => format!("{denied_by}: {reason}"),
            (message, _) => format!("{denied_by}: {message}"),
        };
        Box::new(result)
    }

    /// What the client is told of a hook that could not be asked.
    pub fn failure(&self, why: &str) -> Box<Status> {
        Box::new(Status::internal_error(format!("failed calling webhook {:?}: {why}", self.name)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::User;
    use crate::admission::Operation;
    use crate::admission::server::Alone;
    use crate::attributes::{Attributes, Target};
    use wheelhouse_base::Timestamp;

    struct Nothing;

    impl Lookups for Nothing {
        fn get(&self, _: &str, resource: &str, _: &str, name: &str) -> Option<Value> {
            (resource == "namespaces").then(|| json!({"metadata": {"name": name, "labels": {"team": "a"}}}))
        }

        fn list(&self, _: &str, _: &str, _: &str) -> Vec<Value> {
            Vec::new()
        }

        fn identity(&self, _: &str, _: &str, _: &str, _: &str) -> Option<crate::Identity> {
            None
        }
    }

    fn hook(extra: Value) -> Hook {
        let mut webhook = json!({"name": "h.example.com", "sideEffects": "None", "admissionReviewVersions": ["v2", "v1"],
            "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"], "operations": ["CREATE"], "scope": "*"}]});
        webhook.as_object_mut().unwrap().extend(extra.as_object().unwrap().clone());
        hooks(&json!({"metadata": {"name": "c"}, "webhooks": [webhook]}), true).remove(0)
    }

    fn with_request<T>(group: &str, resource: &str, dry_run: bool, work: impl FnOnce(&Request<'_>, &Value) -> T) -> T {
        let user = User { name: "u".into(), groups: vec!["g".into()], ..User::default() };
        let target = Target::Resource { group, version: "v1", resource, subresource: "", namespace: "d", name: "" };
        let attributes = Attributes { user: &user, verb: "create", target, field_selector: &[] };
        let now = Timestamp::from_secs(0);
        let object = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p", "labels": {"x": "y"}}});
        work(&Request { attributes: &attributes, operation: Operation::Create, old: None, dry_run, now, seed: 0, server: &Alone }, &object)
    }

    fn concerned(hook: &Hook, group: &str, resource: &str) -> Result<bool, String> {
        with_request(group, resource, false, |request, object| match hook.matches(request, Some(object), &Nothing) {
            Some(matched) => {
                hook.wants(&Seen { request, matched, object: Some(object), old: None }, &Nothing).map_err(|status| status.message.clone())
            }
            None => Ok(false),
        })
    }

    #[test]
    fn rules_selectors_and_conditions_say_what_concerns_a_hook() {
        assert_eq!(concerned(&hook(json!({})), "", "pods"), Ok(true));
        assert_eq!(concerned(&hook(json!({})), "", "secrets"), Ok(false));
        assert_eq!(concerned(&hook(json!({"rules": []})), "", "pods"), Ok(false));
        let everything = json!({"rules": [{"apiGroups": ["*"], "apiVersions": ["*"], "resources": ["*"], "operations": ["*"]}]});
        assert_eq!(concerned(&hook(everything), GROUP, "mutatingwebhookconfigurations"), Ok(false), "hooks can always be repaired");
        assert_eq!(concerned(&hook(json!({"namespaceSelector": {"matchLabels": {"team": "b"}}})), "", "pods"), Ok(false));
        assert_eq!(concerned(&hook(json!({"objectSelector": {"matchLabels": {"x": "y"}}})), "", "pods"), Ok(true));
        let condition =
            |expression: &str, policy: &str| hook(json!({"failurePolicy": policy, "matchConditions": [{"name": "n", "expression": expression}]}));
        assert_eq!(concerned(&condition("object.metadata.name == 'p'", "Fail"), "", "pods"), Ok(true));
        assert_eq!(concerned(&condition("request.operation == 'DELETE'", "Fail"), "", "pods"), Ok(false));
        let why = "pods \"p\" is forbidden: expression 'object.nothing.there == 1' resulted in error: no such key: nothing";
        assert_eq!(concerned(&condition("object.nothing.there == 1", "Fail"), "", "pods"), Err(why.to_owned()));
        assert_eq!(concerned(&condition("object.nothing.there == 1", "Ignore"), "", "pods"), Ok(false));
    }

    #[test]
    fn a_review_says_who_does_what() {
        let review = with_request("", "pods", false, |request, object| {
            hook(json!({})).review(&Seen { request, matched: Matched::Requested, object: Some(object), old: None }, "1")
        });
        assert_eq!((&review["apiVersion"], &review["request"]["uid"]), (&json!("admission.k8s.io/v1"), &json!("1")));
        let asked = &review["request"];
        assert_eq!((&asked["kind"]["kind"], &asked["name"], &asked["namespace"]), (&json!("Pod"), &json!("p"), &json!("d")));
        assert_eq!((&asked["userInfo"], &asked["oldObject"]), (&json!({"username": "u", "groups": ["g"]}), &Value::Null));
        assert_eq!((&asked["operation"], &asked["resource"]["resource"]), (&json!("CREATE"), &json!("pods")));
    }

    #[test]
    fn answers_are_understood_or_failures() {
        let read = |response: Value| {
            let mut notes = Notes::default();
            let answer = json!({"kind": "AdmissionReview", "apiVersion": "admission.k8s.io/v1", "response": response});
            (hook(json!({})).read(&answer, "1", &mut notes), notes)
        };
        let (answered, notes) = read(json!({"uid": "1", "allowed": true, "warnings": ["w"], "auditAnnotations": {"k": "v"},
            "patchType": "JSONPatch", "patch": STANDARD.encode(b"[]")}));
        assert_eq!(answered, Ok(Answered { patch: Some(b"[]".to_vec()) }));
        assert_eq!((notes.warnings, notes.annotations["h.example.com/k"].as_str()), (vec!["w".to_owned()], "v"));
        let denied = |status: Value| match read(json!({"uid": "1", "allowed": false, "status": status})).0 {
            Err(Refusal::Denied(status)) => (status.code, status.message.clone()),
            other => panic!("{other:?}"),
        };
        let by = "admission webhook \"h.example.com\" denied the request";
        assert_eq!(denied(json!({"code": 403, "message": "no"})), (403, format!("{by}: no")));
        assert_eq!(denied(json!({"reason": "Because"})), (400, format!("{by}: Because")));
        assert_eq!(denied(Value::Null), (400, format!("{by} without explanation")));
        for bad in [json!({"uid": "2", "allowed": true}), json!({"uid": "1", "allowed": true, "patch": "W10="}), Value::Null] {
            assert!(matches!(read(bad).0, Err(Refusal::Failed(_))));
        }
    }

    #[test]
    fn a_dry_run_asks_no_hook_with_effects() {
        let check = |effects: &str, dry_run: bool| {
            with_request("", "pods", dry_run, |request, _| hook(json!({"sideEffects": effects})).check_dry_run(request).is_ok())
        };
        assert!(check("None", true) && check("NoneOnDryRun", true) && check("Some", false) && !check("Some", true));
    }
}
