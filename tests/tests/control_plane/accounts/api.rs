//! Errors, retries and races in the tenant API.

use wheelhouse_tests::{Answer, Https, Request, string};

fn assert_problem(answer: &Answer, status: u16) {
    assert_eq!((answer.status, answer.content_type.as_str()), (status, "application/problem+json"), "{answer:?}");
}

fn problem(answer: &Answer, status: u16) -> serde_json::Value {
    assert_problem(answer, status);
    serde_json::from_str(&answer.body).expect("a problem document")
}

fn post_once(api: &Https, path: &str, body: &str) -> Answer {
    let mut api = api.clone();
    api.headers.push("Idempotency-Key: k1".into());
    api.send(&Request::new("POST", path, body))
}

fn create_key(api: &Https) -> String {
    string(&api.send(&Request::new("POST", "/v1/api-keys", "")).json()["key"])
}

fn revoke(api: &Https, key: &str) -> u16 {
    let id = key.split('_').nth(1).expect("a key contains its id");
    api.send(&Request::new("POST", format!("/v1/api-keys/{id}/revoke"), r#"{"keys": "keep"}"#)).status
}

pub fn malformed_requests_get_problem_documents(api: &Https) {
    for list in ["api-keys", "clusters", "clusters/demo/kubeconfigs", "clusters/demo/node-tokens", "clusters/demo/node-groups"] {
        for query in ["continue=xx", "limit=abc", "limit=-1"] {
            assert_problem(&api.get(format!("/v1/{list}?{query}")), 400);
        }
    }
    assert_problem(&api.get("/v1/clusters/demo?timeoutSeconds=x"), 400);
    assert_problem(&api.get("/v1/clusters/%ff"), 400);
    for bytes in [70_000, 3_000_000] {
        assert_problem(&Https { http2: true, ..api.clone() }.send(&Request::new("POST", "/v1/clusters", "x".repeat(bytes))), 413);
    }
}

pub fn ordinary_input_is_accepted_and_nonsense_is_refused(api: &Https) {
    let lower_case = Https { headers: api.headers.iter().map(|header| header.replace("Bearer ", "bearer ")).collect(), ..api.clone() };
    assert!(lower_case.headers != api.headers && lower_case.get("/v1/tenants/me").status == 200);

    let post = |path: &str, body: &str| api.send(&Request::new("POST", path, body));
    let cluster = post("/v1/clusters", r#"{"name": "plain", "version": "1.36", "network": {"serviceCIDR": "10.50.0.0/16"}}"#).json();
    assert_eq!([string(&cluster["version"]), string(&cluster["network"]["dns"])], ["v1.36", "10.50.0.10"]);
    for (path, body, field) in [
        ("/v1/clusters", r#"{"name": "a", "network": {"podCIDR": "127.0.0.0/8"}}"#, "network.podCIDR"),
        ("/v1/clusters", r#"{"name": "a", "network": {"serviceCIDR": "224.0.0.0/16"}}"#, "network.serviceCIDR"),
        ("/v1/clusters", r#"{"name": "a", "network": {"dns": 10}}"#, "network.dns"),
        ("/v1/tenants", r#"{"name": "a\u202eb", "email": "a@example.com"}"#, "name"),
        ("/v1/api-keys", "[]", "body"),
    ] {
        assert_eq!(problem(&post(path, body), 422)["errors"][0]["field"], field, "{body}");
    }

    for name in ["plain%2F", "plain%2fstatus", "%2F"] {
        assert_problem(&api.send(&Request::new("DELETE", format!("/v1/clusters/{name}"), "")), 404);
    }
    assert_ne!(api.get("/v1/clusters/plain").json()["state"], "Deleting");
    assert_eq!(api.send(&Request::new("DELETE", "/v1/clusters/plain", "")).status, 202);
}

/// The cluster `demo` must be suspended.
pub fn a_suspended_cluster_is_a_conflict(api: &Https) {
    for route in ["node-tokens", "kubeconfigs", "usage", "backup"] {
        assert_problem(&api.get(format!("/v1/clusters/demo/{route}")), 409);
    }
}

/// The cluster `demo` must be suspended.
pub fn a_request_waits_for_a_cluster_that_resumes(api: &Https) {
    assert_eq!(api.send(&Request::new("PATCH", "/v1/clusters/demo", r#"{"suspended":false}"#)).status, 200);
    let token = api.send(&Request::new("POST", "/v1/clusters/demo/node-tokens", "{}"));
    assert_eq!(token.status, 201, "{token:?}");
}

pub fn an_idempotency_key_is_bound_to_its_body(api: &Https) {
    for (path, body, other) in [
        ("/v1/clusters", r#"{"name":"once"}"#, r#"{"name":"twice"}"#),
        ("/v1/clusters", r#"{"name":"once"}"#, r#"{"name":"once","replicas":5}"#),
        ("/v1/api-keys", "{}", r#"{"description":"other"}"#),
        ("/v1/clusters/demo/kubeconfigs", "{}", r#"{"ttlSeconds":60}"#),
        ("/v1/clusters/demo/node-tokens", "{}", r#"{"ttlSeconds":60}"#),
        ("/v1/clusters/demo/node-groups", r#"{"name":"a","instanceTypes":["t3.micro"]}"#, r#"{"name":"b","instanceTypes":["t3.micro"]}"#),
    ] {
        let first = post_once(api, path, body).json();
        assert_problem(&post_once(api, path, other), 422);
        let retry = post_once(api, path, &format!(" {body}")).json();
        assert_eq!((&retry["id"], &retry["createdAt"]), (&first["id"], &first["createdAt"]), "{path}");
    }
}

pub fn a_retried_signup_returns_the_same_account(api: &Https) {
    let sign_up = |name: &str| {
        let body = format!(r#"{{"name":"{name}","email":"a@example.com"}}"#);
        string(&post_once(&api.anonymous(), "/v1/tenants", &body).json()["apiKey"]["key"])
    };
    let key = sign_up("retry");
    assert_eq!(sign_up("retry"), key);
    assert_ne!(sign_up("other"), key);
    let account = api.with_bearer(&key);
    create_key(&account);
    assert_eq!(revoke(&account, &key), 200);
    assert_eq!(api.with_bearer(&sign_up("retry")).get("/v1/tenants/me").status, 401, "a retry does not restore a revoked key");
}

pub fn concurrent_revocations_leave_one_key(api: &Https) {
    let mut remaining = api.headers[0].trim_start_matches("Authorization: Bearer ").to_owned();
    for _ in 0..5 {
        let keys = [create_key(&api.with_bearer(&remaining)), remaining];
        let statuses = std::thread::scope(|scope| {
            let requests = keys.each_ref().map(|key| scope.spawn(move || revoke(&api.with_bearer(key), key)));
            requests.map(|request| request.join().expect("the request does not panic"))
        });
        assert!(statuses == [200, 409] || statuses == [409, 200], "{statuses:?}");
        remaining = keys[usize::from(statuses[1] == 409)].clone();
    }
}
