//! Identity providers and logins against a provider whose every response the test sets. The tests with oidc-provider show that a real one works.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use wheelhouse_kinds::fleet::tenant_namespace;
use wheelhouse_tests::identity::{Account, Company, Provider, Reply, SOON, merged};
use wheelhouse_tests::{Answer, Https, Options, Process, Request, string, until};

const PROVIDERS: &str = "/v1/identity-providers";
const ACME: &str = "/v1/identity-providers/acme";

/// The example of RFC 7636, appendix B.
const VERIFIER: &str = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
const CHALLENGE: &str = "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM";

/// Nothing listens there: the test reads redirects and does not follow them.
const CLI: &str = "http://127.0.0.1:1/callback";

#[test]
fn providers_are_checked_and_vouch_only_for_their_account() {
    let second = Provider::start();
    let company = Company::allowing(&[second.address()], Options::default());
    a_bad_provider_is_refused_with_its_cause(&company, &second);
    a_test_names_the_user_or_the_rule(&company);
    an_account_gains_nothing_by_naming_the_issuer_of_another(&company, &second);
    unknown_keys_and_a_hanging_provider_stop_no_login(&company, &second);
    a_removed_provider_takes_its_logins(&company);

    let account = company.account_with("browser", json!({"issuer": {"audiences": ["app"]}, "login": {"clientID": "app", "clientSecret": "hunter2"}}));
    account.add_user("ada", "viewer", &["*"]);
    let shown = account.api.get(ACME);
    assert!(shown.json()["login"]["hasClientSecret"] == true && !shown.body.contains("hunter2") && !shown.body.contains("sealed"), "{shown:?}");
    a_callback_counts_only_for_the_login_that_began(&company, &account);
    a_code_works_once_in_any_process(&company, &account);
    a_failure_of_user_info_never_lets_an_unverified_address_in(&company);
    each_preset_gives_its_vendors_shape_a_role(&company);
    a_provider_cannot_shut_out_the_last_owner(&company);
    an_unknown_client_gets_a_challenge(&account);
}

#[track_caller]
fn assert_refused(answer: &Answer, status: u16, cause: &str) {
    assert!(answer.status == status && answer.body.contains(cause), "expected {status} with {cause:?}: {answer:?}");
}

fn an_unknown_client_gets_a_challenge(account: &Account) {
    let fields = [("grant_type", "authorization_code"), ("client_id", "a"), ("code", "c"), ("redirect_uri", CLI), ("code_verifier", VERIFIER)];
    let answer = account.api.with_header("Authorization: Basic YTpi").send(&Request::form("/oauth/token", &fields));
    assert_refused(&answer, 401, "invalid_client");
    assert!(answer.header("www-authenticate").starts_with("Basic "), "{answer:?}");
}

fn key_count(account: &Account) -> usize {
    account.api.get("/v1/api-keys").json()["items"].as_array().expect("a list").len()
}

fn a_bad_provider_is_refused_with_its_cause(company: &Company, second: &Provider) {
    let account = company.sign_up("careless");
    let add = |changes: Value| account.add_provider(&merged(company.provider_for(&account.id), &changes));
    // The service has no exception for this one.
    let private = Provider::start();
    let url = company.provider.url();
    for (changes, cause) in [
        (json!({"name": "system"}), "is reserved"),
        (json!({"issuer": {"url": format!("{url}/")}}), "trailing slash"),
        (json!({"issuer": {"url": format!("{url}/other")}}), "status 404"),
        (json!({"issuer": {"url": private.url(), "certificateAuthority": private.ca()}}), "--egress-allow"),
        (json!({"issuer": {"certificateAuthority": second.ca()}}), "TLS handshake"),
        (json!({"issuer": {"url": "127.0.0.1:9000"}}), "must start with https://"),
        (json!({"issuer": {"url": format!("{url}/.well-known/openid-configuration")}}), "not its discovery document"),
        (json!({"issuer": {"certificateAuthority": "text"}}), "issuer.certificateAuthority"),
        (json!({"claimValidationRules": [{"expression": "claims.a =="}]}), "claimValidationRules[0].expression"),
        (json!({"jwks": {"keys": []}}), "jwks"),
    ] {
        assert_refused(&add(changes), 422, cause);
    }

    let at_second = || add(json!({"issuer": {"url": second.url(), "certificateAuthority": second.ca()}}));
    let private_keys = format!("{}{}", private.url(), Provider::KEYS);
    second.reply(Provider::DISCOVERY, Reply::Json(merged(second.discovery(), &json!({"jwks_uri": private_keys}))));
    assert_refused(&at_second(), 422, "not a public address");
    second.reply(Provider::DISCOVERY, Reply::Json(second.discovery()));
    second.reply(Provider::KEYS, Reply::Raw(format!("HTTP/1.1 302 Found\r\nLocation: {private_keys}\r\nContent-Length: 8\r\n\r\ninternal")));
    let redirected = at_second();
    assert_refused(&redirected, 422, "redirects are not followed");
    assert!(!redirected.body.contains("internal"), "{redirected:?}");
    second.reply(Provider::KEYS, Reply::Json(second.jwks()));

    assert!(private.requests().is_empty());
    assert_eq!(account.api.get(PROVIDERS).json()["items"], json!([]));
}

fn a_test_names_the_user_or_the_rule(company: &Company) {
    let account = company.account_with("tester", json!({"claimValidationRules": [{"expression": "claims.sub != 'root'"}]}));
    account.add_group("sre", "admin", &["pr-*"]);
    let test = |token: String| account.api.post(format!("{ACME}/test"), json!({"token": token})).json();
    let accepted = test(account.id_token("ada", &["sre", "system:masters"]) + "\r\n");
    assert_eq!((&accepted["user"], &accepted["groups"]), (&json!("acme:ada"), &json!(["acme:sre", "acme:system:masters"])));
    assert_eq!(accepted["grants"], json!([{"role": "admin", "clusters": ["pr-*"]}]));
    let refused = test(account.id_token("root", &["sre"]));
    assert_eq!((&refused["accepted"], &refused["rule"]), (&json!(false), &json!("claimValidationRules[0]")));
    assert!(refused["message"].to_string().contains("claims.sub != 'root'"), "{refused}");

    let exchanged = account.exchange(&account.id_token("root", &["sre"]));
    assert_refused(&exchanged, 400, "claimValidationRules[0]");
    assert!(!exchanged.body.contains("claims.sub"), "a stranger does not see the rule's text: {exchanged:?}");
    assert_refused(&account.exchange(&account.id_token("bob", &[])), 400, "not a member");
    assert_eq!(key_count(&account), 1);
}

fn an_account_gains_nothing_by_naming_the_issuer_of_another(company: &Company, second: &Provider) {
    let issuer = company.provider.url();
    second.reply("/copy", Reply::Json(merged(second.discovery(), &json!({"issuer": issuer}))));
    let victim = company.account("victim");
    let copier =
        company.account_with("copier", json!({"issuer": {"discoveryURL": format!("{}/copy", second.url()), "certificateAuthority": second.ca()}}));
    let replayer = company.account_with("replayer", json!({"issuer": {"audiences": [victim.audience]}}));
    for account in [&victim, &copier, &replayer] {
        account.add_user("ada", "admin", &["*"]);
    }
    // Both providers call their key `key-1`.
    let forged = |account: &Account| account.exchange(&second.sign(&json!({"iss": issuer, "aud": account.audience, "sub": "ada"})));
    assert_eq!(forged(&copier).status, 200);
    assert_refused(&forged(&victim), 400, "signature");
    let token = victim.id_token("ada", &[]);
    assert_eq!(victim.exchange(&token).status, 200);
    assert_refused(&replayer.exchange(&token), 400, "audience");
}

fn unknown_keys_and_a_hanging_provider_stop_no_login(company: &Company, second: &Provider) {
    let at_second = json!({"issuer": {"url": second.url(), "certificateAuthority": second.ca()}});
    let (warm, cold) = (company.account_with("warm", at_second.clone()), company.account_with("cold", at_second));
    warm.add_user("ada", "viewer", &["*"]);
    let exchange =
        |account: &Account, header: Value| account.exchange(&second.sign_with_header(&header, &json!({"aud": account.audience, "sub": "ada"})));
    let before = second.requests().len();
    assert_eq!(exchange(&warm, json!({})).status, 200);
    for id in 0..5 {
        assert_refused(&exchange(&warm, json!({"kid": format!("random-{id}")})), 400, "no key");
    }
    assert_eq!(second.requests()[before..], [Provider::DISCOVERY, Provider::KEYS]);

    second.reply(Provider::DISCOVERY, Reply::Hang);
    std::thread::scope(|scope| {
        let (anonymous, request) = (cold.api.anonymous(), cold.exchange_request(&second.sign(&json!({"aud": cold.audience, "sub": "ada"}))));
        let hanging = scope.spawn(move || anonymous.send(&request));
        until("the provider is asked", SOON, || (second.requests().len() > before + 2).then_some(()));
        assert_eq!(exchange(&warm, json!({})).status, 200);
        assert_refused(&hanging.join().expect("curl ends"), 503, "no response within 10 seconds");
    });
    assert_refused(&exchange(&cold, json!({})), 503, "temporarily_unavailable");
    assert_eq!(second.requests().len(), before + 3, "a failure is remembered too");
}

fn a_removed_provider_takes_its_logins(company: &Company) {
    let account = company.account("leaving");
    let member = account.add_user("ada", "viewer", &["*"]);
    let ada = account.log_in("ada", &[]);
    let remove = || account.api.send(&Request::new("DELETE", ACME, ""));
    assert_refused(&remove(), 409, "acme:ada");
    let key = ada.get("/v1/whoami").json()["keyId"].take();
    account.remove_member(&member);
    assert_eq!(remove().status, 204);
    let settings = company.service.operator().object(&["accountsettings", "settings", "-n", &tenant_namespace(&account.id)]);
    assert_eq!(settings["spec"]["revoked"][0]["key"], key, "the replicas learn to refuse its cluster tokens");
    account.add_provider(&company.provider_for(&account.id)).json();
    account.add_user("ada", "viewer", &["*"]);
    assert_eq!(ada.get("/v1/whoami").status, 401);
}

/// Keeps cookies, and follows no redirect.
#[derive(Clone)]
pub(super) struct Browser {
    api: Https,
    cookies: BTreeMap<String, String>,
}

impl Browser {
    pub(super) fn of(account: &Account) -> Self {
        Self { api: account.api.anonymous(), cookies: BTreeMap::new() }
    }

    pub(super) fn send(&mut self, request: &Request) -> Answer {
        let cookies: Vec<_> = self.cookies.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let answer = self.api.with_header(format!("Cookie: {}", cookies.join("; "))).send(request);
        let set = answer.headers.get("set-cookie").into_iter().flatten().filter_map(|cookie| cookie.split(';').next()?.split_once('='));
        self.cookies.extend(set.map(|(name, value)| (name.to_owned(), value.to_owned())));
        answer
    }

    /// Begins a login at `path`, and lets the provider vouch with `claims`. Returns the request with which the provider sends the browser back.
    fn visit_provider(&mut self, company: &Company, path: &str, claims: &Value) -> Request {
        let query = redirect_query(&self.send(&Request::get(path)));
        assert_eq!((query["client_id"].as_str(), query["code_challenge_method"].as_str()), ("app", "S256"));
        let token = company.provider.sign(&merged(json!({"aud": "app", "sub": "ada", "nonce": query["nonce"]}), claims));
        company.provider.reply("/token", Reply::Json(json!({"id_token": token, "access_token": "access"})));
        let callback = query["redirect_uri"].strip_prefix(&company.service.api_url()).expect("the callback is below the public URL");
        Request::get(format!("{callback}?code=c&state={}", query["state"]))
    }
}

#[track_caller]
fn redirect_query(answer: &Answer) -> BTreeMap<String, String> {
    assert_eq!(answer.status, 303, "{answer:?}");
    let (_, query) = answer.header("location").split_once('?').expect("the redirect has a query");
    form_urlencoded::parse(query.as_bytes()).into_owned().collect()
}

fn hidden_field(page: &Answer, name: &str) -> String {
    let (_, rest) = page.body.split_once(&format!(r#"name="{name}" value=""#)).unwrap_or_else(|| panic!("no field {name}: {page:?}"));
    rest.split('"').next().unwrap_or_default().to_owned()
}

fn a_callback_counts_only_for_the_login_that_began(company: &Company, account: &Account) {
    let start = format!("/sign-in/{}/acme", account.id);
    let mut browser = Browser::of(account);
    for (claims, cause) in [(json!({"nonce": "other"}), "nonce"), (json!({"azp": "other"}), "azp"), (json!({"sub": "bob"}), "not a member")] {
        let callback = browser.visit_provider(company, &start, &claims);
        assert_refused(&browser.send(&callback), 403, cause);
    }
    let other = company.account_with("mixed", json!({"issuer": {"audiences": ["app"]}, "login": {"clientID": "app"}}));
    let callback = browser.visit_provider(company, &format!("{start}?next=/usage"), &json!({}));
    let redeemed = || company.provider.requests().iter().filter(|path| *path == "/token").count();
    let before = redeemed();
    assert_refused(&Browser::of(account).send(&callback), 400, "another browser");
    assert_refused(&browser.send(&Request::get(format!("{}x", callback.path))), 400, "another browser");
    assert_refused(&browser.clone().send(&Request::get(format!("{}&iss=https://other.example", callback.path))), 403, "iss");
    assert_refused(&browser.clone().send(&Request::get(callback.path.replace(&account.id, &other.id))), 403, "did not begin");
    assert_eq!((redeemed(), key_count(account)), (before, 1), "no code was sent on, and nothing was stored");

    let signed_in = browser.send(&callback);
    assert_eq!((signed_in.status, signed_in.header("location")), (303, "/usage"), "{signed_in:?}");
    assert_eq!(["/clusters", "/identity-providers"].map(|path| browser.send(&Request::get(path)).status), [200, 403]);

    let token = hidden_field(&browser.send(&Request::get("/clusters")), "idempotency-key");
    assert_eq!(browser.send(&Request::form("/sign-out", &[("idempotency-key", &token)])).status, 303);
    assert_eq!(key_count(account), 1, "signing out revokes the login");
}

fn a_failure_of_user_info_never_lets_an_unverified_address_in(company: &Company) {
    let provider = &company.provider;
    let status = |code: u16| Reply::Raw(format!("HTTP/1.1 {code} Failed\r\nContent-Length: 0\r\n\r\n"));
    let verdict = |is_verified: bool| Reply::Json(json!({"sub": "ada", "email_verified": is_verified}));
    // The second provider does not know the claim, as AD FS.
    for (name, claims, when_refused) in [("verifying", json!(["email_verified"]), 503), ("silent", json!(["email"]), 303)] {
        let published = json!({"userinfo_endpoint": format!("{}/userinfo", provider.url()), "claims_supported": claims});
        provider.reply(Provider::DISCOVERY, Reply::Json(merged(provider.discovery(), &published)));
        let settings = json!({"issuer": {"audiences": ["app"]}, "login": {"clientID": "app"}, "claimMappings": {"username": {"claim": "email"}}});
        let account = company.account_with(name, settings);
        account.add_member(&json!({"user": "acme:ada@example.com", "role": "viewer"}));
        for (in_token, reply, expected) in [
            (None, verdict(true), 303),
            (None, verdict(false), 403),
            (None, status(401), when_refused),
            (Some(true), status(401), 303),
            (Some(true), status(429), 503),
        ] {
            provider.reply("/userinfo", reply.clone());
            let mut browser = Browser::of(&account);
            let claims = json!({"email": "ada@example.com", "email_verified": in_token});
            let callback = browser.visit_provider(company, &format!("/sign-in/{}/acme", account.id), &claims);
            assert_eq!(browser.send(&callback).status, expected, "{name} {in_token:?} {reply:?}");
        }
    }
    provider.reply(Provider::DISCOVERY, Reply::Json(provider.discovery()));
}

fn a_code_works_once_in_any_process(company: &Company, account: &Account) {
    let api = account.api.anonymous();
    let restart = || {
        let running = || Process::of_api(&company.service.data(), &api.address);
        let process = running().expect("the API runs");
        process.signal("KILL").expect("the API takes a signal");
        until("the API is started again", SOON, || running().filter(|now| *now != process));
        until("the API answers again", SOON, || (api.get("/readyz").status == 200).then_some(()));
    };
    let start = format!(
        "/oauth/authorize?response_type=code&client_id=wheelhouse-cli&redirect_uri={CLI}&state=s&code_challenge={CHALLENGE}\
         &code_challenge_method=S256&account={}",
        account.id
    );
    let decide = |browser: &mut Browser, page: &Answer, decision: &str| {
        let (token, question) = (hidden_field(page, "idempotency-key"), hidden_field(page, "question"));
        let fields = [("idempotency-key", token.as_str()), ("question", question.as_str()), ("decision", decision)];
        redirect_query(&browser.send(&Request::form("/oauth/authorize", &fields)))
    };
    let redeem = |code: &str, verifier: &str, redirect_uri: &str| {
        let grant = [("grant_type", "authorization_code"), ("client_id", "wheelhouse-cli")];
        api.send(&Request::form(
            "/oauth/token",
            &[&grant[..], &[("code", code), ("code_verifier", verifier), ("redirect_uri", redirect_uri)]].concat(),
        ))
    };
    let (mut browser, keys) = (Browser::of(account), key_count(account));

    let callback = browser.visit_provider(company, &start, &json!({}));
    let page = browser.send(&callback);
    assert!(page.header("content-security-policy").contains("form-action 'self' http://127.0.0.1:1;"), "{page:?}");
    assert_eq!(decide(&mut browser, &page, "deny")["error"], "access_denied");
    assert_refused(&redeem(&decide(&mut browser, &page, "allow")["code"], VERIFIER, CLI), 400, "invalid_grant");
    assert_eq!(key_count(account), keys);

    let callback = browser.visit_provider(company, &start, &json!({}));
    restart();
    let page = browser.send(&callback);
    let response = decide(&mut browser, &page, "allow");
    assert_eq!((response["state"].as_str(), &response["iss"]), ("s", &company.service.api_url()));
    let code = &response["code"];
    assert_refused(&redeem(code, &VERIFIER.to_uppercase(), CLI), 400, "code_verifier");
    assert_refused(&redeem(code, VERIFIER, "http://127.0.0.1:2/callback"), 400, "redirect_uri");
    let ada = api.with_bearer(redeem(code, VERIFIER, CLI).json()["access_token"].as_str().expect("a key"));
    assert_eq!((ada.get("/v1/whoami").status, key_count(account)), (200, keys + 1));

    restart();
    for _ in 0..2 {
        assert_refused(&redeem(code, VERIFIER, CLI), 400, "used before");
        assert_eq!(ada.get("/v1/whoami").status, 401);
    }
}

fn each_preset_gives_its_vendors_shape_a_role(company: &Company) {
    let (account, provider) = (company.sign_up("presets"), &company.provider);
    let file = account.tenant.config().join("ca.crt");
    std::fs::write(&file, provider.ca()).expect("the file is written");
    let add = |flags: &str| {
        let line = format!("provider add acme --client-id app --url {} --issuer-ca {} --preset {flags}", provider.url(), file.display());
        account.tenant.run(&line.split(' ').collect::<Vec<_>>())
    };
    let visit = |page: &str, claims: &Value| {
        let mut browser = Browser::of(&account);
        let callback = browser.visit_provider(company, &format!("/sign-in/{}/acme{page}", account.id), claims);
        browser.send(&callback)
    };
    let published = json!({"userinfo_endpoint": format!("{}/userinfo", provider.url()), "scopes_supported": ["openid", "email", "profile"]});
    provider.reply(Provider::DISCOVERY, Reply::Json(merged(provider.discovery(), &published)));
    let added = add("dex");
    assert!(added.code == 0 && added.err.contains("does not list the scope \"groups\""), "{added:?}");
    account.add_group("dev", "viewer", &["*"]);
    account.add_group("ada@example.com", "viewer", &["*"]);
    let address = json!({"email": "ada@example.com", "email_verified": true});
    for (preset, token, user_info) in [
        ("entra", json!({"oid": "1", "groups": ["dev"]}), json!({})),
        ("okta", json!({}), json!({"groups": ["dev"]})),
        ("auth0", json!({"https://example.com/roles": ["dev"]}), json!({})),
        ("keycloak", json!({"groups": ["/dev", "ops"]}), json!({})),
        ("dex", json!({"groups": ["dev"]}), json!({})),
        ("google --directory example.com", merged(address.clone(), &json!({"hd": "example.com"})), json!({})),
    ] {
        add(&format!("{preset} --replace")).ok();
        provider.reply("/userinfo", Reply::Json(json!({"sub": "ada"})));
        let groups = if preset.starts_with("google") { "(groups: acme:example.com)" } else { "(groups: none)" };
        assert_refused(&visit("", &json!({"oid": "1", "hd": "example.com"})), 403, groups);
        provider.reply("/userinfo", Reply::Json(merged(user_info, &json!({"sub": "ada"}))));
        let keys = key_count(&account);
        let trial = visit("/trial", &token);
        assert!(trial.body.contains("gives the role viewer") && key_count(&account) == keys, "{preset}: {trial:?}");
        assert_eq!(visit("", &token).status, 303, "{preset}");
    }
    let reads = || provider.requests().iter().filter(|path| *path == "/userinfo").count();
    let before = reads();
    assert_refused(&visit("", &json!({"nonce": "other"})), 403, "nonce");
    assert_eq!(reads(), before, "the access token of another login is not used");
    let without_domain = visit("/trial", &address).body;
    assert!(without_domain.contains("claimValidationRules[0]") && without_domain.contains("ada@example.com"), "{without_domain}");
    provider.reply("/userinfo", Reply::Json(json!({"sub": "other", "note": "not-hers"})));
    let foreign = visit("/trial", &address);
    assert!(foreign.status == 403 && !foreign.body.contains("not-hers"), "{foreign:?}");
    provider.reply(Provider::DISCOVERY, Reply::Json(provider.discovery()));
}

fn a_provider_cannot_shut_out_the_last_owner(company: &Company) {
    let login = json!({"issuer": {"audiences": ["app"]}, "login": {"clientID": "app"}});
    let account = company.account_with("locked", login.clone());
    account.add_user("ada", "owner", &["*"]);
    let mut browser = Browser::of(&account);
    let callback = browser.visit_provider(company, &format!("/sign-in/{}/acme", account.id), &json!({}));
    assert_eq!(browser.send(&callback).status, 303);
    let key = account.api.send(&Request::new("POST", "/v1/api-keys", r#"{"ttlSeconds": 3600}"#)).json();
    let expiring = account.api.with_bearer(key["key"].as_str().expect("a key"));
    let settings = merged(company.provider_for(&account.id), &login);
    let replace = |changes: Value| expiring.send(&Request::new("PUT", ACME, merged(settings.clone(), &changes).to_string()));
    let first = string(&account.api.get("/v1/whoami").json()["keyId"]);
    let revoke_first_key = || account.api.post(format!("/v1/api-keys/{first}/revoke"), json!({"keys": "keep"})).status;

    replace(json!({"login": null})).json();
    assert_eq!(revoke_first_key(), 409, "her login cannot be repeated");
    replace(json!({})).json();
    assert_eq!(revoke_first_key(), 200);
    assert_refused(&replace(json!({"login": null})), 409, "lock out");
    assert_refused(&replace(json!({"claimMappings": {"username": {"claim": "oid"}}})), 409, "lock out");
    replace(json!({"login": {"hours": 1}, "claimMappings": {"groups": {"claim": "roles"}}})).json();
}
