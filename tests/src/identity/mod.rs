//! Accounts with an identity provider, members, logins and keys with a role.
//!
//! [`Company`] is a service that may dial one [`Provider`]. Each of its accounts trusts that provider as `acme`.

mod provider;
mod vault;

use std::time::Duration;

use serde_json::{Value, json};

pub use provider::{Provider, Reply, merged, server_certificate};
pub use vault::{PublicIssuer, VAULT_AUDIENCE, Vault};

use crate::{Answer, Https, Kubectl, Options, Request, Service, Tenant, string};

/// Ends a wait that hangs; it is not a performance target.
pub const SOON: Duration = Duration::from_secs(60);

/// A service and the provider that its accounts trust.
pub struct Company {
    pub service: Service,
    pub provider: Provider,
}

/// An account, with the owner's key from signing up.
pub struct Account {
    pub tenant: Tenant,
    pub api: Https,
    pub id: String,
    /// The audience of the tokens that the account exchanges for keys.
    pub audience: String,
    provider: Provider,
}

impl Company {
    pub fn start() -> Self {
        Self::start_with(Options::default())
    }

    pub fn start_with(options: Options) -> Self {
        Self::allowing(&[], options)
    }

    /// Starts a service that may also dial these `host:port`s of the test.
    pub fn allowing(addresses: &[&str], mut options: Options) -> Self {
        let provider = Provider::start();
        options.environment.push(("WHEELHOUSE_EGRESS_ALLOW", [&[provider.address()], addresses].concat().join(",")));
        Self { service: Service::start_with(options), provider }
    }

    /// Signs up and adds the provider `acme`.
    pub fn account(&self, name: &str) -> Account {
        self.account_with(name, json!({}))
    }

    /// Like [`Self::account`], with `changes` merged into the provider's settings.
    pub fn account_with(&self, name: &str, changes: Value) -> Account {
        let account = self.sign_up(name);
        account.add_provider(&merged(self.provider_for(&account.id), &changes)).json();
        account
    }

    /// An account that has no provider yet.
    pub fn sign_up(&self, name: &str) -> Account {
        let tenant = self.service.tenant(name);
        let api = tenant.api();
        let id = string(&api.get("/v1/tenants/me").json()["id"]);
        Account { audience: self.audience_of(&id), tenant, api, id, provider: self.provider.clone() }
    }

    /// The settings of the provider `acme` for an account. The claim `sub` is the user's name, and `groups` has the groups.
    pub fn provider_for(&self, account: &str) -> Value {
        json!({
            "name": "acme",
            "issuer": {"url": self.provider.url(), "certificateAuthority": self.provider.ca(), "audiences": [self.audience_of(account)]},
            "claimMappings": {"username": {"claim": "sub"}, "groups": {"claim": "groups"}},
        })
    }

    fn audience_of(&self, account: &str) -> String {
        format!("{}/{account}", self.service.api_url())
    }
}

impl Account {
    /// Creates a cluster and waits for it. Returns kubectl with an administrator's certificate.
    pub fn cluster(&self, name: &str) -> Kubectl {
        self.tenant.run(&["cluster", "create", name, "--wait=2m"]).ok();
        self.tenant.kubectl(name)
    }

    pub fn add_provider(&self, settings: &Value) -> Answer {
        self.api.post("/v1/identity-providers", settings)
    }

    /// Gives `acme:<user>` a role. Returns the member's id.
    pub fn add_user(&self, user: &str, role: &str, clusters: &[&str]) -> String {
        self.add_member(&json!({"user": format!("acme:{user}"), "role": role, "clusters": clusters}))
    }

    /// Gives `acme:<group>` a role. Returns the member's id.
    pub fn add_group(&self, group: &str, role: &str, clusters: &[&str]) -> String {
        self.add_member(&json!({"group": format!("acme:{group}"), "role": role, "clusters": clusters}))
    }

    pub fn add_member(&self, member: &Value) -> String {
        string(&self.api.post("/v1/members", member).json()["id"])
    }

    pub fn remove_member(&self, id: &str) {
        let answer = self.api.send(&Request::new("DELETE", format!("/v1/members/{id}"), ""));
        assert!((200..300).contains(&answer.status), "{answer:?}");
    }

    /// The provider's token for a user of this account. Names have no prefix here.
    pub fn id_token(&self, user: &str, groups: &[&str]) -> String {
        self.provider.sign(&json!({"aud": self.audience, "sub": user, "groups": groups}))
    }

    /// The request that exchanges a provider's token for a key (RFC 8693).
    pub fn exchange_request(&self, token: &str) -> Request {
        let fields = [
            ("grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"),
            ("subject_token_type", "urn:ietf:params:oauth:token-type:id_token"),
            ("subject_token", token),
            ("account", self.id.as_str()),
        ];
        Request::form("/oauth/token", &fields)
    }

    pub fn exchange(&self, token: &str) -> Answer {
        self.api.anonymous().send(&self.exchange_request(token))
    }

    /// The tenant API with the key of a new login. The user or a group must be a member.
    pub fn log_in(&self, user: &str, groups: &[&str]) -> Https {
        self.api.with_bearer(&string(&self.exchange(&self.id_token(user, groups)).json()["access_token"]))
    }

    /// The tenant API with a new key that has a role.
    pub fn key(&self, role: &str, clusters: &[&str]) -> Https {
        self.api.with_bearer(&string(&self.api.post("/v1/api-keys", json!({"role": role, "clusters": clusters})).json()["key"]))
    }

    /// The command line with the key of `caller`.
    pub fn cli(&self, caller: &Https) -> Tenant {
        self.tenant.with_key(&key_of(caller))
    }

    /// kubectl with the exec plugin and the key of `caller`.
    pub fn kubectl(&self, caller: &Https, cluster: &str) -> Kubectl {
        self.cli(caller).kubectl_with(cluster, &["--exec"])
    }

    /// A new `whc_` token of `caller`.
    pub fn cluster_token(&self, caller: &Https, cluster: &str) -> String {
        string(&caller.post(format!("/v1/clusters/{cluster}/tokens"), json!({})).json()["token"])
    }
}

/// The bearer token that `caller` sends.
pub fn key_of(caller: &Https) -> String {
    caller.headers.iter().find_map(|header| header.strip_prefix("Authorization: Bearer ")).expect("the caller has a key").to_owned()
}
