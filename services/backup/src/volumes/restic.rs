//! Reads the two kinds of restic's files that say which data files a copy needs: keys and indexes.
//!
//! The formats are those of restic's design reference, for repository version 2. A node has written these files, so every size and cost in them
//! is bounded. Their MACs are not checked: a file is named by its hash, and a wrong key yields no JSON.

use std::io::Read;

use aws_lc_rs::cipher::{AES_256, DecryptingKey, DecryptionContext, UnboundCipherKey};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use wheelhouse_archive::ResticFile;

/// restic chooses parameters for at most 60 MB.
const MAX_SCRYPT_BYTES: usize = 64 << 20;
/// restic chooses as many as take half a second, which is about ten on a fast machine.
const MAX_SCRYPT_PASSES: usize = 64;
/// restic starts another index after about 20 MB of JSON.
const MAX_INDEX_BYTES: u64 = 64 << 20;
/// The first byte of a file that is compressed with zstd.
const COMPRESSED: u8 = 2;
const MAC_BYTES: usize = 16;

/// The AES key of a repository's files.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct MasterKey(pub [u8; 32]);

#[derive(Deserialize)]
struct KeyFile {
    #[serde(rename = "N")]
    n: usize,
    r: usize,
    p: usize,
    salt: String,
    data: String,
}

#[derive(Deserialize)]
struct Keys {
    encrypt: String,
}

#[derive(Deserialize)]
struct Index {
    packs: Option<Vec<Pack>>,
}

#[derive(Deserialize)]
struct Pack {
    id: String,
    blobs: Vec<Blob>,
}

#[derive(Deserialize)]
struct Blob {
    offset: u64,
    length: u64,
}

impl MasterKey {
    /// Opens a file of `keys/`. That takes about half a second.
    pub fn open(file: &[u8], password: &str) -> Option<Self> {
        let KeyFile { n, r, p, salt, data } = serde_json::from_slice(file).ok()?;
        let of_user = Self(scrypt(password.as_bytes(), &STANDARD.decode(salt).ok()?, n, r, p)?);
        let Keys { encrypt } = serde_json::from_slice(&of_user.decrypt(&STANDARD.decode(data).ok()?)?).ok()?;
        Some(Self(STANDARD.decode(encrypt).ok()?.try_into().ok()?))
    }

    /// The data files that a file of `index/` names, each with the size that it has at least.
    pub fn packs(&self, index: &[u8]) -> Option<Vec<(ResticFile, u64)>> {
        let mut json = self.decrypt(index)?;
        if let [COMPRESSED, frame @ ..] = &json[..] {
            let mut plain = Vec::new();
            let decoder = ruzstd::decoding::StreamingDecoder::new_with_max_window_size(frame, MAX_INDEX_BYTES).ok()?;
            decoder.take(MAX_INDEX_BYTES).read_to_end(&mut plain).ok()?;
            json = plain;
        }
        let Index { packs } = serde_json::from_slice(&json).ok()?;
        let end = |pack: &Pack| pack.blobs.iter().map(|blob| blob.offset.saturating_add(blob.length)).max().unwrap_or(0);
        packs.iter().flatten().map(|pack| Some((ResticFile::parse(&format!("data/{}", pack.id))?, end(pack)))).collect()
    }

    /// A file is a counter's first value, the ciphertext, and a MAC.
    fn decrypt(&self, file: &[u8]) -> Option<Vec<u8>> {
        let (counter, rest) = file.split_first_chunk::<16>()?;
        let mut body = rest[..rest.len().checked_sub(MAC_BYTES)?].to_vec();
        let key = DecryptingKey::ctr(UnboundCipherKey::new(&AES_256, &self.0).ok()?).ok()?;
        key.decrypt(&mut body, DecryptionContext::Iv128(counter.into())).ok()?;
        Some(body)
    }
}

/// The first 32 bytes of scrypt, or `None` for parameters beyond the limits.
fn scrypt(password: &[u8], salt: &[u8], n: usize, r: usize, p: usize) -> Option<[u8; 32]> {
    let is_bounded = p <= MAX_SCRYPT_PASSES && n.is_power_of_two() && n.max(p).checked_mul(r)? <= MAX_SCRYPT_BYTES / 128;
    let parameters = scrypt::Params::new(n.checked_ilog2().filter(|_| is_bounded)?.try_into().ok()?, r.try_into().ok()?, p.try_into().ok()?).ok()?;
    let mut key = [0; 32];
    scrypt::scrypt(password, salt, &parameters, &mut key).ok().map(|()| key)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Written by restic 0.14.0 with the password `secret`.
    const KEY: &str = r#"{"kdf":"scrypt","N":32768,"r":8,"p":2,
        "salt":"dklljPo9dQ1DzQDd9/TIRU0V85yUZlO9qBAIbJzt4r6HuNhNJ1SARIw3plkd3+qv720fG8YMU6oK5IceI8HOqg==",
        "data":"/bOIjn8sJDGSGwggtCD6dX6IM89LL4nAaeDFzmeqNGRrhNrFMpYLH02ozRg/rEExv16bXhCvkhjG59wC6AvTymS5ORAR2UE4Sod9lUTD8UR4KErXzZB5mjkByNSmWvoLP9Caa+VOVPZ6ktRZKPqxvbiHmunaAfyD9M11EGMP/T+yNzM2YNwmJ7PaoHjNyw/yQ0qpptg0ExX7PxHi+SFnhA=="}"#;
    const INDEX: &str = "QV4xQVGAzzbW0DLFnMzNhMygrZ6lADoThnHhkn5b4yIzNmLMSxaQi1TaFSdByzLghPxVTLYZagKWLzJYII3TkvmdA/sK0jSznSajXl2Eri3YlXKjtkrMYuv2\
        gqP3vGIc24p1l0Xi+Im7eB2C90P47ia/eCQa7PWaSqTLC78gD/LbzVL0jlpbHlPalncGkVp49/hkg9gOapPfZgUIl0T39ygH7mxil5VzhAWERxcZu7TWn8IJ\
        Yp2eE50HAffdpWppts4aF6WjnhfvFH8imCMftXXPc5qODHMZi2kS4WyQnpvYlpWLWGSq55lQcE0iExxvc5kCL88YvvEOo19vEqaWTx5C83D+u9V6RBFYAN2H\
        kfsKx8kDkN2hhnpVsiHAUPSwsZzfY2WAIcf6+XmU9szRA2WfSQ==";

    #[test]
    fn index_of_restic_names_its_data_files() {
        let packs = MasterKey::open(KEY.as_bytes(), "secret").unwrap().packs(&STANDARD.decode(INDEX).unwrap()).unwrap();
        assert_eq!(Vec::from_iter(packs.iter().map(|(file, size)| (&file.name()[..8], *size))), [("be3fe88a", 46), ("a26ff49a", 249)]);
        assert!(MasterKey([0; 32]).packs(&STANDARD.decode(INDEX).unwrap()).is_none());
    }

    #[test]
    fn key_file_cannot_make_the_host_work_or_allocate_without_bound() {
        for (n, r, p) in [(1 << 20, 8, 1), (2, usize::MAX, 1), (2, 1 << 18, 64), (2, 8, 65), (0, 8, 1), (3, 8, 1), (2, 0, 1), (2, 8, 0)] {
            assert_eq!(scrypt(b"", b"", n, r, p), None, "{n} {r} {p}");
        }
    }
}
