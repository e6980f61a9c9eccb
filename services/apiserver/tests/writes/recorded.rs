//! Requests that once got a wrong answer, with the answers of kube-apiserver 1.34.3, or those of the source of 1.36 where that differs.
//! Each line of `recorded.jsonl` is one case.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use crate::common::{Answer, Harness};

#[derive(Deserialize)]
struct Case {
    name: String,
    /// All but the last one set the case up.
    requests: Vec<Request>,
    code: u16,
    /// The sorted messages of the causes at each of these fields.
    #[serde(default)]
    causes: BTreeMap<String, Vec<String>>,
    /// Values of the response by JSON pointer.
    #[serde(default)]
    fields: BTreeMap<String, Value>,
}

/// Method, path, content type and body.
#[derive(Deserialize)]
struct Request(String, String, String, Value);

async fn send(h: &Harness, Request(method, path, content_type, body): &Request) -> Answer {
    h.raw(method, path, content_type, body.to_string()).await
}

fn causes_at<'a>(status: &'a Value, field: &str) -> Vec<&'a str> {
    let causes = status["details"]["causes"].as_array().into_iter().flatten();
    let mut messages: Vec<&str> = causes.filter(|cause| cause["field"] == field).filter_map(|cause| cause["message"].as_str()).collect();
    messages.sort_unstable();
    messages.dedup();
    messages
}

#[tokio::test]
async fn answers_match_those_of_kube_apiserver() {
    let mut failures = Vec::new();
    let shared = Harness::for_pods().await;
    for line in include_str!("recorded.jsonl").lines() {
        let case: Case = serde_json::from_str(line).unwrap();
        let (last, setup) = case.requests.split_last().unwrap();
        // The last request is a dry run, so only a case with a setup needs its own server.
        let own = if setup.is_empty() { None } else { Some(Harness::for_pods().await) };
        let h = own.as_ref().unwrap_or(&shared);
        for request in setup {
            let answer = send(h, request).await;
            assert!(answer.code == 200 || answer.code == 201, "{}: {}", case.name, answer.body);
        }
        let answer = send(h, last).await;
        let matches = answer.code == case.code
            && case.causes.iter().all(|(field, messages)| causes_at(&answer.body, field) == *messages)
            && case.fields.iter().all(|(pointer, value)| answer.body.pointer(pointer) == Some(value));
        if !matches {
            failures.push(format!("{}: {} {}", case.name, answer.code, answer.body));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
