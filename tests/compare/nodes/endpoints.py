"""What a node's owner sees: the node's events, and each endpoint of its kubelet with the names and labels of its series."""

import json
import re
from collections.abc import Iterator

from ..client import wait_for
from ..tree import Json
from . import view, workload
from .api import Api
from .site import Node

_METRICS = ("/metrics", "/metrics/cadvisor", "/metrics/resource", "/metrics/probes", "/metrics/slis")
_DOCUMENTS = ("/stats/summary", "/pods", "/runningpods/", "/configz")
_OTHERS = ("/healthz", "/healthz/ping", "/healthz/syncloop", "/logs/", "/stats", "/debug/pprof/", "/debug/flags/v", "/flagz", "/statusz", "/absent")
_SAMPLE = re.compile(r"^(\w+)(?:\{(.*)\})? ", re.MULTILINE)
_LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')


def look(api: Api, node: Node, bearer: str) -> Json:
    # The kubelet measures volumes once a minute.
    wait_for(f"{node.name} to measure its volume", lambda: "kubelet_volume_stats_used_bytes{" in workload.get(node, bearer, "/metrics")[2])
    seen = {"events": view.whole_events(list(api.events["default"].values()), node.name)}
    for path in (*_METRICS, *_DOCUMENTS, *_OTHERS):
        status, media_type, body = workload.get(node, bearer, path)
        seen[path] = {"status": status, "type": media_type}
        if path in _METRICS:
            seen[path]["series"] = series(body)
        elif path in _DOCUMENTS and status == 200:
            seen[path]["fields"] = dict.fromkeys(fields(json.loads(body)), True)
    return view.normalized(seen)


def series(page: str) -> dict[str, str]:
    """The labels of each series' name. As in Prometheus, an empty label is absent."""
    found: dict[str, set[str]] = {}
    for name, labels in _SAMPLE.findall(page):
        found.setdefault(name, set()).update(label for label, value in _LABEL.findall(labels) if value)
    return {name: " ".join(sorted(labels)) for name, labels in found.items()}


def fields(value: Json, path: str = "") -> Iterator[str]:
    """The path of each value, without the indexes of lists."""
    if isinstance(value, dict):
        for name, inner in value.items():
            yield from fields(inner, f"{path}.{name}")
    elif isinstance(value, list):
        for inner in value:
            yield from fields(inner, path)
    elif value is not None:
        yield path
