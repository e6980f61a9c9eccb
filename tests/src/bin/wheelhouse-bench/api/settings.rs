//! The environment variables that select rows and size the load.

use std::num::NonZeroU16;

use anyhow::{Context, Result, ensure};

use super::rows::{ROWS, Row};

const FAILOVER: &str = "failover";

pub struct Settings {
    /// `WHEELHOUSE_API_ROWS`: names separated by commas. They run in the order of [`ROWS`].
    pub rows: Vec<&'static Row>,
    /// Whether `WHEELHOUSE_API_ROWS` is unset or names `failover`.
    pub failover: bool,
    /// `WHEELHOUSE_API_SECONDS`: the length of each timed load.
    seconds: u16,
    /// `WHEELHOUSE_API_CONNECTIONS`: the HTTP/2 connections that workers and watchers share. If it is unset, each has its own.
    connections: u16,
}

impl Settings {
    pub fn from_environment() -> Result<Self> {
        let known: Vec<_> = ROWS.iter().map(|row| row.name).chain([FAILOVER]).collect();
        let variable = variable("WHEELHOUSE_API_ROWS");
        let chosen = variable.as_deref().map_or_else(|| known.clone(), |names| names.split(',').map(str::trim).collect());
        for name in &chosen {
            ensure!(known.contains(name), "unknown row {name:?} in WHEELHOUSE_API_ROWS; the rows are {}", known.join(", "));
        }
        Ok(Self {
            rows: ROWS.iter().filter(|row| chosen.contains(&row.name)).collect(),
            failover: chosen.contains(&FAILOVER),
            seconds: number("WHEELHOUSE_API_SECONDS", 5)?,
            connections: number("WHEELHOUSE_API_CONNECTIONS", 0)?,
        })
    }

    /// For the Go client.
    pub fn flags(&self) -> [String; 2] {
        [format!("-time={}s", self.seconds), format!("-connections={}", self.connections)]
    }
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

fn number(name: &str, default: u16) -> Result<u16> {
    let Some(value) = variable(name) else { return Ok(default) };
    Ok(value.parse::<NonZeroU16>().with_context(|| format!("{name} must be a whole number from 1 to 65535, not {value:?}"))?.get())
}
