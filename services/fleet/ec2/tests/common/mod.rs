//! moto behind a proxy that does what moto does not: it keeps EC2's promise about client tokens, tells launch times by the test's clock, and breaks others.
//!
//! ```text
//! Ec2 (the SDK) ─▶ proxy: counts, throttles, refuses, loses answers, hides new instances ─▶ moto_server on loopback
//! ```

use std::collections::{BTreeMap, VecDeque};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use wheelhouse_base::Clock;
use wheelhouse_node_groups::testing::Shifted;

/// moto imports for some seconds on a busy machine.
const START_LIMIT: Duration = Duration::from_secs(60);

/// What happens to one request.
#[derive(Clone, Debug, PartialEq)]
pub enum Fault {
    /// EC2 answers with this code, and does nothing.
    Refuse(u16, &'static str),
    /// EC2 does it, and the answer is lost; so is the connection.
    LoseAnswer,
    /// The request does not reach EC2.
    LoseRequest,
}

#[derive(Default)]
pub struct Rules {
    /// For the next requests of an action.
    pub next: BTreeMap<&'static str, VecDeque<Fault>>,
    /// For every request from this one on, counted over all actions from 1.
    pub from: Option<(usize, Fault)>,
    /// `DescribeInstances` shows no instance this many times.
    pub blind: usize,
    /// Instead of moto's answer to an action: moto has no scheduled events and no console.
    pub instead: BTreeMap<&'static str, String>,
    /// Requests so far.
    pub seen: usize,
    pub actions: Vec<String>,
    /// The form-encoded bodies of those requests.
    pub forms: Vec<String>,
    /// What a client token was answered.
    answers: BTreeMap<String, Vec<u8>>,
    /// When instances were launched by the test's clock, which moto does not know.
    launched: BTreeMap<String, String>,
}

/// A started moto and the proxy in front of it.
pub struct Moto {
    pub url: String,
    pub rules: Arc<Mutex<Rules>>,
    server: Child,
}

impl Moto {
    /// `None`, with a word about it, where moto cannot be installed.
    pub async fn start(clock: Arc<Shifted>) -> Option<Self> {
        let program = wheelhouse_test_support::installed("moto", &[])?;
        let free = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
        let port = free.local_addr().expect("an address").port();
        drop(free);
        let server = Command::new(program)
            .args(["-H", "127.0.0.1", "-p", &port.to_string()])
            .env("AWS_EC2_METADATA_DISABLED", "true")
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("moto starts");
        let started = tokio::time::Instant::now();
        while TcpStream::connect(("127.0.0.1", port)).await.is_err() {
            assert!(started.elapsed() < START_LIMIT, "moto does not listen");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        let rules = Arc::new(Mutex::new(Rules::default()));
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("an address"));
        tokio::spawn(serve(listener, port, Arc::clone(&rules), clock));
        Some(Self { url, rules, server })
    }

    /// Forgets all rules and counts.
    pub fn calm(&self) {
        let mut rules = self.rules.lock();
        let launched = std::mem::take(&mut rules.launched);
        *rules = Rules { launched, ..Rules::default() };
    }

    pub fn next(&self, action: &'static str, fault: Fault) {
        self.rules.lock().next.entry(action).or_default().push_back(fault);
    }
}

impl Drop for Moto {
    fn drop(&mut self) {
        let _ = self.server.kill();
        let _ = self.server.wait();
    }
}

async fn serve(listener: TcpListener, port: u16, rules: Arc<Mutex<Rules>>, clock: Arc<Shifted>) {
    while let Ok((stream, _)) = listener.accept().await {
        let (rules, clock) = (Arc::clone(&rules), Arc::clone(&clock));
        tokio::spawn(async move {
            let _ = one_connection(stream, port, &rules, &clock).await;
        });
    }
}

async fn one_connection(mut stream: TcpStream, port: u16, rules: &Mutex<Rules>, clock: &Shifted) -> std::io::Result<()> {
    loop {
        let Some((head, body)) = read_message(&mut stream).await? else { return Ok(()) };
        let Some(answer) = answer(&head, &body, port, rules, clock).await? else { return Ok(()) };
        stream.write_all(&answer).await?;
    }
}

/// `None` ends the connection without an answer.
async fn answer(head: &str, body: &[u8], port: u16, rules: &Mutex<Rules>, clock: &Shifted) -> std::io::Result<Option<Vec<u8>>> {
    let form = String::from_utf8_lossy(body).into_owned();
    let field = |name: &str| form.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('=')).unwrap_or_default().to_owned();
    let (action, token) = (field("Action"), field("ClientToken"));
    let (fault, instead, known, blind) = {
        let mut rules = rules.lock();
        rules.seen += 1;
        rules.actions.push(action.clone());
        rules.forms.push(form.clone());
        let seen = rules.seen;
        let next = rules.next.iter_mut().find(|(name, _)| **name == action).and_then(|(_, faults)| faults.pop_front());
        let fault = next.or_else(|| rules.from.as_ref().filter(|(from, _)| seen >= *from).map(|(_, fault)| fault.clone()));
        let instead = rules.instead.iter().find(|(name, _)| **name == action).map(|(_, answer)| answer.clone());
        let known = (action == "RunInstances").then(|| rules.answers.get(&token).cloned()).flatten();
        let blind = action == "DescribeInstances" && rules.blind > 0;
        rules.blind -= usize::from(blind);
        (fault, instead, known, blind)
    };
    match fault {
        Some(Fault::Refuse(status, code)) => return Ok(Some(refusal(status, code))),
        Some(Fault::LoseRequest) => return Ok(None),
        _ => {}
    }
    if let Some(text) = instead {
        return Ok(Some(page(200, &text)));
    }
    if blind {
        let empty = r#"<DescribeInstancesResponse xmlns="http://ec2.amazonaws.com/doc/2016-11-15/"><requestId>r</requestId><reservationSet/></DescribeInstancesResponse>"#;
        return Ok(Some(page(200, empty)));
    }
    let answered = match known {
        Some(answer) => answer,
        None => {
            let answer = forward(head, body, port).await?;
            let mut rules = rules.lock();
            if action == "RunInstances" && answer.starts_with(b"HTTP/1.1 200") {
                let now = wheelhouse_kinds::time::api_time(clock.now()).0.to_string();
                let text = String::from_utf8_lossy(&answer).into_owned();
                rules.launched.extend(between(&text, "<instanceId>", "</instanceId>").map(|id| (id.to_owned(), now.clone())));
                rules.answers.insert(token, answer.clone());
            }
            if action == "DescribeInstances" { on_the_tests_clock(&answer, &rules.launched) } else { answer }
        }
    };
    Ok((fault != Some(Fault::LoseAnswer)).then_some(answered))
}

/// Every text that stands between these two.
fn between<'a>(text: &'a str, begin: &'a str, end: &'a str) -> impl Iterator<Item = &'a str> {
    text.split(begin).skip(1).filter_map(move |rest| rest.split_once(end).map(|(inside, _)| inside))
}

/// The same answer with each instance's launch time as the test has it. An instance's id comes before its launch time.
fn on_the_tests_clock(answer: &[u8], launched: &BTreeMap<String, String>) -> Vec<u8> {
    const TIME: (&str, &str) = ("<launchTime>", "</launchTime>");
    let text = String::from_utf8_lossy(answer);
    let Some((_, body)) = text.split_once("\r\n\r\n").filter(|_| answer.starts_with(b"HTTP/1.1 200")) else { return answer.to_vec() };
    let mut parts = body.split("<instanceId>");
    let mut told = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let time = part.split_once("</instanceId>").and_then(|(id, _)| launched.get(id));
        let around = part.split_once(TIME.0).and_then(|(before, rest)| Some((before, rest.split_once(TIME.1)?.1)));
        told.push_str("<instanceId>");
        match (time, around) {
            (Some(time), Some((before, after))) => told.push_str(&[before, TIME.0, time, TIME.1, after].concat()),
            _ => told.push_str(part),
        }
    }
    page(200, &told)
}

fn refusal(status: u16, code: &str) -> Vec<u8> {
    page(
        status,
        &format!("<Response><Errors><Error><Code>{code}</Code><Message>injected</Message></Error></Errors><RequestID>r</RequestID></Response>"),
    )
}

fn page(status: u16, text: &str) -> Vec<u8> {
    format!("HTTP/1.1 {status} X\r\ncontent-type: text/xml\r\ncontent-length: {}\r\n\r\n{text}", text.len()).into_bytes()
}

async fn forward(head: &str, body: &[u8], port: u16) -> std::io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await?;
    stream.write_all(head.as_bytes()).await?;
    stream.write_all(body).await?;
    let (head, body) = read_message(&mut stream).await?.ok_or(std::io::ErrorKind::UnexpectedEof)?;
    // One connection each: moto's word about keeping it alive is not passed on.
    let head: String = head.split("\r\n").filter(|line| !line.to_ascii_lowercase().starts_with("connection:")).collect::<Vec<_>>().join("\r\n");
    Ok([head.as_bytes(), &body].concat())
}

/// Head with its empty line, and body by its length.
async fn read_message(stream: &mut TcpStream) -> std::io::Result<Option<(String, Vec<u8>)>> {
    let mut bytes = Vec::new();
    let end = loop {
        if let Some(at) = bytes.windows(4).position(|four| four == b"\r\n\r\n") {
            break at + 4;
        }
        if stream.read_buf(&mut bytes).await? == 0 {
            return Ok(None);
        }
    };
    let mut body = bytes.split_off(end);
    let head = String::from_utf8_lossy(&bytes).into_owned();
    let length = head.lines().find_map(|line| line.to_ascii_lowercase().strip_prefix("content-length:").and_then(|n| n.trim().parse().ok()));
    let length: usize = length.unwrap_or(0);
    while body.len() < length {
        if stream.read_buf(&mut body).await? == 0 {
            return Ok(None);
        }
    }
    Ok(Some((head, body)))
}
