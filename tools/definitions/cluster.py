"""Requests to a cluster. They go through `kubectl proxy` on a private socket, so every kind of kubeconfig works."""

import contextlib
import http.client
import json
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from http import HTTPStatus

from examples import Json

TIMEOUT_SECONDS = 120


class CheckError(Exception):
    """The cluster did not behave as expected."""


class RefusedError(CheckError):
    def __init__(self, request: str, code: int, body: str) -> None:
        status: Json = json.loads(body) if body.startswith("{") else {"message": body}
        super().__init__(f"{request}: {code} {status.get('message')}")
        self.causes: list[Json] = status.get("details", {}).get("causes", []) if code == HTTPStatus.UNPROCESSABLE_ENTITY else []


@dataclass
class Cluster:
    command: list[str]
    socket_path: str

    def kubectl(self, *arguments: str) -> str:
        result = subprocess.run([*self.command, *arguments], capture_output=True, text=True, check=False)
        if result.returncode != 0:
            raise CheckError(f"kubectl {' '.join(arguments)}: {result.stderr.strip()}")
        return result.stdout

    @contextlib.contextmanager
    def open(self, method: str, path: str, body: Json | None = None, accept: str = "application/json") -> Iterator[http.client.HTTPResponse]:
        """PATCH is server-side apply."""
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(TIMEOUT_SECONDS)
            connection.sock.connect(self.socket_path)
            content_type = "application/apply-patch+yaml" if method == "PATCH" else "application/json"
            connection.request(method, path, None if body is None else json.dumps(body), {"Accept": accept, "Content-Type": content_type})
            response = connection.getresponse()
            if response.status >= HTTPStatus.BAD_REQUEST:
                raise RefusedError(f"{method} {path}", response.status, response.read().decode())
            yield response

    def request(self, method: str, path: str, body: Json | None = None, accept: str = "application/json") -> Json:
        with self.open(method, path, body, accept) as response:
            return dict(json.load(response))

    def watch(self, collection: str, since: Json) -> Iterator[Json]:
        """The events of the object `since`, after its resourceVersion."""
        metadata = since["metadata"]
        query = f"fieldSelector=metadata.name%3D{metadata['name']}&resourceVersion={metadata['resourceVersion']}"
        with self.open("GET", f"{collection}?watch=true&timeoutSeconds={TIMEOUT_SECONDS // 2}&{query}") as response:
            yield from map(json.loads, response)


@contextlib.contextmanager
def connect(kubeconfig: str) -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(["kubectl", "--kubeconfig", kubeconfig, "--cache-dir", folder], f"{folder}/socket")
        with subprocess.Popen([*cluster.command, "proxy", "--unix-socket", cluster.socket_path], stdout=subprocess.PIPE) as proxy:
            try:
                if not proxy.stdout or not proxy.stdout.readline():
                    raise CheckError("kubectl proxy did not start")
                yield cluster
            finally:
                proxy.terminate()
