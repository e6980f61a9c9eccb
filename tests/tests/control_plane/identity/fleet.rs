//! What the system cluster does with an account's settings and keys: who reaches them, and when they go.

use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_kinds::fleet::account_settings::REVOKED_FOR;
use wheelhouse_kinds::fleet::{API_VERSION, tenant_namespace};
use wheelhouse_kinds::time::api_time;
use wheelhouse_tests::identity::SOON;
use wheelhouse_tests::{Kubectl, Request, Service, until};

#[test]
fn settings_are_confined_to_their_account_and_old_keys_are_deleted() {
    let service = Service::start();
    let (operator, tenant) = (service.operator(), service.tenant("acme"));
    let account = tenant.api().get("/v1/tenants/me").json()["id"].as_str().expect("an account has an id").to_owned();
    let stored = Stored { operator: &operator, namespace: tenant_namespace(&account), account };

    only_its_tenant_and_the_tenant_api_write_the_settings(&stored);
    expired_and_revoked_keys_go_and_then_their_entries(&stored);

    let answer = tenant.api().send(&Request::new("DELETE", "/v1/tenants/me", ""));
    assert_eq!(answer.status, 202, "{answer:?}");
    until("the settings go with the account", SOON, || stored.get("accountsettings", "settings").is_null().then_some(()));
}

/// An account's namespace, as the operator sees it.
struct Stored<'a> {
    operator: &'a Kubectl,
    account: String,
    namespace: String,
}

impl Stored<'_> {
    fn put(&self, kind: &str, name: &str, spec: &Value) {
        self.operator.apply(&json!({"apiVersion": API_VERSION, "kind": kind, "metadata": {"name": name, "namespace": self.namespace}, "spec": spec}));
    }

    fn get(&self, resource: &str, name: &str) -> Value {
        self.operator.object(&[resource, name, "-n", &self.namespace])
    }
}

fn only_its_tenant_and_the_tenant_api_write_the_settings(stored: &Stored<'_>) {
    let own = format!("--as=wheelhouse:tenant:{}", stored.account);
    for (who, expected) in [
        (&[own.as_str()][..], [true, true, false]),
        (&["--as=wheelhouse:tenant-api"][..], [true, true, false]),
        (&["--as=a-host", "--as-group=wheelhouse:hosts"][..], [true, false, false]),
        (&["--as=wheelhouse:tenant:another", "--as-group=wheelhouse:tenants"][..], [false; 3]),
    ] {
        let can = |verb: &str| stored.operator.run(&[&["auth", "can-i", verb, "accountsettings", "-n", stored.namespace.as_str()][..], who].concat());
        assert_eq!(["watch", "update", "delete"].map(|verb| can(verb).out.trim() == "yes"), expected, "{who:?}");
    }
}

fn expired_and_revoked_keys_go_and_then_their_entries(stored: &Stored<'_>) {
    let now = SystemClock.now();
    let after = |seconds: i64| api_time(Timestamp::from_secs(now.as_secs() + seconds));
    let put_key = |name, seconds| stored.put("ApiKey", name, &json!({"tenant": stored.account, "hash": "0".repeat(64), "expiresAt": after(seconds)}));
    put_key("lasts", 3600);
    put_key("revoked", 3600);
    // It has only just ended. One that is long overdue waits an hour, in case the clock is wrong.
    let old = api_time(Timestamp::from_secs(SystemClock.now().as_secs() - REVOKED_FOR.as_secs().cast_signed() - 30));
    stored.put("AccountSettings", "settings", &json!({"revoked": [{"key": "old", "at": old}, {"key": "revoked", "at": after(0)}]}));
    // After the settings, which would overwrite the entry of its expiry.
    put_key("expires", 3);

    until("both keys are deleted", SOON, || ["revoked", "expires"].into_iter().all(|name| stored.get("apikeys", name).is_null()).then_some(()));
    let kept = json!([{"key": "revoked", "at": after(0)}, {"key": "expires", "at": after(3)}]);
    until("only the old entry is dropped", SOON, || (stored.get("accountsettings", "settings")["spec"]["revoked"] == kept).then_some(()));
    assert!(stored.get("apikeys", "lasts").is_object());
}
