//! The list rows: whole collections, consistent and without pagination.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::client::{Client, Format, discard, read};
use super::fixtures::Fixture;
use super::meter::{Extra, Meter, Reading};
use super::{protobuf, requests};

/// Concurrent lists.
const LISTERS: usize = 4;
/// Two lists of the same objects differ only in the digits of the list's resourceVersion.
const LENGTH_TOLERANCE: u64 = 8;

/// Counts the items of a first list, then only compares lengths. The first list's latency is a figure of its own, because it finds caches cold.
pub async fn measure(client: &Client, meter: &Meter, row: &str, fixture: &'static Fixture, format: Format, time: Duration) -> Result<Reading> {
    let started = Instant::now();
    let first = read(client.get(0, &fixture.collection(), format).await?).await?;
    let cold = started.elapsed();
    let items = count_items(&first, format)?;
    ensure!(items as u64 == fixture.total(), "the list has {items} items instead of {}", fixture.total());
    let expected = first.len() as u64;
    drop(first);

    let load = requests::repeat(client, LISTERS, time, move |client, turn| async move {
        let length = discard(client.get(turn.worker, &fixture.collection(), format).await?).await?;
        ensure!(length.abs_diff(expected) <= LENGTH_TOLERANCE, "a list has {length} bytes instead of {expected}");
        Ok(())
    });
    let mut reading = meter.measure(load).await?;
    reading.work.bytes = Some(reading.work.operations * expected);
    reading.work.extras = vec![
        Extra { name: format!("{row}_first"), value: cold.as_secs_f64() * 1e3, unit: "ms" },
        Extra { name: format!("{row}_size"), value: expected as f64 / 1e6, unit: "MB" },
    ];
    Ok(reading)
}

fn count_items(list: &[u8], format: Format) -> Result<usize> {
    #[derive(Deserialize)]
    struct List {
        items: Vec<IgnoredAny>,
    }
    match format {
        Format::Json => Ok(serde_json::from_slice::<List>(list)?.items.len()),
        Format::Protobuf => protobuf::list_length(list).context("invalid protobuf list"),
    }
}
