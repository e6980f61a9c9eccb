//! The crate's own reader, on files with history and on damaged ones.

use bytes::Bytes;
use proptest::prelude::*;
use wheelhouse_etcd_file::bolt::{DatabaseError, Planner, Writer};
use wheelhouse_etcd_file::{Contents, ReadError};

use crate::{pattern, seeded};

/// A database without a checksum. Each change has its own revision, and `None` deletes the key.
fn database(changes: &[(u8, Option<Vec<u8>>)]) -> Vec<u8> {
    let entry = |(revision, (key, value)): (u64, &(u8, Option<Vec<u8>>))| {
        let mark: &[u8] = if value.is_some() { b"" } else { b"t" };
        let mut record = vec![0x0a, 1, *key];
        if let Some(value) = value {
            prost::encoding::bytes::encode(5, value, &mut record);
        }
        (Bytes::from([&revision.to_be_bytes()[..], b"_", &[0; 8], mark].concat()), Bytes::from(record))
    };
    let buckets = [("key", (1..).zip(changes).map(entry).collect()), ("meta", Vec::new())];
    let mut planner = Planner::default();
    for (name, entries) in &buckets {
        entries.iter().for_each(|(key, value)| planner.put(key.clone(), value.len()).expect("a valid entry"));
        planner.close_bucket((*name).into()).expect("a valid bucket");
    }
    let mut writer = Writer::new(planner.finish().expect("a layout"));
    for (name, entries) in buckets {
        entries.into_iter().for_each(|(key, value)| writer.put(key, value).expect("a planned entry"));
        writer.close_bucket(name.into()).expect("a planned bucket");
    }
    writer.finish().expect("a database")
}

fn sample() -> Vec<u8> {
    database(&(0..60).map(|key| (key, Some(pattern(300, key.into())))).collect::<Vec<_>>())
}

fn read(file: &[u8]) -> Result<Contents, ReadError> {
    Contents::read(&Bytes::copy_from_slice(file))
}

#[test]
fn damaged_truncated_and_foreign_files_are_told_apart() {
    let mut file = sample();
    file.extend_from_slice(aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, &file).as_ref());
    assert!(read(&file).is_ok_and(|contents| contents.has_checksum));
    assert!(matches!(read(&file[..16_384]), Err(ReadError::Database(DatabaseError::Truncated { .. }))));
    assert_eq!(read(&file[..file.len() - 1]).err(), Some(ReadError::Checksum));
    file[15_000] ^= 1;
    assert_eq!(read(&file).err(), Some(ReadError::Checksum));
    for foreign in [&b""[..], &pattern(20_000, 0)] {
        assert_eq!(read(foreign).err(), Some(DatabaseError::Foreign.into()));
    }
}

proptest! {
    #![proptest_config(seeded(128))]

    #[test]
    fn newest_value_of_each_key_is_read(changes in prop::collection::vec((0..20_u8, prop::option::of(0..6000_usize)), 0..60)) {
        let changes: Vec<_> = changes.into_iter().map(|(key, bytes)| (key, bytes.map(|bytes| pattern(bytes, bytes)))).collect();
        let newest: std::collections::BTreeMap<_, _> = changes.iter().cloned().collect();
        let expected = newest.into_iter().filter_map(|(key, value)| Some((Bytes::from(vec![key]), Bytes::from(value?)))).collect();
        let contents = read(&database(&changes)).expect("a readable file");
        prop_assert_eq!((contents.revision, contents.records), (changes.len() as u64, expected));
    }

    /// The first bytes of a page are its header and its offsets.
    #[test]
    fn damaged_offsets_end_in_an_error_or_in_no_more_records(page in any::<prop::sample::Index>(), offset in 0..96_usize, byte: u8) {
        let mut file = sample();
        let page = page.index(file.len() / 4096);
        file[page * 4096 + offset] = byte;
        prop_assert!(read(&file).map_or(0, |contents| contents.records.len()) <= 60);
    }
}
