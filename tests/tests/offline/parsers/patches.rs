//! JSON patches, merge patches and strategic merge patches.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use serde_json::{Value, json};
use wheelhouse_meta::patch::{PatchError, check_convertible, json_patch, merge_patch, strategic_merge_patch};
use wheelhouse_schema::{Schema, struct_catalog};

use crate::parsers::inputs::{damage, documents, seeded, soup};

const KEYS: &str = "a¦b¦¦0¦-¦a/b¦~¦~1¦é";

const LAST_STEPS: &str = "/¦/0¦/-¦/-1¦/~¦/-9223372036854775808";

pub const STRATEGIC_WORDS: &str = "name¦a¦b¦containers¦env¦finalizers¦$patch¦delete¦replace¦$retainKeys¦$setElementOrder/containers¦\
                                   $setElementOrder/finalizers¦$setElementOrder/env¦$deleteFromPrimitiveList/finalizers¦$setElementOrder";

fn objects() -> impl Strategy<Value = Value> {
    (documents(KEYS), documents(KEYS)).prop_map(|(a, b)| json!({"a": a, "b": b}))
}

/// The RFC 6901 pointers to everything below a value.
fn pointers(value: &Value) -> Vec<String> {
    let children: Vec<(String, &Value)> = match value {
        Value::Array(items) => items.iter().enumerate().map(|(at, item)| (at.to_string(), item)).collect(),
        Value::Object(fields) => fields.iter().map(|(key, field)| (key.replace('~', "~0").replace('/', "~1"), field)).collect(),
        _ => Vec::new(),
    };
    let below = |(step, child): (String, &Value)| pointers(child).into_iter().chain([String::new()]).map(move |rest| format!("/{step}{rest}"));
    children.into_iter().flat_map(below).collect()
}

fn patched(target: &Value, operations: &Value) -> Result<Value, PatchError> {
    json_patch(target, operations.to_string().as_bytes())
}

pub fn pod_schema() -> &'static Schema {
    &struct_catalog().kind("", "v1", "Pod").unwrap().schema
}

fn strategic(target: &Value, patch: &str) -> Result<Value, PatchError> {
    strategic_merge_patch(target, patch.as_bytes(), pod_schema())
}

/// `count` JSON texts, separated by commas.
fn listed(count: usize, item: impl Fn(usize) -> String) -> String {
    (0..count).map(item).collect::<Vec<_>>().join(",")
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn a_pointer_reaches_what_serde_json_reaches(target in objects(), at in any::<Index>(), value in documents(KEYS)) {
        let path = at.get(&pointers(&target)).clone();
        let mut expected = target.clone();
        let old = std::mem::replace(expected.pointer_mut(&path).unwrap(), value.clone());
        expected["copy"] = old.clone();
        let operations = json!([
            {"op": "test", "path": path, "value": old},
            {"op": "copy", "from": path, "path": "/copy"},
            {"op": "replace", "path": path, "value": value},
        ]);
        prop_assert_eq!(patched(&target, &operations), Ok(expected));
    }

    #[test]
    fn moving_a_value_away_and_back_changes_nothing(target in objects(), at in any::<Index>()) {
        let path = at.get(&pointers(&target)).clone();
        let operations = json!([{"op": "move", "from": path, "path": "/away"}, {"op": "move", "from": "/away", "path": path}]);
        prop_assert_eq!(patched(&target, &operations), Ok(target));
    }

    #[test]
    fn any_operations_do_together_what_they_do_one_by_one(
        target in objects(),
        operations in vec((select(vec!["add", "remove", "replace", "move", "copy"]), any::<[Index; 2]>(), soup(LAST_STEPS, 1)), 1..4),
    ) {
        let paths = pointers(&target);
        let operation = |(op, [from, path], tail): (&str, [Index; 2], String)| {
            json!({"op": op, "from": from.get(&paths), "path": path.get(&paths).clone() + &tail, "value": [1]})
        };
        let operations: Vec<Value> = operations.into_iter().map(operation).collect();
        let one_by_one = operations.iter().try_fold(target.clone(), |document, operation| patched(&document, &json!([operation])));
        prop_assert_eq!(patched(&target, &json!(operations)), one_by_one);
    }

    #[test]
    fn a_truncated_patch_is_refused(target in objects(), patch in objects(), cut in any::<Index>()) {
        let truncated = |patch: Value| {
            let bytes = patch.to_string().into_bytes();
            bytes[..cut.index(bytes.len())].to_vec()
        };
        let operations = json!([{"op": "add", "path": "/a", "value": patch}]);
        prop_assert!(matches!(json_patch(&target, &truncated(operations)), Err(PatchError::Decode(_))));
        prop_assert!(matches!(merge_patch(&target, &truncated(patch)), Err(PatchError::Decode(_))));
    }

    #[test]
    fn a_damaged_merge_patch_is_refused_or_keeps_the_keys_that_it_does_not_name(target in objects(), patch in documents(KEYS), damage in damage()) {
        let text = damage.apply_to_text(&json!({"a": patch}).to_string());
        if let Ok(merged) = merge_patch(&target, text.as_bytes()) {
            let patch: Value = serde_json::from_str(&text).unwrap();
            prop_assert!(patch.get("b").is_some() || merged.get("b") == target.get("b"));
        }
    }

    #[test]
    fn any_directives_are_refused_or_give_a_pod(
        fields in vec((select(STRATEGIC_WORDS.split('¦').collect::<Vec<_>>()), documents(STRATEGIC_WORDS)), 1..3),
    ) {
        let target = json!({
            "metadata": {"finalizers": ["a", "b"]},
            "spec": {"containers": [{"name": "a", "env": [{"name": "b"}]}, {"name": "b"}]},
            "status": {"phase": "Running"},
        });
        let fields = Value::from_iter(fields);
        let mut container = fields.clone();
        container["name"] = json!("a");
        for patch in [json!({"metadata": fields}), json!({"spec": fields}), json!({"spec": {"containers": [container]}})] {
            if let Ok(pod) = strategic(&target, &patch.to_string()) {
                prop_assert_eq!(check_convertible(&pod, pod_schema()), Ok(()));
                prop_assert_eq!(&pod["status"], &target["status"]);
            }
        }
    }
}

/// Applies a large patch, and fails on the CPU time of a quadratic algorithm, which is minutes. Other processes do not add to a thread's CPU time.
#[cfg(test)]
fn strategic_in_linear_time(target: &Value, patch: &str) -> Value {
    use rustix::time::{ClockId, clock_gettime};
    const MAX_CPU_SECONDS: i64 = 10;

    let before = clock_gettime(ClockId::ThreadCPUTime).tv_sec;
    let patched = strategic(target, patch).unwrap();
    let seconds = clock_gettime(ClockId::ThreadCPUTime).tv_sec - before;
    assert!(seconds < MAX_CPU_SECONDS, "the patch took {seconds} s of CPU time");
    patched
}

#[test]
fn many_retained_keys_take_linear_time() {
    let (kept, labels) = (listed(100_000, |n| format!("\"{n}\"")), listed(100_000, |n| format!("\"{n}\":\"\"")));
    let patch = format!(r#"{{"metadata":{{"labels":{{"$retainKeys":[{kept}],{labels}}}}}}}"#);
    let pod = strategic_in_linear_time(&json!({"metadata": {"labels": {"old": ""}}}), &patch);
    assert_eq!(pod["metadata"]["labels"].as_object().unwrap().len(), 100_000);
}

#[test]
fn many_elements_without_an_order_take_linear_time() {
    let patch = format!(r#"{{"metadata":{{"$setElementOrder/finalizers":[],"finalizers":[{}]}}}}"#, listed(200_000, |n| format!("\"{n}\"")));
    let pod = strategic_in_linear_time(&json!({"metadata": {}}), &patch);
    assert_eq!(pod["metadata"]["finalizers"].as_array().unwrap().len(), 200_000);
}

#[test]
fn a_merge_key_may_repeat_but_not_without_end() {
    let target = json!({"spec": {"containers": [{"name": "a"}]}});
    let patch = |repeats| format!(r#"{{"spec":{{"containers":[{}]}}}}"#, listed(repeats, |n| format!(r#"{{"name":"a","env":[{{"name":"{n}"}}]}}"#)));
    assert_eq!(strategic(&target, &patch(50)).unwrap()["spec"]["containers"][0]["env"].as_array().unwrap().len(), 50);
    assert_eq!(strategic(&target, &patch(2000)).err(), Some(PatchError::BadRequest("the patch repeats the merge key \"name\" too often".into())));
}

#[test]
fn a_json_patch_may_not_measure_a_large_document_without_end() {
    let deep = (0..998).fold(json!([]), |inner, _| Value::Array(vec![inner]));
    let target = Value::from_iter([("deep", deep), ("large", json!("x".repeat(1 << 20))), ("a", json!(1)), ("b", json!({}))]);
    let there_and_back = r#"{"op":"move","from":"/a","path":"/b/a"},{"op":"move","from":"/b/a","path":"/a"}"#;
    let refused = json_patch(&target, format!("[{}]", listed(1000, |_| there_and_back.to_owned())).as_bytes()).err();
    assert!(refused.is_some_and(|error| error.to_string().contains("too expensive")));
}

#[test]
fn a_json_patch_may_not_shift_a_long_list_without_end() {
    let target = Value::from_iter([("list", Value::Array(vec![Value::Null; 40_000]))]);
    let refused = json_patch(&target, format!("[{}]", listed(10_000, |_| r#"{"op":"remove","path":"/list/0"}"#.to_owned())).as_bytes()).err();
    assert!(refused.is_some_and(|error| error.to_string().contains("too expensive")));
}
