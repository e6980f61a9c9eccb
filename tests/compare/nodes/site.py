"""Starts a service with one cluster, and joins a stock and a built-in node to it."""

# Peer: kubelet and kube-proxy (kubernetes-node): The same pods run on them and on a built-in node

import json
import os
import socket
import subprocess
import uuid
from dataclasses import dataclass
from pathlib import Path

import launcher

from ..client import wait_for
from ..sandbox import SetupError, require_loopback_only
from . import image, isolation
from .api import Api
from .case import CLUSTER_OBJECTS, SECCOMP_PROFILE

GATEWAY = "198.18.0.1"
_FILES = {
    "etc/passwd": "root:x:0:0::/root:/bin/sh\n",
    "etc/group": "root:x:0:\n",
    "etc/protocols": "tcp 6 TCP\nudp 17 UDP\nsctp 132 SCTP\n",
    # With the oddities of real ones: systemd's dot, and repeated entries.
    "etc/resolv.conf": f"nameserver {GATEWAY}\nsearch . corp.test. cluster.local\noptions ndots:1 edns0\noptions ndots:2\n",
    f"var/lib/kubelet/seccomp/{SECCOMP_PROFILE}": '{"defaultAction": "SCMP_ACT_ALLOW"}',
}
_JOIN_FLAGS = ("--state-dir=/var/lib/node", "--kubelet-dir=/var/lib/kubelet", "--disk-reserve=1")


@dataclass(frozen=True)
class Node:
    name: str
    address: str
    root: Path


def start(folder: Path, programs: Path, agent: Path, kubernetes: Path) -> tuple[Api, Node, Node]:
    """Returns the cluster, its stock node and its built-in node. They end with this process."""
    require_loopback_only(name for _, name in socket.if_nameindex())
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)
    _ip("link set lo up", "link add lan up type bridge", f"address add {GATEWAY}/24 dev lan")
    api, join = _start_service(folder / "service", programs / "wheelhouse")
    archive = image.build(folder)
    stock, ours = (Node(name, f"198.18.0.{number}", folder / name) for number, name in enumerate(("node-stock", "node-built"), 2))
    _boot(stock, [programs / "wheelhouse-node", kubernetes / "kubelet", kubernetes / "kube-proxy"], archive, [*join, "--stock"])
    _boot(ours, [agent], archive, join)
    for node in (stock, ours):
        _await_ready(api, node)
    for one in CLUSTER_OBJECTS:
        api.create(one)
    return api, stock, ours


def _start_service(home: Path, program: Path) -> tuple[Api, list[str]]:
    subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "tmpfs", home], check=True)
    variables = {"PATH": os.environ["PATH"], "HOME": str(home)}

    def wheelhouse(*arguments: str) -> str:
        return subprocess.check_output([program, "--quiet", *arguments], env=variables, text=True)

    launcher.start(program, home, variables, f"--data-dir={home}/data", "--no-archive", f"--advertise={GATEWAY}")
    wheelhouse("signup", "--name=compare", "--email=compare@example.org")
    wheelhouse("cluster", "create", "compare", "--wait")
    join = json.loads(wheelhouse("node-token", "create", "compare", "--output=json"))["joinCommand"]
    return Api(wheelhouse("cluster", "kubeconfig", "compare", "--certificate"), home), join.split()


def _boot(node: Node, programs: list[Path], archive: bytes, join: list[str]) -> None:
    _ip(f"netns add {node.name}", f"link add {node.name} up master lan type veth peer eth0 netns {node.name}")
    _ip("link set lo up", "link set eth0 up", f"address add {node.address}/24 dev eth0", f"route add default via {GATEWAY}", namespace=node.name)
    # The kubelet resolves its name for each status, and would wait for DNS to time out.
    own = {"etc/hosts": f"127.0.0.1 localhost\n{node.address} {node.name}\n", "etc/machine-id": uuid.uuid4().hex}
    for name, text in {**_FILES, **own, **{f"opt/{program.name}": "" for program in programs}}.items():
        (node.root / name).parent.mkdir(parents=True, exist_ok=True)
        (node.root / name).write_text(text)
    for program in programs:
        subprocess.run(["mount", "--bind", "--read-only", program, node.root / "opt" / program.name], check=True)
    # containerd's state is in memory, which saves its many syncs.
    state = node.root / "var/lib/node"
    subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "-o", "mode=700", "tmpfs", state], check=True)
    (state / "images").mkdir()
    (state / "images/reporter.tar").write_bytes(archive)
    machine = [str(Path(__file__).with_name("machine.sh")), str(node.root), isolation.cgroup(node.root.parent, node.name)]
    with (node.root / "agent.log").open("w") as log:
        command = ["nsenter", f"--net=/run/netns/{node.name}", *machine, *join, *_JOIN_FLAGS]
        subprocess.Popen(command, env={"PATH": "/opt:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"}, stdout=log, stderr=log)


def _await_ready(api: Api, node: Node) -> None:
    def is_ready() -> bool:
        nodes = api.call("GET", f"/api/v1/nodes?fieldSelector=metadata.name={node.name}")["items"]
        conditions = [one for found in nodes if not found["spec"].get("taints") for one in found["status"].get("conditions", [])]
        return any((one["type"], one["status"]) == ("Ready", "True") for one in conditions)

    try:
        wait_for(f"{node.name} to be ready", is_ready)
    except SetupError as error:
        logs = [node.root / "agent.log", *node.root.glob("var/lib/node/stock/*.log")]
        raise SetupError("\n".join([str(error), *(log.read_text()[-3000:] for log in logs)])) from error


def _ip(*commands: str, namespace: str = "") -> None:
    subprocess.run(["ip", *(["-netns", namespace] if namespace else []), "-batch", "-"], input="\n".join(commands), text=True, check=True)
