"""The model of one machine: what its user expects of it by now, and the rules that are checked after each step."""

import contextlib
import itertools
import re
from dataclasses import dataclass, field
from pathlib import Path

from .machine import Machine
from .site import TIMEOUT_SECONDS, Json, Site, Violation, until

NAMING_SECONDS = 30
WITNESS = "witness"
# Only with the mesh. It is behind NAT, and its Service has only IPv6.
FAR_WITNESS = "witness-far"
# Sets the exit code only when all works, and otherwise logs the step that does not.
_CHECK = """step() {{ until busybox timeout 2 "$@" >/dev/null 2>&1; do echo "failing: $*"; sleep 1; done; }}
cat /etc/resolv.conf; echo mtu $(cat /sys/class/net/eth0/mtu)
step nslookup -type=a witness.default.svc.cluster.local.
for name in {witnesses}; do step wget -qO- http://$name.default.svc.cluster.local./; done
step sh -c 'nslookup -type=a "$(cat /proc/sys/kernel/random/uuid).{domain}." | grep 192.0.2.53'
echo works"""
_NETWORK = "ip -brief address | grep -v ^whl; ip route; nft --stateless list ruleset; cat /proc/sys/net/ipv4/ip_forward"


@dataclass(frozen=True)
class Programs:
    agent: Path
    # Without these, the steps that need them change nothing.
    older_agent: Path | None
    older_nft: Path | None
    daemons: Path | None


@dataclass
class Life:
    site: Site
    programs: Programs
    machine: Machine
    flags: list[str] = field(default_factory=list)
    # Patterns, one of which a failed `join` must print. Without any, it must succeed.
    refusals: list[str] = field(default_factory=list)
    # Patterns that the Node's conditions must show, whether or not pods work.
    warnings: list[str] = field(default_factory=list)
    # Commands that succeed on the machine for as long as its own services work.
    own_services: list[str] = field(default_factory=list)
    # Lines that a new pod prints: of its resolv.conf, and its MTU.
    pod_lines: dict[str, str] = field(default_factory=dict)
    outside_domain: str = "outside.example"
    firewall: str = ""
    database_pod: str = ""
    # What starts the daemon that manages the network.
    daemon_scripts: list[str] = field(default_factory=list)
    copies: list[Machine] = field(default_factory=list)
    _pods: "itertools.count[int]" = field(default_factory=itertools.count)

    @property
    def node(self) -> str:
        return self.machine.hostname.lower()

    @property
    def database(self) -> str:
        """The command of the pod that must never run twice."""
        return f"while :; do sleep 1000; done # {self.machine.name}."

    def conditions(self) -> dict[str, Json]:
        return {condition["type"]: condition for condition in self.site.get(f"nodes/{self.node}").get("status", {}).get("conditions", [])}

    def complaints(self) -> str:
        """The conditions that are not as on a healthy node."""
        bad = [each for each in self.conditions().values() if each["status"] != ("True" if each["type"] == "Ready" else "False")]
        return "; ".join(f"{each['type']}={each['status']} {each.get('reason')}: {each.get('message')}" for each in bad)

    def taints(self) -> list[str]:
        return [f"{taint['key']}:{taint['effect']}" for taint in self.site.get(f"nodes/{self.node}").get("spec", {}).get("taints", [])]

    def create_pod(self, script: str, container: Json = None, **spec: Json) -> str:
        return self.site.create_pod(f"{self.machine.name}-{next(self._pods)}", self.node, script, container, **spec)

    def until_running(self, pod: str) -> None:
        until(lambda: f"{pod} runs; the Node says: {self.complaints()}", lambda: self.site.phase(pod) == "Running")

    def until_named(self, cause: str) -> None:
        until(lambda: f"the Node names /{cause}/; it says: {self.complaints()}", lambda: re.search(cause, self.complaints()), NAMING_SECONDS)

    def until_ready(self, seconds: float = TIMEOUT_SECONDS) -> None:
        def is_ready() -> bool:
            return self.conditions().get("Ready", {}).get("status") == "True" and not self.taints()

        until(lambda: f"the Node is Ready; it says: {self.complaints()}", is_ready, seconds)

    def check(self) -> None:
        """A new pod that is not root works, and so does everything else."""
        self.until_ready()
        for warning in self.warnings:
            self.until_named(warning)
        until(f"the Node has the address {self.machine.address}", self._has_address, NAMING_SECONDS)
        script = _CHECK.format(domain=self.outside_domain, witnesses=f"{WITNESS} {FAR_WITNESS}" if self.site.has_mesh else WITNESS)
        pod = self.create_pod(script, restartPolicy="Never", securityContext={"runAsUser": 1000})
        log = until(lambda: f"a pod works; it says: {self._log(pod)[-200:]!r}; the Node says: {self.complaints()}", lambda: self._final_log(pod))
        for line in self.pod_lines.values():
            if not re.search(line, log):
                raise Violation(f"a new pod lacks /{line}/: {log}")
        self.site.text("DELETE", pod)
        if self.site.has_mesh and (plain := re.findall(r"^10\.244\..* via .*", self.machine.run("ip route"), re.MULTILINE)):
            raise Violation(f"pod traffic has routes past the mesh: {plain}")
        self.check_machine()

    def check_machine(self) -> None:
        for command in self.own_services:
            self.machine.run(command)
        if len(self.databases()) > 1:
            raise Violation("a pod runs twice")

    def databases(self) -> set[str]:
        """The process namespaces in which the database runs, on any machine."""
        found = set()
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (process / "cmdline").read_bytes().endswith(f"{self.database}\0".encode()):
                    found.add(str((process / "ns/pid").readlink()))
        return found

    def snapshot(self) -> set[str]:
        """The machine's network and files, as lines, without what boots and daemons change: link-local addresses, indexes, routes' metrics and owners."""
        lines = re.sub(r"fe80::\S+|@if\d+|metric \d+|proto static", "", self.machine.run(f"{_NETWORK}; find /etc /opt /var/lib /var/log ! -type d ! -path '*/NetworkManager/*'"))
        return {" ".join(line.split()) for line in lines.splitlines()}

    def _has_address(self) -> bool:
        return any(each["address"] == self.machine.address for each in self.site.get(f"nodes/{self.node}")["status"].get("addresses", []))

    def _log(self, pod: str) -> str:
        return self.site.text("GET", f"{pod}/log") or self.site.phase(pod)

    def _final_log(self, pod: str) -> str | None:
        log = self._log(pod) if self.site.phase(pod) == "Succeeded" else ""
        return log if log.endswith("works\n") else None
