//! Members on one connection, while the account's settings change.

use http::HeaderMap;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, DuplexStream};
use tokio::time::Instant;
use wheelhouse_access::authn::cluster_token::LIFE;
use wheelhouse_access::authn::jwt::KeySet;
use wheelhouse_access::token::{Claims, Issuer, SigningKey};
use wheelhouse_base::{ClusterId, ManualClock};
use wheelhouse_kinds::fleet::AccountSettings;
use wheelhouse_pki::{ClusterBundle, EcKey, RsaKey};
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::cpu::CpuPool;
use wheelhouse_runtime::egress::Egress;
use wheelhouse_runtime::egress::issuers::KeyCache;
use wheelhouse_store::MemoryStore;

use super::*;
use crate::security::{AuditTrail, Closable, Credentials, Security};

const START: Timestamp = Timestamp::from_secs(1_767_225_600);
const VIEWER: &str = "wheelhouse:viewers system:authenticated";
const ADMIN: &str = "wheelhouse:cluster-admins system:authenticated";

/// The cluster `shop`.
struct Fixture {
    security: Security,
    members: Arc<Members>,
    clock: Arc<ManualClock>,
}

struct Client {
    info: ConnectionInfo,
    far: DuplexStream,
    _near: Closable<DuplexStream>,
}

fn issuer(url: &str) -> Issuer {
    let signing = SigningKey::from_pem(EcKey::generate().unwrap().to_pem().as_bytes()).unwrap();
    Issuer { url: url.into(), audiences: vec![url.into()], signing, retired: vec![] }
}

/// Settings in which Alice has a role.
fn alice(role: &str) -> Value {
    json!({"members": [{"user": "acme:alice", "role": role, "clusters": ["sh*"]}]})
}

/// Alice's login, by the settings of this revision.
fn login(role: Role, settings_revision: Revision) -> ClusterToken {
    let (user, key_id) = ("acme:alice".into(), "k1".into());
    ClusterToken { user, groups: vec![], key_id, is_login: true, role, settings_revision, expires: START.plus(LIFE), key_expires: None }
}

impl Fixture {
    fn new() -> Self {
        let clock = Arc::new(ManualClock::at(START));
        let security = Security::new(Arc::new(MemoryStore::default()), clock.clone(), Credentials::new(vec![], issuer("https://cluster")));
        let bundle = ClusterBundle::create(ClusterId::from_random(1), &RsaKey::generate().unwrap(), START).unwrap();
        let members = Arc::new(Members {
            account: Arc::new(Account::new("a", Arc::new(KeyCache::new(Egress::default(), KeySet::parse)))),
            cluster: "shop".into(),
            key: TokenKey::of(&bundle),
            clock: clock.clone(),
            cpu: CpuPool::default().share(Metrics::default()),
            memory: budget::Account::exact(1 << 20),
        });
        security.members.get_or_init(|| Arc::clone(&members));
        Self { security, members, clock }
    }

    /// `version` is both the generation and the resource version.
    fn set(&self, version: u64, spec: Value) {
        let object = json!({"metadata": {"generation": version, "resourceVersion": version.to_string()}, "spec": spec});
        self.members.account.update(&Arc::new(serde_json::from_value::<AccountSettings>(object).unwrap()), self.clock.now());
    }

    fn seal(&self, token: &ClusterToken) -> String {
        self.members.key.seal(token, &[]).unwrap()
    }

    /// The groups of a request's user.
    async fn groups(&self, client: &Client, token: &str) -> Result<String, u16> {
        let mut headers = HeaderMap::new();
        headers.insert("authorization", format!("Bearer {token}").parse().unwrap());
        let user = self.security.authenticate(&client.info, &headers, &AuditTrail::default()).await;
        user.map(|user| user.groups.join(" ")).map_err(|status| status.code)
    }

    /// A connection on which the token was accepted.
    async fn connect(&self, token: &str) -> Client {
        let client = Client::new();
        self.groups(&client, token).await.unwrap();
        client
    }
}

impl Client {
    fn new() -> Self {
        let (near, far) = tokio::io::duplex(1);
        let (_near, closer) = Closable::new(near);
        Self { info: ConnectionInfo::new(([192, 0, 2, 1], 1).into(), vec![]).closed_by(closer), far, _near }
    }

    /// Time is paused, so the timeout expires only once no task has work left.
    async fn is_closed(&mut self) -> bool {
        tokio::time::timeout(Duration::from_secs(1), self.far.read_u8()).await.is_ok()
    }
}

#[tokio::test(start_paused = true)]
async fn role_follows_the_settings_and_only_losing_rights_closes_the_connection() {
    let f = Fixture::new();
    let (token, mut client) = (f.seal(&login(Role::Viewer, 1)), Client::new());
    for (version, role, groups) in [(1, "auditor", VIEWER), (2, "viewer", VIEWER), (3, "owner", ADMIN), (4, "admin", ADMIN)] {
        f.set(version, alice(role));
        assert!(!client.is_closed().await, "{role}");
        assert_eq!(f.groups(&client, &token).await.as_deref(), Ok(groups));
    }
    f.set(5, alice("viewer"));
    assert!(client.is_closed().await, "it may carry a stream that was opened as admin");

    let mut client = f.connect(&token).await;
    f.set(6, json!({}));
    assert_eq!(f.groups(&client, &token).await, Err(401));
    assert!(client.is_closed().await);

    let mut refused = Client::new();
    assert_eq!(f.groups(&refused, &token).await, Err(401));
    assert!(!refused.is_closed().await, "the client must get its 401");
}

#[tokio::test(start_paused = true)]
async fn new_members_request_waits_for_the_settings_of_its_token() {
    let f = Fixture::new();
    let (token, client, began) = (f.seal(&login(Role::Viewer, 1)), Client::new(), Instant::now());
    assert_eq!(f.groups(&client, &token).await, Err(401), "the host is cut off");
    assert!(began.elapsed() >= SETTINGS_WAIT);

    let began = Instant::now();
    let (groups, ()) = tokio::join!(biased; f.groups(&client, &token), async { f.set(1, alice("viewer")) });
    assert_eq!(groups.as_deref(), Ok(VIEWER));
    let unrelated_change = f.seal(&login(Role::Viewer, 2));
    assert_eq!(f.groups(&client, &unrelated_change).await.as_deref(), Ok(VIEWER));
    assert!(began.elapsed() < SETTINGS_WAIT);
}

#[tokio::test(start_paused = true)]
async fn connection_outlives_its_token_but_not_its_key() {
    let f = Fixture::new();
    let key = |id: &str, key_expires| f.seal(&ClusterToken { is_login: false, key_id: id.into(), key_expires, ..login(Role::Admin, 0) });
    let (lasting, expiring) = (key("k1", None), key("k2", Some(START.plus(2 * LIFE))));
    let (mut first, mut second) = (f.connect(&lasting).await, f.connect(&expiring).await);
    assert!(!first.is_closed().await && !second.is_closed().await);
    f.clock.advance(LIFE);
    assert_eq!(f.groups(&first, &lasting).await, Err(401));

    tokio::time::advance(2 * LIFE).await;
    assert_eq!((first.is_closed().await, second.is_closed().await), (false, true));
    f.set(1, json!({"revoked": [{"key": "k1", "at": "2026-01-01T00:15:00Z"}]}));
    assert!(first.is_closed().await);
}

#[tokio::test(start_paused = true)]
async fn host_that_may_have_missed_a_revocation_closes_connections_with_expired_tokens() {
    let skipped = (3, json!({}));
    let replayed_late = (1, json!({"revoked": [{"key": "other", "at": "2026-01-01T00:00:00Z"}]}));
    for (version, spec) in [skipped, replayed_late] {
        let f = Fixture::new();
        let key = |expires| f.seal(&ClusterToken { is_login: false, expires, ..login(Role::Admin, 0) });
        let (mut old, mut fresh) = (f.connect(&key(START.plus(LIFE))).await, f.connect(&key(START.plus(2 * LIFE))).await);
        f.clock.advance(LIFE);
        f.set(version, spec);
        assert_eq!((old.is_closed().await, fresh.is_closed().await), (true, false));
    }
}

#[tokio::test(start_paused = true)]
async fn sessions_are_charged_once_for_each_holder_and_freed_with_the_connection() {
    let f = Fixture::new();
    f.set(1, alice("viewer"));
    let client = f.connect(&f.seal(&login(Role::Viewer, 1))).await;
    let used = f.members.memory.used();
    f.members.memory.set_limit(used);
    assert!(f.groups(&client, &f.seal(&login(Role::Viewer, 1))).await.is_ok(), "a renewed token continues its session");
    assert_eq!(f.groups(&client, &f.seal(&ClusterToken { key_id: "k2".into(), ..login(Role::Viewer, 1) })).await, Err(429));
    drop(client);
    assert_eq!(f.members.memory.used(), 0);
}

#[tokio::test(start_paused = true)]
async fn token_review_knows_members_for_the_clusters_own_audience() {
    let f = Fixture::new();
    let token = f.seal(&login(Role::Viewer, 1));
    let review = async |audiences: Value| {
        let body = json!({"spec": {"token": token, "audiences": audiences}});
        f.security.review("tokenreviews", "", body, &User::default()).await.unwrap()["status"].take()
    };
    f.set(1, alice("viewer"));
    assert_eq!(review(json!([])).await["user"]["username"], "acme:alice");
    assert_eq!(review(json!(["vault"])).await["error"], "invalid bearer token");
    f.set(2, json!({}));
    assert!(review(json!([])).await["error"].as_str().unwrap().contains("no role on this cluster"));
}

#[tokio::test(start_paused = true)]
async fn id_token_counts_while_its_provider_is_unchanged_and_has_in_clusters() {
    let (f, acme) = (Fixture::new(), issuer("https://acme.example"));
    let settings = |in_clusters: bool, audience: &str, hours: u32| {
        let mut spec = alice("viewer");
        spec["providers"] = json!([{
            "name": "acme", "issuer": {"url": acme.url, "audiences": [audience]}, "claimMappings": {"username": {"claim": "sub"}},
            "login": {"clientID": audience, "hours": hours}, "jwks": acme.jwks(), "inClusters": in_clusters,
        }]);
        spec
    };
    let (now, expires) = (Some(START.as_secs()), Some(START.plus(LIFE).as_secs()));
    let claims =
        Claims { iss: acme.url.clone(), aud: vec!["app".into()], sub: "alice".into(), iat: now, nbf: now, exp: expires, ..Claims::default() };
    let (token, mut client) = (acme.sign(&claims).unwrap(), Client::new());

    f.set(1, settings(false, "app", 1));
    assert_eq!(f.groups(&client, &token).await, Err(401));
    f.set(2, settings(true, "app", 1));
    assert_eq!(f.groups(&client, &token).await.as_deref(), Ok(VIEWER));
    assert_eq!(f.groups(&client, &issuer(&acme.url).sign(&claims).unwrap()).await, Err(401), "another key signed it");
    f.set(3, settings(true, "app", 2));
    assert!(!client.is_closed().await);
    f.set(4, settings(true, "other", 2));
    assert_eq!(f.groups(&client, &token).await, Err(401));
    assert!(client.is_closed().await);
}
