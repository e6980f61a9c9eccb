//! Protocols that arrive in pieces. Each must read the same however its bytes are split.

use proptest::prelude::*;

use crate::Target;
use crate::inputs::steps;
use crate::parsers::{client_hello, proxy, spdy, websocket};

pub const TARGETS: &[Target] = &[
    Target {
        name: "client-hello",
        seeds: || (client_hello::hellos(), steps()).prop_map(|((message, _), size)| client_hello::records(&message, size)).boxed(),
        check: |bytes| client_hello::check(bytes, bytes.len() / 2),
    },
    Target {
        name: "proxy-v2",
        seeds: || proxy::headers().prop_map(|(bytes, _)| bytes).boxed(),
        check: |bytes| {
            prop_assert_eq!(proxy::read(bytes, step(bytes)).0.ok(), proxy::read(bytes, usize::MAX).0.ok());
            Ok(())
        },
    },
    Target {
        name: "spdy",
        seeds: || spdy::frames().prop_map(|frames| spdy::written(&frames).0.to_vec()).boxed(),
        check: |bytes| {
            prop_assert_eq!(spdy::read(bytes, step(bytes)), spdy::read(bytes, usize::MAX));
            Ok(())
        },
    },
    Target {
        name: "websocket",
        seeds: || websocket::conversations().prop_map(|(bytes, _)| bytes).boxed(),
        check: |bytes| {
            prop_assert_eq!(websocket::read(bytes, step(bytes)), websocket::read(bytes, usize::MAX));
            Ok(())
        },
    },
];

/// How many bytes arrive at a time.
fn step(bytes: &[u8]) -> usize {
    1 + bytes.len() % 13
}
