//! Keys and indexes in restic's formats, with the cheapest parameters. The node groups' simulation uses them too.

use aws_lc_rs::cipher::{AES_256, EncryptingKey, EncryptionContext, UnboundCipherKey};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;
use wheelhouse_pki::sha256_hex;

const MASTER_KEY: [u8; 32] = [7; 32];

pub fn key(password: &str) -> Vec<u8> {
    let keys = json!({"encrypt": STANDARD.encode(MASTER_KEY)}).to_string();
    let mut derived = [0; 32];
    scrypt::scrypt(password.as_bytes(), b"", &scrypt::Params::new(1, 1, 1).unwrap(), &mut derived).unwrap();
    let data = encrypt(&derived, keys);
    json!({"N": 2, "r": 1, "p": 1, "salt": "", "data": STANDARD.encode(data)}).to_string().into()
}

/// Names one data file, whose body is `rows`.
pub fn index(rows: &str) -> Vec<u8> {
    let pack = json!({"id": sha256_hex(rows.as_bytes()), "blobs": [{"offset": 0, "length": rows.len()}]});
    encrypt(&MASTER_KEY, json!({"packs": [pack]}).to_string())
}

fn encrypt(key: &[u8; 32], text: String) -> Vec<u8> {
    let (counter, mac, mut body) = ([1; 16], [0; 16], text.into_bytes());
    let key = EncryptingKey::ctr(UnboundCipherKey::new(&AES_256, key).unwrap()).unwrap();
    key.less_safe_encrypt(&mut body, EncryptionContext::Iv128(counter.into())).unwrap();
    [&counter[..], &body, &mac].concat()
}
