"""A machine: namespaces for its network, processes, host name and mounts, and a disk with /etc, /opt, /var/lib and /var/log."""

import contextlib
import os
import shlex
import signal
import subprocess
import uuid
from pathlib import Path

from .site import GATEWAY, Site, Violation, shell, until

STATE = "var/lib/wheelhouse-node"
_COPIED = ("passwd", "group", "nsswitch.conf", "hosts", "os-release", "alternatives", "ld.so.cache", "protocols", "services", "iproute2")
_CGROUPS = Path("/sys/fs/cgroup")


class Nat:
    """A router between one machine and the LAN. It answers ARP for the LAN, so the machine is configured like any other."""

    def __init__(self, site: Site) -> None:
        number = next(site.nats)
        self.name = f"nat-{number}"
        prefix, first = f"198.18.{128 + number // 8}", number % 8 * 32
        self.addresses = (f"{prefix}.{first + host}" for host in range(2, 31))
        self.block, outer = f"{prefix}.{first}/27", site.new_address()
        shell(f"""ip netns add {self.name}; ip link add name {self.name} master lan up type veth peer name wan netns {self.name}""")
        # Only the test may connect to the machine, for its kubelet's certificate.
        rules = f"""table ip nat {{ chain out {{ type nat hook postrouting priority srcnat; oifname wan masquerade fully-random; }};
            chain in {{ type filter hook forward priority 0; ip saddr {GATEWAY} tcp dport 10250 accept; iifname wan ct state new drop; }}; }}"""
        self.run(f"""ip link set wan up; ip address add {outer}/16 dev wan; ip link add inside up type bridge; ip route add {self.block} dev inside
            cd /proc/sys/net/ipv4; echo 1 >ip_forward; echo 1 >conf/inside/proxy_arp; echo 0 >neigh/inside/proxy_delay; nft {shlex.quote(rules)}""")
        shell(f"ip route add {self.block} via {outer}")

    def run(self, script: str) -> None:
        shell(f"ip netns exec {self.name} sh -ec {shlex.quote(script)}")

    def destroy(self) -> None:
        shell(f"ip route del {self.block}; ip netns del {self.name}")


class Machine:
    def __init__(self, site: Site, name: str, agent: Path) -> None:
        self.site = site
        self.name = name
        self.hostname = name
        self.nat: Nat | None = None
        self.address = self.new_address()
        self.folder = site.folder / name
        self.disk = self.folder / "disk"
        self.cgroup = f"{site.folder.name}-{name}"
        # What the user's shell does before it starts the agent.
        self.profile = ""
        # What the machine's own software does at each boot.
        self.boot_scripts: list[str] = []
        self._first: subprocess.Popen[bytes] | None = None
        shell(f"""mkdir -p {self.disk}; mount -t tmpfs -o size=4g tmpfs {self.disk}
            cd {self.disk}; mkdir -p bin etc opt var/lib var/log; echo nameserver {GATEWAY} >etc/resolv.conf
            for name in {" ".join(_COPIED)}; do [ ! -e /etc/$name ] || cp -a /etc/$name etc; done""")
        self.new_machine_id()
        self.install("wheelhouse-node", agent)

    def new_address(self) -> str:
        return self.site.new_address() if self.nat is None else next(self.nat.addresses)

    def new_machine_id(self) -> None:
        (self.disk / "etc/machine-id").write_text(f"{uuid.uuid4().hex}\n")

    def install(self, name: str, program: Path) -> None:
        (self.disk / "bin" / name).unlink(missing_ok=True)
        (self.disk / "bin" / name).symlink_to(program)

    def boot(self) -> None:
        unshare = ["unshare", "--fork", "--pid", "--net", "--mount", "--uts", "--ipc", "--propagation=private"]
        with (self.folder / "console").open("a") as log:
            self._first = subprocess.Popen([*unshare, Path(__file__).with_name("machine.sh"), self.folder, self.hostname], stdout=log, stderr=log)
        until(f"{self.name} boots", lambda: (self.folder / "pid").exists() and (self.folder / "pid").read_text())
        run, bridge = (shell, "lan") if self.nat is None else (self.nat.run, "inside")
        run(f"ip link add name to-{self._pid()} master {bridge} up type veth peer name eth0 netns {self._pid()}")
        network = f"ip link set lo up; ip link set eth0 up; ip address add {self.address}/16 brd + dev eth0; ip route add default via {GATEWAY}"
        for script in (network, *self.boot_scripts):
            self.run(script)

    def cut_power(self) -> None:
        if self._first is not None:
            os.kill(self._pid(), signal.SIGKILL)
            self._first.wait()
            self._first = None
            (self.folder / "pid").unlink()
            until(f"the cgroups of {self.name} are empty", self._remove_cgroups)

    def destroy(self) -> None:
        self.cut_power()
        shell(f"umount --lazy {self.disk}")
        if self.nat is not None:
            self.nat.destroy()

    def attempt(self, script: str) -> tuple[bool, str]:
        """Whether the script succeeds in the user's shell, and what it prints. It must redirect the output of what it leaves running."""
        enter = ["nsenter", f"--target={self._pid()}", "--pid", "--net", "--mount", "--uts", "--ipc"]
        ran = subprocess.run([*enter, "sh", "-ec", self._in_shell(script)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        return ran.returncode == 0, ran.stdout

    def run(self, script: str) -> str:
        succeeded, output = self.attempt(script)
        if not succeeded:
            raise Violation(f"`{script}` failed: {output}")
        return output

    def at_each_boot(self, script: str) -> None:
        self.boot_scripts.append(script)
        self.run(script)

    def join(self, *flags: str) -> tuple[bool, str]:
        return self.attempt(shlex.join(["wheelhouse-node", *self.site.join, f"--cgroup-root=/{self.cgroup}", "--disk-reserve=5", *flags]))

    def enable(self) -> None:
        self.run(f"mkdir -p /{STATE}/images; cp {self.site.folder}/image.tar /{STATE}/images")
        # The unit waits for the network.
        (self.disk / "unit").write_text(self._in_shell("ip route | grep -q default && exec wheelhouse-node run"))

    def agent(self) -> str:
        """The agent's process id, or nothing."""
        return self.attempt("cat /run/wheelhouse-node/agent.pid 2>/dev/null")[1]

    def restart_agent(self) -> None:
        before = until("the agent runs", self.agent)
        self.run(f"kill {before}")
        until("the agent runs again", lambda: self.agent() not in ("", before))

    def _in_shell(self, script: str) -> str:
        return f"export PATH={self.disk}/bin:$PATH\n{self.profile}\n{script}"

    def _pid(self) -> int:
        return int((self.folder / "pid").read_text())

    def _remove_cgroups(self) -> bool:
        roots = [*_CGROUPS.glob(self.cgroup), *_CGROUPS.glob(f"*/{self.cgroup}")]
        for path, _, _ in (entry for root in roots for entry in os.walk(root, topdown=False)):
            with contextlib.suppress(OSError):
                os.rmdir(path)
        return not any(root.exists() for root in roots)
