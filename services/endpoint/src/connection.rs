//! One client's connection: read its hello, reach a replica, carry bytes until both sides are done.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tracing::Instrument;
use wheelhouse_base::HostName;
use wheelhouse_runtime::{proxies, proxy, trace_context};

use crate::copy::one_way;
use crate::drain::Member;
use crate::hedging::{Answer, first_answer};
use crate::hello::{self, Hello, MAX_HELLO};
use crate::listener::{Admitted, Endpoint};
use crate::table::{Candidate, Route};

/// A hello arrives within a few round trips; who takes longer holds a connection and does nothing with it.
const HELLO_TIME: Duration = Duration::from_secs(5);

/// A host on the same network answers a SYN in a millisecond; a dead one costs this much before the next is tried.
const CONNECT_TIME: Duration = Duration::from_secs(1);

/// How long a replica may take to answer a hello. It is CPU time and a queue, no disk.
const ANSWER_TIME: Duration = Duration::from_secs(10);

/// A dead peer is noticed after 30 s idle and three probes of 10 s, or when the kernel gives up retransmitting.
///
/// `TCP_USER_TIMEOUT` would be quicker, but Linux also applies it to a live peer that pauses reading, such as a log piped into a pager.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(30);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
const KEEPALIVE_PROBES: u32 = 3;

/// Bounds the kernel memory for a peer that does not read. Bytes in flight do not count, so distant clients keep their throughput.
const MAX_UNSENT: u32 = 256 * 1024;

/// Runs a connection to its end.
pub(crate) async fn carry(endpoint: Arc<Endpoint>, mut admitted: Admitted, mut client: TcpStream, peer: SocketAddr) {
    tune(&client);
    let Ok(Ok(address)) = timeout(HELLO_TIME, proxies::client_address(&endpoint.proxies, peer, &mut client)).await else {
        tracing::debug!(%peer, "load balancer sent no PROXY header");
        return endpoint.metrics.ended("malformed");
    };
    let result = match timeout(HELLO_TIME, read_hello(&mut client)).await {
        Err(_) => "slow",
        Ok(Err(_)) => "closed",
        Ok(Ok((Hello::PlainHttp, _))) => refuse(&mut client, hello::PLAIN_HTTP_ANSWER, "plain_http").await,
        Ok(Ok((Hello::Malformed | Hello::Incomplete, _))) => refuse(&mut client, &hello::DECODE_ERROR, "malformed").await,
        Ok(Ok((Hello::ServerName(name), received))) => {
            // Ruby 3.1 sends the URL's address as the name, against RFC 6066. Hosts ignore it too.
            let name = name.filter(|name| name.parse::<IpAddr>().is_err());
            let route = match &name {
                Some(name) => Route::of(name, &endpoint.base_domain).filter(|r| endpoint.table.read().knows(&r.cluster)),
                None => crate::cluster_addresses::route(&endpoint, &client),
            };
            match route {
                None => match name.and_then(|name| endpoint.forwarder(&name)) {
                    Some(forwarder) => forwarder.carry(client, &received, &mut admitted.drain).await,
                    None => refuse(&mut client, &hello::UNRECOGNIZED_NAME, "unknown_name").await,
                },
                Some(route) if !admitted.enter_cluster(&route.cluster) => refuse(&mut client, &hello::INTERNAL_ERROR, "limit").await,
                Some(route) => {
                    // Ends with the connection; what is asked over it are the replica's spans below this one.
                    let span = tracing::debug_span!("connection", cluster = %route.cluster, host = tracing::field::Empty);
                    if !span.is_disabled()
                        && let Some(parent) = hello::traceparent(&received)
                    {
                        trace_context::adopt(&span, &parent);
                    }
                    pass_on(&endpoint, &mut admitted, &route, client, address, &received).instrument(span).await
                }
            }
        }
    };
    endpoint.metrics.ended(result);
    if result != "ok" {
        tracing::debug!(%address, result, "client connection was refused or dropped");
    }
}

/// Reads until the hello is whole, or is none.
async fn read_hello(client: &mut TcpStream) -> io::Result<(Hello, Vec<u8>)> {
    let mut received = Vec::with_capacity(2048);
    loop {
        if client.read_buf(&mut received).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        match hello::parse(&received) {
            Hello::Incomplete if received.len() > MAX_HELLO => return Ok((Hello::Malformed, received)),
            Hello::Incomplete => {}
            verdict => return Ok((verdict, received)),
        }
    }
}

pub(crate) async fn refuse(client: &mut TcpStream, answer: &[u8], result: &'static str) -> &'static str {
    // Whether the client still listens does not matter.
    let _ = client.write_all(answer).await;
    let _ = client.shutdown().await;
    // Closing with unread bytes would reset the connection and take the answer with it.
    let mut rest = [0; 1024];
    let drain = async { while client.read(&mut rest).await.is_ok_and(|n| n > 0) {} };
    let _ = timeout(Duration::from_millis(500), drain).await;
    result
}

async fn pass_on(
    endpoint: &Arc<Endpoint>,
    admitted: &mut Admitted,
    route: &Route,
    mut client: TcpStream,
    address: SocketAddr,
    hello: &[u8],
) -> &'static str {
    let rate = endpoint.limits_of(&route.cluster).new_per_second;
    tokio::select! {
        biased;
        () = endpoint.pacing.wait(&route.cluster, address.ip(), rate) => {}
        () = closed(&client) => return "closed",
    }
    let candidates = endpoint.candidates(route);
    let is_ready = |at: usize| endpoint.table.read().is_ready(&route.cluster, &candidates[at]);
    let answered = first_answer(candidates.len(), is_ready, |at| attempt(endpoint, route, &candidates[at], &client, address, hello)).await;
    endpoint.note_answer(&route.cluster, answered.is_some());
    let Some(Answer { value: (replica, answer), winner, overtaken }) = answered else {
        return refuse(&mut client, &hello::INTERNAL_ERROR, "no_replica").await;
    };
    overtaken.into_iter().for_each(|at| avoid(endpoint, route, &candidates[at], &io::ErrorKind::TimedOut.into()));
    let host = &candidates[winner].host;
    tracing::Span::current().record("host", tracing::field::display(host));
    admitted.enter_host(host);
    endpoint.silent.set(host, false);
    if client.write_all(&answer).await.is_ok() {
        return splice(endpoint, route, host, &client, &replica, &mut admitted.drain).await;
    }
    "ok"
}

/// The connection to one replica, and the start of its answer. A replica that fails is ejected.
async fn attempt(
    endpoint: &Endpoint,
    route: &Route,
    candidate: &Candidate,
    client: &TcpStream,
    address: SocketAddr,
    hello: &[u8],
) -> Option<(TcpStream, Vec<u8>)> {
    match connect(&candidate.address).await {
        Ok(replica) => reach(replica, client, address, hello).await.inspect_err(|error| avoid(endpoint, route, candidate, error)).ok(),
        Err(error) => {
            tracing::info!(cluster = %route.cluster, host = %candidate.host, %error, "failed to connect to host");
            endpoint.eject(&candidate.host);
            None
        }
    }
}

fn avoid(endpoint: &Endpoint, route: &Route, candidate: &Candidate, error: &io::Error) {
    // Logged once, because any client can fill a replica's handshake queue.
    if endpoint.eject_replica(&route.cluster, &candidate.host) {
        tracing::info!(cluster = %route.cluster, host = %candidate.host, %error, "replica did not respond to the handshake");
    }
}

/// Resolves when a client closes its connection after the hello. Never resolves for a client that has sent more.
async fn closed(client: &TcpStream) {
    if client.peek(&mut [0]).await.is_ok_and(|read| read > 0) {
        std::future::pending().await
    }
}

pub(crate) async fn connect(address: &str) -> io::Result<TcpStream> {
    timeout(CONNECT_TIME, TcpStream::connect(address)).await.map_err(|_| io::ErrorKind::TimedOut)?
}

/// Hands over the hello and waits for the first bytes of the answer: a replica that closes before has done nothing.
async fn reach(mut replica: TcpStream, client: &TcpStream, address: SocketAddr, hello: &[u8]) -> io::Result<(TcpStream, Vec<u8>)> {
    tune(&replica);
    let mut first = proxy::header(address, client.local_addr()?, trace_context::current().as_deref());
    first.extend_from_slice(hello);
    replica.write_all(&first).await?;
    let mut answer = Vec::with_capacity(4096);
    match timeout(ANSWER_TIME, replica.read_buf(&mut answer)).await {
        Err(_) => Err(io::ErrorKind::TimedOut.into()),
        Ok(Ok(0)) => Err(io::ErrorKind::UnexpectedEof.into()),
        Ok(read) => read.map(|_| (replica, answer)),
    }
}

/// Both directions until both have ended, the host is silent or the endpoint drains; an error in one ends both.
async fn splice(endpoint: &Endpoint, route: &Route, host: &HostName, client: &TcpStream, replica: &TcpStream, drain: &mut Member) -> &'static str {
    let (inbound, outbound) = endpoint.metrics.bytes(&route.cluster);
    // It may have left the table during the handshake, and nothing else would drop its series again.
    if !endpoint.table.read().knows(&route.cluster) {
        endpoint.metrics.drop_cluster(&route.cluster);
    }
    let (received, carried) = (AtomicBool::new(false), AtomicBool::new(false));
    let from_client = |bytes: u64| {
        inbound.add(bytes);
        carried.store(true, Ordering::Relaxed);
    };
    let from_replica = |bytes: u64| {
        outbound.add(bytes);
        received.store(true, Ordering::Relaxed);
        carried.store(true, Ordering::Relaxed);
    };
    let both = async { tokio::try_join!(one_way(client, replica, from_client), one_way(replica, client, from_replica)) };
    tokio::select! {
        // How a connection broke is the two ends' affair.
        _ = both => "ok",
        () = endpoint.silent.until_dead(host, &received) => "silent_host",
        () = drain.until_idle(&carried) => "ok",
    }
}

/// Small messages at once, and dead peers noticed. What cannot be set is not worth a connection.
pub(crate) fn tune(stream: &TcpStream) {
    let _ = stream.set_nodelay(true);
    let socket = socket2::SockRef::from(stream);
    let keepalive = socket2::TcpKeepalive::new().with_time(KEEPALIVE_IDLE).with_interval(KEEPALIVE_INTERVAL).with_retries(KEEPALIVE_PROBES);
    let _ = socket.set_tcp_keepalive(&keepalive);
    let _ = socket.set_tcp_notsent_lowat(MAX_UNSENT);
}
