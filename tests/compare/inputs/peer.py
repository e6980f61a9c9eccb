"""Runs the responder behind a Service, as the webhook or aggregated server of both API servers."""

import base64
import json
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from ..client import Client, Request
from ..sandbox import SetupError
from ..tree import Json
from . import responder
from .certificates import Identity, Issuer

PORT = 24604
# The Service's cluster IP, which kube-apiserver dials. It is on the private namespace's loopback.
ADDRESS = "10.96.0.9"
SERVICE = {"namespace": "default", "name": "peer", "port": PORT}


class Peer:
    def __init__(self, folder: Path) -> None:
        self.script = folder / "script.json"
        self.issuer = Issuer(folder)
        self.identity = self.issuer.identity([f"subjectAltName=DNS:peer.default.svc,IP:{ADDRESS}"])

    def answer(self, response: bytes, identity: Identity | None = None, routes: dict[str, bytes] | None = None) -> None:
        """Sets what the next connections get. `routes` has other responses, by a pattern of the path."""
        draft = self.script.with_suffix(".new")
        responses = {pattern: body.decode("latin-1") for pattern, body in {**(routes or {}), "": response}.items()}
        draft.write_text(json.dumps({"identity": str((identity or self.identity).file), "responses": responses}))
        draft.replace(self.script)
        self.script.with_suffix(".target").write_text("")
        self.script.with_suffix(".headers").write_text("")

    def target(self) -> str:
        """Returns the path and query of the last request since `answer`."""
        return self.script.with_suffix(".target").read_text()

    def calls(self) -> list[tuple[str, str, list[tuple[str, str]]]]:
        """Returns the method, target and headers of each request since `answer`."""
        return [tuple(json.loads(line)) for line in self.script.with_suffix(".headers").read_text().splitlines()]

    def client_config(self, identity: Identity | None = None) -> dict[str, Json]:
        return {"caBundle": base64.b64encode((identity or self.identity).bundle.encode()).decode(), "service": SERVICE}


@contextmanager
def running() -> Iterator[Peer]:
    subprocess.run(["ip", "address", "add", f"{ADDRESS}/32", "dev", "lo"], check=True)
    with tempfile.TemporaryDirectory(prefix="wheelhouse-compare-") as folder:
        peer = Peer(Path(folder))
        command = [sys.executable, responder.__file__, "0.0.0.0", str(PORT), str(peer.script)]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
            try:
                if not (process.stdout and process.stdout.readline()):
                    raise SetupError("the responder failed to start")
                yield peer
            finally:
                process.kill()


def add_service(client: Client) -> None:
    service = {"metadata": {"name": "peer"}, "spec": {"clusterIP": ADDRESS, "ports": [{"port": PORT}]}}
    client.require(Request("POST", "/api/v1/namespaces/default/services", service))
    endpoints = {
        "metadata": {"name": "peer", "labels": {"kubernetes.io/service-name": "peer"}},
        "addressType": "IPv4",
        "ports": [{"name": "", "port": PORT}],
        "endpoints": [{"addresses": ["10.244.0.9"], "nodeName": "peer", "targetRef": {"kind": "Pod", "namespace": "default", "name": "peer"}}],
    }
    client.require(Request("POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", endpoints))
