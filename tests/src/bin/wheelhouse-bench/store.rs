//! The store alone behind etcd's API, beside a real etcd: one member each, then three each, both with a sync for each batch of writes, the same load on
//! each, spread over the members.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use futures::StreamExt;
use tokio::runtime::Runtime;
use tokio::task::JoinSet;
use tonic::transport::{Channel, Endpoint};
use wheelhouse_etcd::generated::etcdserverpb as pb;
use wheelhouse_etcd::generated::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use wheelhouse_etcd::generated::etcdserverpb::kv_client::KvClient;
use wheelhouse_etcd::generated::etcdserverpb::request_op::Request;
use wheelhouse_etcd::generated::etcdserverpb::watch_client::WatchClient;

use crate::figure::Figure;
use crate::load;
use crate::peers;
use crate::servers::Servers;

const WORKERS: usize = 64;
/// The workers share so many connections, the same number to each member.
const CONNECTIONS: usize = 6;
/// For each rate.
const TIME: Duration = Duration::from_secs(4);
/// A ConfigMap of medium size.
const VALUE: usize = 1024;
/// Watchers of one prefix, each on a connection of its own as an API server's are, and who make the events.
const WATCHERS: usize = 20;
const WATCH_WRITERS: usize = 16;
/// Keys that are read, written before.
const READ: u64 = 1_000;
/// Until a server answers its first request.
const START_LIMIT: Duration = Duration::from_secs(20);

/// Rates of one server, per second.
struct Rates {
    puts: f64,
    txns: f64,
    ranges: f64,
    watch_events: f64,
}

/// A figure's name and where it is found.
type Rate = (&'static str, fn(&Rates) -> f64);

pub fn run(runtime: &Runtime) -> Result<()> {
    runtime.block_on(async {
        for (members, suffix, size) in [(1, "_one_member", "one member"), (3, "", "three members")] {
            let ours = Store(Servers::wheelhouse(members)?).measure().await.context("the store")?;
            // Without a real etcd here the readings stand alone.
            let peer = match peers::path(peers::ETCD) {
                Some(programs) => {
                    let name = format!("etcd {}, {size}", peers::etcd_version(&programs)?);
                    Some((name, Store(Servers::etcd(&programs, members)?).measure().await.context("etcd")?))
                }
                None => None,
            };
            let rates: [Rate; 4] = [
                ("store_puts", |r| r.puts),
                ("store_create_txns", |r| r.txns),
                ("store_ranges", |r| r.ranges),
                ("store_watch_events", |r| r.watch_events),
            ];
            for (name, of) in rates {
                let figure = Figure::new(format!("{name}{suffix}"), of(&ours), "1/s");
                match &peer {
                    Some((name, peer)) => figure.peer(name, of(peer)).print(),
                    None => figure.without_peer(peers::ETCD).print(),
                }
            }
        }
        Ok(())
    })
}

/// One store that answers etcd's API.
struct Store(Servers);

impl Store {
    fn endpoint(&self, number: usize) -> Result<Endpoint> {
        Ok(Endpoint::new(format!("http://{}", self.0.addresses()[number % self.0.addresses().len()]))?)
    }

    async fn measure(self) -> Result<Rates> {
        let clients = Arc::new(self.connect().await?);
        let value = bytes::Bytes::from(vec![b'x'; VALUE]);
        for number in 0..READ {
            clients[0].clone().put(put("read", number, &value)).await?;
        }
        let (own, body) = (Arc::clone(&clients), value.clone());
        let puts = load::rate(WORKERS, TIME, move |turn| {
            let (mut client, request) = (own[turn.worker % CONNECTIONS].clone(), put("put", turn.number, &body));
            async move { Ok(client.put(request).await.map(drop)?) }
        })
        .await?;
        let (own, body) = (Arc::clone(&clients), value);
        let txns = load::rate(WORKERS, TIME, move |turn| {
            let (mut client, request) = (own[turn.worker % CONNECTIONS].clone(), create(turn.number, &body));
            async move { Ok(client.txn(request).await.map(drop)?) }
        })
        .await?;
        let own = clients;
        let ranges = load::rate(WORKERS, TIME, move |turn| {
            let (mut client, request) =
                (own[turn.worker % CONNECTIONS].clone(), pb::RangeRequest { key: key("read", turn.number % READ), ..Default::default() });
            async move { Ok(client.range(request).await.map(drop)?) }
        })
        .await?;
        let watch_events = self.watches().await?;
        Ok(Rates { puts, txns, ranges, watch_events })
    }

    /// Events per second that reached all watchers of a prefix together, while keys below it are written.
    async fn watches(&self) -> Result<f64> {
        let clients = Arc::new(self.connect().await?);
        let events = Arc::new(AtomicU64::new(0));
        let mut watchers = JoinSet::new();
        for number in 0..WATCHERS {
            let mut client = WatchClient::new(self.endpoint(number)?.connect().await?);
            let create = pb::WatchCreateRequest { key: "/registry/watched/".into(), range_end: "/registry/watched0".into(), ..Default::default() };
            let request = pb::WatchRequest { request_union: Some(pb::watch_request::RequestUnion::CreateRequest(create)) };
            // The request's side stays open: a stream whose client has finished ends.
            let requests = futures::stream::once(async { request }).chain(futures::stream::pending());
            let mut answers = client.watch(requests).await?.into_inner();
            answers.message().await?.context("a watch is confirmed")?;
            let events = Arc::clone(&events);
            watchers.spawn(async move {
                while let Ok(Some(answer)) = answers.message().await {
                    events.fetch_add(answer.events.len() as u64, Ordering::Relaxed);
                }
            });
        }
        let body = bytes::Bytes::from(vec![b'x'; VALUE]);
        let started = Instant::now();
        load::rate(WATCH_WRITERS, TIME, move |turn| {
            let (mut client, request) = (clients[turn.worker % CONNECTIONS].clone(), put("watched", turn.number, &body));
            async move { Ok(client.put(request).await.map(drop)?) }
        })
        .await?;
        let rate = events.load(Ordering::Relaxed) as f64 / started.elapsed().as_secs_f64();
        watchers.shutdown().await;
        Ok(rate)
    }

    /// Connections that have answered.
    async fn connect(&self) -> Result<Vec<KvClient<Channel>>> {
        let clients = (0..CONNECTIONS).map(|number| Ok(KvClient::new(self.endpoint(number)?.connect_lazy()))).collect::<Result<Vec<_>>>()?;
        let started = Instant::now();
        for client in &clients {
            while let Err(error) = client.clone().range(pb::RangeRequest { key: key("read", 0), ..Default::default() }).await {
                if started.elapsed() > START_LIMIT {
                    bail!("no answer within {START_LIMIT:?}: {error}");
                }
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
        Ok(clients)
    }
}

fn key(kind: &str, number: u64) -> bytes::Bytes {
    format!("/registry/{kind}/{number:012}").into()
}

fn put(kind: &str, number: u64, value: &bytes::Bytes) -> pb::PutRequest {
    pb::PutRequest { key: key(kind, number), value: value.clone(), ..Default::default() }
}

/// What an API server sends to create an object: put unless the key exists.
fn create(number: u64, value: &bytes::Bytes) -> pb::TxnRequest {
    let absent = pb::Compare {
        result: CompareResult::Equal.into(),
        target: CompareTarget::Mod.into(),
        key: key("txn", number),
        target_union: Some(TargetUnion::ModRevision(0)),
        ..Default::default()
    };
    let put = pb::RequestOp { request: Some(Request::RequestPut(put("txn", number, value))) };
    pb::TxnRequest { compare: vec![absent], success: vec![put], failure: Vec::new() }
}
