//! The cluster's security as the request path uses it: thin shells around the decisions of `wheelhouse-access`.
//!
//! ```text
//! connection, headers --authenticate--> User --impersonate--> User --authorize--> Decision
//! decoded object      --admit_mutating--> (validation) --admit_validating--> store
//! ```
//!
//! One [`Security`] belongs to one cluster's replica. It reads the store's snapshots and holds the derived policy; it writes nothing.
//! Its only tasks are those that guard the connections of members (`members.rs`) and of recorded
//! credentials (`ledger.rs`).
//!
//! A replica may be behind the leader by some milliseconds. What it allows then was allowed a moment ago; but it must not refuse what
//! just became right (the token of a new account, an object in a new namespace). So a refusal that rests on what was looked up is
//! repeated on a state that is certainly current before it is final.

mod account;
mod audit_log;
mod audit_trail;
mod closable;
mod connection;
mod credentials;
mod decoded;
pub(crate) mod derived;
pub mod ledger;
mod lookups;
mod members;
mod node_access;
pub(crate) mod pods_by_node;
mod test_switches;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use http::HeaderMap;
use serde_json::Value;
use wheelhouse_access::admission::{Notes, Plugin};
use wheelhouse_access::authn::legacy_use::LegacyUse;
use wheelhouse_access::authn::service_account::Accepted;
use wheelhouse_access::authn::{self, InvalidToken, cluster_token};
use wheelhouse_access::authorizer::node;
use wheelhouse_access::impersonation::{self, Impersonated};
use wheelhouse_access::rbac::{Policy, escalation, forbidden::forbidden};
use wheelhouse_access::review::{self, AccessReview};
use wheelhouse_access::token::{self, SignatureError, TokenRequest};
use wheelhouse_access::{Answer, Attributes, Decision, User, admission, authorizer};
use wheelhouse_base::Clock;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::{KeyRange, Snapshot};
use wheelhouse_objects::status::read_status;
use wheelhouse_schema::Minor;
use wheelhouse_store::Store;

use crate::audit::Auditor;
use crate::audit::latency::Layer;

pub use account::Account;
pub use audit_log::{AuditLog, AuditSink, audit_log};
pub use audit_trail::{AuditTrail, Exchange};
pub(crate) use audit_trail::{Seen, Unanswered};
pub use closable::{Closable, Closer};
pub use connection::ConnectionInfo;
use credentials::CredentialStore;
pub use credentials::Credentials;
pub(crate) use derived::{Derived, View};
pub use lookups::SnapshotLookups;
pub(crate) use members::Members;
pub use test_switches::TestSwitches;

/// How long a pod waits for the `default` service account of a namespace that was just created; upstream's ten attempts take as long.
const DEFAULT_ACCOUNT_WAIT: Duration = Duration::from_secs(1);

/// The audit annotation of a token that should have been renewed.
const STALE_TOKEN: &str = "authentication.k8s.io/stale-token";

pub struct Security {
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    credentials: CredentialStore,
    policy: View<Policy>,
    decoded: decoded::Decoded,
    pub(crate) nodes: View<pods_by_node::PodsByNode>,
    audit: Option<AuditSink>,
    pub(crate) auditor: Arc<Auditor>,
    /// Unset in a cluster that belongs to no account.
    pub(crate) members: OnceLock<Arc<Members>>,
    pub(crate) ledger: OnceLock<Arc<dyn ledger::Ledger>>,
    /// Whether nodes are held to their own objects.
    node_restriction: bool,
    switches: TestSwitches,
}

impl Security {
    pub fn new(store: Arc<dyn Store>, clock: Arc<dyn Clock>, credentials: Credentials) -> Self {
        Self {
            auditor: Auditor::new(Arc::clone(&clock)),
            store,
            clock,
            credentials: CredentialStore::new(credentials),
            policy: View::new(),
            decoded: decoded::Decoded::default(),
            nodes: View::new(),
            audit: None,
            members: OnceLock::new(),
            ledger: OnceLock::new(),
            node_restriction: false,
            switches: TestSwitches::default(),
        }
    }

    /// Turns the NodeRestriction admission plugin on, which is off by default as upstream's is.
    #[must_use]
    pub fn with_node_restriction(mut self) -> Self {
        self.node_restriction = true;
        self
    }

    /// Makes this the security of a test server.
    #[must_use]
    pub fn with_test_switches(self, switches: TestSwitches) -> Self {
        Self { switches, ..self }
    }

    pub(crate) fn resets_metrics(&self) -> bool {
        self.switches.resets_metrics
    }

    pub(crate) fn hides_node_metrics(&self) -> bool {
        self.switches.hides_node_metrics
    }

    pub(crate) fn runs(&self, plugin: Plugin) -> bool {
        !self.switches.disabled_plugins.contains(&plugin)
    }

    /// Records every request that matters; see [`audit_log`].
    #[must_use]
    pub fn with_audit(mut self, sink: AuditSink) -> Self {
        self.audit = Some(sink);
        self
    }

    pub(crate) fn clear_caches(&self) {
        self.policy.clear();
        self.decoded.clear();
        self.nodes.clear();
    }

    /// Who is asking. 401 for credentials that prove nothing, also when others would be needed for less than they claim.
    pub async fn authenticate(&self, connection: &ConnectionInfo, headers: &HeaderMap, trail: &AuditTrail) -> Answer<User> {
        let credentials = &self.credentials.current;
        let refused = match connection.user(credentials, self.clock.now()) {
            Some(Ok(user)) if self.is_alive(connection, &user.name).await? && !self.has_kubeconfig_ended(connection, &user.name) => {
                self.check_ledger(connection.ledger_entry(), connection, trail)?;
                return Ok(authn::authenticated(user));
            }
            Some(_) => true,
            None => false,
        };
        if let Some(token) = authn::bearer_token(headers) {
            if let Some(user) = self.members.get().and_then(|members| members.remembered(connection, &token)) {
                return Ok(user);
            }
            // Boxed, so that the futures of all other requests do not grow.
            if let Some(members) = self.members_for(&token)
                && let Some(answer) = Box::pin(members.authenticate(connection, &token)).await
            {
                return answer;
            }
            return match self.token(credentials, &token, &credentials.issuer.audiences).await {
                Ok((accepted, entry)) => {
                    self.check_ledger(entry.as_ref(), connection, trail)?;
                    if let Some(seconds) = accepted.stale_for {
                        let note = format!("subject: {}, seconds after warning threshold: {seconds}", accepted.user.name);
                        trail.annotated([(STALE_TOKEN.to_owned(), note)].into());
                    }
                    Ok(accepted.user)
                }
                Err(error) => {
                    tracing::debug!(%error, "a bearer token was refused");
                    Err(Box::new(Status::unauthorized()))
                }
            };
        }
        if refused || !credentials.anonymous {
            return Err(Box::new(Status::unauthorized()));
        }
        Ok(User::anonymous())
    }

    /// The members, if the token may be one of theirs. A provider never answers for the cluster's own issuer.
    fn members_for(&self, token: &str) -> Option<&Arc<Members>> {
        let is_foreign = || matches!(self.credentials.verify(token), Err(SignatureError::Foreign));
        self.members.get().filter(|members| token.starts_with(cluster_token::PREFIX) || (members.accepts_id_tokens() && is_foreign()))
    }

    /// Whether a revocable certificate still counts. Only a current state can refuse one, because even a leader may lag around an election.
    /// Without a quorum the response is a 503, which clients retry.
    async fn is_alive(&self, connection: &ConnectionInfo, user: &str) -> Answer<bool> {
        let alive = |snapshot: Snapshot| connection.is_alive(user, snapshot);
        if alive(self.store.snapshot()) {
            return Ok(true);
        }
        self.store.barrier().await.map(alive).map_err(|error| Box::new(read_status(&error)))
    }

    /// Also returns the key that the token's entry in the ledger would have.
    async fn token(&self, credentials: &Credentials, token: &str, audiences: &[String]) -> Result<(Accepted, Option<Bytes>), InvalidToken> {
        if let Some(accepted) = self.switches.accept(token, &credentials.issuer.audiences, audiences) {
            return Ok((accepted, None));
        }
        let claims = self.credentials.verify(token);
        let check = |snapshot: Snapshot| {
            let claims = claims.as_deref();
            let lookups = SnapshotLookups(snapshot);
            authn::token(token, claims, &credentials.issuer, audiences, &lookups, self.clock.now())
                .map(|accepted| (accepted, ledger::key_of_token(&lookups.0, token, claims.ok())))
        };
        match check(self.store.snapshot()) {
            // A bad signature stays bad; everything else was looked up.
            Err(error) if !matches!(claims, Err(SignatureError::UnknownKey | SignatureError::Forged)) => match self.store.barrier().await {
                Ok(snapshot) => check(snapshot),
                Err(_) => Err(error),
            },
            answer => answer,
        }
    }

    /// What to record about a token that has just been authenticated, if it is that of a token Secret.
    pub(crate) fn legacy_use(&self, token: &str) -> Option<LegacyUse> {
        let claims = self.credentials.verify(token).ok()?;
        LegacyUse::of(&claims, token, &self.lookups(), self.clock.now())
    }

    /// The user that the request acts as, if its headers name one. `attributes` carry the authenticated user. A request
    /// that does not impersonate reads no clock.
    pub(crate) fn impersonate(
        &self,
        attributes: &Attributes<'_>,
        headers: &HeaderMap,
        metrics: &crate::metrics::ServerMetrics,
        trail: &AuditTrail,
    ) -> Answer<Option<Impersonated>> {
        let mut began = None;
        let minor = || {
            began = Some(std::time::Instant::now());
            minor_of(&self.store.snapshot())
        };
        let outcome = impersonation::impersonate(minor, headers, attributes, &|check| {
            let asked = std::time::Instant::now();
            let decision = self.authorize(check);
            metrics.impersonation_checked(check.verb, decision.allowed(), asked.elapsed());
            decision
        });
        if let Some(began) = began {
            trail.seen().latencies.add(Layer::Impersonation, began.elapsed());
            metrics.impersonated(outcome.as_ref().ok().and_then(Option::as_ref).map(|found| found.constraint.as_str()), began.elapsed());
        }
        outcome
    }

    /// Decides by the newest state this replica has applied.
    pub fn authorize(&self, attributes: &Attributes<'_>) -> Decision {
        self.decide(&self.policy.current(&*self.store), attributes)
    }

    fn decide(&self, policy: &Policy, attributes: &Attributes<'_>) -> Decision {
        if let Some(decision) = self.switches.fixed_decision.as_ref().filter(|_| !attributes.user.in_group(User::MASTERS)) {
            return decision.clone();
        }
        if !node::is_node(attributes.user) {
            // Only the Node authorizer depends on the minor.
            return authorizer::authorize(wheelhouse_schema::Minor::NEWEST, policy, None, attributes);
        }
        node_access::decide(policy, &self.nodes, &*self.store, attributes)
    }

    /// As [`Security::authorize`], with a refusal made into the 403 that the client gets.
    pub fn require(&self, attributes: &Attributes<'_>) -> Answer<Decision> {
        let decision = self.authorize(attributes);
        match &decision {
            Decision::Allow { .. } => Ok(decision),
            Decision::NoOpinion { reason } => Err(Box::new(forbidden(attributes, reason))),
        }
    }

    /// Mutating admission of a create or update, and what is checked right after it: whether the user may grant the rights that an RBAC
    /// object grants. Call it before validation.
    pub async fn admit_mutating(&self, request: &admission::Request<'_>, object: &mut Value) -> Answer<()> {
        let (original, mutated) = {
            let lookups = self.decoded.beside(self.store.snapshot());
            (admission::may_fail_halfway(request, &lookups).then(|| object.clone()), admission::mutate(request, object, &lookups))
        };
        if mutated.is_err() {
            if let Some(original) = original {
                *object = original;
            }
            let snapshot = self.current_state().await?;
            let snapshot = self.wait_for_default_account(request, object, snapshot).await;
            admission::mutate(request, object, &self.decoded.beside(snapshot))?;
        }
        let policy = self.policy.current(&*self.store);
        escalation::check(request, object, &policy, &|check| self.decide(&policy, check))
    }

    /// Validating admission of a write; `object` is `None` for deletes. Call it after validation. The notes are filled in also when the
    /// request is refused.
    pub async fn admit_validating(&self, request: &admission::Request<'_>, object: Option<&Value>, notes: &mut Notes) -> Answer<()> {
        if let Some(object) = object {
            wheelhouse_access::claim_status::check(request, object, &|asked| self.authorize(asked))?;
            admission::certificates::check(request, object, &|asked| self.authorize(asked))?;
            if self.switches.checks_owner_references {
                admission::owner_references::validate(request, object)?;
            }
        }
        let validate = |state: Snapshot, notes: &mut Notes| {
            let lookups = &self.decoded.beside(state);
            if self.node_restriction {
                admission::node_restriction::validate(request, object, lookups)?;
            }
            admission::validate(request, object, lookups, notes)
        };
        if validate(self.store.snapshot(), notes).is_ok() {
            return Ok(());
        }
        *notes = Notes::default();
        validate(self.current_state().await?, notes)
    }

    /// A controller makes the account a moment after the namespace; whoever creates both in one go should not have to know.
    async fn wait_for_default_account(&self, request: &admission::Request<'_>, object: &Value, snapshot: Snapshot) -> Snapshot {
        let Some(key) = admission::awaited_account(request, object).map(|namespace| lookups::object_key("", "serviceaccounts", namespace, "default"))
        else {
            return snapshot;
        };
        if snapshot.get(key.as_bytes()).is_some() || !self.runs(Plugin::ServiceAccount) {
            return snapshot;
        }
        let Ok(mut watch) = self.store.watch(KeyRange::key(key.into_bytes()), snapshot.revision()) else { return snapshot };
        match tokio::time::timeout(DEFAULT_ACCOUNT_WAIT, watch.next()).await {
            Ok(Ok(changes)) => self.store.wait_for(changes.revision, DEFAULT_ACCOUNT_WAIT).await.unwrap_or(snapshot),
            _ => snapshot,
        }
    }

    /// Answers a review: `resource` is its plural, `namespace` the path's, `body` the decoded request.
    pub async fn review(&self, resource: &str, namespace: &str, body: Value, user: &User) -> Answer<Value> {
        if resource == "tokenreviews" {
            return self.review_token(body).await;
        }
        let policy = self.policy.current(&*self.store);
        let decide = |attributes: &Attributes<'_>| self.decide(&policy, attributes);
        match resource {
            "subjectaccessreviews" => review::access(AccessReview::Subject, body, &decide),
            "localsubjectaccessreviews" => review::access(AccessReview::Local { namespace }, body, &decide),
            "selfsubjectaccessreviews" => review::access(AccessReview::SelfSubject { caller: user }, body, &decide),
            "selfsubjectrulesreviews" => review::rules(&body, &|namespace| policy.rules_for(user, namespace)),
            "selfsubjectreviews" => Ok(review::self_subject(user, self.clock.now())),
            _ => Err(Box::new(Status::path_not_found())),
        }
    }

    async fn review_token(&self, body: Value) -> Answer<Value> {
        let (credentials, current) = (&self.credentials.current, SnapshotLookups(self.current_state().await?));
        let token = body["spec"]["token"].as_str().unwrap_or_default();
        let member = match self.members_for(token) {
            Some(members) => Box::pin(members.review(token)).await,
            None => Err(InvalidToken::Unknown),
        };
        review::token(body, &credentials.issuer.audiences, &|token, audiences| {
            // A member's token is for this API server, and for no other audience.
            let common: Vec<String> = credentials.issuer.audiences.iter().filter(|audience| audiences.contains(audience)).cloned().collect();
            if !common.is_empty() && !matches!(member, Err(InvalidToken::Unknown)) {
                return member.clone().map(|user| Accepted { user, audiences: common, stale_for: None });
            }
            if let Some(accepted) = self.switches.accept(token, &credentials.issuer.audiences, audiences) {
                return Ok(accepted);
            }
            let claims = self.credentials.verify(token);
            let accepted = authn::token(token, claims.as_deref(), &credentials.issuer, audiences, &current, self.clock.now())?;
            if ledger::key_of_token(&current.0, token, claims.as_deref().ok()).is_some_and(|key| self.has_ended(&current.0, &key)) {
                return Err(InvalidToken::Refused("the token was revoked with its creator's credentials".to_owned()));
            }
            Ok(accepted)
        })
    }

    /// Answers a TokenRequest for the service account `name`; `body` is the decoded request, `id` a random UUID.
    pub async fn token_request(&self, namespace: &str, name: &str, mut body: Value, id: &str) -> Answer<Value> {
        let current = SnapshotLookups(self.current_state().await?);
        let request = TokenRequest { namespace, name, now: self.clock.now(), id };
        let Some(public) = self.credentials.public_issuer() else {
            return token::request::create(request, body, &self.credentials.current.issuer, &current);
        };
        token::limit_lifetime(&mut body, &public);
        token::request::create(request, body, &public, &current)
    }

    pub(crate) fn set_public_issuer(&self, public: token::PublicIssuer) {
        *self.credentials.public.write() = public;
    }

    pub(crate) fn has_public_issuer(&self) -> bool {
        self.credentials.public.read().url(&self.credentials.current.issuer).is_some()
    }

    pub(crate) fn token_issuer(&self) -> token::Issuer {
        self.credentials.public_issuer().unwrap_or_else(|| self.credentials.current.issuer.clone())
    }

    /// The audiences of a token whose request names none.
    pub fn audiences(&self) -> Vec<String> {
        self.credentials.current.issuer.audiences.clone()
    }

    /// `/openid/v1/jwks`, media type `application/jwk-set+json`.
    pub fn jwks(&self) -> Value {
        self.credentials.current.issuer.jwks()
    }

    /// `/.well-known/openid-configuration`; `jwks_uri` is where verifiers reach the key set, unless the issuer is public.
    pub fn openid_configuration(&self, jwks_uri: &str) -> Value {
        match self.credentials.public_issuer() {
            Some(public) => public.openid_configuration(&format!("{}/openid/v1/jwks", public.url)),
            None => self.credentials.current.issuer.openid_configuration(jwks_uri),
        }
    }

    /// What decisions look up, as this replica's newest state holds it.
    pub fn lookups(&self) -> SnapshotLookups {
        SnapshotLookups(self.store.snapshot())
    }

    /// A state that holds everything acknowledged before now.
    async fn current_state(&self) -> Answer<Snapshot> {
        let state = self.store.barrier().await.map_err(|error| Box::new(Status::service_unavailable(error.to_string())))?;
        wheelhouse_objects::frozen::check(&state).map(|()| state)
    }
}

/// The server refuses every request while the version record is unreadable, so no decision rests on the fallback.
fn minor_of(state: &Snapshot) -> Minor {
    wheelhouse_objects::version::minor_of(state).unwrap_or(Minor::OLDEST)
}

#[cfg(test)]
mod tests;
