//! Decrypts what kube-apiserver has encrypted at rest, with the keys of its EncryptionConfiguration.
//!
//! A value is `k8s:enc:<provider>:v1:<key name>:` followed by:
//!
//! | Provider | Bytes |
//! |---|---|
//! | `aescbc` | IV (16), ciphertext with PKCS #7 padding |
//! | `aesgcm` | nonce (12), ciphertext, tag (16). The etcd key is the associated data |
//! | `secretbox` | nonce (24), tag (16), ciphertext: NaCl's XSalsa20-Poly1305 |

use std::path::Path;

use aws_lc_rs::aead::{self, Aad, LessSafeKey, Nonce, UnboundKey};
use aws_lc_rs::cipher::{self, DecryptionContext, PaddedBlockDecryptingKey, UnboundCipherKey};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use poly1305::Poly1305;
use poly1305::universal_hash::KeyInit;
use salsa20::XSalsa20;
use salsa20::cipher::{KeyIvInit, StreamCipher};
use serde_json::Value;

use crate::error::CliError;
use crate::json::elements;

const PREFIX: &[u8] = b"k8s:enc:";

/// Takes the secret, the etcd key and the bytes after the prefix. Returns `None` for a wrong secret, if it can tell.
type Cipher = fn(&[u8], &str, &[u8]) -> Option<Vec<u8>>;

const PROVIDERS: [(&str, Cipher); 3] = [("aescbc", aes_cbc), ("aesgcm", aes_gcm), ("secretbox", secretbox)];

/// The keys of all resources. Names are unique only within a resource's provider, so several may match a value.
pub struct Decryptor(Vec<Key>);

struct Key {
    provider: &'static str,
    name: String,
    secret: Vec<u8>,
}

/// A value of etcd that is encrypted.
pub struct Encrypted<'a> {
    provider: &'a str,
    key_name: &'a str,
    data: &'a [u8],
}

impl Decryptor {
    pub fn read(path: &Path) -> Result<Self, CliError> {
        let text = wheelhouse_runtime::files::read_text(path).map_err(|error| CliError::file(path, error))?;
        Self::parse(&text).map_err(|reason| CliError::Failed(format!("{}: {reason}", path.display())))
    }

    fn parse(text: &str) -> Result<Self, String> {
        let config: Value = wheelhouse_base::document::parse(text).map_err(|error| format!("the file is neither YAML nor JSON: {error}"))?;
        if config["kind"] != "EncryptionConfiguration" {
            return Err("the file is not an EncryptionConfiguration; pass the file of kube-apiserver's --encryption-provider-config".to_owned());
        }
        let mut keys = Vec::new();
        for entry in elements(&config["resources"]).flat_map(|resource| elements(&resource["providers"])) {
            for (provider, key) in PROVIDERS.iter().flat_map(|(provider, _)| elements(&entry[provider]["keys"]).map(move |key| (*provider, key))) {
                let name = key["name"].as_str().map_or_else(|| key["name"].to_string(), str::to_owned);
                let secret = key["secret"].as_str().and_then(|secret| STANDARD.decode(secret.trim()).ok());
                let secret = secret.ok_or_else(|| format!("the secret of {provider} key {name:?} is not base64"))?;
                keys.push(Key { provider, name, secret });
            }
        }
        Ok(Self(keys))
    }
}

impl<'a> Encrypted<'a> {
    pub fn parse(value: &'a [u8]) -> Option<Self> {
        let mut parts = value.strip_prefix(PREFIX)?.splitn(4, |byte| *byte == b':');
        let [provider, _version, key_name] = std::array::from_fn(|_| parts.next().and_then(|part| std::str::from_utf8(part).ok()));
        Some(Self { provider: provider?, key_name: key_name?, data: parts.next()? })
    }

    /// `is_plausible` recognises a wrong key, because AES-CBC is not authenticated.
    pub fn decrypt(&self, etcd_key: &str, decryptor: Option<&Decryptor>, is_plausible: fn(&[u8]) -> bool) -> Result<Vec<u8>, String> {
        let failure = |advice: &str| format!("{etcd_key} is encrypted with provider {} and key {:?}; {advice}", self.provider, self.key_name);
        let (_, cipher) = PROVIDERS.iter().find(|(provider, _)| *provider == self.provider).ok_or_else(|| {
            failure("only the source cluster can decrypt it: switch that to aescbc or identity, rewrite the objects and save a new snapshot")
        })?;
        let Decryptor(keys) = decryptor.ok_or_else(|| failure("pass the file that has this key with --encryption-config"))?;
        let mut named = keys.iter().filter(|key| key.provider == self.provider && key.name == self.key_name).peekable();
        named.peek().ok_or_else(|| failure("--encryption-config does not have this key"))?;
        let plain = named.find_map(|key| cipher(&key.secret, etcd_key, self.data).filter(|plain| is_plausible(plain)));
        plain.ok_or_else(|| failure("the key of that name in --encryption-config does not decrypt it"))
    }
}

fn aes_cbc(secret: &[u8], _: &str, data: &[u8]) -> Option<Vec<u8>> {
    let (iv, ciphertext) = data.split_first_chunk::<16>()?;
    let key = [&cipher::AES_128, &cipher::AES_192, &cipher::AES_256]
        .into_iter()
        .find_map(|algorithm| PaddedBlockDecryptingKey::cbc_pkcs7(UnboundCipherKey::new(algorithm, secret).ok()?).ok())?;
    key.decrypt(&mut ciphertext.to_vec(), DecryptionContext::Iv128(iv.into())).ok().map(|plain| plain.to_vec())
}

fn aes_gcm(secret: &[u8], etcd_key: &str, data: &[u8]) -> Option<Vec<u8>> {
    let (nonce, ciphertext) = data.split_first_chunk()?;
    let key =
        [&aead::AES_128_GCM, &aead::AES_192_GCM, &aead::AES_256_GCM].into_iter().find_map(|algorithm| UnboundKey::new(algorithm, secret).ok())?;
    let nonce = Nonce::assume_unique_for_key(*nonce);
    LessSafeKey::new(key).open_in_place(nonce, Aad::from(etcd_key), &mut ciphertext.to_vec()).ok().map(|plain| plain.to_vec())
}

/// The first 32 bytes of the key stream are the key of the tag.
fn secretbox(secret: &[u8], _: &str, data: &[u8]) -> Option<Vec<u8>> {
    let (nonce, rest) = data.split_first_chunk::<24>()?;
    let (tag, ciphertext) = rest.split_first_chunk::<16>()?;
    let mut stream = XSalsa20::new_from_slices(secret, nonce).ok()?;
    let mut tag_key = [0; 32];
    stream.apply_keystream(&mut tag_key);
    let mut plain = ciphertext.to_vec();
    stream.apply_keystream(&mut plain);
    (Poly1305::new(&tag_key.into()).compute_unpadded(ciphertext)[..] == *tag).then_some(plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "/registry/secrets/default/a";

    fn decrypt(value: &[u8], config: Option<&str>) -> Result<Vec<u8>, String> {
        let decryptor = config.map(Decryptor::parse).transpose()?;
        Encrypted::parse(value).expect("an encrypted value").decrypt(KEY, decryptor.as_ref(), |plain| plain.starts_with(b"{"))
    }

    fn config(provider: &str, name: &str, secret: u8) -> String {
        let secret = STANDARD.encode([secret; 32]);
        format!("kind: EncryptionConfiguration\r\nresources:\r\n- providers:\r\n  - {provider}: {{keys: [{{name: {name}, secret: {secret}}}]}}\r\n")
    }

    /// `{"a":"b"}` under 32 bytes of 1, made with OpenSSL and libsodium.
    #[test]
    fn each_provider_decrypts_with_its_key_and_names_a_missing_or_wrong_one() {
        for (provider, data) in [
            ("aescbc", "Ojo6Ojo6Ojo6Ojo6Ojo6OozRPgX9DW2B8BnRlcZRSzo="),
            ("aesgcm", "Ojo6Ojo6Ojo6Ojo68By8WH2LIGsqsXC+6tJpyKxuhTl1S8JOYQ=="),
            ("secretbox", "Ojo6Ojo6Ojo6Ojo6Ojo6Ojo6Ojo6Ojo6IFGMxP+ael5Mjpjs3jVOIRiAGaX5L570Cw=="),
        ] {
            let value = [format!("k8s:enc:{provider}:v1:key1:").into_bytes(), STANDARD.decode(data).expect("base64")].concat();
            assert_eq!(decrypt(&value, Some(&config(provider, "key1", 1))).as_deref(), Ok(&br#"{"a":"b"}"#[..]));
            for (config, advice) in [
                (None, "with --encryption-config"),
                (Some(config(provider, "key2", 1)), "does not have this key"),
                (Some(config(provider, "key1", 2)), "does not decrypt it"),
            ] {
                let error = decrypt(&value, config.as_deref()).expect_err("a refusal");
                assert!(error.contains(&format!(r#"provider {provider} and key "key1""#)) && error.contains(advice), "{error}");
            }
            assert!(decrypt(&value[..value.len() - 20], Some(&config(provider, "key1", 1))).is_err());
        }
    }

    #[test]
    fn kms_and_other_files_are_refused_with_advice() {
        assert!(decrypt(b"k8s:enc:kms:v2:vault:x", None).is_err_and(|error| error.contains("provider kms") && error.contains("new snapshot")));
        assert!(Decryptor::parse("kind: Config").is_err_and(|error| error.contains("not an EncryptionConfiguration")));
    }
}
