//! Cluster tokens on disk, because kubectl starts the plugin for every command.
//!
//! The cache is only an optimization: a file that cannot be read or written costs a request, and is not an error.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use wheelhouse_tenant_types::ClusterToken;

use crate::files::write_private;

/// The longest life of a token, in seconds.
const LIFE: i64 = 15 * 60;
/// A token is replaced this many seconds before it expires.
const MARGIN: i64 = 60;

/// It has no `Debug`, so that it stays out of logs.
#[derive(Serialize, Deserialize)]
pub struct Token {
    pub token: String,
    /// Unix time by this machine's clock.
    expires: i64,
    /// Set if the entry's name does not tell the cluster from an earlier namesake.
    #[serde(default)]
    pub cluster_id: Option<String>,
    /// The process on a terminal that last received the token.
    #[serde(default)]
    pub receiver: Option<u32>,
}

impl Token {
    /// On a machine whose clock is behind, the token must not seem to live longer than any does.
    pub fn new(issued: ClusterToken, now: Timestamp) -> Self {
        let expires = issued.expires_at.parse::<Timestamp>().unwrap_or(now).as_second();
        Self { token: issued.token, expires: expires.min(now.as_second() + LIFE), cluster_id: None, receiver: None }
    }

    /// When clients should ask for the next one.
    pub fn renewal(&self) -> Timestamp {
        Timestamp::from_second(self.expires.saturating_sub(MARGIN)).unwrap_or(Timestamp::UNIX_EPOCH)
    }
}

/// The file of one API key and cluster.
pub struct Entry {
    path: PathBuf,
}

/// `wheelhouse/tokens` in `$XDG_CACHE_HOME` or `~/.cache`.
pub fn directory() -> Option<PathBuf> {
    let base = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    Some(base.or_else(|| Some(std::env::home_dir()?.join(".cache")))?.join("wheelhouse/tokens"))
}

impl Entry {
    /// `subject` is everything that the token depends on. The file's name is its hash.
    pub fn new(directory: &Path, subject: &Value) -> Self {
        Self { path: directory.join(URL_SAFE_NO_PAD.encode(digest(&SHA256, subject.to_string().as_bytes()))) }
    }

    pub fn read(&self, now: Timestamp) -> Option<Token> {
        let token: Token = serde_json::from_slice(&fs::read(&self.path).ok()?).ok()?;
        (now < token.renewal() && token.expires <= now.as_second() + LIFE).then_some(token)
    }

    /// Also deletes expired files, of which every login leaves one for each cluster.
    pub fn write(&self, token: &Token) {
        let Some(directory) = self.path.parent() else { return };
        let _ = DirBuilder::new().recursive(true).mode(0o700).create(directory);
        for file in fs::read_dir(directory).into_iter().flatten().flatten() {
            let age = file.metadata().and_then(|file| file.modified()).ok().and_then(|time| time.elapsed().ok());
            if age.is_some_and(|age| age > Duration::from_secs(LIFE.unsigned_abs())) {
                let _ = fs::remove_file(file.path());
            }
        }
        let _ = write_private(&self.path, &serde_json::json!(token).to_string());
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use serde_json::json;

    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(1_800_000_000 + second).unwrap()
    }

    fn token(expires: i64) -> Token {
        Token::new(ClusterToken { token: "whc_t".into(), expires_at: at(expires).to_string() }, at(0))
    }

    #[test]
    fn a_token_is_private_and_used_until_a_minute_before_it_expires() {
        let folder = tempfile::tempdir().unwrap();
        let entry = |key: &str| Entry::new(&folder.path().join("tokens"), &json!([key, "shop"]));
        entry("a").write(&token(900));
        assert_eq!(entry("a").path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!([-1, 0, 839, 840].map(|now| entry("a").read(at(now)).is_some()), [false, true, true, false]);
        assert!(entry("b").read(at(0)).is_none());
        fs::write(entry("a").path, "{").unwrap();
        assert!(entry("a").read(at(0)).is_none());
    }

    #[test]
    fn a_slow_clock_does_not_prolong_a_token() {
        assert_eq!([token(300).renewal(), token(3600).renewal()], [at(240), at(840)]);
    }

    #[test]
    fn writing_deletes_expired_files() {
        let folder = tempfile::tempdir().unwrap();
        let [old, recent, new] = [1, 2, 3].map(|number| Entry::new(folder.path(), &json!(number)));
        recent.write(&token(900));
        fs::File::create(&old.path).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
        new.write(&token(900));
        assert_eq!([old, recent, new].map(|entry| entry.path.exists()), [false, true, true]);
    }
}
