//! Reads lists and maps in place, and walks values under a budget.

use std::cmp::Ordering;

use crate::error::EvalError;
use crate::value::{Key, Value};
use crate::{Budget, MAX_NESTING};

/// Steps of work for finding one item of an unordered list by its identity.
const IDENTITY_WORK: usize = 16;

type Entries<'v, 'a> = Box<dyn Iterator<Item = (Value<'a>, Value<'a>)> + 'v>;

impl<'a> Value<'a> {
    pub(crate) fn is_list(&self) -> bool {
        matches!(self, Value::List(_) | Value::JsonList(_) | Value::Unordered(_))
    }

    pub(crate) fn is_map(&self) -> bool {
        matches!(self, Value::Map(_) | Value::JsonMap(_) | Value::Object(..))
    }

    /// The content of a string or of bytes.
    pub(crate) fn raw_bytes(&self) -> Option<&[u8]> {
        if let Value::Bytes(bytes) = self { Some(bytes) } else { self.as_str().map(str::as_bytes) }
    }

    /// The bytes of string data that the value holds directly.
    pub(crate) fn byte_len(&self) -> usize {
        match self {
            Value::Url(url) => url.as_str().len(),
            Value::Version(version) => version.byte_len(),
            Value::Asking(asking) => asking.byte_len(),
            other => other.raw_bytes().map_or(0, <[u8]>::len),
        }
    }

    pub(crate) fn element(&self, at: usize) -> Option<Value<'a>> {
        match self {
            Value::List(items) => items.get(at).cloned(),
            Value::JsonList(items) => items.get(at).map(Value::json),
            Value::Unordered(list) => list.items().get(at).cloned(),
            _ => None,
        }
    }

    /// The elements of a list; empty for any other value.
    pub(crate) fn elements(&self) -> impl Iterator<Item = Value<'a>> {
        (0..).map_while(|at| self.element(at))
    }

    /// The indices and elements of a list, or the keys and values of a map.
    pub(crate) fn entries(&self) -> Option<Entries<'_, 'a>> {
        match self {
            Value::JsonMap(map) => Some(Box::new(map.iter().map(|(key, value)| (Value::Text(key), Value::json(value))))),
            Value::Map(map) | Value::Object(_, map) => Some(Box::new(map.iter().map(|(key, value)| (key.value(), value.clone())))),
            list if list.is_list() => Some(Box::new((0..).map(Value::Int).zip(list.elements()))),
            _ => None,
        }
    }

    /// The value of an int, a uint or a double without a fraction.
    pub(crate) fn whole_number(&self) -> Option<i128> {
        match self {
            Value::Int(int) => Some(i128::from(*int)),
            Value::Uint(uint) => Some(i128::from(*uint)),
            Value::Double(double) if double.fract() == 0.0 => Some(*double as i128),
            _ => None,
        }
    }

    /// Looks up a key of a map. Numbers of different types match if they are equal.
    pub(crate) fn lookup(&self, key: &Value<'_>) -> Option<Value<'a>> {
        match (self, key.whole_number()) {
            (Value::JsonMap(map), _) => map.get(key.as_str()?).map(Value::json),
            (Value::Map(map) | Value::Object(_, map), None) => map.get(&key.key().ok()?).cloned(),
            (Value::Map(map), Some(number)) => {
                let keys = [number.try_into().map(Key::Int), number.try_into().map(Key::Uint)];
                keys.iter().flatten().find_map(|key| map.get(key)).cloned()
            }
            _ => None,
        }
    }

    pub(crate) fn contains(&self, wanted: &Self, budget: &mut Budget) -> Result<bool, EvalError> {
        for element in self.elements() {
            if wanted.equals_within(&element, budget)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Equality for callers that have paid with [`Value::pay_for_identities`].
    pub(crate) fn equals(&self, other: &Self) -> bool {
        self.equals_within(other, &mut Budget::new(u64::MAX)) == Ok(true)
    }

    pub(crate) fn equals_within(&self, other: &Self, budget: &mut Budget) -> Result<bool, EvalError> {
        budget.scan(self.byte_len().min(other.byte_len()))?;
        let containers = self.is_list() && other.is_list() || self.is_map() && other.is_map();
        Ok(match (self, other) {
            _ if containers && self.size() != other.size() => false,
            (Value::Object(a, _), Value::Object(b, _)) if a != b => false,
            (Value::Unordered(list), _) if containers => {
                self.pay_for_identities(other, budget)?;
                list.equals(&other.items()?)
            }
            _ if containers => self.same_entries(other, budget)?,
            (Value::String(_) | Value::Text(_), _) => self.as_str() == other.as_str(),
            (Value::Null, Value::Null) | (Value::Optional(None), Value::Optional(None)) => true,
            (Value::Optional(Some(a)), Value::Optional(Some(b))) => a.equals_within(b, budget)?,
            (Value::Type(a), Value::Type(b)) | (Value::Format(a), Value::Format(b)) => a == b,
            (Value::Ip(a), Value::Ip(b)) => a == b,
            (Value::Network(a), Value::Network(b)) => a == b,
            (Value::Url(a), Value::Url(b)) => a == b,
            (Value::Version(a), Value::Version(b)) => a == b,
            _ => self.compare(other) == Ok(Ordering::Equal),
        })
    }

    fn same_entries(&self, other: &Self, budget: &mut Budget) -> Result<bool, EvalError> {
        for (at, (key, value)) in self.entries().into_iter().flatten().enumerate() {
            budget.scan(key.byte_len())?;
            match other.element(at).or_else(|| other.lookup(&key)) {
                Some(counterpart) if value.equals_within(&counterpart, budget)? => {}
                _ => return Ok(false),
            }
        }
        Ok(true)
    }

    /// Pays for matching the items of two unordered lists, which serializes them.
    pub(crate) fn pay_for_identities(&self, other: &Self, budget: &mut Budget) -> Result<(), EvalError> {
        let memory = budget.expression.memory;
        for list in [self, other] {
            budget.work(list.size().unwrap_or(0) * IDENTITY_WORK)?;
            list.pay_for_copy(budget)?;
        }
        budget.expression.memory = memory;
        Ok(())
    }

    /// Pays for a deep copy. Values share their parts, so a copy can be far larger than the value.
    pub(crate) fn pay_for_copy(&self, budget: &mut Budget) -> Result<(), EvalError> {
        budget.allocate(size_of::<Self>() + self.byte_len())?;
        if let Value::Optional(Some(inner)) = self {
            return inner.pay_for_copy(budget);
        }
        self.entries().into_iter().flatten().try_for_each(|(key, value)| budget.allocate(key.byte_len()).and_then(|()| value.pay_for_copy(budget)))
    }

    /// Admits the value as part of a new container. Dropping and comparing recurse, so the depth is limited.
    pub(crate) fn nested(self, budget: &mut Budget) -> Result<Self, EvalError> {
        budget.allocate_values(2)?;
        self.check_depth(MAX_NESTING, budget).map(|()| self)
    }

    fn check_depth(&self, allowed: usize, budget: &mut Budget) -> Result<(), EvalError> {
        budget.work(1)?;
        let allowed = allowed.checked_sub(1).ok_or(EvalError::TooDeep)?;
        let mut check = |inner: &Self| inner.check_depth(allowed, budget);
        match self {
            Value::Optional(Some(inner)) => check(inner),
            Value::List(items) => items.iter().try_for_each(check),
            Value::Unordered(list) => list.items().iter().try_for_each(check),
            Value::Map(map) | Value::Object(_, map) => map.values().try_for_each(check),
            _ => Ok(()),
        }
    }
}
