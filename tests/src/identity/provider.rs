//! An OpenID provider on loopback that serves discovery and keys over HTTPS. The test signs its tokens, so they can say anything.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::{KeyPair, KeySize};
use aws_lc_rs::signature::{KeyPair as _, RSA_PKCS1_SHA256};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use parking_lot::Mutex;
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_pki::{AltName, Authority, Leaf, Subject, Usage, Validity};
use wheelhouse_runtime::tls::{CertificateSlot, api_server_config};

/// Longer than any test or benchmark.
const LIFE: Duration = Duration::from_secs(3600);

/// Serves until the process ends. Clones are the same provider.
#[derive(Clone)]
pub struct Provider {
    address: String,
    ca: String,
    state: Arc<Mutex<State>>,
}

/// What the provider does with the requests for a path.
#[derive(Clone, Debug)]
pub enum Reply {
    Json(Value),
    /// A whole HTTP response.
    Raw(String),
    /// Keeps the connection open and never responds.
    Hang,
}

struct State {
    key: KeyPair,
    generation: u32,
    replies: BTreeMap<String, Reply>,
    requests: Vec<String>,
}

impl Provider {
    /// The path of the discovery document.
    pub const DISCOVERY: &str = "/.well-known/openid-configuration";
    /// The path of the key set.
    pub const KEYS: &str = "/jwks";

    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let (ca, certificate, key) = server_certificate(&[]);
        let tls = api_server_config(CertificateSlot::from_pem(&certificate, &key).expect("a key pair"), &[b"http/1.1"]).expect("TLS settings");
        let state = Arc::new(Mutex::new(State { key: new_key(), generation: 1, replies: BTreeMap::new(), requests: Vec::new() }));
        let provider = Self { address: listener.local_addr().expect("an address").to_string(), ca, state: Arc::clone(&state) };
        provider.reply(Self::DISCOVERY, Reply::Json(provider.discovery()));
        provider.reply(Self::KEYS, Reply::Json(provider.jwks()));
        std::thread::spawn(move || {
            for socket in listener.incoming().flatten() {
                let (tls, state) = (Arc::clone(&tls), Arc::clone(&state));
                std::thread::spawn(move || serve(socket, tls, &state));
            }
        });
        provider
    }

    /// `127.0.0.1:port`.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// The issuer's URL.
    pub fn url(&self) -> String {
        format!("https://{}", self.address)
    }

    /// The CA of its serving certificate, in PEM.
    pub fn ca(&self) -> &str {
        &self.ca
    }

    /// The discovery document that it starts with.
    pub fn discovery(&self) -> Value {
        let url = self.url();
        json!({
            "issuer": url,
            "jwks_uri": format!("{url}{}", Self::KEYS),
            "authorization_endpoint": format!("{url}/authorize"),
            "token_endpoint": format!("{url}/token"),
            "response_types_supported": ["code"],
            "subject_types_supported": ["public"],
            "id_token_signing_alg_values_supported": ["RS256"],
            "code_challenge_methods_supported": ["S256"],
        })
    }

    /// The key set with the current key. Every provider calls its first key `key-1`.
    pub fn jwks(&self) -> Value {
        let state = self.state.lock();
        // In the DER of a 2048-bit RSAPublicKey, nine bytes precede the modulus, and the three bytes of the exponent are the last.
        let der = state.key.public_key().as_ref();
        let (n, e) = (URL_SAFE_NO_PAD.encode(&der[9..9 + 256]), URL_SAFE_NO_PAD.encode(&der[der.len() - 3..]));
        json!({"keys": [{"kty": "RSA", "use": "sig", "alg": "RS256", "kid": format!("key-{}", state.generation), "n": n, "e": e}]})
    }

    /// Replaces the signing key, and publishes only the new one.
    pub fn rotate(&self) {
        {
            let mut state = self.state.lock();
            state.key = new_key();
            state.generation += 1;
        }
        self.reply(Self::KEYS, Reply::Json(self.jwks()));
    }

    /// A JWT with these claims. `iss`, `iat` and `exp` get valid values unless they are given.
    pub fn sign(&self, claims: &Value) -> String {
        self.sign_with_header(&json!({}), claims)
    }

    /// Like [`Self::sign`], with other values in the header. The signature is always RS256.
    pub fn sign_with_header(&self, header: &Value, claims: &Value) -> String {
        let (state, now) = (self.state.lock(), jiff::Timestamp::now());
        let header = merged(json!({"alg": "RS256", "typ": "JWT", "kid": format!("key-{}", state.generation)}), header);
        let claims = merged(json!({"iss": self.url(), "iat": now.as_second(), "exp": (now + LIFE).as_second()}), claims);
        let signed = [header, claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
        let mut signature = vec![0; state.key.public_modulus_len()];
        state.key.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), signed.as_bytes(), &mut signature).expect("the key signs");
        format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
    }

    /// Sets the reply for a path, whatever the method and query. Other paths get a 404.
    pub fn reply(&self, path: &str, reply: Reply) {
        self.state.lock().replies.insert(path.to_owned(), reply);
    }

    /// The paths of all requests so far, oldest first.
    pub fn requests(&self) -> Vec<String> {
        self.state.lock().requests.clone()
    }
}

/// A new CA, and a serving certificate for 127.0.0.1, `localhost` and `names` with its key. All three are PEM.
pub fn server_certificate(names: &[&str]) -> (String, String, String) {
    let validity = Validity::lasting(SystemClock.now(), 24 * LIFE);
    let authority = Authority::create("test CA", validity).expect("a CA");
    let names = names.iter().chain(&["localhost"]).map(|name| AltName::Dns((*name).to_owned()));
    let alt_names = names.chain([AltName::Ip(Ipv4Addr::LOCALHOST.into())]).collect();
    let leaf = Leaf { subject: Subject::new("test server", &[]), alt_names, usage: Usage::Server, validity };
    let (certificate, key) = authority.issue_with_key(&leaf).expect("a certificate");
    (authority.certificate_pem(), certificate, key)
}

/// `base` with `changes` applied as a JSON merge patch: objects merge, and null removes a field.
pub fn merged(mut base: Value, changes: &Value) -> Value {
    let (Some(fields), Some(changed)) = (base.as_object_mut(), changes.as_object()) else { return changes.clone() };
    for (name, change) in changed {
        let old = fields.remove(name).unwrap_or_default();
        if !change.is_null() {
            fields.insert(name.clone(), merged(old, change));
        }
    }
    base
}

fn new_key() -> KeyPair {
    KeyPair::generate(KeySize::Rsa2048).expect("an RSA key")
}

/// Answers one request.
fn serve(socket: TcpStream, tls: Arc<ServerConfig>, state: &Mutex<State>) -> io::Result<()> {
    let mut reader = BufReader::new(StreamOwned::new(ServerConnection::new(tls).map_err(io::Error::other)?, socket));
    let head: Vec<String> = (&mut reader).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let Some(path) = head.first().and_then(|line| line.split([' ', '?']).nth(1)) else { return Ok(()) };
    let reply = {
        let mut state = state.lock();
        state.requests.push(path.to_owned());
        state.replies.get(path).cloned()
    };
    let response = |status: &str, body: &str| {
        format!("HTTP/1.1 {status}\r\nContent-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len())
    };
    let text = match reply {
        Some(Reply::Json(body)) => Some(response("200 OK", &body.to_string())),
        Some(Reply::Raw(text)) => Some(text),
        Some(Reply::Hang) => None,
        None => Some(response("404 Not Found", "{}")),
    };
    if let Some(text) = text {
        let stream = reader.get_mut();
        stream.write_all(text.as_bytes())?;
        stream.conn.send_close_notify();
        stream.flush()?;
    }
    // Closing with an unread request body would reset the connection, and the client could lose the response.
    io::copy(&mut reader, &mut io::sink()).map(drop)
}
