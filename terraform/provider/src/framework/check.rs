//! What a known value must be. Unknown and null values pass: what is unknown is checked when it is known, and presence is the schema's.

use std::time::Duration;

use wheelhouse_kinds::fleet::cluster::settings::duration;

use super::Value;
use super::value::whole;

/// One demand, with the words that say it.
#[derive(Clone, Debug)]
pub enum Check {
    /// One of these numbers.
    Numbers(&'static [i64]),
    /// A whole number from the first to the last.
    Between(i64, i64),
    /// Neither 0 nor "". The service replaces those with its default, and Terraform rejects a result that differs from the plan.
    NotZero,
    /// One of these texts.
    OneOf(&'static [&'static str]),
    /// At least and at most as many characters.
    Length(usize, usize),
    /// A duration as `90s`, `5m`, `8h` or `30d`, within these bounds.
    Duration(Duration, Duration),
    /// A rule that is somebody else's. It answers what is wrong.
    Rule(fn(&str) -> Option<String>),
}

impl Check {
    /// What is wrong with `value`, as the end of a sentence that begins with the attribute's name.
    pub fn problem(&self, value: &Value) -> Option<String> {
        match (self, value) {
            (Check::Numbers(allowed), Value::Number(number)) => {
                let known = whole(*number).is_some_and(|number| allowed.contains(&number));
                (!known).then(|| format!("must be {}, not {number}", alternatives(allowed.iter().map(i64::to_string))))
            }
            // A number that fits no double comes as a text.
            (Check::Numbers(allowed), Value::Text(number)) => {
                Some(format!("must be {}, not {number}", alternatives(allowed.iter().map(i64::to_string))))
            }
            (Check::Between(least, most), Value::Text(number)) => Some(format!("must be a whole number from {least} to {most}, not {number}")),
            (Check::Between(least, most), Value::Number(number)) => {
                let inside = whole(*number).is_some_and(|number| (*least..=*most).contains(&number));
                (!inside).then(|| format!("must be a whole number from {least} to {most}, not {number}"))
            }
            (Check::OneOf(allowed), Value::Text(text)) => {
                let known = allowed.contains(&text.as_str());
                (!known).then(|| format!("must be {}, not {text:?}", alternatives(allowed.iter().map(|one| format!("{one:?}")))))
            }
            (Check::Length(least, most), Value::Text(text)) => {
                let length = text.chars().count();
                (!(*least..=*most).contains(&length)).then(|| format!("must have {least} to {most} characters, not {length}"))
            }
            (Check::Duration(least, most), Value::Text(text)) => match duration(text) {
                None => Some(format!("must be a duration like 90s, 5m, 8h or 30d, not {text:?}")),
                Some(given) if !(*least..=*most).contains(&given) => {
                    Some(format!("must be from {} to {}, not {text}", spoken(*least), spoken(*most)))
                }
                Some(_) => None,
            },
            (Check::NotZero, Value::Number(0.0)) => Some("must not be 0; omit it or set it to null for the default".to_owned()),
            (Check::NotZero, Value::Text(text)) if text.is_empty() => Some("must not be empty; omit it or set it to null for the default".to_owned()),
            (Check::Rule(rule), Value::Text(text)) => rule(text),
            _ => None,
        }
    }
}

fn alternatives(words: impl Iterator<Item = String>) -> String {
    let words: Vec<String> = words.collect();
    match words.split_last() {
        Some((last, [])) => last.clone(),
        Some((last, others)) => format!("{} or {last}", others.join(", ")),
        None => "nothing".to_owned(),
    }
}

/// The largest unit that says it exactly.
fn spoken(duration: Duration) -> String {
    let seconds = duration.as_secs();
    let units = [("d", 86_400), ("h", 3_600), ("m", 60)];
    let unit = units.into_iter().find(|(_, length)| seconds >= *length && seconds.is_multiple_of(*length));
    unit.map_or_else(|| format!("{seconds}s"), |(name, length)| format!("{}{name}", seconds / length))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problem(check: Check, value: impl Into<Value>) -> String {
        check.problem(&value.into()).unwrap_or_default()
    }

    #[test]
    fn what_is_wrong_is_said_with_what_would_be_right() {
        assert_eq!(problem(Check::Numbers(&[3, 5]), 4), "must be 3 or 5, not 4");
        assert_eq!(problem(Check::Numbers(&[3, 5]), 3), "");
        assert_eq!(Check::Numbers(&[3, 5]).problem(&Value::Number(3.5)), Some("must be 3 or 5, not 3.5".into()));
        assert_eq!(problem(Check::Numbers(&[3, 5]), "1e+400"), "must be 3 or 5, not 1e+400");
        assert_eq!(problem(Check::Between(0, 10), -1), "must be a whole number from 0 to 10, not -1");
        assert_eq!(problem(Check::OneOf(&["a", "b", "c"]), "d"), "must be \"a\", \"b\" or \"c\", not \"d\"");
        assert_eq!(problem(Check::Length(1, 3), ""), "must have 1 to 3 characters, not 0");
        let day = Check::Duration(Duration::from_secs(60), Duration::from_secs(86_400));
        assert_eq!(problem(day.clone(), "2d"), "must be from 1m to 1d, not 2d");
        assert_eq!(problem(day.clone(), "24"), "must be a duration like 90s, 5m, 8h or 30d, not \"24\"");
        assert_eq!(problem(day, "1h30m"), "");
    }

    #[test]
    fn what_is_unknown_passes() {
        assert_eq!(Check::Numbers(&[3]).problem(&Value::Unknown), None);
        assert_eq!(Check::Length(1, 3).problem(&Value::Null), None);
    }
}
