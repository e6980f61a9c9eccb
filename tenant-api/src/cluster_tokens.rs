//! Cluster tokens, and what a client needs to use one. Issuing a token writes nothing.

use wheelhouse_access::authn::cluster_token::{ClusterToken, LIFE, TokenKey};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_pki::ClusterBundle;

use crate::auth::Caller;
use crate::problem::Problem;

/// The caller's token for `cluster`, and its expiry. A replica waits for the settings of `settings_revision` before it judges the token.
pub(crate) fn seal(
    caller: &Caller,
    cluster: &Cluster,
    bundle: &ClusterBundle,
    settings_revision: u64,
    now: Timestamp,
) -> Result<(String, Timestamp), Problem> {
    let (key, life_ends) = (caller.stored_key(), Timestamp::from_secs(now.plus(LIFE).as_secs()));
    let token = ClusterToken {
        user: caller.user().to_owned(),
        groups: key.spec.groups.clone(),
        key_id: caller.key().id.clone(),
        is_login: key.is_login(),
        role: caller.role_on(cluster.name()).ok_or_else(|| Problem::not_found("cluster", cluster.name()))?,
        settings_revision,
        expires: key.expires_at().map_or(life_ends, |at| at.min(life_ends)),
        key_expires: key.expires_at(),
    };
    let sealed = TokenKey::of(bundle).seal(&token).map_err(|_| Problem::internal("failed to encrypt the cluster token"))?;
    Ok((sealed, token.expires))
}
