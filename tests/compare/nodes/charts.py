"""Turns the pod templates of Helm charts into cases, with the reporter as every image and command."""

import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from ..sandbox import SetupError
from ..tree import ABSENT, Json, get
from . import image
from .case import FOLDER, claim, claim_spec, containers, persistent_volume, reporter

_PROBES = ("startupProbe", "readinessProbe", "livenessProbe")
# Smaller than the charts' own, so that many pods fit on a node.
_REQUESTS = {"cpu": "10m", "memory": "16Mi"}


def cases(folder: Path) -> Iterator[tuple[str, Json]]:
    """`folder` is a chart, or holds charts. Each is rendered with its default values."""
    if not (charts := sorted([*folder.glob("Chart.yaml"), *folder.glob("*/Chart.yaml")])):
        raise SetupError(f"no chart found in {folder}")
    for chart in charts:
        objects = _render(chart.parent)
        for one in objects:
            for path in (("spec", "template"), ("spec", "jobTemplate", "spec", "template")):
                if get(one, (*path, "spec", "containers")) != ABSENT:
                    yield f"{chart.parent.name} {one['kind']}/{one['metadata']['name']}", case(get(one, path), one, objects)


def case(template: Json, workload: Json, rendered: list[Json]) -> Json:
    spec, text = template["spec"], json.dumps(template)
    sources = {(one["kind"], one["metadata"]["name"]): one for one in rendered if one["kind"] in ("ConfigMap", "Secret")}
    objects = [{**one, "metadata": {"name": name}} for (_, name), one in sources.items() if f'"{name}"' in text]
    volumes = {one["name"]: one for one in spec.get("volumes", [])}
    for one in workload["spec"].get("volumeClaimTemplates", []):
        volumes[one["metadata"]["name"]] = {"name": one["metadata"]["name"], "persistentVolumeClaim": {}}
    spec["volumes"] = list(volumes.values())
    for name, one in volumes.items():
        if "persistentVolumeClaim" in one:
            one["persistentVolumeClaim"]["claimName"] = name
            objects.append(claim(name))
        elif "ephemeral" in one:
            one["ephemeral"] = {"volumeClaimTemplate": {"spec": claim_spec(name)}}
        else:
            continue
        objects.append(persistent_volume(name, {"local": {"path": f"{FOLDER}/{name}"}}))
    for one in containers(template):
        _replace_program(one, is_init=one in spec.get("initContainers", []) and "restartPolicy" not in one)
    metadata = {field: value for field, value in template.get("metadata", {}).items() if field in ("labels", "annotations")}
    return {"objects": objects, "pod": {"metadata": {**metadata, "name": "web"}, "spec": spec}, "restart": spec["containers"][0]["name"]}


def _render(chart: Path) -> list[Json]:
    return parse(subprocess.check_output(["helm", "template", "app", chart, "--kube-version=1.36.0", "--skip-tests", "--kubeconfig=/dev/null"]))


def parse(manifests: bytes) -> list[Json]:
    """Converts YAML with kubectl, which prints one object after another."""
    convert = ["kubectl", "label", "--local", "--kubeconfig=/dev/null", "--filename=-", "--output=json", "compared=yes"]
    documents = re.findall(r"^\{$.*?^\}$", subprocess.check_output(convert, input=manifests).decode(), re.MULTILINE | re.DOTALL)
    return [json.loads(text, object_pairs_hook=lambda pairs: {name: value for name, value in pairs if value is not None}) for text in documents]


def _replace_program(container: Json, is_init: bool) -> None:
    name = container["name"]
    ports = {port["containerPort"] for port in container.get("ports", [])}
    probes = {kind: container[kind] for kind in _PROBES if kind in container}
    for kind, handler in {**probes, **container.get("lifecycle", {})}.items():
        # The reporter speaks neither gRPC nor TLS.
        if "grpc" in handler:
            handler["tcpSocket"] = {"port": handler.pop("grpc")["port"]}
        if "exec" in handler:
            handler["exec"]["command"] = reporter(name, f"say={'probe' if kind in probes else kind}")
        elif action := handler.get("httpGet") or handler.get("tcpSocket"):
            action.pop("scheme", None)
            ports.add(action["port"])
    for probe in probes.values():
        probe |= {"initialDelaySeconds": 1, "periodSeconds": 8 if "exec" in probe else 2, "timeoutSeconds": 20}
    options = ["once"] if is_init else [f"listen={port}" for port in ports if isinstance(port, int)]
    container |= {"image": image.NUMERIC, "imagePullPolicy": "Never", "command": reporter(name, *options)}
    resources = container.get("resources", {})
    for resource, amount in _REQUESTS.items():
        if resource in resources.get("requests", {}) | resources.get("limits", {}):
            resources.setdefault("requests", {})[resource] = amount
