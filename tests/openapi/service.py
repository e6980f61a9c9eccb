"""A service on loopback that starts no machines, and plain calls to its tenant API."""

import contextlib
import json
import os
import shutil
import ssl
import urllib.error
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import launcher


@dataclass(frozen=True)
class Api:
    url: str
    ca: str
    key: str = ""

    def call(self, method: str, path: str, body: object = None, allowed: tuple[int, ...] = ()) -> Any:
        """Returns the response's JSON, or None for an `allowed` error."""
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data, {"Authorization": f"Bearer {self.key}"}, method=method)
        try:
            with urllib.request.urlopen(request, context=ssl.create_default_context(cafile=self.ca), timeout=60) as response:
                return json.loads(response.read() or "null")
        except urllib.error.HTTPError as error:
            if error.code in allowed:
                return None
            raise AssertionError(f"{method} {path}: {error.read().decode()}") from error

    def sign_up(self, name: str) -> "Api":
        return replace(self, key=self.call("POST", "/v1/tenants", {"name": name, "email": f"{name}@example.com"})["apiKey"]["key"])


@contextlib.contextmanager
def start(programs: Path, work: Path, port: int) -> Iterator[Api]:
    """Runs `wheelhouse up` during the block."""
    # `up` looks for programs next to itself. Without wheelhouse-local, no node group gets a machine.
    shutil.copy(programs / "wheelhouse", work)
    for name in ("wheelhouse-host", "wheelhouse-endpoint", "wheelhouse-api"):
        (work / name).symlink_to(programs / name)
    ports = [f"--endpoint-listen=127.0.0.1:{port}", f"--api-listen=127.0.0.1:{port + 1}", f"--host-port={port + 10}"]
    with launcher.up(work / "wheelhouse", work, os.environ | launcher.FIXED_DATE | {"HOME": str(work)}, f"--data-dir={work}/data", *ports):
        yield Api(f"https://127.0.0.1:{port + 1}", str(work / "data/api/ca.crt"))
