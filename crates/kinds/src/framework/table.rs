//! What table columns share: the two columns that nearly every kind has, and ages as `kubectl` prints them.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, Time};
use serde_json::Value;
use wheelhouse_base::Timestamp;

use crate::kind::Column;

pub const NAME: Column =
    Column { name: "Name", kind: "string", format: "name", description: "The object's name, unique in its namespace for its kind.", priority: 0 };

pub const AGE: Column = text("Age", "Time since the object was created.");

/// The second and last column of kinds that have no columns of their own.
pub const CREATED_AT: Column = Column { name: "Created At", kind: "date", format: "", description: "When the object was created.", priority: 0 };

/// A column of text that always shows.
pub const fn text(name: &'static str, description: &'static str) -> Column {
    Column { name, kind: "string", format: "", description, priority: 0 }
}

/// A column of text that shows with `-o wide`.
pub const fn wide(name: &'static str, description: &'static str) -> Column {
    Column { name, kind: "string", format: "", description, priority: 1 }
}

/// A column of whole numbers.
pub const fn integer(name: &'static str, description: &'static str) -> Column {
    Column { name, kind: "integer", format: "", description, priority: 0 }
}

/// A column of booleans.
pub const fn boolean(name: &'static str, description: &'static str) -> Column {
    Column { name, kind: "boolean", format: "", description, priority: 0 }
}

/// Fills [`NAME`], [`AGE`] and [`CREATED_AT`] from the metadata, and the other columns with `own`, in order. Cells beyond the columns follow.
pub(crate) fn row(columns: &[Column], metadata: &ObjectMeta, own: Vec<Value>, now: Timestamp) -> Vec<Value> {
    let mut own = own.into_iter();
    let mut row = Vec::with_capacity(columns.len());
    row.extend(columns.iter().filter_map(|column| match *column {
        NAME => Some(name(metadata)),
        AGE => Some(age(metadata, now)),
        CREATED_AT => Some(created_at(metadata)),
        _ => own.next(),
    }));
    row.extend(own);
    row
}

/// The name cell.
pub fn name(metadata: &ObjectMeta) -> Value {
    metadata.name.as_deref().unwrap_or_default().into()
}

/// The first of a list, and how many there are beyond.
pub fn some_of(all: &[String], shown: usize) -> String {
    if all.len() <= shown {
        return all.join(",");
    }
    format!("{} + {} more...", all[..shown].join(","), all.len() - shown)
}

/// The cell of a string, which is `<none>` if it is empty.
pub(crate) fn or_none(value: &str) -> Value {
    Value::from(if value.is_empty() { "<none>" } else { value })
}

/// The cell of labels or a similar map: `a=1,b=2`, or `<none>`.
pub(crate) fn pairs(map: Option<&BTreeMap<String, String>>) -> Value {
    let pairs: Vec<String> = map.into_iter().flatten().map(|(key, value)| format!("{key}={value}")).collect();
    or_none(&pairs.join(","))
}

/// The age cell.
pub fn age(metadata: &ObjectMeta, now: Timestamp) -> Value {
    since(metadata.creation_timestamp.as_ref(), now).into()
}

/// The cell under [`CREATED_AT`].
pub fn created_at(metadata: &ObjectMeta) -> Value {
    metadata.creation_timestamp.as_ref().and_then(|time| serde_json::to_value(time).ok()).unwrap_or(Value::Null)
}

/// How long ago something was, as [`duration`] prints it; `<unknown>` when it never was.
pub fn since(time: Option<&Time>, now: Timestamp) -> String {
    time.map_or_else(|| "<unknown>".to_owned(), |time| duration(now.as_micros() - time.0.as_microsecond()))
}

/// A length of time in microseconds, shortened the more the longer it is: `5s`, `3m20s`, `5h`, `2d4h`, `400d`, `3y20d`.
pub fn duration(micros: i64) -> String {
    wheelhouse_meta::duration::human_duration(micros / 1_000_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_lose_detail_as_they_grow() {
        let cases = [
            (-2, "<invalid>"),
            (-1, "0s"),
            (0, "0s"),
            (119, "119s"),
            (120, "2m"),
            (200, "3m20s"),
            (600, "10m"),
            (10_799, "179m"),
            (10_800, "3h"),
            (10_860, "3h1m"),
            (28_800, "8h"),
            (172_799, "47h"),
            (172_800, "2d"),
            (187_200, "2d4h"),
            (691_200, "8d"),
            (63_071_999, "729d"),
            (63_072_000, "2y"),
            (96_336_000, "3y20d"),
            (252_288_000, "8y"),
        ];
        for (seconds, expected) in cases {
            assert_eq!(duration(seconds * 1_000_000), expected, "{seconds}s");
        }
    }
}
