//! Charges a write for the structure of its object.
//!
//! A body's bytes say little about its memory: each `{},` in a pod's containers becomes a defaulted tree, a struct, and two errors.

use parking_lot::Mutex;
use serde_json::Value;
use wheelhouse_runtime::budget::{Account, Charge};

use super::too_many_requests;
use crate::request::Answer;

/// For a JSON object that has fields, in the trees that a write holds at once.
const OBJECT_BYTES: usize = 2 << 10;

/// For a list's item in a built-in kind, which is also defaulted, typed and validated. It is what an invalid container takes.
const ITEM_BYTES: usize = 6 << 10;

/// An ordinary object is covered by the charge for its body.
const FREE_BYTES: usize = 256 << 10;

/// One request's charge.
pub struct Decoded<'a> {
    account: &'a Account,
    charge: Mutex<Option<Charge>>,
}

impl<'a> Decoded<'a> {
    pub fn new(account: &'a Account) -> Self {
        Self { account, charge: Mutex::default() }
    }

    /// Call it before the object is defaulted. It replaces the charge of an earlier attempt.
    pub fn charge(&self, object: &Value, is_custom: bool) -> Answer<()> {
        let bytes = weight(object, if is_custom { 0 } else { ITEM_BYTES - OBJECT_BYTES });
        if bytes > FREE_BYTES {
            let mut charge = self.charge.lock();
            *charge = None;
            *charge = Some(self.account.try_charge(bytes).map_err(too_many_requests)?);
        }
        Ok(())
    }
}

/// `typed` is what an object in a list takes in addition.
fn weight(value: &Value, typed: usize) -> usize {
    match value {
        Value::Object(fields) if !fields.is_empty() => OBJECT_BYTES + fields.values().map(|field| weight(field, typed)).sum::<usize>(),
        Value::Array(items) => {
            items.iter().map(|item| if item.is_object() { typed + weight(item, typed).max(OBJECT_BYTES) } else { weight(item, typed) }).sum()
        }
        _ => 0,
    }
}
