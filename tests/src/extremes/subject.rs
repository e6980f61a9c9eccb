//! Pushes the fields of one starting object to extremes, as far as the API server accepts them.

use std::fmt;

use anyhow::{Context, Result, anyhow};
use serde_json::Value;
use wheelhouse_client::Client;
use wheelhouse_schema::{Minor, catalog_of};

use super::api::dry_run;
use super::dice::Dice;
use super::fields::{Place, Spelling, places};
use super::starts::{copy, entry_of};

/// How many objects there are, and the bytes that each gains. Together they store little, so what takes much memory is a controller's fault.
const SHAPES: [(usize, usize); 8] =
    [(1, 1 << 10), (1, 16 << 10), (1, 128 << 10), (1, 900 << 10), (5, 32 << 10), (30, 4 << 10), (40, 8 << 10), (100, 1 << 10)];

/// Of 80 fields at each [`Place::distance`], so many get another value. A fault often needs several fields of the spec at once.
const CHANGED: [usize; 5] = [0, 70, 20, 8, 2];

/// Where a number starts in the list of its extremes.
const FIRST_EXTREMES: [usize; 5] = [0, 0, 1, 1, 3];

/// The fields that are tried until an object has its size.
const GROWTH_ATTEMPTS: usize = 24;

/// Most fields cannot grow at all, which this size shows cheaply.
const PROBE_BYTES: usize = 32;

/// An object that has gained this much grows no further, because each dry run then takes long.
const ENOUGH_BYTES: usize = 32 << 10;

/// A dry run does not reach the store, which refuses 1.5 MiB.
const MAX_STORED_BYTES: usize = 1 << 20;

/// Copies of one extreme object.
pub struct Subject {
    pub object: Value,
    pub count: usize,
    /// The size of each, with its defaults and managed fields.
    pub(super) stored_bytes: usize,
    /// How it differs from its starting object.
    changes: Vec<String>,
}

impl Subject {
    pub(super) async fn draw(client: &Client, dice: Dice, start: &Value) -> Result<Self> {
        let entry = entry_of(start).context("the kind is not built in")?;
        let kind = catalog_of(Minor::NEWEST).kind(entry.group, entry.version, entry.info().kind).and_then(|kind| kind.schema.as_struct());
        let places = places(kind.context("the kind has no schema")?);
        let stored = dry_run(client, start).await?.map_err(|refusal| anyhow!("the starting object is invalid: {refusal}"))?;

        let (count, bytes) = *dice.of("shape").pick(&SHAPES);
        let mut subject = Self { object: start.clone(), count, stored_bytes: stored.to_string().len(), changes: Vec::new() };
        for place in &places {
            subject.change(client, dice.of(&place.pointer), place).await?;
        }
        let mut growing: Vec<&Place> = places.iter().filter(|place| place.can_grow()).collect();
        growing.sort_by_cached_key(|place| rank(dice.of(&place.pointer), place));
        let before = subject.object.to_string().len();
        for place in growing.into_iter().take(GROWTH_ATTEMPTS) {
            let gained = subject.object.to_string().len().saturating_sub(before);
            if gained >= ENOUGH_BYTES.min(bytes / 2) {
                break;
            }
            subject.grow(client, place, bytes - gained).await?;
        }
        Ok(subject)
    }

    pub(super) fn copies(&self) -> impl Iterator<Item = Value> {
        (0..self.count).map(|number| copy(&self.object, number))
    }

    /// May set a number to the largest extreme that is accepted, or select a mode.
    async fn change(&mut self, client: &Client, dice: Dice, place: &Place) -> Result<()> {
        let modes = place.modes();
        // Many booleans, such as `suspend` and `paused`, stop the controller.
        let odds = if modes == [true] { 640 } else { 80 };
        if dice.of("changed").below(odds) >= CHANGED[place.distance().min(CHANGED.len() - 1)] {
            return Ok(());
        }
        let values = if modes.is_empty() {
            place.numbers().into_iter().skip(*dice.of("extreme").pick(&FIRST_EXTREMES)).collect()
        } else {
            vec![dice.of("mode").pick(&modes).clone()]
        };
        for value in values {
            if self.set(client, place, value).await? {
                break;
            }
        }
        Ok(())
    }

    /// Adds up to `bytes` to a string, a list or a map.
    async fn grow(&mut self, client: &Client, place: &Place, bytes: usize) -> Result<()> {
        for spelling in [Spelling::Plain, Spelling::Other] {
            if self.accepted(client, place, place.grown(&self.object, PROBE_BYTES, spelling)).await?.is_none() {
                continue;
            }
            for bytes in std::iter::successors(Some(bytes), |bytes| Some(bytes / 4)).take_while(|bytes| *bytes >= PROBE_BYTES) {
                if self.set(client, place, place.grown(&self.object, bytes, spelling)).await? {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Whether the object now has the value.
    async fn set(&mut self, client: &Client, place: &Place, value: Value) -> Result<bool> {
        let change = format!("{} = {}", place.pointer, abridged(&value));
        let Some((object, stored_bytes)) = self.accepted(client, place, value).await? else { return Ok(false) };
        self.object = object;
        self.stored_bytes = stored_bytes;
        self.changes.push(change);
        Ok(true)
    }

    /// The changed object and its stored size. `None` also if the API server drops the field, as it does most statuses.
    async fn accepted(&self, client: &Client, place: &Place, value: Value) -> Result<Option<(Value, usize)>> {
        let object = place.set(&self.object, value);
        let Ok(stored) = dry_run(client, &object).await? else { return Ok(None) };
        let bytes = stored.to_string().len();
        Ok((stored.pointer(&place.pointer).is_some() && bytes <= MAX_STORED_BYTES).then_some((object, bytes)))
    }
}

/// The fields with the lowest ranks grow: mostly those near the spec, and those that each pod repeats.
fn rank(dice: Dice, place: &Place) -> usize {
    let rarity = 2 * place.distance() + if place.is_in_template() { 0 } else { 6 };
    (1 + dice.of("rank").below(1 << 20)) << rarity
}

fn abridged(value: &Value) -> String {
    match value {
        Value::Array(items) => format!("{} items, the last of them {:.200}", items.len(), items.last().map(Value::to_string).unwrap_or_default()),
        Value::Object(entries) => format!("{} entries such as {:?}", entries.len(), entries.keys().next_back().map_or("", String::as_str)),
        Value::String(text) if text.starts_with("aaaa") => format!("\"a\" {} times", text.len()),
        other => other.to_string(),
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = |field: &str| self.object[field].as_str().unwrap_or_default();
        writeln!(f, "  {} x {} {} of {} bytes", self.count, text("apiVersion"), text("kind"), self.stored_bytes)?;
        self.changes.iter().try_for_each(|change| writeln!(f, "    {change}"))
    }
}
