//! Roles in the tenant API: the table of routes, and the ways around it that must not exist.

mod table;

use serde_json::{Value, json};
use wheelhouse_tests::identity::{Account, Company, SOON, key_of};
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Answer, Https, Options, Request, string, until};

#[test]
fn roles_limit_every_route_and_cannot_be_raised() {
    let environment = vec![("WHEELHOUSE_REQUESTS_PER_SECOND", "1000".to_owned())];
    let company = Company::start_with(Options { environment, ..Options::default() });
    let (own, other) = (company.account("own"), company.account("other"));
    for (account, name) in [(&own, "shop"), (&own, "pr-old"), (&other, "blog")] {
        account.tenant.run(&["cluster", "create", name, "--wait=2m"]).ok();
        account.api.call("PATCH", format!("/v1/clusters/{name}"), json!({"deletionProtection": name != "pr-old"})).json();
    }
    // No provider runs here, so the group only gives the console its controls.
    own.api.call("POST", "/v1/clusters/shop/node-groups", json!({"name": "workers", "instanceTypes": ["t3.micro"]})).json();

    lists_show_only_matching_clusters(&own);
    new_names_give_no_higher_role(&own);
    table::every_route_has_a_row(&own.api);
    table::every_role_gets_what_the_table_says(&own, &other);
    idempotency_keys_share_no_secret(&own);
    people_act_under_their_own_name(&company, &own);
    stolen_key_reads_nothing_from_outside_the_address_list(&own);
    keys_expire_and_the_account_caps_them(&own);
    nothing_outlasts_the_key_that_created_it(&own);
    logins_are_revoked_by_user(&own, &other);
    last_owner_stays(&company.account("last"));
}

fn delete(caller: &Https, path: &str) -> Answer {
    caller.send(&Request::new("DELETE", path, ""))
}

fn is_refusal(answer: &Answer) -> bool {
    answer.status == 403 && answer.body.contains("this needs the role")
}

/// The console with a session of the key of `caller`. It does not ask for HTML, so errors are problem documents.
pub(super) fn signed_in(caller: &Https) -> Https {
    let with_cookie = |answer: &Answer, name: &str| {
        let cookie = answer.headers.get("set-cookie").into_iter().flatten().find(|cookie| cookie.contains(name));
        caller.with_header(format!("Cookie: {}", cookie.and_then(|cookie| cookie.split(';').next()).unwrap_or_else(|| panic!("{answer:?}"))))
    };
    let page = caller.anonymous().get("/sign-in");
    let token = page.body.split(r#"name="idempotency-key" value=""#).nth(1).and_then(|rest| rest.split('"').next()).expect("a form");
    let form = Request::form("/sign-in", &[("key", &key_of(caller)), ("idempotency-key", token)]);
    with_cookie(&with_cookie(&page, "wheelhouse-visit=").send(&form), "wheelhouse-session=")
}

fn names(caller: &Https, path: &str) -> Vec<String> {
    caller.get(path).json()["items"].as_array().expect("a list").iter().map(|item| string(&item["name"])).collect()
}

fn lists_show_only_matching_clusters(own: &Account) {
    let narrow = own.key("viewer", &["shop"]);
    let first = narrow.get("/v1/clusters?limit=1").json();
    assert_eq!((&first["items"][0]["name"], &first["continue"]), (&json!("shop"), &Value::Null), "pr-old sorts first, and is skipped");
    let both = own.key("user", &["pr-*", "shop"]);
    let next = string(&both.get("/v1/clusters?limit=1").json()["continue"]);
    assert_eq!(names(&both, &format!("/v1/clusters?limit=1&continue={next}")), ["shop"]);
    let console = signed_in(&narrow);
    for path in ["/clusters", "/usage", "/search?q=o"] {
        let page = console.get(path);
        assert!(page.body.contains("/clusters/shop") && !page.body.contains("pr-old"), "{path}: {page:?}");
    }
}

fn new_names_give_no_higher_role(own: &Account) {
    let member = |user: &str, grants: &[(&str, &str)]| {
        grants.iter().for_each(|(role, pattern)| drop(own.add_user(user, role, &[*pattern])));
        own.log_in(user, &[])
    };
    let admin = member("ada", &[("admin", "pr-*")]);
    let viewer_of_shop = member("vic", &[("admin", "pr-*"), ("viewer", "shop")]);
    let owner_of_mine = member("oli", &[("admin", "*"), ("owner", "mine-*")]);
    let clone = |caller: &Https, source, name| caller.call("POST", "/v1/clusters", json!({"name": name, "from": {"cluster": source}}));
    assert_eq!(clone(&admin, "shop", "pr-copy").status, 404);
    let keys = json!({"caCertificate": "", "caKey": "", "serviceAccountKey": ""});
    for answer in [
        admin.call("POST", "/v1/clusters", json!({"name": "shop2"})),
        admin.call("POST", "/v1/imports", json!({"name": "shop2"})),
        admin.call("POST", "/v1/imports", json!({"name": "pr-import", "keys": keys})),
        admin.call("PATCH", "/v1/clusters/pr-old", json!({"allowedAddresses": []})),
        clone(&admin, "pr-old", "shop2"),
        clone(&viewer_of_shop, "shop", "pr-copy"),
        clone(&owner_of_mine, "shop", "mine-copy"),
    ] {
        assert!(is_refusal(&answer), "{answer:?}");
    }

    until("the cluster is archived", SOON, || {
        let backup: Value = serde_json::from_str(&own.api.get("/v1/clusters/pr-old/backup").body).ok()?;
        backup["spans"].as_array()?.first().map(drop)
    });
    own.api.call("PATCH", "/v1/clusters/pr-old", json!({"allowedAddresses": ["127.0.0.0/8"], "force": true})).json();
    assert_eq!(delete(&admin, "/v1/clusters/pr-old").status, 202);
    let id = until("the cluster can be undeleted", SOON, || admin.get("/v1/deleted-clusters").json()["items"][0]["id"].as_str().map(str::to_owned));
    let undelete = |caller: &Https, name| caller.call("POST", format!("/v1/deleted-clusters/{id}/undelete"), json!({"name": name}));
    let elsewhere = own.key("admin", &["dev-*"]);
    assert_eq!((names(&elsewhere, "/v1/deleted-clusters").len(), undelete(&elsewhere, "dev-old").status), (0, 404));
    assert!(is_refusal(&undelete(&admin, "shop2")) && is_refusal(&undelete(&owner_of_mine, "mine-old")));
    assert_eq!(names(&own.api, "/v1/clusters"), ["shop"]);
}

fn idempotency_keys_share_no_secret(own: &Account) {
    let post = |caller: &Https, path: &str, body: Value| {
        let headers = [caller.headers.clone(), vec!["Idempotency-Key: terraform/same".to_owned()]].concat();
        Https { headers, ..caller.clone() }.call("POST", path, body).json()
    };
    let admin = own.key("admin", &["shop"]);
    let [first, again, owners] = [&admin, &admin, &own.api].map(|caller| string(&post(caller, "/v1/clusters/shop/node-tokens", json!({}))["token"]));
    assert!(first == again && first != owners);

    let plain = own.api.post("/v1/api-keys", json!({})).json();
    let revoked = post(&own.api.with_bearer(&string(&plain["key"])), "/v1/clusters/shop/node-tokens", json!({}));
    assert_eq!(delete(&own.api, &format!("/v1/api-keys/{}", string(&plain["id"]))).status, 204);
    assert_ne!(post(&own.api, "/v1/clusters/shop/node-tokens", json!({}))["token"], revoked["token"]);

    let key = |role: &str| post(&own.api, "/v1/api-keys", json!({"role": role}));
    let viewer = key("viewer");
    assert_eq!(key("viewer")["key"], viewer["key"]);
    assert_eq!(own.api.with_bearer(&string(&viewer["key"]).replacen("whr_", "whk_", 1)).get("/v1/whoami").status, 401);
    assert_eq!(delete(&own.api, &format!("/v1/api-keys/{}", string(&viewer["id"]))).status, 204);
    let (owner, successor) = (key("owner"), key("viewer"));
    let statuses = [viewer, owner, successor].map(|made| own.api.with_bearer(&string(&made["key"])).get("/v1/whoami").status);
    assert_eq!(statuses, [401, 200, 200]);
}

fn people_act_under_their_own_name(company: &Company, own: &Account) {
    own.add_group("sre", "admin", &["shop"]);
    let sam = own.log_in("sam", &["sre"]);
    let identity = sam.get("/v1/whoami").json();
    assert_eq!((&identity["user"], &identity["grants"]), (&json!("acme:sam"), &json!([{"role": "admin", "clusters": ["shop"]}])));
    until("the cluster is exported", SOON, || (sam.get("/v1/clusters/shop/backup/export?at=latest&kind=namespaces").status == 200).then_some(()));
    sam.call("POST", "/v1/clusters/shop/node-tokens", json!({})).json();
    let id = string(&sam.get("/v1/clusters/shop/connection").json()["id"]);
    for uri in ["/wheelhouse/backup/export", "/api/v1/namespaces/kube-system/secrets"] {
        until("the audit log names the person", SOON, || {
            let logs = HOSTS.map(|host| std::fs::read_to_string(company.service.data().join(host).join("audit").join(&id).join("audit.log")));
            let mut events = logs.iter().flatten().flat_map(|log| log.lines()).filter_map(|line| serde_json::from_str::<Value>(line).ok());
            let is_asked = |event: &Value| event["requestURI"].as_str().is_some_and(|asked| asked.starts_with(uri));
            events.any(|event| event["user"]["username"] == "acme:sam" && is_asked(&event)).then_some(())
        });
    }
    let console = signed_in(&own.key("viewer", &["shop"]));
    assert!(console.get("/clusters/shop/services").body.contains(">kubernetes<"), "RBAC lets a viewer's console list Services");
    let overview = console.get("/clusters/shop");
    assert!(overview.body.contains("usage-title"), "{overview:?}");
}

fn stolen_key_reads_nothing_from_outside_the_address_list(own: &Account) {
    let allow = |list: Value| own.api.call("PATCH", "/v1/clusters/shop", json!({"allowedAddresses": list, "force": true})).json();
    allow(json!(["192.0.2.0/24"]));
    for caller in [&own.api, &own.key("owner", &["*"])] {
        let page = signed_in(caller).get("/clusters/shop/logs?namespace=default&pod=web");
        assert!(page.body.contains("does not allow your address (127.0.0.1)"), "{page:?}");
        let reads = ["usage", "backup", "backup/export", "backup/diff", "node-tokens"].map(|path| caller.get(format!("/v1/clusters/shop/{path}")));
        let own_image = json!({"name": "own", "instanceTypes": ["t3.micro"], "image": "ami-1"});
        let writes = [("kubeconfigs", json!({})), ("restore", json!({"at": "latest"})), ("node-groups", own_image)];
        for answer in reads.into_iter().chain(writes.map(|(path, body)| caller.call("POST", format!("/v1/clusters/shop/{path}"), body))) {
            assert!(answer.status == 403 && answer.body.contains("address-not-allowed"), "{answer:?}");
        }
    }
    let (admin, workers) = (own.key("admin", &["*"]), "/v1/clusters/shop/node-groups/workers");
    let spec = json!({"clusterRef": "shop", "instanceTypes": ["t3.micro"], "image": "ami-1"});
    let manifest = json!({"apiVersion": "fleet.wheelhouse.dev/v1", "kind": "NodeGroup", "metadata": {"name": "shop.own"}, "spec": spec});
    for answer in [
        admin.call("PATCH", workers, json!({"image": "ami-1"})),
        admin.call("POST", "/apis/fleet.wheelhouse.dev/v1/namespaces/default/nodegroups", manifest),
    ] {
        assert!(answer.status == 403 && answer.body.contains("does not allow your address"), "{answer:?}");
    }
    admin.call("PATCH", workers, json!({"diskGiB": 40})).json();
    allow(json!([]));
    until("the cluster is open again", SOON, || (own.api.get("/v1/clusters/shop/node-tokens").status == 200).then_some(()));
}

fn keys_expire_and_the_account_caps_them(own: &Account) {
    let brief = own.api.with_bearer(&string(&own.api.call("POST", "/v1/api-keys", json!({"ttlSeconds": 1})).json()["key"]));
    until("the key has expired", SOON, || (brief.get("/v1/whoami").status == 401).then_some(()));

    own.api.call("PATCH", "/v1/settings", json!({"maxCredentialDays": 1})).json();
    let seconds = |made: &Value, field: &str| string(&made[field]).parse::<jiff::Timestamp>().expect("a time").as_second();
    for path in ["/v1/api-keys", "/v1/clusters/shop/kubeconfigs"] {
        let made = own.api.call("POST", path, json!({})).json();
        assert!((86_000..=86_400).contains(&(seconds(&made, "expiresAt") - seconds(&made, "createdAt"))), "{path}");
        let refused = own.api.call("POST", path, json!({"ttlSeconds": 86_401}));
        assert!(refused.status == 422 && refused.body.contains("maxCredentialDays"), "{refused:?}");
    }
    assert_eq!(own.api.call("PATCH", "/v1/settings", json!({"maxCredentialDays": 0})).json(), json!({}));
    assert!(string(&own.api.call("POST", "/v1/api-keys", json!({})).json()["key"]).starts_with("whk_"));
}

fn nothing_outlasts_the_key_that_created_it(own: &Account) {
    let source = own.api.call("POST", "/v1/api-keys", json!({"ttlSeconds": 300})).json();
    let brief = own.api.with_bearer(&string(&source["key"]));
    for (path, body) in [
        ("/v1/api-keys", json!({})),
        ("/v1/api-keys", json!({"scope": "kubernetes"})),
        ("/v1/clusters/shop/kubeconfigs", json!({})),
        ("/v1/clusters/shop/kubeconfigs", json!({"ttlSeconds": 31_536_000})),
        ("/v1/clusters/shop/node-tokens", json!({})),
    ] {
        assert_eq!(brief.call("POST", path, body.clone()).json()["expiresAt"], source["expiresAt"], "{path} {body}");
    }
    let refused = brief.call("POST", "/v1/api-keys", json!({"ttlSeconds": 301}));
    assert!(refused.status == 422 && refused.body.contains("your own API key expires"), "{refused:?}");
}

fn logins_are_revoked_by_user(own: &Account, other: &Account) {
    let member = own.add_group("staff", "viewer", &["*"]);
    let logins = ["cn=kim,o=acme", "cn=kim,o=acme", "cn=kim"].map(|user| own.log_in(user, &["staff"]));
    let path = "/v1/api-keys?user=acme:cn%3Dkim%2Co%3Dacme";
    assert_eq!([delete(&other.api, path).status, delete(&other.api, &format!("/v1/members/{member}")).status], [404; 2]);
    assert_eq!([delete(&own.api, "/v1/api-keys?user=").status, delete(&own.api, path).status], [422, 204]);
    assert_eq!(logins.each_ref().map(|login| login.get("/v1/clusters").status), [401, 401, 200]);
    let console = signed_in(&logins[2]);
    own.remove_member(&member);
    assert_eq!([logins[2].get("/v1/clusters").status, console.get("/clusters").status], [401; 2]);
}

fn last_owner_stays(account: &Account) {
    let ann = format!("/v1/members/{}", account.add_user("ann", "owner", &["*"]));
    account.add_user("bob", "owner", &["*"]);
    let refused = delete(&account.api, "/v1/whoami");
    assert!(refused.status == 409 && refused.body.contains("last-api-key"), "no owner has logged in: {refused:?}");
    let (as_ann, bobs_token) = (account.log_in("ann", &[]), account.id_token("bob", &[]));
    assert_eq!(delete(&account.api, "/v1/whoami").status, 204);
    let refused = delete(&as_ann, &ann);
    assert!(refused.status == 409 && refused.body.contains("last-owner"), "the other owner has not logged in: {refused:?}");
    account.exchange(&bobs_token).json();
    assert_eq!([delete(&as_ann, &ann).status, as_ann.get("/v1/whoami").status], [204, 401]);
}
