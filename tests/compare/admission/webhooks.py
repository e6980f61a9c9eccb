"""Runs the reporting webhook, and registers it for both phases of every request.

Wheelhouse refuses a webhook URL on loopback, so it calls a Service, whose node the `local` example simulates.
"""

import base64
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from ..client import Client, Request
from ..sandbox import SetupError
from ..tree import Json
from . import policies

PORT = 24604
NAME = "reporter"


@contextmanager
def running() -> Iterator[str]:
    """Yields the webhook's `caBundle`."""
    with tempfile.TemporaryDirectory(prefix="wheelhouse-compare-") as folder:
        certificate, key = f"{folder}/certificate", f"{folder}/key"
        command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={NAME}"]
        extensions = ["-addext", f"subjectAltName=IP:127.0.0.1,DNS:{NAME}.default.svc", "-addext", "basicConstraints=CA:FALSE"]
        subprocess.run([*command, *extensions, "-out", certificate, "-keyout", key], check=True, capture_output=True)
        with subprocess.Popen([sys.executable, "-m", f"{__package__}.reporter", str(PORT), certificate, key], stdout=subprocess.PIPE) as process:
            try:
                if not (process.stdout and process.stdout.readline()):
                    raise SetupError("the webhook failed to start")
                yield base64.b64encode(Path(certificate).read_bytes()).decode()
            finally:
                process.kill()


def by_url(path: str) -> dict[str, Json]:
    return {"url": f"https://127.0.0.1:{PORT}{path}"}


def by_service(path: str) -> dict[str, Json]:
    return {"service": {"namespace": "default", "name": NAME, "path": path}}


def add_service(client: Client) -> None:
    client.require(Request("POST", "/api/v1/namespaces/default/services", {"metadata": {"name": NAME}, "spec": {"ports": [{"port": 443}]}}))
    endpoints = {
        "metadata": {"name": NAME, "labels": {"kubernetes.io/service-name": NAME}},
        "addressType": "IPv4",
        "ports": [{"name": "", "port": PORT}],
        "endpoints": [{"addresses": ["10.244.0.9"], "nodeName": NAME, "targetRef": {"kind": "Pod", "namespace": "default", "name": NAME}}],
    }
    client.require(Request("POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", endpoints))


def install(client: Client, authority: str, address: Callable[[str], dict[str, Json]]) -> None:
    """kube-apiserver calls the webhooks a moment later."""
    for phase in ("mutating", "validating"):
        webhook = {
            "name": f"{NAME}.example.test",
            "clientConfig": {"caBundle": authority, **address(f"/{phase}")},
            "rules": policies.matching("*/*", "*")["resourceRules"],
            "sideEffects": "None",
            "admissionReviewVersions": ["v1"],
        }
        client.require(Request("POST", f"{policies.GROUP}/v1/{phase}webhookconfigurations", {"metadata": {"name": NAME}, "webhooks": [webhook]}))
