//! Rows `create`, `get` and `patch`, and the closed loop that other rows also use.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::Result;
use tokio::task::JoinSet;

use super::client::{Client, Format, discard};
use super::fixtures::{Fixture, WORKERS};
use super::meter::Work;
use crate::load::Turn;

pub async fn create(client: &Client, fixture: &'static Fixture, time: Duration) -> Result<Work> {
    repeat(
        client,
        WORKERS,
        time,
        move |client, turn| async move { client.post(turn.worker, &fixture.collection(), (fixture.body)(turn.number)).await },
    )
    .await
}

pub async fn get(client: &Client, fixture: &'static Fixture, time: Duration) -> Result<Work> {
    repeat(client, WORKERS, time, move |client, turn| async move {
        discard(client.get(turn.worker, &fixture.object(turn.number), Format::Json).await?).await.map(drop)
    })
    .await
}

pub async fn patch(client: &Client, fixture: &'static Fixture, time: Duration) -> Result<Work> {
    repeat(client, WORKERS, time, move |client, turn| async move {
        client.merge_patch(turn.worker, &fixture.object(turn.number), format!(r#"{{"data":{{"turn":"{}"}}}}"#, turn.number)).await
    })
    .await
}

/// Each worker sends its next request as soon as the last one is answered, until `time` is over. The first failure ends the load.
pub async fn repeat<R, F>(client: &Client, workers: usize, time: Duration, request: R) -> Result<Work>
where
    R: Fn(Client, Turn) -> F + Copy + Send + 'static,
    F: Future<Output = Result<()>> + Send,
{
    let numbers = Arc::new(AtomicU64::new(0));
    let started = Instant::now();
    let mut tasks = JoinSet::new();
    for worker in 0..workers {
        let (client, numbers) = (client.clone(), Arc::clone(&numbers));
        tasks.spawn(async move {
            let mut latencies = Vec::new();
            let mut sent = Instant::now();
            while sent < started + time {
                request(client.clone(), Turn { worker, number: numbers.fetch_add(1, Ordering::Relaxed) }).await?;
                let answered = Instant::now();
                latencies.push(answered - sent);
                sent = answered;
            }
            anyhow::Ok(latencies)
        });
    }
    let mut latencies = Vec::new();
    while let Some(ended) = tasks.join_next().await {
        latencies.extend(ended??);
    }
    Ok(Work { operations: latencies.len() as u64, elapsed: started.elapsed(), latencies, ..Work::default() })
}
