//! API keys: `whk_<id>_<43 base64url characters>`. The id starts with the account's id.

use crate::Scope;

/// Characters of a tenant's id: 50 bits.
pub const TENANT_ID_LENGTH: usize = 10;
/// Characters that tell a tenant's keys apart.
pub const KEY_SUFFIX_LENGTH: usize = 8;
/// 32 bytes in base64.
const SECRET_LENGTH: usize = 43;

/// A well-formed key. It has no `Debug`, so that it stays out of logs.
#[derive(Clone, Copy)]
pub struct Key<'a> {
    /// The whole key, without what surrounded it.
    pub text: &'a str,
    pub scope: Scope,
    pub id: &'a str,
}

/// Reads a key from a header, a variable, a file or a form. The error does not quote it.
pub fn api_key(text: &str) -> Result<Key<'_>, String> {
    let text = super::trim(text);
    let of_scope = |scope: Scope| {
        let (id, secret) = text.strip_prefix(scope.prefix())?.split_once('_')?;
        let is_id = id.len() == TENANT_ID_LENGTH + KEY_SUFFIX_LENGTH && id.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'2'..=b'7'));
        let is_secret = secret.len() == SECRET_LENGTH && secret.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'));
        (is_id && is_secret).then_some(Key { text, scope, id })
    };
    let key = of_scope(Scope::Account).or_else(|| of_scope(Scope::Kubernetes));
    key.ok_or_else(|| "is not an API key; a key starts with whk_ and has 66 characters".to_owned())
}

/// The token of an `Authorization` header. The scheme's case does not matter (RFC 9110, 11.1).
pub fn bearer(header: &str) -> Option<&str> {
    let (scheme, token) = header.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_is_found_between_blanks_and_a_byte_order_mark() {
        let (id, secret) = ("a".repeat(18), "_".repeat(43));
        let text = format!("whk_{id}_{secret}");
        for given in [text.clone(), format!("{text}\r\n"), format!("\u{feff}{text} ")] {
            assert_eq!(api_key(&given).map(|key| (key.text, key.scope, key.id)), Ok((text.as_str(), Scope::Account, id.as_str())));
        }
        assert_eq!(api_key(&text.replace("whk", "whs")).map(|key| key.scope), Ok(Scope::Kubernetes));
        assert!(api_key(&text[..65]).is_err_and(|error| error.contains(&text.len().to_string())));
    }

    #[test]
    fn bearer_scheme_ignores_case() {
        assert_eq!(["Bearer k", "bearer k", "BEARER  k", "Basic k", "Bearerk"].map(bearer), [Some("k"), Some("k"), Some("k"), None, None]);
    }
}
