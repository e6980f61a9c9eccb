//! A serializer whose output is an existing value.
//!
//! It descends only into parts that exist and are not empty. Every other part is serialized on its own and then normalised and restored, as
//! [`super::rebuild`] does for a whole object. The generic functions are kept small, because they are compiled for each type of the API.

use std::fmt::Display;

use serde::ser::{Impossible, SerializeMap, SerializeSeq, SerializeStruct};
use serde::{Serialize, Serializer};
use serde_json::{Map, Value};
use wheelhouse_schema::{Field, Presence, Schema, Struct, normalise};

use crate::framework::typed::{Stage, is_empty, is_zero_time, restore_field, restore_sent};

/// The object must be rebuilt: it has a zero time, a map lost an entry, or its shape is not that of the schema.
#[derive(Debug, thiserror::Error)]
#[error("the object cannot be written in place")]
pub(super) struct Irregular;

impl serde::ser::Error for Irregular {
    fn custom<T: Display>(_: T) -> Self {
        Self
    }
}

type Written = Result<(), Irregular>;

pub(super) fn write<T: Serialize>(typed: &T, value: &mut Value, schema: &Schema, stage: Stage) -> Written {
    typed.serialize(Place { value, schema, stage })
}

/// A value to overwrite.
struct Place<'a> {
    value: &'a mut Value,
    schema: &'a Schema,
    stage: Stage,
}

impl Place<'_> {
    /// Writes an item of a list or an entry of a map.
    fn write<T: Serialize + ?Sized>(self, typed: &T) -> Written {
        if is_reusable(self.value, self.schema) {
            return typed.serialize(self);
        }
        self.replace(serde_json::to_value(typed))
    }

    fn replace(self, serialized: serde_json::Result<Value>) -> Written {
        let mut written = regular(serialized)?;
        normalise(&mut written, self.schema);
        restore_sent(&mut written, self.value, self.schema, self.stage);
        *self.value = written;
        Ok(())
    }

    fn scalar(self, scalar: Value) -> Written {
        *self.value = scalar;
        normalise(self.value, self.schema);
        Ok(())
    }
}

/// Restoring depends on what was sent only where that was null or empty.
fn is_reusable(sent: &Value, schema: &Schema) -> bool {
    match (sent, schema) {
        (Value::Object(_), Schema::Struct(of)) if of.fields.is_empty() => false,
        (Value::Null, _) | (_, Schema::Choice(_)) => false,
        _ => !schema.is_raw() && !is_empty(sent),
    }
}

fn regular(serialized: serde_json::Result<Value>) -> Result<Value, Irregular> {
    fn has_zero_time(value: &Value) -> bool {
        match value {
            Value::String(text) => is_zero_time(text),
            Value::Array(items) => items.iter().any(has_zero_time),
            Value::Object(fields) => fields.values().any(has_zero_time),
            _ => false,
        }
    }
    serialized.ok().filter(|value| !has_zero_time(value)).ok_or(Irregular)
}

/// Implements the methods of [`Serializer`] that no type of the API calls outside of raw JSON.
macro_rules! irregular {
    ($($method:ident($($argument:ty),*) -> $output:ty;)*) => {
        $(fn $method(self, $(_: $argument),*) -> Result<$output, Irregular> {
            Err(Irregular)
        })*
    };
}

impl<'a> Serializer for Place<'a> {
    type Ok = ();
    type Error = Irregular;
    type SerializeSeq = Items<'a>;
    type SerializeMap = Entries<'a>;
    type SerializeStruct = Fields<'a>;
    type SerializeTuple = Impossible<(), Irregular>;
    type SerializeTupleStruct = Impossible<(), Irregular>;
    type SerializeTupleVariant = Impossible<(), Irregular>;
    type SerializeStructVariant = Impossible<(), Irregular>;

    fn serialize_bool(self, value: bool) -> Written {
        self.scalar(value.into())
    }

    fn serialize_i32(self, value: i32) -> Written {
        self.scalar(value.into())
    }

    fn serialize_i64(self, value: i64) -> Written {
        self.scalar(value.into())
    }

    fn serialize_f64(self, value: f64) -> Written {
        self.scalar(value.into())
    }

    fn serialize_str(self, text: &str) -> Written {
        if is_zero_time(text) {
            return Err(Irregular);
        }
        if *self.value != *text {
            *self.value = text.into();
        }
        normalise(self.value, self.schema);
        Ok(())
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Written {
        value.serialize(self)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> Written {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(self, _: &'static str, _: u32, _: &'static str, _: &T) -> Written {
        Err(Irregular)
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Items<'a>, Irregular> {
        let (Value::Array(items), Schema::List(list)) = (self.value, self.schema) else { return Err(Irregular) };
        Ok(Items { items, schema: &list.items, stage: self.stage, written: 0 })
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Entries<'a>, Irregular> {
        let (Value::Object(entries), Schema::Map(map)) = (self.value, self.schema) else { return Err(Irregular) };
        Ok(Entries { entries, schema: &map.values, stage: self.stage, written: 0, key: String::new() })
    }

    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Fields<'a>, Irregular> {
        match (self.value, self.schema) {
            (Value::Object(fields), Schema::Struct(of)) if of.fields.len() <= u128::BITS as usize => {
                Ok(Fields { fields, of, stage: self.stage, visited: 0, written: 0 })
            }
            _ => Err(Irregular),
        }
    }

    irregular! {
        serialize_i8(i8) -> ();
        serialize_i16(i16) -> ();
        serialize_u8(u8) -> ();
        serialize_u16(u16) -> ();
        serialize_u32(u32) -> ();
        serialize_u64(u64) -> ();
        serialize_f32(f32) -> ();
        serialize_char(char) -> ();
        serialize_bytes(&[u8]) -> ();
        serialize_none() -> ();
        serialize_unit() -> ();
        serialize_unit_struct(&'static str) -> ();
        serialize_unit_variant(&'static str, u32, &'static str) -> ();
        serialize_tuple(usize) -> Self::SerializeTuple;
        serialize_tuple_struct(&'static str, usize) -> Self::SerializeTupleStruct;
        serialize_tuple_variant(&'static str, u32, &'static str, usize) -> Self::SerializeTupleVariant;
        serialize_struct_variant(&'static str, u32, &'static str, usize) -> Self::SerializeStructVariant;
    }
}

struct Items<'a> {
    items: &'a mut Vec<Value>,
    schema: &'a Schema,
    stage: Stage,
    written: usize,
}

impl Items<'_> {
    fn next_place(&mut self) -> Place<'_> {
        if self.written == self.items.len() {
            self.items.push(Value::Null);
        }
        self.written += 1;
        Place { value: &mut self.items[self.written - 1], schema: self.schema, stage: self.stage }
    }
}

impl SerializeSeq for Items<'_> {
    type Ok = ();
    type Error = Irregular;

    fn serialize_element<T: Serialize + ?Sized>(&mut self, item: &T) -> Written {
        self.next_place().write(item)
    }

    fn end(self) -> Written {
        self.items.truncate(self.written);
        Ok(())
    }
}

struct Entries<'a> {
    entries: &'a mut Map<String, Value>,
    schema: &'a Schema,
    stage: Stage,
    written: usize,
    /// The key of the next value.
    key: String,
}

impl Entries<'_> {
    fn next_place(&mut self) -> Place<'_> {
        self.written += 1;
        Place { value: self.entries.entry(std::mem::take(&mut self.key)).or_insert(Value::Null), schema: self.schema, stage: self.stage }
    }
}

impl SerializeMap for Entries<'_> {
    type Ok = ();
    type Error = Irregular;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Written {
        let Ok(Value::String(key)) = serde_json::to_value(key) else { return Err(Irregular) };
        self.key = key;
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Written {
        self.next_place().write(value)
    }

    fn end(self) -> Written {
        if self.written == self.entries.len() { Ok(()) } else { Err(Irregular) }
    }
}

struct Fields<'a> {
    fields: &'a mut Map<String, Value>,
    of: &'a Struct,
    stage: Stage,
    /// A bit for each position in `of.fields` that is up to date.
    visited: u128,
    /// How many of those are in `fields`.
    written: usize,
}

impl<'a> Fields<'a> {
    fn visit(&mut self, name: &str) -> Result<&'a Field, Irregular> {
        let position = self.of.position(name).ok_or(Irregular)?;
        self.visited |= 1 << position;
        Ok(&self.of.fields[position])
    }

    fn reusable(&mut self, field: &'a Field) -> Option<Place<'_>> {
        // Whether such a struct is zero must be decided before its fields are restored.
        let may_be_hidden = field.presence == Presence::OmitZero && matches!(field.schema, Schema::Struct(_));
        let value = self.fields.get_mut(field.name.as_ref()).filter(|value| !may_be_hidden && is_reusable(value, &field.schema))?;
        Some(Place { value, schema: &field.schema, stage: self.stage })
    }

    fn replace(&mut self, field: &Field, serialized: serde_json::Result<Value>) -> Written {
        let mut written = regular(serialized)?;
        normalise(&mut written, &field.schema);
        self.restore(field, if field.is_unset(&written) { field.written_when_unset() } else { Some(written) });
        Ok(())
    }

    fn restore(&mut self, field: &Field, mut written: Option<Value>) {
        let sent = self.fields.get(field.name.as_ref()).unwrap_or(&Value::Null);
        written.take_if(|written| !restore_field(written, sent, field, self.stage));
        self.set(field, written);
    }

    fn set(&mut self, field: &Field, value: Option<Value>) {
        self.written += usize::from(value.is_some());
        match (self.fields.get_mut(field.name.as_ref()), value) {
            (Some(place), Some(value)) => *place = value,
            (None, Some(value)) => drop(self.fields.insert(field.name.to_string(), value)),
            (Some(_), None) => drop(self.fields.remove(field.name.as_ref())),
            (None, None) => {}
        }
    }
}

impl SerializeStruct for Fields<'_> {
    type Ok = ();
    type Error = Irregular;

    #[inline(never)]
    fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, typed: &T) -> Written {
        let field = self.visit(name)?;
        let Some(Place { value, schema, stage }) = self.reusable(field) else { return self.replace(field, serde_json::to_value(typed)) };
        typed.serialize(Place { value: &mut *value, schema, stage })?;
        if field.is_unset(value) {
            self.set(field, field.written_when_unset());
        } else {
            self.written += 1;
        }
        Ok(())
    }

    fn end(mut self) -> Written {
        let of = self.of;
        for position in of.never_omitted.iter().map(|position| usize::from(*position)) {
            if self.visited & (1 << position) == 0 {
                self.visited |= 1 << position;
                self.restore(&of.fields[position], of.fields[position].written_when_unset());
            }
        }
        if self.written != self.fields.len() {
            self.fields.retain(|name, _| of.position(name).is_some_and(|position| self.visited & (1 << position) != 0));
        }
        Ok(())
    }
}
