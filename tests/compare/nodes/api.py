"""A client of the cluster for many threads, with watches of its pods and events."""

import base64
import http.client
import json
import re
import socket
import ssl
import threading
from collections import defaultdict
from pathlib import Path

from ..client import JSON, Client, Request
from ..sandbox import SetupError
from ..tree import Json

_PORT = 6443


class Invalid(SetupError):
    """The API server refuses an object."""


class _Connection(http.client.HTTPSConnection):
    """Dials loopback, and names the cluster in the handshake."""

    _context: ssl.SSLContext

    def connect(self) -> None:
        plain = socket.create_connection(("127.0.0.1", self.port), self.timeout)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sock = self._context.wrap_socket(plain, server_hostname=self.host)


class _Client(Client):
    def _connect(self) -> http.client.HTTPSConnection:
        return _Connection(self.name, self._port, timeout=60, context=self._tls)


class Api:
    def __init__(self, kubeconfig: str, folder: Path) -> None:
        fields = dict(re.findall(r'([\w-]+): "?([^"\n]+)', kubeconfig))
        ca, certificate, key = (base64.b64decode(fields[f"{name}-data"]) for name in ("certificate-authority", "client-certificate", "client-key"))
        (folder / "client.pem").write_bytes(certificate + key)
        self.kubeconfig = kubeconfig
        self._name = fields["tls-server-name"]
        self._tls = ssl.create_default_context(cadata=ca.decode())
        self._tls.load_cert_chain(folder / "client.pem")
        self._local = threading.local()
        # By namespace and name. A deleted object keeps its last state, and gets the field `gone`.
        self.pods: defaultdict[str, dict[str, Json]] = defaultdict(dict)
        self.events: defaultdict[str, dict[str, Json]] = defaultdict(dict)
        for watched in (("pods", self.pods), ("events", self.events)):
            threading.Thread(target=self._watch, args=watched, daemon=True).start()

    def call(self, method: str, path: str, body: Json = None) -> Json:
        """Returns the response's body, or None if a GET or DELETE finds nothing."""
        if not hasattr(self._local, "client"):
            self._local.client = _Client(self._name, _PORT, self._tls)
        response = self._local.client.send(Request(method, path, body, "application/strategic-merge-patch+json" if method == "PATCH" else JSON))
        if response.code == 404 and method in ("GET", "DELETE"):
            return None
        if not response.ok:
            raise (Invalid if response.code in (400, 403, 422) else SetupError)(f"{method} {path} failed: {response.json().get('message')}")
        return response.json()

    def create(self, one: Json, namespace: str = "") -> Json:
        return self.call("POST", collection(one, namespace), {"apiVersion": "v1", **one})

    def _watch(self, resource: str, known: defaultdict[str, dict[str, Json]]) -> None:
        version = ""
        while True:
            connection = _Connection(self._name, _PORT, timeout=None, context=self._tls)
            connection.request("GET", f"/api/v1/{resource}?watch=1&resourceVersion={version}")
            for event in map(json.loads, connection.getresponse()):
                metadata = event["object"]["metadata"]
                version = metadata.get("resourceVersion", "")
                metadata.pop("managedFields", None)
                if event["type"] != "ERROR":
                    known[metadata["namespace"]][metadata["name"]] = {**event["object"], "gone": event["type"] == "DELETED"}


def collection(one: Json, namespace: str) -> str:
    kind, version = one["kind"].lower(), one.get("apiVersion", "v1")
    scope = f"namespaces/{namespace}/" if namespace and kind != "persistentvolume" else ""
    return f"/{'apis' if '/' in version else 'api'}/{version}/{scope}{kind}{'es' if kind.endswith('s') else 's'}"
