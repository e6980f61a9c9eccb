//! API keys: `whk_<id>_<43 base64url characters>`. The id starts with the account's id.

use wheelhouse_base::text::trim;

use crate::Scope;

/// Characters of a tenant's id: 50 bits.
pub const TENANT_ID_LENGTH: usize = 10;
/// Characters that tell a tenant's keys apart.
pub const KEY_SUFFIX_LENGTH: usize = 8;
/// What a login and a key with a role start with.
pub const ROLE_KEY_PREFIX: &str = "whr_";
/// 32 bytes in base64.
const SECRET_LENGTH: usize = 43;

/// A well-formed key. It has no `Debug`, so that it stays out of logs.
#[derive(Clone, Copy)]
pub struct Key<'a> {
    /// The whole key, without what surrounded it.
    pub text: &'a str,
    /// [`Scope::Account`] for a key that [has a role](Key::has_role), whose scope only the server knows.
    pub scope: Scope,
    pub id: &'a str,
}

impl Key<'_> {
    /// Whether it is a login, or was created with a role.
    pub fn has_role(&self) -> bool {
        self.text.starts_with(ROLE_KEY_PREFIX)
    }
}

/// Reads a key from a header, a variable, a file or a form. The error does not quote it.
pub fn api_key(text: &str) -> Result<Key<'_>, String> {
    let text = trim(text);
    let with_prefix = |prefix: &str, scope: Scope| {
        let (id, secret) = text.strip_prefix(prefix)?.split_once('_')?;
        let is_id = id.len() == TENANT_ID_LENGTH + KEY_SUFFIX_LENGTH && is_base32(id);
        let is_secret = secret.len() == SECRET_LENGTH && secret.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'));
        (is_id && is_secret).then_some(Key { text, scope, id })
    };
    let of_scope = |scope: Scope| with_prefix(scope.prefix(), scope);
    let key = of_scope(Scope::Account).or_else(|| of_scope(Scope::Kubernetes)).or_else(|| with_prefix(ROLE_KEY_PREFIX, Scope::Account));
    key.ok_or_else(|| "is not an API key; a key starts with whk_ or whr_ and has 66 characters".to_owned())
}

/// Whether `text` has the form of an account's ID.
pub fn is_account_id(text: &str) -> bool {
    text.len() == TENANT_ID_LENGTH && is_base32(text)
}

fn is_base32(text: &str) -> bool {
    text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'2'..=b'7'))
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
        assert_eq!(["whk", "whr"].map(|prefix| api_key(&text.replace("whk", prefix)).map(|key| key.has_role())), [Ok(false), Ok(true)]);
        assert!(api_key(&text[..65]).is_err_and(|error| error.contains(&text.len().to_string())));
    }

    #[test]
    fn bearer_scheme_ignores_case() {
        assert_eq!(["Bearer k", "bearer k", "BEARER  k", "Basic k", "Bearerk"].map(bearer), [Some("k"), Some("k"), Some("k"), None, None]);
    }
}
