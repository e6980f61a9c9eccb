//! Two questions to nftables that a node asks every few seconds. Starting `nft` for them would double an idle node's processor time.
//!
//! Both go to this thread's network namespace and never block. Without an answer, the caller runs `nft`.

use rustix::net::netlink::NETFILTER;
use rustix::net::{AddressFamily, SocketFlags, SocketType};

use crate::Family;

/// Requests in `NFNL_SUBSYS_NFTABLES`, with the types of their replies.
const GET_TABLE: (u16, u16) = (0x0a01, 0x0a00);
const GET_GENERATION: (u16, u16) = (0x0a10, 0x0a0f);
/// `NFTA_TABLE_NAME` and `NFTA_GEN_ID`, each the first attribute of its message.
const FIRST_ATTRIBUTE: u16 = 1;
/// `NLM_F_REQUEST`.
const REQUEST: u16 = 1;
/// `struct nlmsghdr` and `struct nfgenmsg`.
const HEADER_BYTES: usize = 20;
const ATTRIBUTE_HEADER_BYTES: usize = 4;

/// A number that changes with each change of any nftables table.
pub fn generation() -> Option<u32> {
    let reply = ask(GET_GENERATION, 0, &[])?;
    let [_, _, t0, t1, g0, g1, g2, g3, ..] = reply[..] else { return None };
    (u16::from_ne_bytes([t0, t1]) == FIRST_ATTRIBUTE).then_some(u32::from_be_bytes([g0, g1, g2, g3]))
}

/// Whether the kernel confirms that it has this table (`ip NAME`).
pub(crate) fn confirms_table(table: &str) -> bool {
    let found = || {
        let (keyword, name) = table.split_once(' ')?;
        // `NFPROTO_IPV4` and `NFPROTO_IPV6`.
        let (_, family) = [(Family::V4, 2), (Family::V6, 10)].into_iter().find(|(family, _)| family.keyword() == keyword)?;
        let length = u16::try_from(ATTRIBUTE_HEADER_BYTES + name.len() + 1).ok()?;
        let mut attribute = [&length.to_ne_bytes(), &FIRST_ATTRIBUTE.to_ne_bytes(), name.as_bytes()].concat();
        attribute.resize(usize::from(length).next_multiple_of(4), 0);
        ask(GET_TABLE, family, &attribute)
    };
    found().is_some()
}

/// Returns the attributes of the reply, which the kernel has queued by the time the request is written.
fn ask((request, reply): (u16, u16), family: u8, attributes: &[u8]) -> Option<Vec<u8>> {
    let length = u32::try_from(HEADER_BYTES + attributes.len()).ok()?;
    let message = [&length.to_ne_bytes()[..], &request.to_ne_bytes(), &REQUEST.to_ne_bytes(), &[0; 8], &[family, 0, 0, 0], attributes].concat();
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    let socket = rustix::net::socket_with(AddressFamily::NETLINK, SocketType::RAW, flags, Some(NETFILTER)).ok()?;
    rustix::io::write(&socket, &message).ok()?;
    let mut answer = [0; 256];
    let length = rustix::io::read(&socket, &mut answer[..]).ok()?;
    answer.get(HEADER_BYTES..length).filter(|_| answer[4..6] == reply.to_ne_bytes()).map(<[u8]>::to_vec)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Namespace, can_run};

    #[test]
    fn tables_and_the_generation_follow_what_nft_does() {
        if !can_run() {
            return;
        }
        let node = Namespace::new("netlink");
        let after = |command: &str| {
            node.run("nft", &[command], "");
            node.enter(|| (generation().unwrap(), ["ip four", "ip6 four", "ip6 six", "ip fou"].map(confirms_table)))
        };
        let (first, tables) = after("add table ip four; add table ip6 six");
        assert_eq!(tables, [true, false, true, false]);
        assert_eq!(after("list ruleset"), (first, tables));
        assert_eq!(after("add chain ip four any"), (first + 1, tables));
        assert_eq!(after("flush ruleset"), (first + 2, [false; 4]));
    }
}
