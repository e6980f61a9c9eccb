"""Probes the responses and certificates that `make compare ARGS=--inputs` generates, from both nodes."""

import itertools
import re
import socket
import socketserver
import ssl
import threading
from contextlib import suppress
from pathlib import Path

from ..client import wait_for
from ..inputs import certificates, responder, spellings
from ..tree import Json
from . import image, workload
from .api import Api
from .site import GATEWAY, Node

# A pod's containers start one after another.
_PER_POD = 10
_RESULT = re.compile(r'^prober_probe_total\{container="c(\d+)",[^}]*result="(\w+)"\} (\d+)', re.MULTILINE)


class _Server(socketserver.ThreadingTCPServer):
    """Sends one response to every request."""

    daemon_threads = True

    def __init__(self, reply: bytes, tls: ssl.SSLContext | None = None) -> None:
        super().__init__((GATEWAY, 0), socketserver.BaseRequestHandler)
        self._reply, self._tls = reply, tls
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request: socket.socket | tuple[bytes, socket.socket], client_address: object) -> None:
        assert isinstance(request, socket.socket)
        # A client that refuses the certificate or the response closes the connection.
        with suppress(OSError), self._tls.wrap_socket(request, server_side=True) if self._tls else request as stream:
            stream.recv(65536)
            stream.sendall(self._reply)

    def probe(self) -> Json:
        get = {"host": GATEWAY, "port": self.server_address[1], "scheme": "HTTPS" if self._tls else "HTTP"}
        return {"httpGet": get, "periodSeconds": 5, "timeoutSeconds": 5}


def look(api: Api, nodes: tuple[Node, Node], bearer: str, folder: Path) -> tuple[Json, Json]:
    """Returns each node's verdict on each server."""
    servers = {f"response: {name}": _Server(reply) for name, reply in spellings.http_responses(b'{"a": 1}')}
    # A probe checks no chain, so only the server's own certificate can matter.
    for name, identity in certificates.leaves(certificates.Issuer(folder)):
        servers[f"certificate: {name}"] = _Server(responder.response(b""), responder.tls_context(str(identity.file)))
    verdicts: tuple[Json, Json] = ({}, {})
    named = iter(servers.items())
    for round_ in itertools.count():
        if not (batch := list(itertools.islice(named, 3 * _PER_POD))):
            break
        paths = [_start(api, node, round_, [server for _, server in batch]) for node in nodes]
        for node, verdict, path in zip(nodes, verdicts, paths):
            verdict |= zip((name for name, _ in batch), _results(node, bearer, path.rpartition("/")[2], len(batch)))
        for path in paths:
            api.call("DELETE", path)
    return verdicts


def _start(api: Api, node: Node, round_: int, servers: list[_Server]) -> str:
    """Returns the path of a new namespace, with one container for each server."""
    namespace = f"{node.name}-probes-{round_}"
    api.create({"kind": "Namespace", "metadata": {"name": namespace}})
    wait_for("the default account", lambda: bool(api.call("GET", f"/api/v1/namespaces/{namespace}/serviceaccounts/default")))
    containers = [{"name": f"c{at}", "image": image.ROOT, "args": ["probed"], "readinessProbe": server.probe()} for at, server in enumerate(servers)]
    for first in range(0, len(containers), _PER_POD):
        spec = {"nodeName": node.name, "automountServiceAccountToken": False, "containers": containers[first : first + _PER_POD]}
        api.create({"kind": "Pod", "metadata": {"name": f"p{first}"}, "spec": spec}, namespace)
    return f"/api/v1/namespaces/{namespace}"


def _results(node: Node, bearer: str, namespace: str, count: int) -> list[str]:
    """A server counts as accepted after one success, and as refused after two probes without one."""
    results: dict[int, str] = {}

    def are_known() -> bool:
        page = "\n".join(line for line in workload.get(node, bearer, "/metrics/probes")[2].splitlines() if f'"{namespace}"' in line)
        for number, result, times in _RESULT.findall(page):
            if result == "successful":
                results[int(number)] = "accepted"
            elif int(times) >= 2:
                results.setdefault(int(number), "refused")
        return len(results) == count

    wait_for(f"the probes of {node.name}", are_known)
    return [results[number] for number in range(count)]
