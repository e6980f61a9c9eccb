//! Transcodes scalars.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::Transcoder;
use super::rope::Chain;
use crate::protobuf::wire::{FIXED64, put_tag};
use crate::quantity::is_plain_quantity;
use crate::scan::Text;
use crate::time::{ApiTime, Layout};
use crate::types::Scalar;

impl<'a> Transcoder<'a> {
    pub(super) fn scalar(&mut self, number: u32, scalar: Scalar, depth: usize) -> Option<Chain> {
        let content = match scalar {
            Scalar::String => return self.string().map(|text| self.rope.bytes(number, text)),
            Scalar::Bytes => return self.base64().map(|bytes| self.rope.bytes(number, bytes)),
            Scalar::Bool => return self.json.boolean().map(|value| self.rope.number(number, value.into())),
            Scalar::Int32 => return self.int32().map(|value| self.rope.number(number, value)),
            Scalar::Int64 => return self.json.integer().map(|value| self.rope.number(number, value)),
            Scalar::Float => return self.float(number),
            Scalar::RawObject | Scalar::FieldsV1 => return self.embedded_json(number, depth),
            Scalar::Quantity => self.quantity()?,
            Scalar::IntOrString => self.int_or_string()?,
            Scalar::Time => self.time(Layout::Seconds)?,
            Scalar::MicroTime => self.time(Layout::Micros)?,
        };
        Some(self.rope.nested(number, content))
    }

    fn int32(&mut self) -> Option<i64> {
        self.json.integer().filter(|value| i32::try_from(*value).is_ok())
    }

    fn float(&mut self, number: u32) -> Option<Chain> {
        let value = self.json.number()?.as_f64()?;
        let field = Text::appended(self.rope.scratch(), |out| {
            put_tag(out, number, FIXED64);
            out.extend_from_slice(&value.to_le_bytes());
            Some(())
        })?;
        Some(self.rope.encoded(field))
    }

    fn base64(&mut self) -> Option<Text<'a>> {
        let encoded = self.json.unescaped_string()?;
        Text::appended(self.rope.scratch(), |out| STANDARD.decode_vec(encoded, out).ok())
    }

    fn quantity(&mut self) -> Option<Chain> {
        let text = self.json.unescaped_string()?;
        if is_plain_quantity(text) {
            return Some(self.rope.bytes(1, Text::Borrowed(text)));
        }
        let canonical = crate::scalar::quantity(str::from_utf8(text).ok()?).ok()?;
        let canonical = Text::appended(self.rope.scratch(), |out| {
            out.extend_from_slice(canonical.as_bytes());
            Some(())
        })?;
        Some(self.rope.bytes(1, canonical))
    }

    fn int_or_string(&mut self) -> Option<Chain> {
        let (which, int, string) = match self.json.peek()? {
            b'"' => (1, 0, self.string()?),
            _ => (0, self.int32()?, Text::Borrowed(b"")),
        };
        let fields = [self.rope.number(1, which), self.rope.number(2, int), self.rope.bytes(3, string)];
        Some(fields.into_iter().fold(Chain::EMPTY, |all, field| self.rope.join(all, field)))
    }

    fn time(&mut self, layout: Layout) -> Option<Chain> {
        let text = str::from_utf8(self.json.unescaped_string()?).ok()?;
        let time = ApiTime::parse(text, layout).ok()?;
        let seconds = self.rope.number(1, time.seconds);
        let nanos = self.rope.number(2, if layout == Layout::Seconds { 0 } else { time.nanos.into() });
        Some(self.rope.join(seconds, nanos))
    }
}
