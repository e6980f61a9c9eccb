//! Part `uploads`: the bucket's bill for one client that writes every two seconds, by default and with a longer wait for uploads.

use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use wheelhouse_client::{Client, PatchKind};
use wheelhouse_tests::Service;

use crate::account::{Account, Operator};
use crate::backup::series;
use crate::figure::Figure;

const CLUSTER: &str = "trickle";
const WRITE_EVERY: Duration = Duration::from_secs(2);
/// Until the uploads of the cluster's creation are over.
const WARM_UP: Duration = Duration::from_secs(90);
const MEASURED: Duration = Duration::from_secs(600);

/// S3's price of an upload or a listing.
const DOLLARS_EACH: f64 = 5e-6;
const DAY: Duration = Duration::from_secs(86_400);

/// The requests of all hosts to the service's bucket, until some moment.
pub struct Requests {
    at: Instant,
    counts: [f64; 3],
}

pub struct Daily {
    uploads: f64,
    listings: f64,
    reads: f64,
}

impl Requests {
    pub fn of(service: &Service) -> Self {
        let count = |operation| series(service, "wheelhouse_archive_requests_total", &format!(r#"operation="{operation}""#)).iter().sum();
        Self { at: Instant::now(), counts: ["put", "list", "get"].map(count) }
    }

    pub fn daily_since(&self, service: &Service) -> Daily {
        let now = Self::of(service);
        let [uploads, listings, reads] = [0, 1, 2].map(|kind| (now.counts[kind] - self.counts[kind]) * DAY.div_duration_f64(now.at - self.at));
        Daily { uploads, listings, reads }
    }
}

impl Daily {
    fn beyond(&self, other: &Self) -> Self {
        Self { uploads: self.uploads - other.uploads, listings: self.listings - other.listings, reads: self.reads - other.reads }
    }

    pub fn dollars_a_month(&self) -> f64 {
        (self.uploads + self.listings) * 30.0 * DOLLARS_EACH
    }
}

/// The hosts count requests for all their clusters and for themselves together. So each wait has its own service, and the requests of a third,
/// whose cluster is idle, are subtracted.
pub fn run(runtime: &Runtime) -> Result<()> {
    let start = || {
        let service = Service::start();
        Account::sign_up(&service, "bench").map(|account| (service, account))
    };
    let [idle, default, longer] = [start()?, start()?, start()?];
    runtime.block_on(async {
        let (idle, default, longer) = tokio::try_join!(measure(&idle, None), measure(&default, Some("none")), measure(&longer, Some("1m")))?;
        for (name, daily) in [("default", default.beyond(&idle)), ("one_minute", longer.beyond(&idle)), ("idle_service", idle)] {
            Figure::new(format!("uploads_{name}_puts"), daily.uploads, "a day").print();
            Figure::new(format!("uploads_{name}_listings"), daily.listings, "a day").print();
            Figure::new(format!("uploads_{name}_reads"), daily.reads, "a day").print();
            Figure::new(format!("uploads_{name}_bill"), daily.dollars_a_month(), "dollars a month").print();
        }
        Ok(())
    })
}

/// Without a `wait`, the cluster gets no writes.
async fn measure((service, account): &(Service, Account), wait: Option<&str>) -> Result<Daily> {
    account.create(CLUSTER).await?;
    Operator::of(service)?.set(CLUSTER, "uploadWait", wait.unwrap_or("none")).await?;
    let client = account.connection(CLUSTER).await?.client()?;
    let work = async |time| {
        if wait.is_some() {
            return write(&client, time).await;
        }
        tokio::time::sleep(time).await;
        Ok(())
    };
    work(WARM_UP).await?;
    let before = Requests::of(service);
    work(MEASURED).await?;
    Ok(before.daily_since(service))
}

async fn write(client: &Client, time: Duration) -> Result<()> {
    let (started, mut ticks) = (Instant::now(), tokio::time::interval(WRITE_EVERY));
    while started.elapsed() < time {
        let data = json!({"value": rand::random::<u64>().to_string()});
        let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": CLUSTER}, "data": data});
        client.api("", "v1", "configmaps", "default").patch::<Value>(CLUSTER, "", PatchKind::Apply, "bench", &object).await?;
        ticks.tick().await;
    }
    Ok(())
}
