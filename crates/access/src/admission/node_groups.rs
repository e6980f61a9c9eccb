//! Restricts the Secrets that node group controllers create to node tokens, which RBAC cannot express.
//!
//! With a node token they can act as any node, and read the Secrets that its pods name. If such a Secret in `kube-system` is missing, creating it as
//! a token Secret would give them the token of any account there.

use serde_json::Value;
use wheelhouse_kinds::core::secret::bootstrap_token;

use super::Request;
use crate::lookups::Answer;

/// The user of the node group controllers.
pub const USER: &str = "wheelhouse:node-groups";

pub(super) fn validate(request: &Request<'_>, object: &Value) -> Answer<()> {
    if request.is("", "secrets") && request.attributes.user.name == USER && object["type"] != bootstrap_token::TYPE {
        return Err(request.forbidden(Some(object), format!("user {USER:?} can only create Secrets of type {}", bootstrap_token::TYPE)));
    }
    Ok(())
}
