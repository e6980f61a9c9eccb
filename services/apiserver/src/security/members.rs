//! Authenticates the account's members and keys, and closes the connections of those who lose their access.
//!
//! ```text
//! whc_ token ─open──▶ Holder ─role by the account's settings─▶ User with the role's group
//! ID token ─verify─▶     └─▶ a task for each holder on a connection: closes it when the role is gone or lower, or the key has expired
//! ```
//!
//! A connection remembers each holder's last token until the settings change, so most requests cost one hash.

use std::sync::Arc;
use std::time::Duration;

use wheelhouse_access::authn::cluster_token::{self, ClusterToken, TokenKey, group_of, with_role};
use wheelhouse_access::authn::jwt::{Token, Verified};
use wheelhouse_access::authn::{InvalidToken, token_digest};
use wheelhouse_access::{Answer, User};
use wheelhouse_base::{Clock, Revision, Timestamp};
use wheelhouse_kinds::fleet::Role;
use wheelhouse_meta::Status;
use wheelhouse_runtime::budget::{self, Charge};
use wheelhouse_runtime::cpu::CpuShare;
use wheelhouse_runtime::cpu_time::inherit;

use super::account::{Account, Settings, Verifier};
use super::connection::ConnectionInfo;
use crate::transit::too_many_requests;

/// How long a request waits for the settings that its token was issued by. They usually arrive within milliseconds.
const SETTINGS_WAIT: Duration = Duration::from_secs(2);

/// How long a connection remembers that an ID token was verified, as kube-apiserver does. The issuer may withdraw its key.
const ID_TOKEN_MEMORY: Duration = Duration::from_secs(10);

/// How long a connection outlives an ID token. The provider does not report whom it has disabled.
const ID_TOKEN_GRACE: Duration = Duration::from_secs(12 * 3600);

/// Holders on one connection, which a dashboard shares between its users. One more closes it, and the client connects again.
const MAX_SESSIONS: usize = 1024;

/// The memory of a session and its task, without the holder's names.
const SESSION_BYTES: usize = 2048;

/// The members of one cluster.
pub(crate) struct Members {
    pub account: Arc<Account>,
    /// The cluster's name, which members' patterns match.
    pub cluster: String,
    pub key: TokenKey,
    pub clock: Arc<dyn Clock>,
    pub cpu: CpuShare,
    /// Pays for the sessions.
    pub memory: budget::Account,
}

/// Who has proved an identity, and with what.
enum Holder {
    Key(ClusterToken),
    Person(Verified, Arc<Verifier>),
}

/// A holder that has a role.
struct Admitted {
    holder: Holder,
    role: Role,
    /// What the role is from.
    settings: Arc<Settings>,
}

/// A holder on a connection, with one role's group.
pub(super) struct Session {
    user: User,
    verifier: Option<Arc<Verifier>>,
    last: LastToken,
    _charge: Charge,
}

/// A token that needs no second check until `until`, unless the settings change.
struct LastToken {
    digest: [u8; 32],
    revision: Revision,
    until: Timestamp,
}

impl Members {
    /// Whether any provider's ID tokens count here.
    pub(super) fn accepts_id_tokens(&self) -> bool {
        !self.account.settings.borrow().verifiers.is_empty()
    }

    /// The user of a token that the connection has just used.
    pub(super) fn remembered(&self, connection: &ConnectionInfo, token: &str) -> Option<User> {
        let sessions = connection.sessions.lock();
        if sessions.is_empty() {
            return None;
        }
        let (digest, revision, now) = (token_digest(token), self.account.settings.borrow().revision, self.clock.now());
        let session = sessions.iter().find(|session| session.last.digest == digest)?;
        (session.last.revision == revision && now < session.last.until).then(|| session.user.clone())
    }

    /// The user of a request's token; the connection is guarded from now on. `None` if the token is neither a cluster token nor a provider's.
    pub(super) async fn authenticate(self: &Arc<Self>, connection: &ConnectionInfo, token: &str) -> Option<Answer<User>> {
        match self.admit(token).await {
            Ok(admitted) => Some(self.begin_session(connection, token, admitted)),
            Err(InvalidToken::Unknown) => None,
            Err(error) => {
                tracing::debug!(%error, "refused a member's token");
                Some(Err(Status::unauthorized().into()))
            }
        }
    }

    /// The user of a token in a TokenReview.
    pub(super) async fn review(&self, token: &str) -> Result<User, InvalidToken> {
        self.admit(token).await.map(|admitted| admitted.user())
    }

    async fn admit(&self, token: &str) -> Result<Admitted, InvalidToken> {
        let holder = if token.starts_with(cluster_token::PREFIX) { self.open(token).await? } else { self.verify(token).await? };
        let settings = self.account.settings.borrow().clone();
        let refusal = || InvalidToken::Refused("the token's key is revoked, or its holder has no role on this cluster".to_owned());
        let role = holder.role(&settings, &self.cluster).ok_or_else(refusal)?;
        Ok(Admitted { holder, role, settings })
    }

    async fn open(&self, token: &str) -> Result<Holder, InvalidToken> {
        let token = self.key.open(token, self.clock.now()).map_err(|error| InvalidToken::Refused(error.to_string()))?;
        // A member who was just added or promoted must not be refused. A host that is cut off decides by what it has.
        let suffices = |settings: &Arc<Settings>| {
            settings.revision >= token.settings_revision || token.role_by(&settings.object.spec, settings.revision, &self.cluster) >= Some(token.role)
        };
        let mut settings = self.account.settings.subscribe();
        let _ = tokio::time::timeout(SETTINGS_WAIT, async { settings.wait_for(suffices).await.is_ok() }).await;
        Ok(Holder::Key(token))
    }

    async fn verify(&self, token: &str) -> Result<Holder, InvalidToken> {
        let token = Token::parse(token).map_err(|_| InvalidToken::Unknown)?;
        let verifier = self.account.settings.borrow().verifier_of(token.issuer()).ok_or(InvalidToken::Unknown)?;
        let verified = self.account.verify(&verifier, &token, &self.cpu, self.clock.now()).await.map_err(InvalidToken::Refused)?;
        Ok(Holder::Person(verified, verifier))
    }

    fn begin_session(self: &Arc<Self>, connection: &ConnectionInfo, token: &str, admitted: Admitted) -> Answer<User> {
        let user = admitted.user();
        let (until, verifier) = match &admitted.holder {
            Holder::Key(token) => (token.expires, None),
            Holder::Person(verified, verifier) => (verified.expires.min(self.clock.now().plus(ID_TOKEN_MEMORY)), Some(Arc::clone(verifier))),
        };
        let last = LastToken { digest: token_digest(token), revision: admitted.settings.revision, until };
        let mut sessions = connection.sessions.lock();
        let is_same = |session: &Session| session.user == user && session.verifier.as_ref().map(Arc::as_ptr) == verifier.as_ref().map(Arc::as_ptr);
        if let Some(session) = sessions.iter_mut().find(|session| is_same(session)) {
            session.last = last;
            return Ok(user);
        }
        if sessions.len() >= MAX_SESSIONS {
            connection.closer.iter().for_each(super::Closer::close);
            return Err(Status::service_unavailable("too many users share this connection; connect again").into());
        }
        // The session and its task each hold the names.
        let _charge = self.memory.try_charge(SESSION_BYTES + 2 * size_of_names(&user)).map_err(too_many_requests)?;
        sessions.push(Session { user: user.clone(), verifier, last, _charge });
        if let Some(closer) = &connection.closer {
            // Not among the replica's tasks: it guards an upgraded connection for as long as that is open, and ends with it.
            tokio::spawn(inherit(closer.close_when(Arc::clone(self).until_lost(admitted))));
        }
        Ok(user)
    }

    /// Resolves when the holder may no longer do all that the role allowed.
    fn until_lost(self: Arc<Self>, admitted: Admitted) -> impl Future<Output = ()> + Send + use<> {
        // The task must not keep an old version of the settings in memory.
        let (holder, role, mut gaps) = (admitted.holder, admitted.role, admitted.settings.gaps);
        async move {
            let mut changes = self.account.settings.subscribe();
            let is_lost = |settings: &Arc<Settings>| {
                let keeps_role = holder.role(settings, &self.cluster).is_some_and(|now| now >= role || group_of(now) == group_of(role));
                let has_gap = std::mem::replace(&mut gaps, settings.gaps) != settings.gaps;
                // The key of a token that has not expired would still be listed.
                let may_be_revoked = has_gap && matches!(&holder, Holder::Key(token) if token.expires <= self.clock.now());
                !keeps_role || may_be_revoked
            };
            let left = holder.end().map_or(Duration::MAX, |end| end.since(self.clock.now()));
            let _ = tokio::time::timeout(left, async { changes.wait_for(is_lost).await.is_ok() }).await;
        }
    }
}

impl Holder {
    fn role(&self, settings: &Settings, cluster: &str) -> Option<Role> {
        match self {
            Self::Key(token) => token.role_by(&settings.object.spec, settings.revision, cluster),
            Self::Person(Verified { user, .. }, verifier) => {
                let is_unchanged = settings.verifiers.iter().any(|current| Arc::ptr_eq(current, verifier));
                settings.object.spec.role_on(&user.name, &user.groups, cluster).filter(|_| is_unchanged)
            }
        }
    }

    /// When the holder's connections close at the latest.
    fn end(&self) -> Option<Timestamp> {
        match self {
            Self::Key(token) => token.key_expires,
            Self::Person(verified, _) => Some(verified.expires.plus(ID_TOKEN_GRACE)),
        }
    }
}

impl Admitted {
    fn user(&self) -> User {
        let user = match &self.holder {
            Holder::Key(token) => token.holder(),
            Holder::Person(verified, _) => verified.user.clone(),
        };
        with_role(user, self.role)
    }
}

fn size_of_names(user: &User) -> usize {
    let extra = user.extra.iter().flat_map(|(key, values)| values.iter().chain([key]));
    user.groups.iter().chain([&user.name, &user.uid]).chain(extra).map(|text| size_of::<String>() + text.len()).sum()
}

#[cfg(test)]
mod tests;
