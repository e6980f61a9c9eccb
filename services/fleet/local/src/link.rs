//! The link that machines on this machine share with it: a bridge with a network of 198.18.0.0/16, the range for benchmarks, that nobody here uses.

use std::net::IpAddr;

use wheelhouse_cni::Programs;
use wheelhouse_net::program::ProgramError;

/// Numbers of networks that are tried, and numbers on a network below that of broadcasts.
const LAST: u8 = 250;
/// The first machine's; 1 is this machine.
pub const FIRST_MACHINE: u8 = 2;

/// A machine's address on the link with the number `network`.
pub(crate) fn address(network: u8, machine: u8) -> String {
    format!("198.18.{network}.{machine}")
}

pub struct Link {
    bridge: String,
    number: u8,
}

impl Link {
    /// On a free network. `prefix` begins the bridge's name, which has 15 characters at most. `preferred` is taken if nobody else has it.
    pub fn new(prefix: &str, preferred: u8) -> Result<Self, ProgramError> {
        let taken = Programs::here().ip_query(&["-4", "addr"])?.unwrap_or_default().to_string();
        let free = |number: &u8| !taken.contains(&format!("\"198.18.{number}."));
        let number = (preferred..=LAST).chain(1..preferred).find(free).unwrap_or(preferred);
        let link = Self::named(prefix, number);
        let (bridge, host) = (&link.bridge, link.host());
        // A bridge without a link address of its own takes the lowest of its ports': as machines came and went it would change, and those that had just
        // learned the old one would send into the void for five seconds.
        Programs::here().ip(&format!(
            "link add {bridge} address 02:00:c6:12:{number:02x}:01 type bridge\naddr add {host}/24 dev {bridge}\nlink set {bridge} up\n"
        ))?;
        Ok(link)
    }

    /// The one that was made with this number, if it is still there.
    pub fn find(prefix: &str, number: u8) -> Result<Option<Self>, ProgramError> {
        let link = Self::named(prefix, number);
        Ok(Programs::here().ip_query(&["link", "show", "dev", &link.bridge])?.map(|_| link))
    }

    fn named(prefix: &str, number: u8) -> Self {
        Self { bridge: format!("{prefix}{number}"), number }
    }

    pub fn number(&self) -> u8 {
        self.number
    }

    /// This machine's address.
    pub fn host(&self) -> String {
        self.address(1)
    }

    pub fn address(&self, machine: u8) -> String {
        address(self.number, machine)
    }

    /// Where a machine's cable ends.
    pub fn port(&self, machine: u8) -> String {
        format!("{}p{machine}", self.bridge)
    }

    /// How a machine calls an endpoint `host:port` of this machine's view, whose loopback is another's there; and the port to [`Link::open`] for it.
    pub fn translate(&self, endpoint: &str) -> (String, Option<u16>) {
        let (host, port) = endpoint.rsplit_once(':').unwrap_or((endpoint, "443"));
        let is_loopback = host == "localhost" || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
        if is_loopback { (format!("{}:{port}", self.host()), port.parse().ok()) } else { (endpoint.to_owned(), None) }
    }

    /// Gives a named network namespace an interface `eth0` on the link, which leads everywhere. Whoever had the number is gone.
    pub fn attach(&self, namespace: &str, machine: u8) -> Result<(), ProgramError> {
        let (port, address, host, bridge) = (self.port(machine), self.address(machine), self.host(), &self.bridge);
        self.detach(machine);
        Programs::here().ip(&format!("link add {port} type veth peer name eth0 netns {namespace}\nlink set {port} master {bridge} up\n"))?;
        Programs::inside(&format!("/run/netns/{namespace}"))
            .ip(&format!("link set lo up\naddr add {address}/24 dev eth0\nlink set eth0 up\nroute add default via {host}\n"))
    }

    /// Where a namespace goes its end of the pair goes too, but a while later.
    pub fn detach(&self, machine: u8) {
        let _ = Programs::here().ip(&format!("link del {}\n", self.port(machine)));
    }

    /// Lets machines reach the outside with this machine's address, and services of this machine's loopback on `ports` as if they listened on the link.
    pub fn open(&self, ports: &[u16]) -> Result<(), ProgramError> {
        let here = Programs::here();
        here.sysctl("ipv4/ip_forward", "1")?;
        // Without it packets for 127.0.0.1 that come from a link are dropped whatever the rules say; the last chain lets no others through.
        here.sysctl(&format!("ipv4/conf/{}/route_localnet", self.bridge), "1")?;
        here.nft(&self.rules(ports))
    }

    fn rules(&self, ports: &[u16]) -> String {
        let Self { bridge, number } = self;
        let (table, host) = (format!("ip wheelhouse-{bridge}"), self.host());
        let lead = |port: &u16| format!("    iifname \"{bridge}\" ip daddr {host} tcp dport {port} dnat to 127.0.0.1\n");
        let ports: String = ports.iter().map(lead).collect();
        format!(
            "table {table}\ndelete table {table}\ntable {table} {{\n  chain outwards {{\n    type nat hook postrouting priority srcnat;\n    \
             ip saddr 198.18.{number}.0/24 oifname != \"{bridge}\" masquerade\n  }}\n  chain inwards {{\n    type nat hook prerouting priority dstnat;\n\
             {ports}  }}\n  chain loopback {{\n    type filter hook input priority filter;\n    \
             iifname \"{bridge}\" ip daddr 127.0.0.0/8 ct status dnat accept\n    iifname \"{bridge}\" ip daddr 127.0.0.0/8 drop\n  }}\n}}\n"
        )
    }

    /// Removes the bridge and its rules.
    pub fn remove(&self) {
        let (here, table) = (Programs::here(), format!("ip wheelhouse-{}", self.bridge));
        let _ = here.nft(&format!("table {table}\ndelete table {table}\n"));
        let _ = here.ip(&format!("link del {}\n", self.bridge));
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_net::testing::{Namespace, can_run};

    use super::*;

    #[test]
    fn names_fit_and_only_what_is_opened_is_reached() {
        let link = Link::named("whlocal", 250);
        assert!(link.port(250).len() <= 15, "the kernel's limit");
        assert_eq!((link.host(), link.address(7)), ("198.18.250.1".into(), "198.18.250.7".into()));
        let rules = link.rules(&[6443]);
        assert!(rules.contains("iifname \"whlocal250\" ip daddr 198.18.250.1 tcp dport 6443 dnat to 127.0.0.1\n"), "{rules}");
        assert_eq!(link.rules(&[]).matches("dnat to").count(), 0);
        assert_eq!(link.translate("127.0.0.1:6443"), ("198.18.250.1:6443".into(), Some(6443)));
        assert_eq!(link.translate("api.example.com:443"), ("api.example.com:443".into(), None));
    }

    #[test]
    fn this_machine_keeps_its_link_address_as_others_come_and_go() {
        if !can_run() {
            return;
        }
        let (here, machine) = (Namespace::new("here"), Namespace::new("machine"));
        let name = machine.path().rsplit('/').next().unwrap().to_owned();
        here.enter(|| {
            let link = Link::new("whlink", 1).unwrap();
            let address = || Programs::here().ip_query(&["link", "show", "dev", &link.bridge]).unwrap().unwrap()[0]["address"].clone();
            let first = address();
            link.attach(&name, FIRST_MACHINE).unwrap();
            Programs::here().ip(&format!("link set {} address 02:00:00:00:00:01\n", link.port(FIRST_MACHINE))).unwrap();
            assert_eq!(address(), first);
            link.detach(FIRST_MACHINE);
            assert_eq!(address(), first);
        });
    }
}
