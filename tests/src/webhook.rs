//! An HTTPS listener on loopback that receives what destinations deliver.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;

use parking_lot::Mutex;
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_runtime::tls::{CertificateSlot, api_server_config};

use crate::identity::server_certificate;

/// Serves until the process ends. Clones are the same listener. Each path is a receiver of its own, which answers 200 at first.
#[derive(Clone)]
pub struct Webhook {
    address: String,
    ca: String,
    paths: Arc<Mutex<BTreeMap<String, Receiver>>>,
}

/// What a path does with its requests.
#[derive(Clone, Debug, Default)]
pub enum Behaviour {
    #[default]
    Accept,
    /// Answers with this status and body.
    Answer(u16, String),
    /// Keeps the connection open and never responds.
    Hang,
}

/// One request.
#[derive(Clone, Debug)]
pub struct Received {
    /// By their names in lower case.
    pub headers: BTreeMap<String, String>,
    pub body: String,
    pub was_accepted: bool,
    pub at: Timestamp,
}

#[derive(Default)]
struct Receiver {
    behaviour: Behaviour,
    requests: Vec<Received>,
}

impl Webhook {
    pub fn start() -> Self {
        Self::start_on("127.0.0.1", &[])
    }

    /// Listens on another address of this machine, with a certificate that has `names` too.
    pub fn start_on(address: &str, names: &[&str]) -> Self {
        let listener = TcpListener::bind((address, 0)).expect("a free port");
        let (ca, certificate, key) = server_certificate(names);
        let tls = api_server_config(CertificateSlot::from_pem(&certificate, &key).expect("a key pair"), &[b"http/1.1"]).expect("TLS settings");
        let webhook = Self { address: listener.local_addr().expect("an address").to_string(), ca, paths: Arc::default() };
        let serving = webhook.clone();
        std::thread::spawn(move || {
            for socket in listener.incoming().flatten() {
                let (tls, serving) = (Arc::clone(&tls), serving.clone());
                std::thread::spawn(move || serving.serve(socket, tls));
            }
        });
        webhook
    }

    /// `127.0.0.1:port`, for `WHEELHOUSE_EGRESS_ALLOW`.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// The CA of its serving certificate, in PEM.
    pub fn ca(&self) -> &str {
        &self.ca
    }

    /// The URL of the receiver `name`.
    pub fn url(&self, name: &str) -> String {
        format!("https://{}/{name}", self.address)
    }

    /// The body of `POST /v1/destinations` that sends everything of an account to the receiver `name`.
    pub fn destination(&self, name: &str) -> Value {
        let webhook = json!({"url": self.url(name), "ca": self.ca});
        json!({"name": name, "send": ["audit", "notifications"], "clusters": ["*"], "account": true, "webhook": webhook})
    }

    pub fn behave(&self, name: &str, behaviour: Behaviour) {
        self.paths.lock().entry(name.to_owned()).or_default().behaviour = behaviour;
    }

    /// The receiver's requests so far, oldest first.
    pub fn requests(&self, name: &str) -> Vec<Received> {
        self.paths.lock().get(name).map(|receiver| receiver.requests.clone()).unwrap_or_default()
    }

    /// Like [`Self::requests`], and forgets them.
    pub fn take_requests(&self, name: &str) -> Vec<Received> {
        self.paths.lock().get_mut(name).map(|receiver| std::mem::take(&mut receiver.requests)).unwrap_or_default()
    }

    /// The events of the `EventList`s that the receiver has accepted, with duplicates.
    pub fn events(&self, name: &str) -> Vec<Value> {
        let accepted = self.requests(name).into_iter().filter(|request| request.was_accepted);
        accepted.flat_map(|request| request.json()["items"].as_array().cloned().unwrap_or_default()).collect()
    }

    /// Answers one request.
    fn serve(&self, socket: TcpStream, tls: Arc<ServerConfig>) -> io::Result<()> {
        let mut reader = BufReader::new(StreamOwned::new(ServerConnection::new(tls).map_err(io::Error::other)?, socket));
        let head: Vec<String> = (&mut reader).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
        let Some(path) = head.first().and_then(|line| line.split([' ', '?']).nth(1)) else { return Ok(()) };
        let fields = head.iter().filter_map(|line| line.split_once(": "));
        let headers: BTreeMap<_, _> = fields.map(|(name, value)| (name.to_ascii_lowercase(), value.to_owned())).collect();
        let mut body = vec![0; headers.get("content-length").and_then(|length| length.parse().ok()).unwrap_or(0)];
        reader.read_exact(&mut body)?;
        let body = String::from_utf8(body).map_err(io::Error::other)?;
        let behaviour = {
            let mut paths = self.paths.lock();
            let receiver = paths.entry(path.trim_start_matches('/').to_owned()).or_default();
            receiver.requests.push(Received { headers, body, was_accepted: matches!(receiver.behaviour, Behaviour::Accept), at: SystemClock.now() });
            receiver.behaviour.clone()
        };
        let (status, body) = match behaviour {
            Behaviour::Accept => (200, "{}".to_owned()),
            Behaviour::Answer(status, body) => (status, body),
            Behaviour::Hang => return reader.read_to_end(&mut Vec::new()).map(drop),
        };
        let response = format!("HTTP/1.1 {status} Status\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len());
        let stream = reader.get_mut();
        stream.write_all(response.as_bytes())?;
        stream.conn.send_close_notify();
        stream.flush()
    }
}

impl Received {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).expect("a body in JSON")
    }
}
