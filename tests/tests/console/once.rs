//! A form acts once, and what was revoked stays revoked.

use serde_json::{Value, json};
use wheelhouse_kinds::core::secret::bootstrap_token::BootstrapToken;
use wheelhouse_kinds::fleet::node_group::NODE_LABEL;
use wheelhouse_tests::{Answer, Https, Request, Service, Tenant, until};

use super::{Browser, SOON, key_of, text_of};

const TOKENS: &str = "/clusters/alpha/node-tokens";
const SCRIPT: &str = "/clusters/alpha/node-tokens/script";

#[test]
fn forms_act_once_and_bring_nothing_back() {
    let service = Service::start();
    let tenant = service.tenant("first");
    tenant.run(&["cluster", "create", "alpha", "--wait=2m"]).ok();
    let api = tenant.api();
    let mut browser = Browser::signed_in(&api);

    two_forms_share_nothing_and_revive_no_token(&api, &mut browser);
    a_refused_form_is_corrected_and_then_used_up(&api, &mut browser);
    a_secret_is_only_for_its_session(&service, &api, &mut browser);
    a_repeated_restore_keeps_newer_data(&tenant, &mut browser);
    a_new_key_is_weak_and_expires(&api, &mut browser);
    signing_out_ends_one_session_for_good(&api, &mut browser);
    a_groups_token_is_marked_and_goes_with_its_group(&tenant, &mut browser);
}

/// The token of the page's form with this action.
fn token_for(page: &Answer, action: &str) -> String {
    let form = page.body.split_once(&format!("action=\"{action}\"")).unwrap_or_else(|| panic!("no form for {action}: {page:?}")).1;
    super::token_in(&Answer { body: form.to_owned(), ..page.clone() }).expect("a token")
}

fn items(api: &Https, path: &str) -> Vec<Value> {
    api.get(path).json()["items"].as_array().expect("a list").clone()
}

fn two_forms_share_nothing_and_revive_no_token(api: &Https, browser: &mut Browser) {
    let list = "/v1/clusters/alpha/node-tokens";
    let page = browser.get(TOKENS);
    let forms = [(SCRIPT, &[][..]), (TOKENS, &[("ttlSeconds", "3600")])].map(|(action, fields)| (action, token_for(&page, action), fields));
    let [script, command] = forms.each_ref().map(|(action, token, fields)| browser.post(action, token, fields));
    let mut made = items(api, list);
    made.sort_by_key(|token| token["expiresAt"].to_string());
    let ids: Vec<&str> = made.iter().filter_map(|token| token["id"].as_str()).collect();
    let hours = |token: &Value| {
        let expires: jiff::Timestamp = token["expiresAt"].as_str().expect("a time").parse().expect("a time");
        (expires.as_second() - jiff::Timestamp::now().as_second() + 1800) / 3600
    };
    assert_eq!(made.iter().map(hours).collect::<Vec<_>>(), [1, 24]);
    assert!(text_of(&command, "join-command").contains(ids[0]) && script.body.contains(ids[1]), "{command:?} {script:?}");
    assert_eq!(script.header("content-disposition"), r#"attachment; filename="join.sh""#);

    for id in ids {
        let (action, token) = (format!("{TOKENS}/{id}/revoke"), browser.token(TOKENS));
        for _ in 0..2 {
            assert_eq!(browser.post(&action, &token, &[]).header("location"), format!("{TOKENS}?done=revoked"));
        }
    }
    for (action, token, fields) in &forms {
        let repeat = browser.post(action, token, fields);
        assert!(repeat.status == 200 && repeat.body.contains("no longer available") && !repeat.body.contains("--token"), "{repeat:?}");
    }
    assert_eq!(items(api, list), [] as [Value; 0]);
}

fn a_refused_form_is_corrected_and_then_used_up(api: &Https, browser: &mut Browser) {
    let (token, before) = (browser.token("/api-keys"), items(api, "/v1/api-keys").len());
    let statuses = ["0", "86400", "604800"].map(|ttl| browser.post_only("/api-keys", &token, &[("ttlSeconds", ttl)]).status);
    assert_eq!((statuses, items(api, "/v1/api-keys").len()), ([422, 303, 409], before + 1));
}

fn a_secret_is_only_for_its_session(service: &Service, api: &Https, browser: &mut Browser) {
    let token = browser.token("/api-keys");
    let answer = browser.post_only("/api-keys", &token, &[]);
    assert!(!Browser::signed_in(api).get(answer.header("location")).body.contains("whr_"));
    let stored = service.operator().run(&["get", "configmaps", "-n", "wheelhouse-console", "-o", "json"]).ok();
    assert!(stored.contains("sealed") && !stored.contains("whr_"), "{stored}");
    assert!(text_of(&browser.get(answer.header("location")), "secret").starts_with("whr_"));
}

fn a_repeated_restore_keeps_newer_data(tenant: &Tenant, browser: &mut Browser) {
    let kubectl = tenant.kubectl("alpha");
    let paint = |colour: &str| {
        let metadata = json!({"name": "paint", "namespace": "default"});
        kubectl.apply(&json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"colour": colour}}));
    };
    let stored = || kubectl.object(&["configmap", "paint"]);
    paint("blue");
    let at = stored()["metadata"]["resourceVersion"].as_str().expect("a revision").to_owned();
    paint("green");
    let (path, fields) = ("/clusters/alpha/restore-namespace", [("namespace", "default"), ("at", at.as_str()), ("apply", "true")]);
    let preview = until("the moment can be restored", SOON, || Some(browser.submit(path, path, &fields[..2])).filter(|page| page.status == 200));
    let token = token_for(&preview, path);
    assert!(text_of(&browser.post(path, &token, &fields), "summary").starts_with("1 object restored"));
    assert_eq!(stored()["data"]["colour"], "blue");
    paint("red");
    assert!(text_of(&browser.post(path, &token, &fields), "summary").starts_with("1 object restored"), "a repeat shows the first result");
    assert_eq!(stored()["data"]["colour"], "red");
}

fn a_new_key_is_weak_and_expires(api: &Https, browser: &mut Browser) {
    browser.submit("/api-keys", "/api-keys", &[("description", "defaults")]);
    let key = items(api, "/v1/api-keys").into_iter().find(|key| key["description"] == "defaults").expect("the key");
    assert!(key["role"] == "user" && key["expiresAt"].is_string(), "{key}");
}

fn signing_out_ends_one_session_for_good(api: &Https, other: &mut Browser) {
    let (mut visitor, key) = (Browser::new(api), key_of(api));
    let token = visitor.token("/sign-in");
    let [mut first, mut second] = [visitor.clone(), visitor.clone()];
    for browser in [&mut first, &mut second] {
        assert_eq!(browser.post("/sign-in", &token, &[("key", &key)]).header("location"), "/clusters");
    }
    let (mut copy, form) = (first.clone(), first.token("/api-keys"));
    assert_eq!(first.submit("/clusters", "/sign-out", &[]).header("location"), "/sign-in?done=signed-out");
    assert_eq!([&mut copy, &mut second, other].map(|browser| browser.get("/clusters").status), [303, 303, 200]);
    assert_eq!(copy.post("/api-keys", &form, &[]).header("location"), "/sign-in");
    assert_eq!(visitor.post("/sign-in", &token, &[("key", &key)]).status, 409, "a repeated sign-in does not bring the session back");
}

fn a_groups_token_is_marked_and_goes_with_its_group(tenant: &Tenant, browser: &mut Browser) {
    let (api, kubectl) = (tenant.api(), tenant.kubectl("alpha"));
    let gitops = "/apis/fleet.wheelhouse.dev/v1/namespaces/default/nodegroups/alpha.second";
    for group in ["first", "second"] {
        api.post("/v1/clusters/alpha/node-groups", json!({"name": group, "instanceTypes": ["m7g.large"], "desired": 0, "max": 1})).json();
        // No controller of this provider runs here.
        let mut secret = BootstrapToken::generate(|length| vec![group.as_bytes()[0]; length]).secret("2100-01-01T00:00:00Z", group);
        secret["metadata"]["labels"] = json!({NODE_LABEL: group});
        kubectl.apply(&secret);
    }
    assert!(browser.get(TOKENS).body.contains(">Managed by first<"));
    let left = || items(&api, "/v1/clusters/alpha/node-tokens").iter().map(|token| token["description"].clone()).collect::<Vec<_>>();
    tenant.run(&["node-group", "delete", "alpha", "first", "--yes"]).ok();
    let account = api.with_bearer(api.post("/v1/api-keys", json!({"role": "admin"})).json()["key"].as_str().expect("a key"));
    account.send(&Request::new("DELETE", format!("{gitops}?dryRun=All"), "")).json();
    assert_eq!(left(), ["second"]);
    account.send(&Request::new("DELETE", gitops, "")).json();
    assert!(left().is_empty());
}
