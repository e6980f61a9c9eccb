use std::time::Duration;

use wheelhouse_access::authn::jwt::KeySet;
use wheelhouse_apiserver::security::ledger;
use wheelhouse_base::{ManualClock, Timestamp};
use wheelhouse_kinds::core::secret::account_token::withdrawal_key;
use wheelhouse_kinds::fleet::account_settings::ended::{Ended, secret_source};
use wheelhouse_objects::stored;
use wheelhouse_runtime::egress::issuers::KeyCache;
use wheelhouse_runtime::egress::{Egress, Filter};
use wheelhouse_store::MemoryStore;

use super::*;

const SECRET: &str = "/registry/core/secrets/web/robot";
const ACCOUNT: &str = "/registry/core/serviceaccounts/web/robot";

fn empty() -> (StoredLedger, Arc<ManualClock>) {
    let clock = Arc::new(ManualClock::at(Timestamp::from_secs(1_800_000_000)));
    let keys = KeyCache::new(Egress::new(Filter::from_flags(&[], &[]).unwrap()), KeySet::parse);
    let (account, cluster) = (Arc::new(Account::new("tenant-a", Arc::new(keys))), (ClusterId::from_random(1), "shop".to_owned()));
    (StoredLedger { store: Arc::new(MemoryStore::default()), clock: clock.clone(), account, cluster, server: Weak::new() }, clock)
}

fn author(name: &str, entry: Option<Bytes>) -> Author {
    let mut author = Author::default();
    author.user.name = name.to_owned();
    author.entry = entry;
    author
}

impl StoredLedger {
    async fn token(&self, author: &Author) -> Answer<Option<Bytes>> {
        Ok(self.record_token(author, "web", "robot", &json!({})).await?.and_then(|jti| ledger::key_of_jti(&jti)))
    }

    async fn commit(&self, txn: Txn) -> bool {
        matches!(self.store.commit(Command::Txn { txn, fence: None }).await.unwrap(), Outcome::Txn(outcome) if outcome.succeeded)
    }

    fn plan(&self, author: &Author, key: &str, object: &Value) -> (Txn, Option<String>) {
        let value = stored::encode(object);
        let mut txn = Txn::default().put(key.to_owned(), value.clone());
        let warning = self.record_write(author, key.as_bytes(), &value, &self.store.snapshot(), &mut txn).unwrap();
        (txn, warning)
    }

    async fn write(&self, user: &str, key: &str, object: &Value) -> Option<String> {
        let (txn, warning) = self.plan(&author(user, None), key, object);
        assert!(self.commit(txn).await);
        warning
    }

    async fn revoke(&self, user: &str) -> Value {
        let body = json!({"creators": [user], "revoke": true}).to_string().into();
        let request = HostRequest { method: http::Method::POST, path: String::new(), query: String::new(), user: Author::default().user, body };
        serde_json::from_slice(self.serve(request).await.unwrap().body()).unwrap()
    }

    fn entries(&self) -> usize {
        entry::below(&self.store.snapshot(), ledger::PREFIX).count()
    }
}

fn token_secret() -> Value {
    let annotations = json!({"kubernetes.io/service-account.name": "robot", "kubernetes.io/service-account.uid": "1"});
    json!({"metadata": {"name": "robot", "namespace": "web", "annotations": annotations}, "type": entry::TOKEN_SECRET_TYPE})
}

#[tokio::test]
async fn tokens_share_an_entry_until_it_is_revoked_and_old_entries_are_pruned() {
    let ((book, clock), ann) = (empty(), author("acme:ann", None));
    let first = book.token(&ann).await.unwrap();
    assert_eq!(book.token(&ann).await.unwrap(), first);
    assert_eq!(book.token(&author("system:serviceaccount:web:pod", None)).await.unwrap(), None);
    assert_eq!(book.revoke("acme:bob").await["revoked"], json!([]));
    assert_eq!(book.revoke("acme:ann").await["revoked"][0]["id"], "web/robot");
    let second = book.token(&ann).await.unwrap();
    assert_eq!([first, second].map(|key| ledger::is_revoked(&book.store.snapshot(), &key.unwrap())), [true, false]);
    clock.advance(Duration::from_secs(8 * 86_400));
    book.token(&ann).await.unwrap();
    assert_eq!(book.entries(), 1);
}

#[tokio::test]
async fn a_request_in_flight_during_a_revocation_creates_nothing() {
    let (book, _) = empty();
    let holder = author("system:serviceaccount:web:robot", book.token(&author("acme:ann", None)).await.unwrap());
    let (late, _) = book.plan(&holder, SECRET, &token_secret());
    book.revoke("acme:ann").await;
    assert!(!book.commit(late).await);
    assert_eq!(book.token(&holder).await.unwrap_err().code, 401);
}

#[tokio::test]
async fn a_recreated_token_secret_stays_revoked_until_its_account_is_another() {
    let (book, _) = empty();
    book.write("acme:ann", SECRET, &token_secret()).await;
    book.revoke("acme:ann").await;
    for (uid, stays) in [("1", true), ("2", false)] {
        book.commit(Txn::default().delete(SECRET)).await;
        book.token(&author("acme:bob", None)).await.unwrap();
        book.write("acme:bob", ACCOUNT, &json!({"metadata": {"name": "robot", "uid": uid}})).await;
        assert_eq!(book.write("acme:bob", SECRET, &token_secret()).await.is_some(), stays);
        assert_eq!(ledger::is_revoked(&book.store.snapshot(), &ledger::key_of_object(SECRET.as_bytes())), stays);
    }
}

#[tokio::test]
async fn a_controllers_namesake_does_not_inherit_the_creator() {
    let (book, _) = empty();
    book.write("acme:ann", SECRET, &token_secret()).await;
    book.commit(Txn::default().delete(SECRET)).await;
    book.write("system:serviceaccount:web:operator", SECRET, &token_secret()).await;
    let found = book.revoke("acme:ann").await;
    assert_eq!((&found["items"], &found["unattributed"][0]["id"]), (&json!([]), &json!("web/robot")));
}

#[tokio::test]
async fn anonymous_access_belongs_only_to_the_user_who_granted_it() {
    let ((book, _), key) = (empty(), "/registry/rbac.authorization.k8s.io/clusterrolebindings/open");
    let mut subjects = Vec::new();
    for (user, subject) in [("acme:bob", "system:anonymous"), ("acme:ann", "acme:cy")] {
        subjects.push(json!({"name": subject}));
        book.write(user, key, &json!({"metadata": {"name": "open"}, "roleRef": {"name": "view"}, "subjects": subjects})).await;
    }
    let found = book.revoke("acme:ann").await;
    assert_eq!((&found["items"], &found["kept"][0]["id"]), (&json!([]), &json!("clusterrolebindings/open")));
    assert_eq!(book.revoke("acme:bob").await["items"][0]["kind"], "anonymous access");
}

impl StoredLedger {
    async fn set_account(&self, uid: &str) {
        self.commit(Txn::default().put(ACCOUNT, stored::encode(&json!({"metadata": {"name": "robot", "uid": uid}})))).await;
    }

    /// Deletes the object, and writes a neighbouring entry, which prunes.
    async fn delete(&self, key: &str) {
        self.commit(Txn::default().delete(key.to_owned())).await;
        self.write("acme:cy", "/registry/rbac.authorization.k8s.io/clusterrolebindings/other", &json!({"metadata": {"name": "other"}})).await;
        self.commit(Txn::default().delete("/registry/rbac.authorization.k8s.io/clusterrolebindings/other")).await;
    }

    /// As bob's restore of objects does. Returns the warning.
    async fn restore(&self, key: &str, object: &Value) -> Option<String> {
        let mut bob = author("acme:bob", None);
        bob.is_restore = true;
        let (txn, warning) = self.plan(&bob, key, object);
        assert!(self.commit(txn).await);
        warning
    }

    /// Whether authentication refuses the token that the Secret holds for this account.
    fn refuses(&self, account_uid: &str) -> bool {
        let state = self.store.snapshot();
        ledger::is_revoked(&state, &ledger::key_of_token_secret(&state, ledger::key_of_object(SECRET.as_bytes()), account_uid))
    }
}

fn filled_secret() -> Value {
    let mut secret = token_secret();
    secret["data"] = json!({"token": "YQ=="});
    secret
}

/// Ann has created a token Secret for the account `1`, and it is deleted.
async fn with_deleted_token() -> (StoredLedger, Arc<ManualClock>) {
    let (book, clock) = empty();
    book.set_account("1").await;
    book.write("acme:ann", SECRET, &token_secret()).await;
    book.delete(SECRET).await;
    (book, clock)
}

#[tokio::test]
async fn a_restored_token_belongs_to_its_creator_and_not_to_who_restored_it() {
    let (book, clock) = with_deleted_token().await;
    clock.advance(Duration::from_secs(30 * 86_400));
    book.delete(SECRET).await;
    assert_eq!(book.restore(SECRET, &filled_secret()).await, None);
    assert_eq!(book.revoke("acme:bob").await["items"], json!([]));
    assert!(!book.refuses("1"));
    assert_eq!(book.revoke("acme:ann").await["items"][0]["id"], "web/robot");
    assert!(book.refuses("1"));
}

#[tokio::test]
async fn a_token_whose_secret_was_deleted_during_the_revocation_returns_revoked() {
    let (book, _) = with_deleted_token().await;
    assert_eq!(book.revoke("acme:ann").await["items"], json!([]));
    assert!(book.restore(SECRET, &filled_secret()).await.unwrap().contains("stays invalid"));
    assert!(book.refuses("1"));
}

#[tokio::test]
async fn a_namesake_with_the_same_token_belongs_to_both_creators() {
    for creator in ["acme:ann", "acme:bob"] {
        let (book, _) = with_deleted_token().await;
        book.write("acme:bob", SECRET, &token_secret()).await;
        book.revoke(creator).await;
        assert!(book.refuses("1"), "{creator}");
    }
}

#[tokio::test]
async fn a_namesake_for_another_account_does_not_hide_the_earlier_token() {
    let (book, _) = with_deleted_token().await;
    book.set_account("2").await;
    book.write("acme:bob", SECRET, &token_secret()).await;
    assert_eq!(book.revoke("acme:ann").await["items"], json!([]), "bob's Secret must not be deleted");
    assert_eq!(["1", "2"].map(|account| book.refuses(account)), [true, false]);
}

#[tokio::test]
async fn a_restored_token_without_a_recorded_creator_is_still_listed_as_such() {
    let (book, clock) = with_deleted_token().await;
    clock.advance(Duration::from_secs(400 * 86_400));
    book.delete(SECRET).await;
    book.restore(SECRET, &filled_secret()).await;
    assert_eq!(book.revoke("acme:ann").await["unattributed"][0]["id"], "web/robot");
}

#[tokio::test]
async fn restored_anonymous_access_keeps_its_creator() {
    let ((book, _), key) = (empty(), "/registry/rbac.authorization.k8s.io/clusterrolebindings/open");
    let binding = json!({"metadata": {"name": "open"}, "roleRef": {"name": "view"}, "subjects": [{"name": "system:anonymous"}]});
    book.write("acme:ann", key, &binding).await;
    book.delete(key).await;
    assert_eq!(book.restore(key, &binding).await, None);
    let found = book.revoke("acme:ann").await;
    assert_eq!([&found["items"][0]["kind"], &found["kept"][0]["kind"]], ["anonymous access", "binding"]);
    book.delete(key).await;
    let bob = Author { is_restore: true, ..author("acme:bob", None) };
    let refused = book.record_write(&bob, key.as_bytes(), &stored::encode(&binding), &book.store.snapshot(), &mut Txn::default());
    assert!(refused.unwrap_err().message.contains("access that was revoked"));
}

impl StoredLedger {
    /// Records a revocation in the account, which the cluster has not applied.
    fn end(&self, source: &str) {
        let mut settings = AccountSettings::clone(&self.account.settings());
        settings.spec.end(Ended::of(source.to_owned()), self.clock.now());
        settings.metadata.resource_version = Some(settings.spec.ended.len().to_string());
        self.account.update(&Arc::new(settings), self.clock.now());
    }

    async fn apply(&self) -> IssuedCredentials {
        self.run(&Query::applying(Timestamp::default())).await.unwrap()
    }
}

#[tokio::test]
async fn the_accounts_revocation_counts_before_it_is_applied_and_not_for_later_tokens() {
    let ((book, _), ann) = (empty(), author("acme:ann", None));
    let before = book.token(&ann).await.unwrap().unwrap();
    book.end("acme:ann");
    let after = book.token(&ann).await.unwrap().unwrap();
    let ended = || [&before, &after].map(|key| book.has_ended(&book.store.snapshot(), key));
    assert_eq!(ended(), [true, false]);
    assert_eq!(book.token(&author("system:serviceaccount:web:robot", Some(before.clone()))).await.unwrap_err().code, 401);
    assert_eq!([book.apply().await.revoked.len(), book.apply().await.revoked.len()], [1, 0]);
    assert!(ledger::is_revoked(&book.store.snapshot(), &before) && ended() == [true, false]);
}

#[tokio::test]
async fn a_token_secret_that_a_pod_used_at_the_revocation_stays_when_the_pod_goes() {
    let ((book, _), pod) = (empty(), "/registry/core/pods/web/app");
    book.write("acme:ann", SECRET, &token_secret()).await;
    let spec = json!({"volumes": [{"name": "token", "secret": {"secretName": "robot"}}]});
    book.commit(Txn::default().put(pod, stored::encode(&json!({"metadata": {"name": "app"}, "spec": spec})))).await;
    book.end("acme:ann");
    assert_eq!(book.apply().await.kept.iter().map(ToString::to_string).collect::<Vec<_>>(), ["token Secret web/robot"]);
    book.commit(Txn::default().delete(pod)).await;
    assert!(!book.has_ended(&book.store.snapshot(), &ledger::key_of_object(SECRET.as_bytes())));
}

#[tokio::test]
async fn a_kubeconfig_without_an_entry_ends_with_its_annotated_creator_or_by_its_name() {
    let (book, _) = empty();
    let keys = ["a", "b", "c"].map(|id| format!("/registry/core/secrets/kube-system/wheelhouse-credential-{id}"));
    for (key, creators) in keys.iter().zip([r#"["key:old"]"#, "[]", r#"["key:other"]"#]) {
        let metadata = json!({"annotations": {"fleet.wheelhouse.dev/created-by": creators}});
        book.commit(Txn::default().put(key.clone(), stored::encode(&json!({"metadata": metadata, "type": "wheelhouse.dev/credential"})))).await;
    }
    book.end("key:old");
    book.end(&secret_source(&book.cluster.0, "wheelhouse-credential-b"));
    assert_eq!(keys.map(|key| book.has_ended(&book.store.snapshot(), &ledger::key_of_object(key.as_bytes()))), [true, true, false]);
    assert_eq!(book.apply().await.items.iter().map(|item| &item.id).collect::<Vec<_>>(), ["a", "b"]);
}

#[tokio::test]
async fn the_name_of_a_removed_token_secret_is_free_for_a_new_token_but_not_for_the_old() {
    for (again, stays_revoked) in [(token_secret(), false), (filled_secret(), true)] {
        let (book, _) = empty();
        book.set_account("1").await;
        book.write("acme:ann", SECRET, &filled_secret()).await;
        book.revoke("acme:ann").await;
        let mut removal = Txn::default().delete(SECRET);
        book.record_deletion(SECRET.as_bytes(), &book.store.snapshot(), &mut removal);
        assert!(book.commit(removal).await);
        assert_eq!([book.write("acme:bob", SECRET, &again).await.is_some(), book.refuses("1")], [stays_revoked; 2]);
    }
}

#[tokio::test]
async fn a_deletion_withdraws_tokens_unless_their_namespace_goes() {
    for (namespace, withdraws) in [(json!({}), true), (json!({"deletionTimestamp": "2026-01-01T00:00:00Z"}), false)] {
        let (book, _) = empty();
        book.commit(Txn::default().put("/registry/core/namespaces/web", stored::encode(&json!({"metadata": namespace})))).await;
        book.write("acme:ann", SECRET, &filled_secret()).await;
        let token = book.token(&author("acme:ann", None)).await.unwrap().unwrap();
        for key in [SECRET, ACCOUNT] {
            let mut txn = Txn::default().delete(key);
            book.record_deletion(key.as_bytes(), &book.store.snapshot(), &mut txn);
            assert!(book.commit(txn).await);
        }
        let is_marked = || book.store.snapshot().get(withdrawal_key(&filled_secret()).unwrap().as_bytes()).is_some();
        assert_eq!([is_marked(), ledger::is_revoked(&book.store.snapshot(), &token)], [withdraws; 2]);
        book.restore(SECRET, &filled_secret()).await;
        assert!(!is_marked(), "the deletion is undone");
    }
}
