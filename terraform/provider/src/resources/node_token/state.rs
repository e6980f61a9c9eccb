//! A node token as the state file keeps it. Pure.

use serde::{Deserialize, Serialize};
use wheelhouse_kinds::fleet::cluster::settings::duration;
use wheelhouse_tenant_types::{Credential, NewNodeToken, NodeTokenRequest};

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct NodeToken {
    pub cluster: String,
    pub cluster_id: Option<String>,
    pub ttl: Option<String>,
    pub description: Option<String>,
    pub id: Option<String>,
    pub token: Option<String>,
    pub ca_cert_hash: Option<String>,
    pub join_command: Option<String>,
    pub created_at: Option<String>,
    pub expires_at: Option<String>,
}

impl NodeToken {
    pub fn is(&self, listed: &Credential) -> bool {
        self.id.as_ref() == Some(&listed.id)
    }

    pub fn request(&self) -> NodeTokenRequest {
        let ttl_seconds = self.ttl.as_deref().and_then(duration).map(|life| life.as_secs());
        NodeTokenRequest { ttl_seconds, description: self.description.clone().unwrap_or_default() }
    }

    /// With what the API tells once.
    pub fn made(self, answer: NewNodeToken) -> Self {
        let made = Self { token: Some(answer.token), ca_cert_hash: Some(answer.ca_cert_hash), join_command: Some(answer.join_command), ..self };
        made.seen(answer.credential)
    }

    /// With what the API tells whenever it is asked.
    pub fn seen(self, answer: Credential) -> Self {
        let Credential { id, description, created_at, expires_at } = answer;
        Self { id: Some(id), description: Some(description), created_at, expires_at: Some(expires_at), ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_life_is_told_in_seconds() {
        let token = NodeToken { ttl: Some("1h".into()), ..NodeToken::default() };
        assert_eq!(token.request(), NodeTokenRequest { description: String::new(), ttl_seconds: Some(3600) });
    }

    #[test]
    fn reading_keeps_what_is_told_once() {
        let listed = |id: &str| Credential { id: id.into(), description: "d".into(), ..Credential::default() };
        let made = NodeToken::default().made(NewNodeToken { credential: listed("a"), token: "a.b".into(), ..NewNodeToken::default() });
        let seen = made.clone().seen(listed("a"));
        assert!(made == seen && seen.token.as_deref() == Some("a.b"));
        assert!(seen.is(&listed("a")) && !seen.is(&listed("b")) && !NodeToken::default().is(&listed("")));
    }
}
