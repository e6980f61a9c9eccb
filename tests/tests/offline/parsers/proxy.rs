//! PROXY v2 headers.

use std::net::{IpAddr, SocketAddr};

use futures::FutureExt;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use wheelhouse_runtime::proxy::{Header, ProxyError, header, local_header, read_header};

use crate::parsers::inputs::{Trickle, damage, seeded, steps};

pub fn headers() -> impl Strategy<Value = (Vec<u8>, Header)> {
    let ip = prop_oneof![any::<[u8; 4]>().prop_map(IpAddr::from), any::<[u8; 16]>().prop_map(|bytes| IpAddr::from(bytes).to_canonical())];
    let address = (ip, any::<u16>()).prop_map(SocketAddr::from);
    (address.clone(), address, prop::option::of(".{0,32}")).prop_map(|(client, server, traceparent)| {
        let destination = (client.is_ipv4() && server.is_ipv4()).then(|| server.ip());
        (header(client, server, traceparent.as_deref()), Header { client: Some(client), destination, traceparent })
    })
}

/// The header and the bytes that were left unread.
pub fn read(bytes: &[u8], step: usize) -> (Result<Header, ProxyError>, &[u8]) {
    let mut connection = Trickle { rest: bytes, step };
    (read_header(&mut connection).now_or_never().unwrap(), connection.rest)
}

fn framed(command: u8, family: u8, rest: &[u8]) -> Vec<u8> {
    [&local_header()[..12], &[command, family], &(rest.len() as u16).to_be_bytes(), rest].concat()
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn a_header_reads_back_and_leaves_what_follows((bytes, expected) in headers(), after in vec(any::<u8>(), 0..8), step in steps()) {
        let sent = [bytes, after.clone()].concat();
        let (header, left) = read(&sent, step);
        prop_assert_eq!((header.ok(), left), (Some(expected), after.as_slice()));
    }

    #[test]
    fn a_truncated_header_is_a_read_error((bytes, _) in headers(), cut in any::<Index>(), step in steps()) {
        prop_assert!(matches!(read(&bytes[..cut.index(bytes.len())], step).0, Err(ProxyError::Read(_))));
    }

    #[test]
    fn a_damaged_header_reads_the_same_however_it_arrives((bytes, _) in headers(), damage in damage(), step in steps()) {
        let bytes = damage.overwrite(&bytes);
        prop_assert_eq!(read(&bytes, step).0.ok(), read(&bytes, usize::MAX).0.ok());
    }

    #[test]
    fn a_header_is_accepted_exactly_if_its_addresses_fit((family, needed) in select(vec![(0x11, 12), (0x21, 36)]), rest in vec(any::<u8>(), 0..48)) {
        prop_assert_eq!(read(&framed(0x21, family, &rest), usize::MAX).0.is_ok(), rest.len() >= needed);
    }

    #[test]
    fn a_header_that_claims_too_much_is_refused_before_it_is_read(length in 537..=usize::from(u16::MAX)) {
        let bytes = framed(0x21, 0x11, &vec![0; length]);
        let (header, left) = read(&bytes, usize::MAX);
        prop_assert!(matches!(header, Err(ProxyError::Unsupported)));
        prop_assert_eq!(left.len(), length);
    }
}

#[test]
fn a_header_that_ends_inside_its_ipv6_ports_is_refused() {
    for length in [34, 35] {
        assert!(matches!(read(&framed(0x21, 0x21, &vec![0; length]), 1).0, Err(ProxyError::Unsupported)));
    }
}
