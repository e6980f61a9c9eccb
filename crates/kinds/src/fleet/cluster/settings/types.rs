//! The types that a setting can have. Every front parses and prints values here.

use std::time::Duration;

use jiff::Timestamp;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use wheelhouse_schema::quantity::{Format, Quantity};

use super::{Setting, Shape};

/// A type of setting.
pub trait SettingType: Sized {
    const SHAPE: Shape = Shape::Text;

    /// Reads text without blanks around it. The error says what is expected, and completes "must be …".
    fn parse(text: &str) -> Result<Self, String>;

    /// The canonical spelling, so that equal values are equal as JSON. Its [`Setting::text`] parses to the same value.
    fn to_json(&self) -> Value;
}

impl SettingType for bool {
    const SHAPE: Shape = Shape::Switch;

    fn parse(text: &str) -> Result<Self, String> {
        text.to_ascii_lowercase().parse().map_err(|_| "true or false".into())
    }

    fn to_json(&self) -> Value {
        json!(self)
    }
}

impl SettingType for u32 {
    const SHAPE: Shape = Shape::Number;

    fn parse(text: &str) -> Result<Self, String> {
        text.parse().map_err(|_| format!("a whole number from 0 to {}", Self::MAX))
    }

    fn to_json(&self) -> Value {
        json!(self)
    }
}

impl SettingType for String {
    fn parse(text: &str) -> Result<Self, String> {
        Ok(text.to_owned())
    }

    fn to_json(&self) -> Value {
        json!(self)
    }
}

impl SettingType for Duration {
    /// `1M` is refused, because users may mean a month.
    fn parse(text: &str) -> Result<Self, String> {
        super::duration(&text.to_ascii_lowercase()).filter(|_| !text.contains('M')).ok_or_else(|| "a duration such as 90s, 5m, 8h or 30d".into())
    }

    fn to_json(&self) -> Value {
        let seconds = self.as_secs();
        let parts = [(seconds / 86_400, 'd'), (seconds / 3_600 % 24, 'h'), (seconds / 60 % 60, 'm'), (seconds % 60, 's')];
        parts.iter().filter(|(count, _)| *count > 0).map(|(count, unit)| format!("{count}{unit}")).collect::<Vec<_>>().concat().into()
    }
}

impl SettingType for Timestamp {
    /// A date is its start in UTC.
    fn parse(text: &str) -> Result<Self, String> {
        text.parse().or_else(|_| format!("{text}T00:00:00Z").parse()).map_err(|_| "a time such as 2027-03-01 or 2027-03-01T14:00:00Z".into())
    }

    fn to_json(&self) -> Value {
        self.to_string().into()
    }
}

/// In bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Size(pub u64);

impl SettingType for Size {
    /// `2000m` is refused: as a quantity it is two bytes.
    fn parse(text: &str) -> Result<Self, String> {
        let is_number = text.starts_with(|first: char| first.is_ascii_digit()) && !text.ends_with(['m', 'u', 'n']);
        let bytes = Quantity::parse(text).ok().filter(|_| is_number).and_then(|quantity| quantity.as_i64());
        // Larger quantities are capped at this value.
        bytes.filter(|bytes| *bytes < i64::MAX).map(|bytes| Self(bytes.unsigned_abs())).ok_or_else(|| "a size such as 512Mi or 1Gi".into())
    }

    fn to_json(&self) -> Value {
        let bytes = i64::try_from(self.0).unwrap_or(i64::MAX);
        json!([Format::BinarySi, Format::DecimalSi].map(|format| Quantity::new(bytes, format).canonical()).iter().min_by_key(|text| text.len()))
    }
}

/// An enum whose values users choose by name.
pub trait Choice: Copy + PartialEq + 'static {
    const ALL: &'static [(Self, &'static str)];
}

impl<T: Choice> SettingType for T {
    fn parse(text: &str) -> Result<Self, String> {
        let chosen = T::ALL.iter().find(|(_, name)| name.eq_ignore_ascii_case(text));
        chosen.map(|(value, _)| *value).ok_or_else(|| format!("one of {}", T::ALL.iter().map(|(_, name)| *name).collect::<Vec<_>>().join(", ")))
    }

    fn to_json(&self) -> Value {
        json!(T::ALL.iter().find(|(value, _)| value == self).map(|(_, name)| name))
    }
}

impl<T: SettingType> SettingType for Vec<T> {
    const SHAPE: Shape = Shape::List;

    fn parse(text: &str) -> Result<Self, String> {
        let entry = |text: &str| if text.is_empty() { Err("non-empty".to_owned()) } else { T::parse(text) };
        text.split_terminator(',').map(|text| entry(text.trim()).map_err(|expected| format!("a list, each entry {expected}"))).collect()
    }

    fn to_json(&self) -> Value {
        self.iter().map(|entry| Setting::text(&entry.to_json())).collect()
    }
}

/// `None` is spelled `none` or `off`, and not as empty text, which an unset shell variable would produce.
impl<T: SettingType> SettingType for Option<T> {
    fn parse(text: &str) -> Result<Self, String> {
        let is_none = ["none", "off"].iter().any(|word| word.eq_ignore_ascii_case(text));
        if is_none { Ok(None) } else { T::parse(text).map(Some).map_err(|expected| format!("{expected}, or none")) }
    }

    fn to_json(&self) -> Value {
        self.as_ref().map_or_else(|| "none".to_owned(), |value| Setting::text(&value.to_json())).into()
    }
}

/// A struct that only the service writes, if there is one. It is stored as a string, because release 0.4.0 reads nothing else.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record<T>(pub Option<T>);

impl<T: Serialize + DeserializeOwned> SettingType for Record<T> {
    const SHAPE: Shape = Shape::Record;

    fn parse(text: &str) -> Result<Self, String> {
        (!text.is_empty()).then(|| serde_json::from_str(text)).transpose().map(Self).map_err(|_| "a JSON object".into())
    }

    fn to_json(&self) -> Value {
        self.0.as_ref().map(|record| json!(record).to_string()).unwrap_or_default().into()
    }
}
