//! A calendar month in UTC.

use std::fmt;
use std::str::FromStr;

use jiff::tz::Offset;
use wheelhouse_base::Timestamp;

/// Written as `2026-12`. The default is January 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Month {
    since_epoch: i32,
}

wheelhouse_base::serde_as_text!(Month);

const FIRST_YEAR: i32 = 1970;
/// Leaves room for the months that follow it.
const LAST_YEAR: i32 = 9000;

impl Month {
    pub fn of(at: Timestamp) -> Self {
        let date = Offset::UTC.to_datetime(jiff::Timestamp::from_second(at.as_secs()).unwrap_or_default());
        Self::new(date.year().into(), date.month().into())
    }

    /// A later month, or an earlier one for a negative count.
    #[must_use]
    pub fn plus(self, months: i32) -> Self {
        Self { since_epoch: self.since_epoch + months }
    }

    pub fn start(self) -> Timestamp {
        let (year, month) = self.parts();
        let date = jiff::civil::Date::new(i16::try_from(year).unwrap_or(i16::MAX), i8::try_from(month).unwrap_or(1), 1);
        let start = date.and_then(|date| Offset::UTC.to_timestamp(date.at(0, 0, 0, 0))).unwrap_or(jiff::Timestamp::MAX);
        Timestamp::from_secs(start.as_second())
    }

    /// The start of the next month.
    pub fn end(self) -> Timestamp {
        self.plus(1).start()
    }

    fn new(year: i32, month: i32) -> Self {
        Self { since_epoch: (year - FIRST_YEAR) * 12 + month - 1 }
    }

    fn parts(self) -> (i32, i32) {
        (FIRST_YEAR + self.since_epoch.div_euclid(12), self.since_epoch.rem_euclid(12) + 1)
    }
}

impl fmt::Display for Month {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (year, month) = self.parts();
        write!(f, "{year}-{month:02}")
    }
}

impl FromStr for Month {
    type Err = String;

    /// The error does not name the field.
    fn from_str(text: &str) -> Result<Self, String> {
        let number = |digits: &str, length: usize| {
            digits.parse::<i32>().ok().filter(|_| digits.len() == length && digits.bytes().all(|byte| byte.is_ascii_digit()))
        };
        match text.split_once('-').map(|(year, month)| (number(year, 4), number(month, 2))) {
            Some((Some(year @ FIRST_YEAR..=LAST_YEAR), Some(month @ 1..=12))) => Ok(Self::new(year, month)),
            _ => Err("must be a year and a month, such as 2026-12".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn months_follow_the_calendar_and_only_one_spelling_is_read() {
        let december: Month = "2027-12".parse().unwrap();
        let february = december.plus(2);
        assert_eq!((february.to_string(), february.end().since(february.start()).as_secs()), ("2028-02".to_owned(), 29 * 86_400));
        assert_eq!([-1, 0].map(|offset| Month::of(Timestamp::from_secs(december.end().as_secs() + offset))), [december, december.plus(1)]);
        for bad in ["", "2027", "2027-1", "2027-13", "2027-00", "2027-+1", "27-12", "1969-12", "9999-12", "2027-12-01", " 2027-12"] {
            assert!(bad.parse::<Month>().is_err(), "{bad}");
        }
    }
}
