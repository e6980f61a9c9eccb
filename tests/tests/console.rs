//! The console as browsers and attackers meet it: headers, cookies, forged and repeated forms, strangers; then the story of a person in Chromium.
//!
//! `tests/console/story.mjs` is that person. Its screenshots lie in `artefacts/console` beside the programs, or where `WHEELHOUSE_ARTEFACTS` says.

#[path = "console/once.rs"]
mod once;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_tests::identity::key_of;
use wheelhouse_tests::{Answer, Https, Process, Request, Service, Spawned, Tenant, until};

const SOON: Duration = Duration::from_secs(60);

const SESSION: &str = "__Host-wheelhouse-session";
const VISIT: &str = "__Host-wheelhouse-visit";

/// The console's routes, from its own list: whoever adds one is tested here.
const ROUTES: &str = include_str!("../../tenant-api/src/console/mod.rs");

/// A browser without scripts, as far as these tests need one.
#[derive(Clone)]
struct Browser {
    api: Https,
    cookies: BTreeMap<String, String>,
}

impl Browser {
    fn new(api: &Https) -> Self {
        Self { api: api.with_header("Accept: text/html,application/xhtml+xml;q=0.9"), cookies: BTreeMap::new() }
    }

    fn signed_in(api: &Https) -> Self {
        let mut browser = Self::new(api);
        let answer = browser.submit("/sign-in", "/sign-in", &[("key", &key_of(api))]);
        assert_eq!((answer.status, answer.header("location")), (303, "/clusters"), "{answer:?}");
        browser
    }

    fn send(&mut self, request: &Request, headers: &[&str]) -> Answer {
        let cookies: Vec<_> = self.cookies.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let mut api = self.api.clone();
        api.headers.push(format!("Cookie: {}", cookies.join("; ")));
        api.headers.extend(headers.iter().map(|header| (*header).to_owned()));
        let answer = api.send(request);
        for cookie in answer.headers.get("set-cookie").into_iter().flatten() {
            let (name, value) = cookie.split(';').next().and_then(|pair| pair.split_once('=')).expect("a cookie has a name and a value");
            if cookie.contains("Max-Age=0") {
                self.cookies.remove(name)
            } else {
                self.cookies.insert(name.into(), value.into())
            };
        }
        answer
    }

    fn get(&mut self, path: &str) -> Answer {
        self.send(&Request::get(path), &[])
    }

    /// The hidden value of a page's forms.
    fn token(&mut self, page: &str) -> String {
        let answer = self.get(page);
        token_in(&answer).unwrap_or_else(|| panic!("{page} has no form: {answer:?}"))
    }

    /// Opens a page and sends a form of it.
    fn submit(&mut self, page: &str, action: &str, fields: &[(&str, &str)]) -> Answer {
        let token = self.token(page);
        self.post(action, &token, fields)
    }

    /// Follows a redirect to the form's result, and no other.
    fn post(&mut self, action: &str, token: &str, fields: &[(&str, &str)]) -> Answer {
        let answer = self.post_only(action, token, fields);
        if answer.header("location").contains("result=") { self.get(answer.header("location")) } else { answer }
    }

    fn post_only(&mut self, action: &str, token: &str, fields: &[(&str, &str)]) -> Answer {
        let fields = [fields, &[("idempotency-key", token)]].concat();
        self.send(&Request::form(action, &fields), &["Sec-Fetch-Site: same-origin"])
    }
}

fn token_in(answer: &Answer) -> Option<String> {
    let (_, rest) = answer.body.split_once(r#"name="idempotency-key" value=""#)?;
    Some(rest.split('"').next().unwrap_or_default().to_owned())
}

/// What is in the element with that id, of which there is one.
fn text_of(answer: &Answer, id: &str) -> String {
    let start = answer.body.split_once(&format!("id=\"{id}\">")).unwrap_or_else(|| panic!("no {id}: {answer:?}")).1;
    start.split('<').next().unwrap_or_default().to_owned()
}

#[test]
fn the_console_keeps_people_apart_and_forms_honest() {
    let service = Service::start();
    let (first, second) = (service.tenant("first"), service.tenant("second"));
    first.run(&["cluster", "create", "alpha"]).ok();
    let api = first.api();

    pages_allow_nothing_inline(&api);
    signing_in_begins_anew(&api);
    signing_up_twice_is_once(&api);
    forged_forms_are_refused(&api, &second.api());
    texts_are_those_of_the_api(&api);
    assert!(!api.get("/v1/providers").json().to_string().contains("ec2"), "no EC2 controller runs here");
    first.run(&["cluster", "get", "alpha", "--wait=2m"]).ok();
    forms_sent_twice_create_once(&first);
    the_cli_a_join_script_and_the_agents_upgrade_are_offered(&first);
    strangers_find_nothing(&first, &second);
    revoking_a_key_signs_out(&api);
    sessions_outlive_processes(&service, &api);
}

#[test]
fn the_version_page_checks_upgrades_once_and_rolls_back() {
    let service = Service::start();
    let tenant = service.tenant("first");
    let api = tenant.api();
    let mut browser = Browser::signed_in(&api);
    assert_eq!(browser.submit("/new-cluster", "/new-cluster", &[("name", "alpha"), ("version", "v1.35")]).status, 303);
    tenant.run(&["cluster", "get", "alpha", "--wait"]).ok();
    let path = "/clusters/alpha/version";
    let reaches = |version: &str| {
        until("the order has ended", SOON, || {
            let cluster = api.get("/v1/clusters/alpha").json();
            (cluster["version"] == version && cluster["upgrade"]["phase"] == "Succeeded").then_some(())
        });
    };
    let refused = browser.get(&format!("{path}?check=rollback"));
    assert!(refused.status == 409 && refused.body.contains("no upgrade to roll back"), "{refused:?}");

    let check = browser.get(&format!("{path}?check=upgrade"));
    assert!(check.body.contains("Upgrade from v1.35 to v1.36?"), "{check:?}");
    let token = token_in(&check).expect("a form");
    for _ in 0..2 {
        assert_eq!(browser.post(path, &token, &[("way", "upgrade"), ("to", "v1.36"), ("force", "false")]).header("location"), path);
        reaches("v1.36");
    }
    assert!(browser.get(path).body.contains("You can roll back until"));
    let page = format!("{path}?check=rollback");
    assert_eq!(browser.submit(&page, path, &[("way", "rollback"), ("to", "v1.35"), ("force", "true")]).status, 422, "force needs the name");
    assert_eq!(browser.submit(&page, path, &[("way", "rollback"), ("to", "v1.35")]).header("location"), path);
    reaches("v1.35");
}

#[test]
fn the_settings_form_appends_a_pod_range_once_and_explains_a_refusal() {
    let service = Service::start();
    let tenant = service.tenant("first");
    tenant.run(&["cluster", "create", "alpha"]).ok();
    let api = tenant.api();
    let mut browser = Browser::signed_in(&api);
    let mut add = |range: &str| browser.submit("/clusters/alpha/settings", "/clusters/alpha/pod-cidrs", &[("cidr", range)]);
    let ranges = || api.get("/v1/clusters/alpha").json()["additionalPodCIDRs"].as_array().cloned().unwrap_or_default();
    let expected = [ranges(), vec!["10.32.0.0/14".into()]].concat();
    for range in [" 10.32.0.0/14 ", "10.32.0.0/14"] {
        let answer = add(range);
        assert_eq!((answer.status, answer.header("location")), (303, "/clusters/alpha/settings?done=range-added"), "{answer:?}");
    }
    let refused = add("10.33.0.0/16");
    assert!(refused.status == 422 && refused.body.contains("must not overlap the pod range 10.32.0.0/14"), "{refused:?}");
    assert_eq!(ranges(), expected);

    let by_name = "/clusters/alpha/named-settings";
    let refused = browser.submit(by_name, by_name, &[("additionalPodCIDRs", "10.40.0.0/16")]);
    assert!(refused.status == 422 && refused.body.contains("only be appended"), "{refused:?}");
    assert_eq!(browser.submit(by_name, by_name, &[("deletionProtection", "true")]).status, 303);
    assert_eq!(api.get("/v1/clusters/alpha").json()["deletionProtection"], true);
}

#[test]
fn the_console_edits_what_it_shows_and_shows_what_is_wrong() {
    let service = Service::start();
    let tenant = service.tenant("first");
    tenant.run(&["cluster", "create", "alpha", "--wait=2m"]).ok();
    let api = tenant.api();
    let mut browser = Browser::signed_in(&api);

    a_group_grows_at_once_and_shrinks_after_a_confirmation(&api, &mut browser);
    services_and_yaml_are_shown_but_secrets_are_not(&tenant, &mut browser);
    a_stuck_rollout_and_missing_replicas_are_shown(&tenant, &mut browser);
    the_list_reads_only_a_cluster_that_is_in_use(&service, &tenant, &mut browser);
    suspending_names_the_machines_that_stop(&api, &mut browser);
    a_suspended_account_can_sign_out(&service, &api, &mut browser);
}

fn a_group_grows_at_once_and_shrinks_after_a_confirmation(api: &Https, browser: &mut Browser) {
    api.send(&Request::new("POST", "/v1/clusters/alpha/node-groups", r#"{"name":"w","instanceTypes":["m7g.large"],"desired":1}"#)).json();
    let stored = || {
        let group = api.get("/v1/clusters/alpha/node-groups/w").json();
        json!([group["min"], group["desired"], group["max"], group["labels"]])
    };
    let (edit, resize) = ("/clusters/alpha/node-groups/w", "/clusters/alpha/node-groups/w/resize");
    assert!(browser.get("/clusters/alpha/nodes").body.contains(&format!("href=\"{edit}\"")));
    assert_eq!(browser.get("/clusters/alpha/node-groups/nothing").status, 404);

    let refused = browser.submit(edit, resize, &[("desired", "3")]);
    assert_eq!((refused.status, text_of(&refused, "desired-error").as_str()), (422, "must be between min (0) and max (1)"));
    let grown = browser.submit(edit, edit, &[("desired", "3"), ("min", "1"), ("max", "4"), ("labels", "")]);
    assert_eq!(grown.header("location"), "/clusters/alpha/nodes?done=group-changed", "{grown:?}");
    let refused = browser.submit(edit, edit, &[("desired", "3"), ("min", "1"), ("max", "4"), ("labels", "kubernetes.io/role=x")]);
    assert!(refused.status == 422 && refused.body.contains("nodes may not give themselves labels"), "{refused:?}");

    let fields = [("desired", "2"), ("min", "1"), ("max", "4"), ("labels", "pool=web, tier=1")];
    let asked = browser.submit(edit, edit, &fields);
    let effects = "The group shrinks from 3 to 2, which terminates 1 machine. Changing the labels replaces 2 machines, 1 at a time.";
    assert!(asked.status == 200 && asked.body.contains(&format!(r#"name="confirmed" value="{effects}""#)), "{asked:?}");
    assert_eq!(browser.submit(edit, resize, &[("desired", "1"), ("confirmed", effects)]).status, 200, "other effects are confirmed again");
    assert_eq!(stored(), json!([1, 3, 4, {}]));
    assert_eq!(browser.submit(edit, edit, &[&fields[..], &[("confirmed", effects)]].concat()).status, 303);
    assert_eq!(stored(), json!([1, 2, 4, {"pool": "web", "tier": "1"}]));
}

fn services_and_yaml_are_shown_but_secrets_are_not(tenant: &Tenant, browser: &mut Browser) {
    let kubectl = tenant.kubectl("alpha");
    let metadata = json!({"name": "shop", "namespace": "default", "annotations": {"note": "<b>text</b>"}});
    kubectl.apply(&json!({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {"ports": [{"port": 8123}]}}));
    kubectl.apply(&json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"password": "hunter2"}}));
    let services = browser.get("/clusters/alpha/services?q=shop");
    assert!(services.body.contains("8123/TCP") && services.body.contains("yaml?kind=Service&amp;namespace=default&amp;name=shop"), "{services:?}");
    let yaml = text_of(&browser.get("/clusters/alpha/yaml?kind=Service&namespace=default&name=shop"), "yaml");
    assert!(yaml.contains("port: 8123") && yaml.contains("&lt;b&gt;text") && !yaml.contains("managedFields"), "{yaml}");
    let secret = browser.get("/clusters/alpha/yaml?kind=Secret&namespace=default&name=shop");
    assert!(secret.status == 400 && !secret.body.contains("password"), "{secret:?}");
}

fn a_stuck_rollout_and_missing_replicas_are_shown(tenant: &Tenant, browser: &mut Browser) {
    let kubectl = tenant.kubectl("alpha");
    let pod = json!({"nodeSelector": {"pool": "none"}, "containers": [{"name": "web", "image": "nginx"}]});
    let template = json!({"metadata": {"labels": {"app": "web"}}, "spec": pod});
    let spec = json!({"progressDeadlineSeconds": 1, "selector": {"matchLabels": {"app": "web"}}, "template": template});
    kubectl.apply(&json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web", "namespace": "default"}, "spec": spec}));
    kubectl.apply(&json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "silent"}}));
    let mut shows = |path: &str, text: &str| until(&format!("{path} shows {text}"), SOON, || browser.get(path).body.contains(text).then_some(()));
    shows("/clusters/alpha/workloads", "Rollout stuck");
    shows("/clusters/alpha", "Rollout stuck");
    // The service has three hosts.
    tenant.api().send(&Request::new("PATCH", "/v1/clusters/alpha", r#"{"replicas":5}"#)).json();
    shows("/clusters", ">Degraded</span>");
    shows("/clusters", "Needs attention");
    shows("/clusters/alpha", ">Degraded</h2>");
}

fn the_list_reads_only_a_cluster_that_is_in_use(service: &Service, tenant: &Tenant, browser: &mut Browser) {
    let (unread, read) = (r#""Nodes">–<"#, r#""Nodes">0 of 1<"#);
    assert!(browser.get("/clusters").body.contains(unread));

    let watch = tenant.kubectl("alpha").start(&["get", "nodes", "--watch-only", "-o", "name"]);
    let namespace = wheelhouse_kinds::fleet::tenant_namespace(tenant.api().get("/v1/tenants/me").json()["id"].as_str().expect("an id"));
    let mut limit = 100;
    until("the list shows the node", SOON, || {
        let is_shown = browser.get("/clusters").body.contains(read);
        // Hosts report their usage at once when a limit changes, and otherwise within five minutes.
        limit += 1;
        let patch = json!({"spec": {"limits": {"streams": limit}}}).to_string();
        service.operator().run(&["patch", "cluster", "alpha", "-n", &namespace, "--type=merge", "-p", &patch]).ok();
        is_shown.then_some(())
    });
    let opened = browser.send(&Request::get("/clusters"), &["Sec-Fetch-Dest: document"]);
    assert!(opened.body.contains(unread) && opened.body.contains(r#"data-refresh="0""#), "the first paint waits for no cluster: {opened:?}");
    drop(watch);
}

fn suspending_names_the_machines_that_stop(api: &Https, browser: &mut Browser) {
    let path = "/clusters/alpha/suspend";
    assert!(browser.get(path).body.contains("stops 2 machines"));
    assert_eq!(api.get("/v1/clusters/alpha").json()["suspended"], false);
    assert_eq!(browser.submit(path, path, &[("suspended", "true")]).header("location"), "/clusters/alpha/settings?done=suspended");
    assert_eq!(api.get("/v1/clusters/alpha").json()["suspended"], true);
}

fn a_suspended_account_can_sign_out(service: &Service, api: &Https, browser: &mut Browser) {
    let id = api.get("/v1/tenants/me").json()["id"].as_str().expect("an id").to_owned();
    service.operator().run(&["patch", "tenant", &id, "--type=merge", "-p", r#"{"spec":{"suspended":true}}"#]).ok();
    let page = browser.get("/clusters");
    assert!(page.status == 403 && page.body.contains(r#"action="/sign-out""#), "{page:?}");
    assert_eq!(browser.post("/sign-out", "", &[]).status, 403, "signing out still needs the form's token");
    assert_eq!((browser.submit("/clusters", "/sign-out", &[]).status, browser.cookies.contains_key(SESSION)), (303, false));
}

fn pages_allow_nothing_inline(api: &Https) {
    let mut browser = Browser::signed_in(api);
    let pages = [
        "/clusters",
        "/new-cluster",
        "/clusters/alpha",
        "/clusters/alpha/settings",
        "/usage",
        "/usage/monthly",
        "/notifications",
        "/api-keys",
        "/clusters/nothing",
        "/nothing",
    ];
    for path in pages {
        let answer = browser.get(path);
        let policy = answer.header("content-security-policy");
        assert!(policy.starts_with("default-src 'none'; script-src 'self'; style-src 'self';") && !policy.contains("unsafe"), "{path}: {policy}");
        assert!(policy.contains("frame-ancestors 'none'") && policy.contains("form-action 'self'") && policy.contains("base-uri 'none'"), "{policy}");
        assert_eq!((answer.header("x-content-type-options"), answer.header("cache-control")), ("nosniff", "no-store"), "{path}");
        for inline in [" style=", "<style", " onclick=", " onload=", "javascript:"] {
            assert!(!answer.body.contains(inline), "{path} has {inline}");
        }
        assert_eq!(answer.body.matches("<script").count(), 1, "{path}: the one file");
    }
    assert_eq!(browser.get("/nothing").status, 404);
    let program = api.anonymous().get("/nothing");
    assert_eq!((program.status, program.content_type.as_str()), (404, "application/problem+json"), "programs are told as before");
    let script = browser.get("/assets/console.js");
    assert_eq!((script.status, script.header("x-content-type-options")), (200, "nosniff"));
}

fn signing_in_begins_anew(api: &Https) {
    let mut browser = Browser::new(api);
    let answer = browser.get("/clusters/alpha");
    assert_eq!((answer.status, answer.header("location")), (303, "/sign-in?next=/clusters/alpha"));
    // An attacker's choice of cookies.
    browser.cookies.insert(SESSION.into(), "chosen".into());
    browser.cookies.insert(VISIT.into(), "AAAAAAAAAAAAAAAAAAAAAA".into());
    assert_eq!(browser.get("/clusters").status, 303, "a cookie that nobody sealed is no session");
    let token = browser.token("/sign-in");
    let visit = browser.clone();
    let answer = browser.post("/sign-in", &token, &[("key", &key_of(api)), ("next", "/clusters/alpha")]);
    assert_eq!((answer.status, answer.header("location")), (303, "/clusters/alpha"), "{answer:?}");
    let cookies = answer.headers.get("set-cookie").expect("cookies");
    let session = cookies.iter().find(|cookie| cookie.starts_with(SESSION)).expect("a session");
    for attribute in ["; Path=/", "; Secure", "; HttpOnly", "; SameSite=Lax"] {
        assert!(session.contains(attribute) && !session.contains("Domain"), "{session}");
    }
    assert_ne!(browser.cookies.get(SESSION).map(String::as_str), Some("chosen"));
    assert!(!browser.cookies.contains_key(VISIT), "the visit has ended");
    assert!(!session.contains(&key_of(api)), "the key is not in the cookie");
    assert_eq!(visit.clone().get("/clusters").status, 303, "what was known before is worth nothing after");
    assert_ne!(Browser::signed_in(api).cookies, Browser::signed_in(api).cookies, "each sign-in is a session of its own");
    let wrong = Browser::new(api).submit("/sign-in", "/sign-in", &[("key", "whk_nonsense")]);
    assert_eq!((wrong.status, text_of(&wrong, "key-error").as_str()), (422, "the API key is not valid: it may have been revoked"));
    let answer = browser.submit("/clusters", "/sign-out", &[]);
    assert_eq!((answer.status, browser.cookies.contains_key(SESSION)), (303, false));
}

fn signing_up_twice_is_once(api: &Https) {
    let mut browser = Browser::new(api);
    let token = browser.token("/sign-up");
    let fields = [("name", "twice"), ("email", "twice@example.com")];
    let mut again = browser.clone();
    let mut later = browser.clone();
    let (first, second) = (browser.post_only("/sign-up", &token, &fields), again.post_only("/sign-up", &token, &fields));
    assert_eq!((first.status, first.header("location")), (303, second.header("location")), "{first:?} {second:?}");
    let once = again.get(second.header("location"));
    let reloaded = again.get(second.header("location"));
    assert!(again.get(reloaded.header("location")).body.contains("shown only once: if you have missed"), "{reloaded:?}");
    assert_eq!((later.post("/sign-up", &token, &fields).status, later.cookies.contains_key(SESSION)), (303, false), "a late repeat gets nothing");
    let keys = api.with_bearer(&text_of(&once, "secret")).get("/v1/api-keys").json();
    assert_eq!(keys["items"].as_array().map(Vec::len), Some(1), "{keys}");
    assert_eq!(again.get("/clusters").status, 200, "who signed up is signed in");
    let wrong = Browser::new(api).submit("/sign-up", "/sign-up", &[("name", "x"), ("email", "nowhere")]);
    assert_eq!(wrong.status, 422, "{wrong:?}");
    assert!(text_of(&wrong, "email-error").contains("must be an address of the form name@domain"), "{wrong:?}");
}

fn forged_forms_are_refused(api: &Https, other: &Https) {
    let mut browser = Browser::signed_in(api);
    let (token, foreign) = (browser.token("/api-keys"), Browser::signed_in(other).token("/api-keys"));
    let before = api.get("/v1/api-keys").json();
    let fields = |token: &str| Request::form("/api-keys", &[("description", "forged"), ("idempotency-key", token)]);
    let mut refused = |what: &str, status: u16, request: &Request, headers: &[&str]| {
        let answer = browser.send(request, headers);
        assert_eq!(answer.status, status, "{what}: {answer:?}");
    };
    refused("no token", 403, &Request::form("/api-keys", &[("description", "forged")]), &[]);
    refused("another session's token", 403, &fields(&foreign), &[]);
    let another_letter = if token.starts_with('B') { 'C' } else { 'B' };
    refused("a token with one letter changed", 403, &fields(&format!("{another_letter}{}", &token[1..])), &[]);
    refused("another site's page", 403, &fields(&token), &["Sec-Fetch-Site: cross-site"]);
    refused("a neighbour's page", 403, &fields(&token), &["Sec-Fetch-Site: same-site"]);
    refused("another origin", 403, &fields(&token), &["Origin: https://evil.example"]);
    refused("no origin", 403, &fields(&token), &["Origin: null"]);
    refused("not a form", 415, &Request::new("POST", "/api-keys", format!(r#"{{"idempotency-key":"{token}"}}"#)), &[]);
    refused("a link instead of a form", 405, &Request::get("/clusters/alpha/scale"), &[]);
    assert_eq!(api.get("/v1/api-keys").json(), before, "nothing was made");
    let host = format!("Origin: https://{}:{}", api.server_name, api.address.rsplit(':').next().unwrap_or_default());
    let answer = browser.send(&fields(&token), &["Sec-Fetch-Site: same-origin", &host]);
    assert_eq!(answer.status, 303, "our own page may: {answer:?}");
    let id = api.get("/v1/api-keys").json()["items"].as_array().into_iter().flatten().find(|key| key["description"] == "forged").expect("made")["id"]
        .clone();
    let path = format!("/api-keys/{}/revoke", id.as_str().unwrap_or_default());
    assert_eq!(browser.submit("/api-keys", &path, &[]).header("location"), "/api-keys?done=revoked");
}

fn texts_are_those_of_the_api(api: &Https) {
    let problem = api.send(&Request::new("POST", "/v1/clusters", r#"{"name":"Not_a_name","replicas":4}"#));
    let problem: Value = serde_json::from_str(&problem.body).expect("a problem document");
    let answer = Browser::signed_in(api).submit("/new-cluster", "/new-cluster", &[("name", "Not_a_name"), ("replicas", "4")]);
    assert_eq!(answer.status, 422);
    let errors = problem["errors"].as_array().expect("errors");
    assert!(errors.len() >= 2, "{problem}");
    for error in errors {
        let (field, message) = (error["field"].as_str().expect("a field"), error["message"].as_str().expect("a message"));
        let shown =
            text_of(&answer, &format!("{field}-error")).replace("&quot;", "\"").replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&");
        let expected = if field == "name" { "use only lowercase letters" } else { message };
        assert!(shown.starts_with(expected), "beside {field}: {shown}");
    }
    assert!(answer.body.contains(r#"value="Not_a_name""#), "what was entered stays");
}

fn the_cli_a_join_script_and_the_agents_upgrade_are_offered(tenant: &Tenant) {
    let mut browser = Browser::signed_in(&tenant.api());
    let digest = wheelhouse_pki::sha256_hex(&std::fs::read(wheelhouse_tests::binary("wheelhouse")).expect("the CLI is built"));
    assert!(text_of(&browser.get("/cli"), "install-command").contains(&digest));
    let script = browser.submit("/clusters/alpha/node-tokens", "/clusters/alpha/node-tokens/script", &[]);
    assert!(script.body.starts_with("#!/bin/sh\nexport WHEELHOUSE_NODE_TOKEN="), "{script:?}");
    let page = "/clusters/alpha/agents";
    assert!(browser.get(page).body.contains("0 of 0 nodes"));
    assert_eq!(browser.submit(page, page, &[]).header("location"), page);
    assert!(tenant.api().get("/v1/clusters/alpha/agents").json()["upgrade"]["id"].is_string());
}

fn forms_sent_twice_create_once(tenant: &Tenant) {
    let api = tenant.api();
    let mut browser = Browser::signed_in(&api);
    let count = |path: &str| api.get(path).json()["items"].as_array().map_or(0, Vec::len);
    let cases = [
        ("/new-cluster", "/new-cluster", "/v1/clusters", &[("name", "twin")][..], ""),
        ("/api-keys", "/api-keys", "/v1/api-keys", &[("description", "twice")], "id=\"secret\""),
        ("/clusters/alpha/node-tokens", "/clusters/alpha/node-tokens", "/v1/clusters/alpha/node-tokens", &[], "join-command"),
        ("/clusters/alpha/kubeconfigs", "/clusters/alpha/kubeconfigs", "/v1/clusters/alpha/kubeconfigs", &[("ttlSeconds", "3600")], "client-key-data"),
        (
            "/clusters/alpha/new-node-group",
            "/clusters/alpha/new-node-group",
            "/v1/clusters/alpha/node-groups",
            &[("name", "pair"), ("provider", "ec2"), ("instanceTypes", "m7g.large"), ("desired", "1")],
            "",
        ),
    ];
    for (page, action, list, fields, secret) in cases {
        let before = count(list);
        let token = browser.token(page);
        let (once, twice) = (browser.post_only(action, &token, fields), browser.post_only(action, &token, fields));
        assert_eq!((once.status, twice.status, once.header("location")), (303, 303, twice.header("location")), "{action}: {once:?} {twice:?}");
        assert_eq!(count(list), before + 1, "{action} twice");
        if !secret.is_empty() {
            let shows = [(); 2].map(|()| browser.get(twice.header("location")).body.contains(secret));
            assert_eq!(shows, [true, false], "{action} shows its secret once");
        }
        // From another page it is another form: a second one is made, but where a name is taken.
        let named = fields.iter().any(|(name, _)| *name == "name");
        assert_eq!(browser.submit(page, action, fields).status == 409, named, "{action} from another page");
        assert_eq!(count(list), before + if named { 1 } else { 2 }, "{action} from another page");
    }
    let answer = browser.submit("/new-cluster", "/new-cluster", &[("name", "alpha")]);
    assert_eq!(answer.status, 409, "a name that is taken is a conflict, not a repetition: {answer:?}");
    let wrong = browser.submit("/clusters/twin/delete", "/clusters/twin/delete", &[("confirmation", "twim")]);
    assert_eq!((wrong.status, text_of(&wrong, "confirmation-error").as_str()), (422, "must be the cluster's name, twin"));
    let answer = browser.submit("/clusters/twin/delete", "/clusters/twin/delete", &[("confirmation", "twin")]);
    assert_eq!((answer.status, answer.header("location")), (303, "/clusters?done=deleting"));
}

/// Every route with the first tenant's names and ids in it, asked by the second with a form of its own.
fn strangers_find_nothing(first: &Tenant, second: &Tenant) {
    let api = first.api();
    let group =
        api.send(&Request::new("POST", "/v1/clusters/alpha/node-groups", r#"{"name":"workers","instanceTypes":["m7g.large"],"desired":1,"max":2}"#));
    assert_eq!(group.status, 202, "{group:?}");
    let groups = || {
        let list = api.get("/v1/clusters/alpha/node-groups").json();
        list["items"].as_array().into_iter().flatten().map(|group| (group["name"].clone(), group["desired"].clone())).collect::<Vec<_>>()
    };
    let before = groups();
    let id = |path: &str| api.get(path).json()["items"][0]["id"].as_str().expect("an id").to_owned();
    let ids = [
        ("/kubeconfigs/", id("/v1/clusters/alpha/kubeconfigs")),
        ("/node-tokens/", id("/v1/clusters/alpha/node-tokens")),
        ("/api-keys/", id("/v1/api-keys")),
    ];
    let mark = api.get("/v1/clusters/alpha").json()["id"].as_str().expect("an id").to_owned();
    let mut stranger = Browser::signed_in(&second.api());
    let mut owner = Browser::signed_in(&api);
    let token = stranger.token("/usage");
    let mut asked = BTreeSet::new();
    for line in ROUTES.lines().filter(|line| line.contains(".route(") && line.contains('{') && !line.contains("/assets/")) {
        let route = line.split('"').nth(1).expect("a path");
        let id = ids.iter().find(|(part, _)| route.contains(part)).map_or("none", |(_, id)| id);
        let path = route.replace("{name}", "alpha").replace("{id}", id).replace("{group}", "workers");
        if line.contains("post(") {
            let answer =
                stranger.post(&path, &token, &[("replicas", "5"), ("suspended", "true"), ("confirmation", "alpha"), ("name", "x"), ("desired", "2")]);
            assert_eq!(answer.status, 404, "POST {path}: {answer:?}");
            assert!(!answer.body.contains(&mark), "POST {path}: {answer:?}");
        }
        if line.contains("get(") {
            let answer = stranger.get(&path);
            assert_eq!(answer.status, 404, "GET {path}: {answer:?}");
            assert!(!answer.body.contains(&mark), "GET {path}: {answer:?}");
            if !path.starts_with("/live/") {
                assert_eq!(owner.get(&path).status, 200, "its owner opens {path}");
            }
        }
        asked.insert(route.to_owned());
    }
    assert!(asked.len() >= 10, "the routes were found: {asked:?}");
    assert_eq!(api.get("/v1/clusters/alpha").json()["replicas"], 3, "nothing was changed");
    assert_eq!(groups(), before, "nor any group");
    let list = stranger.get("/clusters");
    assert!(!list.body.contains("alpha") && list.body.contains("No clusters yet"), "{list:?}");
    assert!(owner.get("/search?q=alph").body.contains("/clusters/alpha"));
    assert!(stranger.get("/search?q=alph").body.contains("No results"));
    for trick in ["/clusters/..%2F..%2Ftenants", "/clusters/alpha%2Fnodes", "/clusters/%00"] {
        let answer = stranger.get(trick);
        assert!((400..500).contains(&answer.status), "{trick}: {answer:?}");
    }
}

fn revoking_a_key_signs_out(api: &Https) {
    let made = api.send(&Request::new("POST", "/v1/api-keys", "")).json();
    let (id, key) = (made["id"].as_str().expect("an id"), made["key"].as_str().expect("a key"));
    let (mut revoked, mut other) = (Browser::signed_in(&api.with_bearer(key)), Browser::signed_in(api));
    assert_eq!(revoked.get("/clusters").status, 200);
    let path = format!("/api-keys/{id}/revoke");
    assert_eq!(other.submit("/api-keys", &path, &[]).status, 303);
    assert_eq!((revoked.get("/clusters").status, revoked.get("/live/clusters").status), (303, 303), "at once, everywhere");
    assert_eq!(other.get("/clusters").status, 200, "sessions of other keys go on");
}

fn sessions_outlive_processes(service: &Service, api: &Https) {
    let mut browser = Browser::signed_in(api);
    let token = browser.token("/api-keys");
    let process = Process::of_api(&service.data(), &api.address).expect("the API runs");
    let another = Another::start(process, api);
    let through = Browser { api: another.api.with_header("Accept: text/html"), cookies: browser.cookies.clone() };
    let answer = until("another process answers", SOON, || Some(through.clone().get("/clusters")).filter(|answer| answer.status != 0));
    assert_eq!(answer.status, 200, "another process knows the session: {answer:?}");
    let fields = [("description", "over two processes")];
    let mut senders = [browser.clone(), through.clone(), browser.clone(), through.clone()];
    let answers = std::thread::scope(|scope| {
        let sent = senders.each_mut().map(|sender| scope.spawn(|| sender.post_only("/api-keys", &token, &fields)));
        sent.map(|thread| thread.join().expect("the form is sent"))
    });
    let location = answers[0].header("location");
    assert!(answers.iter().all(|answer| answer.status == 303 && answer.header("location") == location), "{answers:?}");
    let key = api.with_bearer(&text_of(&through.clone().get(location), "secret"));
    assert!(!browser.get(location).body.contains("whr_"), "the key is shown once over all processes");
    assert_eq!(key.send(&Request::new("DELETE", "/v1/whoami", "")).status, 204);

    process.signal("KILL").expect("the API takes a signal");
    let restarted = || Process::of_api(&service.data(), &api.address).filter(|now| *now != process);
    until("the API is started again", SOON, restarted);
    let answer = until("the API answers again", SOON, || Some(browser.get("/clusters")).filter(|answer| answer.status != 0));
    assert_eq!(answer.status, 200, "a session outlives the process that began it");
    assert_eq!(browser.post_only("/api-keys", &token, &fields).header("location"), location);
    assert!(!api.get("/v1/api-keys").body.contains("over two processes"), "one key was made, and a repeat does not replace it");
}

/// A second process of the tenant API beside the one that `up` runs.
struct Another {
    _child: Spawned,
    api: Https,
}

impl Another {
    fn start(of: Process, api: &Https) -> Self {
        let mut words = of.command_line().expect("its command line");
        let port = std::net::TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr()).expect("a free port").port();
        let at = words.iter().position(|word| word == "--listen").expect("it is told where to listen");
        words[at + 1] = format!("127.0.0.1:{port}");
        let child = Command::new(&words[0]).args(&words[1..]).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let api = Https { address: format!("127.0.0.1:{port}"), ..api.clone() };
        Self { _child: Spawned(child.expect("the API starts")), api }
    }
}

#[test]
fn a_person_uses_the_console() {
    let service = Service::start();
    let tenant = service.tenant("cli");
    // The form offers a provider only while its controller holds this Lease.
    service.operator().apply(&serde_json::json!({
        "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "node-groups-ec2", "namespace": "wheelhouse-system"},
        "spec": {"holderIdentity": "test", "renewTime": "2100-01-01T00:00:00.000000Z"},
    }));
    tenant.run(&["tenant", "allow", "all", "ec2", "--kubeconfig", &service.operator().path().to_string_lossy()]).ok();
    let artefacts = artefacts();
    std::fs::create_dir_all(&artefacts).expect("a folder for the screenshots");
    let modules = Command::new("../tools/browser").stderr(Stdio::inherit()).output().expect("tools/browser runs");
    assert!(modules.status.success(), "the browser's modules are not there");
    let story = Command::new("node")
        .arg("console/story.mjs")
        .env("WHEELHOUSE_BROWSER", String::from_utf8_lossy(&modules.stdout).trim())
        .env("CONSOLE_URL", format!("https://{}", tenant.api().address))
        .env("CONSOLE_ARTEFACTS", &artefacts)
        .stdin(Stdio::null())
        .output()
        .expect("node runs");
    let (out, err) = (String::from_utf8_lossy(&story.stdout), String::from_utf8_lossy(&story.stderr));
    eprintln!("{out}");
    assert!(story.status.success(), "{out}{err}\nscreenshots: {}", artefacts.display());
}

fn artefacts() -> PathBuf {
    match std::env::var_os("WHEELHOUSE_ARTEFACTS") {
        Some(folder) => PathBuf::from(folder).join("console"),
        None => wheelhouse_tests::binary("wheelhouse").parent().expect("programs lie in a folder").join("artefacts/console"),
    }
}
