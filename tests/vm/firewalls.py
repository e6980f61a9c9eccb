"""ufw and firewalld with their default settings, and the rules of docs/tenant/networking.md."""

import contextlib
import http.server
import socket
import threading
import urllib.request
from collections.abc import Iterator

from .guest import ADDRESS, HOST_ADDRESS, until
from .node import IDLE, Node, apply, create, execute, output, running

POD_RANGE = "10.244.0.0/16"
# The other node is on another subnet than the machine, so that they use VXLAN.
NODES = "198.19.0.0/24"
PEER = "198.19.0.1"
PEER_PODS = "10.244.200.0/24"
PEER_POD = "10.244.200.1"
# Nodes derive it from PEER_PODS.
PEER_MAC = "02:b8:0a:f4:c8:00"

NODE_PORT = 30080
HOST_PORT = 8081
KUBELET_PORT = 10250
CONNECT_SECONDS = 10


class Hello(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n")


@contextlib.contextmanager
def peer() -> Iterator[int]:
    """Makes this network namespace the other end of a tunnel, and yields its web server's port."""
    pods = output("kubectl", "get", "node/vm", "-o", "jsonpath={.spec.podCIDR}")
    links = f"""
        link add tunnel address {PEER_MAC} type vxlan id 4077 local {PEER} remote {ADDRESS} dstport 8472
        address replace {PEER}/32 dev lo
        address add {PEER_POD}/32 dev tunnel
        link set tunnel up
        route add {pods} via {pods.partition("/")[0]} dev tunnel onlink
    """
    output("ip", "-batch", "-", stdin=links)
    apply("Node", "peer", spec={"podCIDR": PEER_PODS}, status={"addresses": [{"type": "InternalIP", "address": PEER}]})
    with http.server.ThreadingHTTPServer(("", 0), Hello) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()
            output("ip", "link", "delete", "tunnel")
            output("kubectl", "delete", "node/peer")


def answers(address: str, port: int) -> bool:
    with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{address}:{port}", timeout=CONNECT_SECONDS):
        return True
    return False


def is_open(port: int) -> bool:
    with contextlib.suppress(OSError), socket.create_connection((ADDRESS, port), CONNECT_SECONDS):
        return True
    return False


def check_paths(web: str, isolated: str, port: int) -> None:
    def broken() -> list[str]:
        inward = [(web, 8080), (ADDRESS, NODE_PORT), (ADDRESS, HOST_PORT)]
        outward = f"{web}:8080 web:80 {HOST_ADDRESS}:{port} {PEER_POD}:{port}"
        script = f"for to in {outward}; do busybox timeout {CONNECT_SECONDS} wget -qO /dev/null $to || echo from a pod to $to; done"
        return [f"from outside to {to}" for to in inward if not answers(*to)] + execute("isolated", script).splitlines()

    try:
        until("all paths work", lambda: not broken())
    except TimeoutError as error:
        error.add_note(f"broken: {broken()}")
        raise
    assert not answers(isolated, 8080), "the NetworkPolicy is not enforced"
    assert not is_open(KUBELET_PORT), "the firewall is off"


def check_firewall(node: Node, start: str, reload: str, stop: str) -> None:
    assert is_open(KUBELET_PORT)
    script = f"touch /tmp/index.html; httpd -p 8080 -h /tmp; {IDLE}"
    try:
        node.guest.run(start)
        apply("NetworkPolicy", "isolated", apiVersion="networking.k8s.io/v1", spec={"podSelector": {"matchLabels": {"name": "isolated"}}})
        apply("Service", "web", spec={"type": "NodePort", "selector": {"name": "web"}, "ports": [{"port": 80, "targetPort": 8080, "nodePort": NODE_PORT}]})
        create("web", script, ports=[{"containerPort": 8080, "hostPort": HOST_PORT}])
        create("isolated", script)
        with peer() as port:
            web, isolated = (running(name)["podIP"] for name in ("web", "isolated"))
            check_paths(web, isolated, port)
            node.guest.run(reload)
            check_paths(web, isolated, port)
            output("kubectl", "delete", "networkpolicy/isolated", "service/web")
            until("the pod answers without its policy", lambda: answers(isolated, 8080))
    finally:
        node.guest.run(stop)


def pods_are_reachable_behind_ufw(node: Node) -> None:
    start = f"ufw allow from {POD_RANGE}; ufw allow from {NODES} to any port 8472 proto udp; ufw --force enable"
    check_firewall(node, start, "ufw reload", "ufw disable")


def pods_are_reachable_behind_firewalld(node: Node) -> None:
    # Under emulation, loading the rules can outlast the timeout of firewall-cmd, which the unit runs.
    ready = "until firewall-cmd --state; do systemctl is-active firewalld; sleep 10; done"
    start = f"""
        firewall-offline-cmd --zone=trusted --add-source={POD_RANGE} --add-source={NODES}
        sed /^ExecStartPost=/d /usr/lib/systemd/system/firewalld.service > /etc/systemd/system/firewalld.service
        systemctl daemon-reload
        systemctl start firewalld
        {ready}
    """
    check_firewall(node, start, f"firewall-cmd --reload || {ready}", "systemctl stop firewalld")


CHECKS = [pods_are_reachable_behind_ufw, pods_are_reachable_behind_firewalld]
