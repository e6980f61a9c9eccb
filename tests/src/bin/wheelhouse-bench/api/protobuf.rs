//! Reads the few fields of Kubernetes' protobuf encoding that validate a row.

/// The number of items in a list response.
pub fn list_length(response: &[u8]) -> Option<usize> {
    const ITEMS: u64 = 2;
    Some(fields(unwrap(response)?).filter(|(number, _)| *number == ITEMS).count())
}

/// The type of a `WatchEvent` and its object's resourceVersion.
pub fn event_version(event: &[u8]) -> Option<(&[u8], &[u8])> {
    const TYPE: u64 = 1;
    const OBJECT: u64 = 2;
    const RAW: u64 = 1;
    const METADATA: u64 = 1;
    const RESOURCE_VERSION: u64 = 6;
    let object = unwrap(field(field(event, OBJECT)?, RAW)?)?;
    Some((field(event, TYPE)?, field(field(object, METADATA)?, RESOURCE_VERSION)?))
}

/// The message inside the magic number and `runtime.Unknown`.
fn unwrap(envelope: &[u8]) -> Option<&[u8]> {
    const RAW: u64 = 2;
    field(envelope.strip_prefix(b"k8s\0")?, RAW)
}

fn field(message: &[u8], wanted: u64) -> Option<&[u8]> {
    fields(message).find_map(|(number, value)| (number == wanted).then_some(value))
}

/// A message's fields up to the first invalid one. A varint field has an empty value.
fn fields(mut rest: &[u8]) -> impl Iterator<Item = (u64, &[u8])> {
    std::iter::from_fn(move || {
        let tag = varint(&mut rest)?;
        let length = match (tag & 7, varint(&mut rest)?) {
            (0, _) => 0,
            (2, length) => usize::try_from(length).ok()?,
            _ => return None,
        };
        Some((tag >> 3, rest.split_off(..length)?))
    })
}

fn varint(rest: &mut &[u8]) -> Option<u64> {
    let mut value = 0;
    for shift in (0..64).step_by(7) {
        let byte = *rest.split_off_first()?;
        value |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}
