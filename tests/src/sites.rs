//! Puts machines at sites of their own, so that they need the mesh.

use crate::{Kubectl, Lan, Vm};

/// The first machine is on the link, and each other one is behind a NAT of its own. All have an IPv6 address too.
pub fn machines(lan: &Lan, count: u8) -> Vec<Vm> {
    let machine = |number: u8| {
        let name = format!("vm-{number}");
        if number > 1 {
            return Vm::behind_nat(lan, &name, number);
        }
        let public = Vm::new(lan, &name);
        public.add_ipv6(number, 2);
        public.namespace.ip(&format!("addr add {}/32 dev eth0", public_address(&public)));
        public
    };
    (1..=count).map(machine).collect()
}

/// As in a cloud, it is not the internal address, which can therefore be routed through the mesh.
fn public_address(machine: &Vm) -> String {
    format!("{}.250", machine.address.rsplit_once('.').unwrap_or_default().0)
}

/// Does what the manual says for each of [`machines`] that has joined: its site, and for the first its endpoint and the relay's label.
pub fn describe(kubectl: &Kubectl, machines: &[Vm]) {
    let public = &machines[0];
    kubectl.run(&["annotate", "node", &public.name, &format!("network.wheelhouse.dev/endpoint={}:51820", public_address(public))]).ok();
    kubectl.run(&["label", "node", &public.name, "node-restriction.kubernetes.io/wheelhouse-relay=true"]).ok();
    for machine in machines {
        kubectl.run(&["label", "node", &machine.name, &format!("network.wheelhouse.dev/site={}", machine.name)]).ok();
    }
}
