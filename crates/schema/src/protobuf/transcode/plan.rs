//! What the transcoder needs to know about a struct, derived from the schema table at first use.
//!
//! A field's *rank* is its position in the message, with embedded structs flattened. Fields without a protobuf number rank last.

use std::ops::Range;
use std::sync::{LazyLock, OnceLock};

use super::rope::{Chain, Rope};
use crate::protobuf::write::put_unset;
use crate::scan::{Scanner, Text};
use crate::types::{Schema, Slot, Struct, StructRef};
use crate::{catalog, struct_catalog};

/// By index in the table. `None` for a struct that has no message.
static PLANS: LazyLock<Vec<OnceLock<Option<Box<Plan>>>>> = LazyLock::new(|| catalog::rows().iter().map(|_| OnceLock::new()).collect());

#[derive(Default)]
pub struct Plan {
    /// Sorted by name, as they are in stored JSON.
    members: Vec<Member>,
    layout: Vec<Section>,
    /// What each field encodes to when it is not set, by rank.
    unset: Vec<u8>,
    /// Where each rank starts in `unset`, and where the last one ends.
    unset_offsets: Vec<usize>,
}

pub struct Member {
    /// `"name":`
    key: Box<[u8]>,
    /// The first eight bytes of `key`, and a mask for those that it has. One comparison rules out most members.
    head: u64,
    head_mask: u64,
    name: &'static str,
    pub schema: &'static Schema,
    /// 0 for a field that protobuf lacks.
    pub number: u32,
    pub rank: usize,
}

enum Section {
    Fields(Range<usize>),
    Embedded { number: u32, layout: Vec<Section> },
}

impl Plan {
    /// `None` unless the schema is a built-in struct that has a message.
    pub fn of(schema: &Schema) -> Option<&'static Self> {
        match schema {
            Schema::Struct(StructRef::Builtin(index)) => {
                PLANS[usize::from(*index)].get_or_init(|| Self::new(&catalog::rows()[usize::from(*index)]).map(Box::new)).as_deref()
            }
            // The table copies a struct to change how it merges, which leaves its message as it is.
            Schema::Struct(StructRef::Owned(copy)) => Self::of(&struct_catalog().definition(&copy.definition)?),
            _ => None,
        }
    }

    fn new(of: &'static Struct) -> Option<Self> {
        // One bit of a word per field tells whether it is present.
        if (of.layout.is_empty() && !of.fields.is_empty()) || of.fields.len() >= u64::BITS as usize {
            return None;
        }
        let mut plan = Self { unset_offsets: vec![0], ..Self::default() };
        plan.layout = plan.add_slots(of, &of.layout)?;
        for field in &of.fields {
            if plan.member(&field.name).is_none() {
                plan.add_member(&field.name, &field.schema, 0);
            }
        }
        plan.members.sort_by_key(|member| member.name);
        Some(plan)
    }

    fn add_slots(&mut self, of: &'static Struct, slots: &[Slot]) -> Option<Vec<Section>> {
        let mut layout = Vec::new();
        for slot in slots {
            match slot {
                Slot::Embedded { number, slots } => layout.push(Section::Embedded { number: *number, layout: self.add_slots(of, slots)? }),
                Slot::Field { number, field } => {
                    let field = &of.fields[usize::from(*field)];
                    // One member of the JSON cannot fill two fields.
                    self.member(&field.name).is_none().then_some(())?;
                    put_unset(*number, field, &mut self.unset).ok()?;
                    self.add_member(&field.name, &field.schema, *number);
                    match layout.last_mut() {
                        Some(Section::Fields(ranks)) => ranks.end += 1,
                        _ => layout.push(Section::Fields(self.len() - 1..self.len())),
                    }
                }
            }
        }
        Some(layout)
    }

    fn add_member(&mut self, name: &'static str, schema: &'static Schema, number: u32) {
        let key: Box<[u8]> = format!("\"{name}\":").into_bytes().into();
        let head_mask = u64::MAX >> (64 - 8 * key.len().min(8));
        self.members.push(Member { head: first_word(&key), head_mask, key, name, schema, number, rank: self.members.len() });
        self.unset_offsets.push(self.unset.len());
    }

    /// The number of fields.
    pub fn len(&self) -> usize {
        self.members.len()
    }

    pub fn member(&self, name: &str) -> Option<&Member> {
        self.members.iter().find(|member| member.name == name)
    }

    /// Consumes a key and its colon. The search starts at `next`, after the previous key, so a sorted object takes one pass over the members.
    #[inline]
    pub fn read_key(&self, json: &mut Scanner<'_>, next: &mut usize) -> Option<&Member> {
        let word = first_word(json.rest());
        let mut is_key = |member: &Member| word & member.head_mask == member.head && json.eat_word(&member.key);
        let (earlier, later) = self.members.split_at(*next);
        let at = match later.iter().position(&mut is_key) {
            Some(at) => *next + at,
            None => earlier.iter().position(is_key)?,
        };
        *next = at + 1;
        self.members.get(at)
    }

    /// What the fields of these ranks encode to when none of them is set.
    #[inline]
    pub fn unset(&'static self, ranks: Range<usize>) -> Text<'static> {
        Text::Borrowed(&self.unset[self.unset_offsets[ranks.start]..self.unset_offsets[ranks.end]])
    }

    /// Links the content of a message. `fields` is indexed by rank, and `present` has a bit for each rank that was read.
    pub fn assemble(&'static self, present: u64, fields: &[Chain], rope: &mut Rope<'_>) -> Chain {
        self.link(&self.layout, present, fields, rope)
    }

    fn link(&'static self, layout: &[Section], present: u64, fields: &[Chain], rope: &mut Rope<'_>) -> Chain {
        let mut content = Chain::EMPTY;
        for section in layout {
            match section {
                Section::Embedded { number, layout } => {
                    let inner = self.link(layout, present, fields, rope);
                    let embedded = rope.nested(*number, inner);
                    content = rope.join(content, embedded);
                }
                Section::Fields(ranks) => {
                    let mut from = ranks.start;
                    while from < ranks.end {
                        let next_present = ranks.end.min(from + (present >> from).trailing_zeros() as usize);
                        let gap = rope.encoded(self.unset(from..next_present));
                        content = rope.join(content, gap);
                        if next_present < ranks.end {
                            content = rope.join(content, fields[next_present]);
                        }
                        from = next_present + 1;
                    }
                }
            }
        }
        content
    }
}

/// The first eight bytes, padded with zeros.
#[inline]
fn first_word(bytes: &[u8]) -> u64 {
    match bytes.first_chunk() {
        Some(word) => u64::from_le_bytes(*word),
        None => bytes.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)),
    }
}
