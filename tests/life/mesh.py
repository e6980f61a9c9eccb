"""A life in a cluster that requires encryption: the machine may be behind NAT, and the mesh has faults of its own."""

from .life import Life
from .machine import STATE, Nat
from .site import until
from .traits import Step, link_local_resolver

KEY = "network.wheelhouse.dev/public-key"
SITE = "network.wheelhouse.dev/site"
# A peer's silence is reported after a minute.
_NAMING_SECONDS = 120


def behind_nat(life: Life) -> None:
    """It comes before the other traits, which use the machine's address."""
    life.machine.cut_power()
    life.machine.nat = Nat(life.site)
    life.machine.address = life.machine.new_address()
    life.machine.boot()
    life.flags.append(f"--labels={SITE}={life.machine.name}")


def can_be_behind_nat(traits: list[Step]) -> bool:
    return link_local_resolver not in traits


def _key(life: Life) -> str:
    return str(life.site.get(f"nodes/{life.node}")["metadata"].get("annotations", {}).get(KEY, ""))


def interface_deleted(life: Life) -> None:
    life.machine.run("ip link del $(ip -brief link | grep -o '^wheelhousewg[^ ]*')")


def nat_restart(life: Life) -> None:
    """The router forgets all connections, and gives the machine another port."""
    if life.machine.nat is not None:
        life.machine.nat.run("conntrack --flush 2>/dev/null")


def lost_key(life: Life) -> None:
    before = until("the node has a key", lambda: _key(life))
    life.machine.cut_power()
    (life.machine.disk / STATE / "mesh.key").write_text("")
    life.machine.boot()
    until("the node has a new key", lambda: _key(life) not in ("", before))


def wireguard_blocked(life: Life) -> None:
    life.machine.run("nft 'table ip cloud { chain out { type filter hook postrouting priority 0; udp sport 51820 drop; }; }'")
    until(lambda: f"the Node names its peers; it says: {life.complaints()}", lambda: "PeersUnreachable=True" in life.complaints(), _NAMING_SECONDS)
    life.until_ready(0)
    life.machine.run("nft delete table ip cloud")
    until(lambda: f"the Node reaches the witnesses; it says: {life.complaints()}", lambda: "witness" not in life.complaints())


def invalid_endpoint(life: Life) -> None:
    def annotate(value: str | None) -> None:
        life.site.text("PATCH", f"nodes/{life.node}", {"metadata": {"annotations": {"network.wheelhouse.dev/endpoint": value}}})

    annotate("example.org:51820")
    life.until_named("MeshFault.*example.org:51820")
    life.check()
    annotate(None)


EVENTS: list[Step] = [interface_deleted, nat_restart, lost_key, wireguard_blocked, invalid_endpoint]
