//! A record as the store keeps it. A large one may be compressed while it is not read.
//!
//! ```text
//! Entry --> Loan --> Large: whole, or compressed <-- HeldValue, packs of the history
//!            |
//!            +-- the record, once a reader has borrowed it
//! ```
//!
//! Readers borrow records for as long as their snapshot lives, so a loan never gives its record up. The store frees it by replacing the loan.
//! All snapshots and holders share one [`Large`], and so at most one inflated record.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};

use bytes::Bytes;
use wheelhouse_base::{Compressed, Revision};

use crate::event::KeyValue;
use crate::memory::weight;

/// Values of this size may be compressed. Most pods and nodes are smaller, and those are read often.
pub(crate) const LARGE_BYTES: usize = 16 << 10;

/// One record of a snapshot. Only [`record`](Self::record) may have to decompress.
#[derive(Clone, Debug)]
pub struct Entry(Place);

#[derive(Clone, Debug)]
enum Place {
    Small(Arc<KeyValue>),
    Large(Arc<Loan>),
}

#[derive(Debug)]
struct Loan {
    large: Arc<Large>,
    record: OnceLock<Arc<KeyValue>>,
    /// Since [`Entry::take_idle`] last looked.
    was_read: AtomicBool,
}

#[derive(Debug)]
struct Large {
    /// The record with an empty value.
    head: KeyValue,
    value_len: usize,
    form: Mutex<Form>,
}

#[derive(Debug)]
enum Form {
    Untried(Arc<KeyValue>),
    Incompressible(Arc<KeyValue>),
    Compressed { value: Compressed, inflated: Weak<KeyValue> },
}

/// A stored value for a cache that keeps it for long and rarely reads it. It does not keep the store from compressing the value.
#[derive(Clone, Debug)]
pub struct HeldValue(Held);

#[derive(Clone, Debug)]
enum Held {
    Whole(Bytes),
    Shared(Arc<Large>),
}

impl From<Arc<KeyValue>> for Entry {
    #[inline]
    fn from(record: Arc<KeyValue>) -> Self {
        if record.value.len() < LARGE_BYTES { Self(Place::Small(record)) } else { Self::lending(Arc::new(Large::new(record))) }
    }
}

impl Entry {
    pub fn key(&self) -> &Bytes {
        &self.head().key
    }

    pub fn mod_revision(&self) -> Revision {
        self.head().mod_revision
    }

    /// The length of the uncompressed value.
    pub fn value_len(&self) -> usize {
        match &self.0 {
            Place::Small(record) => record.value.len(),
            Place::Large(loan) => loan.large.value_len,
        }
    }

    /// The record's [weight](crate::record_bytes).
    pub fn record_bytes(&self) -> u64 {
        weight(self.key().len(), self.value_len())
    }

    /// The whole record. A compressed one stays inflated until it has not been read for a while.
    #[inline]
    pub fn record(&self) -> &Arc<KeyValue> {
        match &self.0 {
            Place::Small(record) => record,
            Place::Large(loan) => loan.record(),
        }
    }

    /// The record's key and counters. Its value may be missing.
    #[inline]
    pub(crate) fn head(&self) -> &KeyValue {
        match &self.0 {
            Place::Small(record) => record,
            Place::Large(loan) => &loan.large.head,
        }
    }

    /// Like [`record`](Self::record), but only the caller keeps the result.
    #[inline]
    pub(crate) fn load(&self) -> Arc<KeyValue> {
        match &self.0 {
            Place::Small(record) => record.clone(),
            Place::Large(loan) => loan.large.load(),
        }
    }

    pub(crate) fn hold(&self) -> HeldValue {
        match &self.0 {
            Place::Small(record) => record.value.clone().into(),
            Place::Large(loan) => HeldValue(Held::Shared(loan.large.clone())),
        }
    }

    /// The same record without what readers have borrowed.
    pub(crate) fn unlent(&self) -> Self {
        match &self.0 {
            Place::Small(_) => self.clone(),
            Place::Large(loan) => Self::lending(loan.large.clone()),
        }
    }

    pub(crate) fn is_large(&self) -> bool {
        matches!(self.0, Place::Large(_))
    }

    /// The bytes that reading the record would decompress now.
    pub(crate) fn bytes_to_inflate(&self) -> usize {
        let Place::Large(loan) = &self.0 else { return 0 };
        if matches!(&*loan.large.form(), Form::Compressed { inflated, .. } if inflated.strong_count() == 0) { loan.large.value_len } else { 0 }
    }

    /// Whether [`compress`](Self::compress) has work to do.
    pub(crate) fn is_untried(&self) -> bool {
        matches!(&self.0, Place::Large(loan) if matches!(*loan.large.form(), Form::Untried(_)))
    }

    /// Compresses a large value for all who share it, if that saves a quarter. Returns the bytes that the value then takes.
    pub(crate) fn compress(&self) -> usize {
        match &self.0 {
            Place::Small(record) => record.value.len(),
            Place::Large(loan) => loan.large.compress(),
        }
    }

    /// Whether only a loan that nobody has read since the last call keeps a compressed value inflated.
    pub(crate) fn take_idle(&self) -> bool {
        let Place::Large(loan) = &self.0 else { return false };
        let was_read = loan.was_read.swap(false, Ordering::Relaxed);
        !was_read && loan.record.get().is_some() && matches!(*loan.large.form(), Form::Compressed { .. })
    }

    fn lending(large: Arc<Large>) -> Self {
        Self(Place::Large(Arc::new(Loan { large, record: OnceLock::new(), was_read: AtomicBool::new(false) })))
    }
}

impl Loan {
    fn record(&self) -> &Arc<KeyValue> {
        self.was_read.store(true, Ordering::Relaxed);
        self.record.get_or_init(|| self.large.load())
    }
}

impl Large {
    fn new(record: Arc<KeyValue>) -> Self {
        let head = KeyValue { key: record.key.clone(), value: Bytes::new(), ..*record };
        Self { head, value_len: record.value.len(), form: Mutex::new(Form::Untried(record)) }
    }

    fn load(&self) -> Arc<KeyValue> {
        match &mut *self.form() {
            Form::Untried(record) | Form::Incompressible(record) => record.clone(),
            Form::Compressed { value, inflated } => inflated.upgrade().unwrap_or_else(|| {
                let record = Arc::new(KeyValue { value: value.inflate().into(), ..self.head.clone() });
                *inflated = Arc::downgrade(&record);
                record
            }),
        }
    }

    fn compress(&self) -> usize {
        let record = match &*self.form() {
            Form::Untried(record) => record.clone(),
            Form::Incompressible(_) => return self.value_len,
            Form::Compressed { value, .. } => return value.size(),
        };
        // Without the lock, which the applier may need.
        let value = Compressed::new(&record.value);
        let size = value.size();
        if size > self.value_len / 4 * 3 {
            *self.form() = Form::Incompressible(record);
            return self.value_len;
        }
        *self.form() = Form::Compressed { value, inflated: Arc::downgrade(&record) };
        size
    }

    fn form(&self) -> MutexGuard<'_, Form> {
        // Each form is complete, whatever the lock's last holder did.
        self.form.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl From<Bytes> for HeldValue {
    fn from(value: Bytes) -> Self {
        Self(Held::Whole(value))
    }
}

impl HeldValue {
    /// Whether the store may compress a value of this record's size. A smaller one is best held as it is.
    pub fn pays_for(record: &KeyValue) -> bool {
        record.value.len() >= LARGE_BYTES
    }

    /// The value. Each call may have to decompress it.
    pub fn load(&self) -> Bytes {
        match &self.0 {
            Held::Whole(value) => value.clone(),
            Held::Shared(large) => large.load().value.clone(),
        }
    }
}
