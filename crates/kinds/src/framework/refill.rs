//! A kind's part in a restore that gives an object other data than it has: that of a copy, or the data that such a restore has replaced.
//!
//! ```text
//! plan --> note_users --> one write replaces the object --> stop, for each of its users --> leftover
//! ```

use serde_json::Value;

use super::kind::KindInfo;
use super::restore::Present;

/// The hooks of a kind whose data has copies.
#[derive(Clone, Copy)]
pub struct Refiller {
    /// A cluster-scoped kind whose past objects name the copies, and the prefix of their names.
    pub records: (&'static KindInfo, &'static str),
    /// The name of an object's record.
    pub record_of: fn(object: &Value) -> Option<&str>,
    /// `record` is of the same moment as `past`.
    pub has_copy: fn(past: &Value, record: Option<&Value>) -> bool,
    /// The name of the copy that an object waits for.
    pub awaited: fn(object: &Value) -> Option<String>,
    pub plan: Plan,
    /// The kind of the objects that use the data, and their field that names the object.
    pub users: (&'static KindInfo, &'static str),
    /// Records on a new object which users have the data that it replaces, so that a repeat can finish an interrupted restore.
    pub note_users: fn(object: &mut Value, users: &[Value]),
    pub has_old_users: fn(live: &Value) -> bool,
    /// Whether a user of `object` must end. `is_fresh` means that the object was replaced a moment ago.
    pub stop: fn(user: &Value, object: &Value, is_fresh: bool, now: &dyn Present) -> Option<Stop>,
    /// What becomes of the data that `live` had.
    pub leftover: fn(live: &Value, users: &[Value], now: &dyn Present) -> Option<Leftover>,
}

/// Decides what happens to the data of `past`.
pub type Plan = fn(past: &Value, record: Option<&Value>, live: Option<&Value>, wish: Wish<'_>, now: &dyn Present) -> Refill;

/// Which data the user has asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wish<'a> {
    /// Only the very data that was deleted.
    Undo,
    /// The data that exists, or else a copy.
    Objects,
    LastCopy,
    /// The copy of this name.
    Copy(&'a str),
}

/// What happens to the data of a past object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refill {
    /// It is restored as an object only, with a note about its copies.
    No(Option<&'static str>),
    /// A copy was asked for, and it has none.
    Lacking(&'static str),
    /// This new object takes its name, and is filled from the copy.
    From { copy: String, object: Value },
    /// The present object waits for that copy already, or has its data.
    Begun { copy: String, is_waiting: bool },
    /// This object replaces the present one without a copy: it gets its own data back, or starts empty.
    Other { object: Value, note: &'static str },
}

/// The end of a user.
pub struct Stop {
    pub ending: Ending,
    pub note: String,
}

pub enum Ending {
    Delete,
    /// Nothing would confirm a graceful deletion.
    Force,
    /// No controller would create it again, so this object takes its name in one write.
    Replace(Value),
}

/// The data of a replaced object.
pub struct Leftover {
    pub note: String,
    /// If the data is kept, the selection whose restore brings it back, as `KIND/NAME`.
    pub selection: Option<String>,
}
