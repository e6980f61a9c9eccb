//! Compares the OpenAPI document with that of the last release: a client that was generated from it must keep working, unless
//! a release's notes announce the break.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use wheelhouse_test_support::{announced_breaks, is_announced};

use super::render;
use crate::schemas::components::resolve;

/// `tools/release-save` writes it. Tests run in the crate's directory.
const RELEASED: &str = "../tests/released/openapi.json";

#[derive(Clone, Copy, PartialEq)]
enum Direction {
    Request,
    Response,
}

/// What a client may rely on, one sentence each.
struct Promises<'a> {
    schemas: &'a Value,
    made: BTreeSet<String>,
    /// What a client must send, with the place that it is part of.
    demands: BTreeSet<(String, String)>,
}

impl<'a> Promises<'a> {
    fn of(document: &'a Value) -> Self {
        let schemas = &document["components"]["schemas"];
        let made = entries(schemas).map(|(name, _)| format!("schema {name}")).collect();
        let mut promises = Self { schemas, made, demands: BTreeSet::new() };
        for (path, methods) in entries(&document["paths"]) {
            for (method, operation) in entries(methods) {
                promises.operation(&format!("{method} {path}"), operation);
            }
        }
        promises
    }

    fn operation(&mut self, route: &str, operation: &Value) {
        self.made.extend([route.to_owned(), format!("{route} is {}", operation["operationId"])]);
        for parameter in elements(&operation["parameters"]) {
            let place = format!("{route} {} {}", parameter["in"], parameter["name"]);
            self.value(&place, &parameter["schema"], Direction::Request);
            self.demands.extend((parameter["required"] == true).then(|| (route.to_owned(), place)));
        }
        for (media_type, content) in entries(&operation["requestBody"]["content"]) {
            self.value(&format!("{route} {media_type} body"), &content["schema"], Direction::Request);
        }
        self.demands.extend((operation["requestBody"]["required"] == true).then(|| (route.to_owned(), format!("{route} body"))));
        for (status, response) in entries(&operation["responses"]) {
            self.made.insert(format!("{route} {status}"));
            for (media_type, content) in entries(&response["content"]) {
                self.value(&format!("{route} {status} {media_type} body"), &content["schema"], Direction::Response);
            }
        }
    }

    fn value(&mut self, place: &str, schema: &Value, direction: Direction) {
        let schema = resolve(schema, self.schemas);
        self.made.extend([place.to_owned(), format!("{place} has type {}", schema["type"].get(0).unwrap_or(&schema["type"]))]);
        let required = elements(&schema["required"]).filter_map(Value::as_str).map(|name| format!("{place}.{name}"));
        if direction == Direction::Request {
            self.made.extend(elements(&schema["enum"]).map(|value| format!("{place} may be {value}")));
            self.made.extend(literals(schema).map(|value| format!("{place} may be {value:?}")));
            self.demands.extend(required.map(|field| (place.to_owned(), field)));
        } else {
            self.made.extend(required.map(|field| format!("{field} is always present")));
        }
        for (name, field) in entries(&schema["properties"]) {
            self.value(&format!("{place}.{name}"), field, direction);
        }
        if let Some(items) = schema.get("items") {
            self.value(&format!("{place}[]"), items, direction);
        }
    }
}

/// The plain words among the alternatives of a pattern such as `^(a|b|c+)$`.
fn literals(schema: &Value) -> impl Iterator<Item = &str> {
    let alternatives = schema["pattern"].as_str().and_then(|pattern| pattern.strip_prefix("^(")?.strip_suffix(")$"));
    let words = alternatives.filter(|all| !all.contains('(')).into_iter().flat_map(|all| all.split('|'));
    words.filter(|word| word.chars().all(char::is_alphanumeric))
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn elements(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn broken(released: &Value, current: &Value) -> Vec<String> {
    let (released, current) = (Promises::of(released), Promises::of(current));
    let gone = released.made.difference(&current.made).map(|promise| format!("gone: {promise}"));
    let demanded = current.demands.difference(&released.demands).filter(|(place, _)| released.made.contains(place));
    gone.chain(demanded.map(|(_, field)| format!("now required: {field}"))).collect()
}

#[test]
fn everything_that_was_released_is_still_offered() {
    let released: Value = serde_json::from_str(&std::fs::read_to_string(RELEASED).expect(RELEASED)).unwrap();
    assert!(released["paths"]["/v1/clusters"]["post"].is_object(), "{RELEASED} is not the tenant API's document");
    let (mut broken, breaks) = (broken(&released, render()), announced_breaks());
    broken.retain(|line| !line.split_once(": ").is_some_and(|(_, item)| is_announced(item, &breaks)));
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn removals_and_new_demands_are_reported_but_additions_are_not() {
    let without = |parent: &str, key: &str| {
        let mut document = render().clone();
        assert!(document.pointer_mut(parent).and_then(Value::as_object_mut).and_then(|object| object.remove(key)).is_some(), "{parent}/{key}");
        document
    };
    for (parent, key, named) in [
        ("/paths", "/v1/imports", "gone: post /v1/imports"),
        ("/paths/~1v1~1clusters/get", "parameters", r#"gone: get /v1/clusters "query" "limit""#),
        ("/paths/~1v1~1clusters/post/responses", "202", "gone: post /v1/clusters 202"),
        ("/components/schemas/Network/properties", "dns", "gone: get /v1/clusters 200 application/json body.items[].network.dns"),
        ("/components/schemas/SignUp/properties", "invitation", "gone: post /v1/tenants application/json body.invitation"),
    ] {
        let smaller = without(parent, key);
        assert!(broken(render(), &smaller).iter().any(|line| line == named), "{named}");
        assert_eq!(broken(&smaller, render()), [""; 0], "{key}");
    }
    let mut stricter = render().clone();
    stricter["components"]["schemas"]["UndeleteRequest"]["required"] = json!(["name"]);
    assert_eq!(broken(render(), &stricter), ["now required: post /v1/deleted-clusters/{id}/undelete application/json body.name"]);
}
