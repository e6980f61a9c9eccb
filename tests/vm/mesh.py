"""The mesh with the kernel's WireGuard. This network namespace stands for a node behind NAT, with `wireguard-go` or its own kernel's module."""

import contextlib
import json
import subprocess
from collections.abc import Iterator

from .firewalls import PEER_POD, PEER_PODS, answers
from .guest import ADDRESS, until
from .node import Node, create, execute, output, running

KEY = "network.wheelhouse.dev/public-key"
LINK = "vm-test-wg"


def annotations() -> dict[str, str]:
    return dict(json.loads(output("kubectl", "get", "node/vm", "-o", "json"))["metadata"].get("annotations", {}))


@contextlib.contextmanager
def peer() -> Iterator[None]:
    private = output("wg", "genkey")
    pods = output("kubectl", "get", "node/vm", "-o", "jsonpath={.spec.podCIDR}")
    if subprocess.run(["ip", "link", "add", LINK, "type", "wireguard"], capture_output=True, check=False).returncode:
        output("wireguard-go", LINK)
    try:
        output("wg", "set", LINK, "private-key", "/dev/stdin", "peer", annotations()[KEY], "endpoint", f"{ADDRESS}:51820", "allowed-ips", pods, stdin=private)
        output("ip", "-batch", "-", stdin=f"address add {PEER_POD}/32 dev {LINK}\nlink set {LINK} up\nroute add {pods} dev {LINK}\n")
        metadata = {"name": "peer", "labels": {"network.wheelhouse.dev/site": "store"}, "annotations": {KEY: output("wg", "pubkey", stdin=private)}}
        status = {"addresses": [{"type": "InternalIP", "address": "172.16.0.2"}]}
        manifest = {"apiVersion": "v1", "kind": "Node", "metadata": metadata, "spec": {"podCIDR": PEER_PODS}, "status": status}
        output("kubectl", "create", "--validate=false", "-f", "-", stdin=json.dumps(manifest))
        yield
    finally:
        output("ip", "link", "delete", LINK)
        output("kubectl", "delete", "node/peer", "--ignore-not-found")


def the_kernels_wireguard_carries_pod_traffic_until_the_peer_is_deleted(node: Node) -> None:
    create("web", "echo >/tmp/index.html; exec httpd -f -p 8080 -h /tmp")
    web = running("web")["podIP"]
    output("kubectl", "annotate", "node/vm", f"network.wheelhouse.dev/endpoint={ADDRESS}:51820")
    output("wheelhouse", "cluster", "settings", "demo", "podEncryption=required")
    try:
        until("the node has a key", lambda: KEY in annotations())
        assert "wheelhousewg" in node.guest.run("ip -brief link show type wireguard")
        with peer():
            until("the peer reaches the pod", lambda: answers(web, 8080))
            execute("web", f"busybox ping -c 1 -W 10 -s 1422 {PEER_POD}")
            output("kubectl", "delete", "node/peer")
            until("the node has dropped the peer", lambda: "peer:" not in node.guest.run("wg show"))
            assert not answers(web, 8080)
    finally:
        output("wheelhouse", "cluster", "settings", "demo", "--reset", "podEncryption")
        output("kubectl", "annotate", "node/vm", "network.wheelhouse.dev/endpoint-")
    until("the node has withdrawn its key", lambda: KEY not in annotations())
    assert "wheelhousewg" not in node.guest.run("ip link")


CHECKS = [the_kernels_wireguard_carries_pod_traffic_until_the_peer_is_deleted]
