//! The bytes of Raft's types as every release stores and sends them. An update of openraft must not change them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use bytes::Bytes;
use openraft::entry::EntryPayload;
use openraft::raft::{AppendError, TransferLeaderError};
use wheelhouse_rocks::codec::{DecodeError, Reader, Writer};

use crate::encode::*;
use crate::proposal::Proposal;
use crate::raft_types::*;

/// Checks both directions. Values are compared in their debug form, because entries do not implement `PartialEq`.
#[track_caller]
fn golden<T: Debug>(bytes: &[u8], value: T, write: impl Fn(&mut Writer, &T), read: impl Fn(Bytes) -> Result<T, DecodeError>) {
    let mut w = Writer::default();
    write(&mut w, &value);
    assert_eq!(w.0, bytes);
    assert_eq!(format!("{:?}", read(Bytes::copy_from_slice(bytes)).unwrap()), format!("{value:?}"));
}

const JOINT: &[u8] = &[2, 1, 1, 2, 1, 2, 3, 1, 1, b'a', 2, 1, b'b', 3, 1, b'c'];

/// The voters 1, and 1 and 2, with the learner 3.
fn joint() -> Membership {
    let nodes = BTreeMap::from([(1, "a"), (2, "b"), (3, "c")].map(|(id, host)| (id, Peer { host: host.parse().unwrap() })));
    Membership::new(vec![BTreeSet::from([1]), BTreeSet::from([1, 2])], nodes).unwrap()
}

#[test]
fn stored_types_keep_their_bytes() {
    let vote = |bytes: Bytes| read_vote(&mut Reader::new(bytes));
    golden(&[7, 2, 0], Vote::new(7, 2), write_vote, vote);
    golden(&[7, 2, 1], Vote::new_committed(7, 2), write_vote, vote);
    golden(&[7, 0xac, 2], log_id(7, 300), write_log_id, |bytes| read_log_id(&mut Reader::new(bytes)));

    let meta = |bytes: Bytes| read_snapshot_meta(&mut Reader::new(bytes));
    golden(&[0, 0, 0, 0], SnapshotMeta::default(), write_snapshot_meta, meta);
    let applied = SnapshotMeta { last_log_id: Some(log_id(7, 9)), last_membership: StoredMembership::new(Some(log_id(6, 8)), joint()) };
    golden(&[&[1, 7, 9, 1, 6, 8], JOINT].concat(), applied, write_snapshot_meta, meta);
}

#[test]
fn appends_keep_their_bytes() {
    let payloads = [EntryPayload::Blank, EntryPayload::Normal(Proposal::from_sealed("xy".into())), EntryPayload::Membership(joint())];
    let entries = (10..).zip(payloads).map(|(index, payload)| Entry { log_id: log_id(7, index), payload }).collect();
    let vote = Vote::new_committed(7, 2);
    let request = AppendRequest { vote, prev_log_id: Some(log_id(6, 9)), entries, leader_commit: Some(log_id(6, 8)) };
    let bytes = [&[7, 2, 1, 1, 6, 9, 1, 6, 8, 3, 10, 7, 0, 7, 1, 2, b'x', b'y', 7, 2], JOINT].concat();
    golden(&bytes, request, write_append_request, read_append_request);
    let heartbeat = AppendRequest { vote, prev_log_id: None, entries: Vec::new(), leader_commit: None };
    golden(&[7, 2, 1, 0, 0, 0], heartbeat, write_append_request, read_append_request);
}

#[test]
fn elections_and_transfers_keep_their_bytes() {
    let (leader, last) = (Vote::new_committed(7, 2), Some(log_id(7, 9)));
    golden(&[8, 3, 0, 1, 1, 7, 9], VoteResponse::new(Vote::new(8, 3), last, true), write_vote_response, read_vote_response);
    golden(&[7, 2, 1, 3, 1, 7, 9], TransferRequest::new(leader, 3, last), write_transfer_request, read_transfer_request);
    let responses: [(&[u8], TransferResponse); 3] = [
        (&[0], Ok(())),
        (&[1, 7, 2, 1, 8, 3, 0], Err(TransferLeaderError::VoteChanged { expected: leader, actual: Vote::new(8, 3) })),
        (&[2, 1, 7, 9, 0], Err(TransferLeaderError::LogNotFlushed { expected: last, actual: None })),
    ];
    for (bytes, response) in responses {
        golden(bytes, response, write_transfer_response, read_transfer_response);
    }
}

#[test]
fn append_responses_keep_their_bytes() {
    let read = |bytes| read_append_response(bytes, Some(log_id(6, 9)), Some(log_id(7, 12)));
    golden(&[0], Ok(Some(log_id(7, 12))), write_append_response, read);
    golden(&[2], Err(AppendError::Conflict { log_id: log_id(6, 9), hint: None }), write_append_response, read);
    golden(&[3, 8, 3, 0], Err(AppendError::HigherVote(Vote::new(8, 3))), write_append_response, read);
}

#[test]
fn the_transfer_flag_overrides_only_the_lease_of_the_previous_term() {
    let (leader, plain) = (Vote::new_committed(7, 2), VoteRequest::new(Vote::new(8, 3), Some(log_id(7, 9))));
    let transfer = VoteRequest { leadership_transfer_from: Some(leader), ..plain.clone() };
    golden(&[8, 3, 0, 1, 7, 9, 0], plain.clone(), write_vote_request, |bytes| read_vote_request(bytes, leader));
    golden(&[8, 3, 0, 1, 7, 9, 1], transfer, write_vote_request, |bytes| read_vote_request(bytes, leader));
    assert_eq!(read_vote_request(Bytes::from_static(&[8, 3, 0, 1, 7, 9, 1]), Vote::new_committed(6, 1)).unwrap(), plain);
}
