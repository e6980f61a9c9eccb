//! The stored and sent formats, byte for byte. Later builds must read these: add a format rather than change one.

use std::sync::Arc;

use bytes::Bytes;
use wheelhouse_archive::Objects;
use wheelhouse_base::{Timestamp, fnv};

use super::world::{World, parse};
use crate::block::{Block, DICTIONARY, Times};
use crate::record::Record;
use crate::segment::{Merged, Name, Object, Place, Progress, Segment, Stream};
use crate::wire::{Batch, Reply};
use crate::{CLUSTER_SPOOL_BYTES, Cause, Event};

const LINE: &str = r#"{"kind":"Event","apiVersion":"audit.k8s.io/v1","verb":"get"}"#;
const TIME: Timestamp = Timestamp::from_secs(1_800_000_000);

const BLOCK: &str = "\
    000000010000004800066517289880000006651728988000000000000000400400000000000000000000001ecf00066517289880000000003c3f041cd0227665\
    7262223a22676574227d";
const SEGMENT: &str = "\
    010000000000000001000000000000000800000000000000090000001e0000000000000005000000000000000600066517289880000100000001720000000100\
    00004800066517289880000006651728988000000000000000400400000000000000000000001ecf00066517289880000000003c3f041cd02276657262223a22\
    676574227d";
const BATCH: &str = "\
    01000000017200000000000000050000000000000006000000000000000703000000000000000801000000010000004800066517289880000006651728988000\
    000000000000400400000000000000000000001ecf00066517289880000000003c3f041cd02276657262223a22676574227d0000000000000009020400000000\
    0000000200066517289880000006651728988000000000000000000a03";

/// Encrypted with the key of 32 ones, for the log of account `a`.
const SEGMENT_OBJECT: &str = "\
    0172cd6e8422c407fb01010101010101010101010101b379ba9a69f705f3eba50f9dae3c4ea915346e0451ff5b62840d8c7eb6f2a52c2df4d6792798070c649f\
    ee168c4888c3a302a5d35544d40362ce946f66fb6bad79e39a8f344affa0dfa7ad9ee9517749ce2a57ac044cf749cf20e21f8b32c203dce9917cbfc7cd5d63e2\
    4cc9799204c223eef6dd270e6749cc74d38fe79b2c6ce25607a16256bb483cd19b0f93f48b18e012e573cf";
const SPOOL_FILE: &str = "\
    000000710172cd6e8422c407fb0102020202020202020202020206d6c9494b57c1fd9bccbaad4b8f5a32a2b5d78afc9915f1dd87e0fb78fb743f737f1e376d6f\
    a3ef472e52e981e85c7dcf62f64f275add26cb7f8cb67fe46ffc1196f3c09ce87a0d05753230e3aa3425c7ede9ab760ae76b3f3609";

fn bytes(hex: &str) -> Bytes {
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

fn block() -> Block {
    Block::decode(&mut bytes(BLOCK)).unwrap()
}

#[test]
fn block_keeps_its_dictionary_and_its_marks() {
    assert_eq!(block().events(&mut Vec::new()).unwrap(), [(TIME, LINE.as_bytes())]);
    assert_eq!(fnv::hash64(DICTIONARY.iter().copied()), 0x2f27_bb5e_da54_395a);
    let made = |line: &str| Block::of(&[Event { time: TIME, line: line.into() }]).remove(0);
    assert_eq!(Block { compressed: block().compressed, ..made(LINE) }, block());
    let every_key = r#"{"username":"u","verb":"v","namespace":"n","resource":"r","code":403,"d":"forbid","wheelhouse.dev/gap":"true"}"#;
    assert_eq!(made(every_key).marks, 0x1000_0000_1000_2010_4000_2844_4100_0890);
}

#[test]
fn segment_batch_and_reply_keep_their_bytes() {
    let streams = vec![Stream { id: 5, replica: "r".into(), stored: 6, latest: TIME, ended: true }];
    let segment = Segment { first: 1, progress: Progress { streams, own: (8, 9) }, blocks: vec![block()] };
    assert_eq!(Bytes::from(segment.encode()), bytes(SEGMENT));
    assert_eq!(Segment::decode(bytes(SEGMENT)), Some(segment));

    let records = vec![(8, Record::Block(block())), (9, Record::Loss(Cause::Dropped { events: 2 }, Times::at(TIME))), (10, Record::Retired)];
    let batch = Batch { replica: "r".into(), stream: 5, acknowledged: 6, from: 7, cut_now: true, has_more: true, records };
    assert_eq!(batch.encode(), bytes(BATCH));
    assert_eq!((Batch::decode(bytes(BATCH)), Batch::decode(bytes(BATCH).slice(..60))), (Some(batch), None));

    let reply = Reply { stored: 6, received: 7, error: Some("e".into()) };
    assert_eq!(reply.encode(), bytes("01000000000000000600000000000000070000000165"));
    assert_eq!(Reply::decode(reply.encode()), Some(reply));
}

#[test]
fn names_keep_their_form_and_foreign_ones_are_ignored() {
    let (from, to) = (Place { sequence: 1, number: 2 }, Place { sequence: 3, number: 4 });
    let times = Times { earliest: Timestamp::from_micros(5), latest: Timestamp::from_micros(6) };
    let segment = Object::Segment(Name { place: from, previous: times });
    let merged = Object::Merged(Merged { from, to, times, stored: Timestamp::from_micros(7) });
    for (object, short) in [(segment, "new/1-2-5-6"), (merged, "merged/1-2-3-4-5-6-7")] {
        let name = object.to_string();
        assert_eq!(name.replace(&"0".repeat(19), ""), short);
        assert_eq!([Object::parse(&name), Object::parse(short), Object::parse(&format!("{name}.copy"))], [Some(object), None, None]);
    }
}

#[tokio::test(start_paused = true)]
async fn stored_segment_and_spool_are_read_and_continued() {
    let mut world = World::new(0, CLUSTER_SPOOL_BYTES).await;
    world.bucket.objects.lock().clear();
    let name = "wheelhouse/1/audit/account-a/new/00000000000000000001-00000000000000000000-00000000000000000000-00000000000000000000";
    world.bucket.put(name, bytes(SEGMENT_OBJECT)).await.unwrap();
    world.elect(1);
    let disk = Arc::clone(&world.replicas[&2].disk);
    disk.files.lock().insert("00000000000000000005-00000000000000000007-00000000000000000000".into(), (bytes(SPOOL_FILE).to_vec(), 0));
    disk.files.lock().insert("open-00001700000000000000".into(), (Vec::new(), 0));
    world.kill(2, false).await;
    world.drain(2).await;

    let (events, _) = world.read().await;
    assert_eq!(events.iter().map(|event| parse(event)["verb"] == "get").collect::<Vec<_>>(), [true, true, false]);
    assert_eq!(world.causes(), [Cause::Crash]);
    assert_eq!(world.control.lock().losses[0].since, TIME);
}
