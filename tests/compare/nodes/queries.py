"""Runs kube-prometheus's rules and dashboards in one Prometheus for each node, and notes which queries have data."""

# Peer: Prometheus (prometheus): It runs kube-prometheus's rules and dashboards on a built-in node and a stock kubelet

import json
import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from urllib.error import URLError
from urllib.parse import urlencode
from urllib.request import ProxyHandler, build_opener

from ..client import wait_for
from ..sandbox import SetupError
from ..tree import Json
from . import charts, workload
from .api import Api
from .site import Node

_STATE_METRICS = "127.0.0.1:8080"
_FIRST_PORT = 9090
_INTERVAL = "5s"
# A rate needs two samples, and rules build on other rules' results.
_SCRAPES = 12
_NODE_SERIES = re.compile(r'job="kubelet"|\b(?:container|kubelet|machine|prober|storage_operation|volume_manager)_\w+')


def look(api: Api, nodes: tuple[Node, Node], bearer: str, folder: Path, checkout: Path, programs: tuple[Path, Path]) -> tuple[Json, Json]:
    """`programs` are prometheus and kube-state-metrics. They end with this process."""
    manifests = checkout / "manifests"
    rules = [_read(manifests / f"{name}-prometheusRule.yaml")["spec"] for name in ("kubernetesControlPlane", "kubePrometheus")]
    groups = [{**group, "interval": _INTERVAL} for one in rules for group in one["groups"]]
    (folder / "rules.json").write_text(json.dumps({"groups": groups}))
    (folder / "kubeconfig").write_text(api.kubeconfig)
    _run(folder / "kube-state-metrics.log", programs[1], f"--kubeconfig={folder}/kubeconfig", "--host=127.0.0.1", "--telemetry-host=127.0.0.1")
    monitor = _read(manifests / "kubernetesControlPlane-serviceMonitorKubelet.yaml")
    for port, node in enumerate(nodes, _FIRST_PORT):
        config = folder / f"{node.name}.json"
        config.write_text(json.dumps(_config(node, bearer, monitor, folder / "rules.json")))
        flags = (f"--config.file={config}", f"--storage.tsdb.path={folder}/{node.name}.tsdb", f"--web.listen-address=127.0.0.1:{port}")
        _run(folder / f"{node.name}.log", programs[0], *flags)
    queries = _about_nodes(groups, dict(_panels(charts.parse((manifests / "grafana-dashboardDefinitions.yaml").read_bytes()))))
    stock, ours = (_evaluate(api, node, port, queries) for port, node in enumerate(nodes, _FIRST_PORT))
    counts = [sum(result == "data" for result in side.values()) for side in (stock, ours)]
    print(f"{len(queries)} queries on nodes' series; {counts[0]} have data with the kubelet, and {counts[1]} with the built-in node")
    if not counts[0]:
        raise SetupError("no query has data")
    return stock, ours


def _read(file: Path) -> Json:
    return charts.parse(file.read_bytes())[0]


def _run(log: Path, *command: str | Path) -> None:
    with log.open("w") as file:
        subprocess.Popen(command, stdout=file, stderr=file)


def _config(node: Node, bearer: str, monitor: Json, rules: Path) -> Json:
    """What prometheus-operator makes of the ServiceMonitors."""

    def renamed(steps: list[Json]) -> list[Json]:
        return [{re.sub("[A-Z]", lambda capital: f"_{capital[0].lower()}", key): value for key, value in step.items()} for step in steps]

    labels = {"job": "kubelet", "node": node.name, "namespace": "kube-system", "service": "kubelet"}
    jobs = [
        {
            "job_name": f"kubelet-{number}",
            "scheme": endpoint["scheme"],
            "metrics_path": endpoint.get("path", "/metrics"),
            "honor_labels": endpoint["honorLabels"],
            "honor_timestamps": endpoint.get("honorTimestamps", True),
            "bearer_token": bearer,
            "tls_config": {"insecure_skip_verify": endpoint["tlsConfig"]["insecureSkipVerify"]},
            "static_configs": [{"targets": [f"{node.address}:{workload.KUBELET_PORT}"], "labels": labels}],
            "relabel_configs": renamed(endpoint["relabelings"]),
            "metric_relabel_configs": renamed(endpoint.get("metricRelabelings", [])),
        }
        for number, endpoint in enumerate(monitor["spec"]["endpoints"])
    ]
    state = {"job_name": "kube-state-metrics", "honor_labels": True, "static_configs": [{"targets": [_STATE_METRICS]}]}
    return {"global": {"scrape_interval": _INTERVAL}, "rule_files": [str(rules)], "scrape_configs": [*jobs, state]}


def _panels(config_maps: list[Json]) -> Iterator[tuple[str, str]]:
    def walk(value: Json, title: str) -> Iterator[tuple[str, str]]:
        for inner in value.values() if isinstance(value, dict) else value if isinstance(value, list) else []:
            if isinstance(inner, dict) and "expr" in inner:
                yield title, inner["expr"]
            yield from walk(inner, inner.get("title", title) if isinstance(inner, dict) else title)

    for file, text in (entry for config_map in config_maps for entry in config_map["data"].items()):
        if "windows" not in file:
            yield from ((f"{file.removesuffix('.json')} {number}: {title}", query) for number, (title, query) in enumerate(walk(json.loads(text), "")))


def _about_nodes(groups: list[Json], panels: dict[str, str]) -> dict[str, str]:
    """The queries that read the kubelet's or cAdvisor's series, directly or through recording rules."""
    rules = [rule for group in groups for rule in group["rules"]]
    derived: set[str] = set()

    def is_about_nodes(query: str) -> bool:
        return bool(_NODE_SERIES.search(query) or derived.intersection(re.findall(r"[\w:]+", query)))

    while new := {rule["record"] for rule in rules if "record" in rule and is_about_nodes(rule["expr"])} - derived:
        derived |= new
    named = {f"rule {number}: {rule.get('record') or rule['alert']}": rule["expr"] for number, rule in enumerate(rules)}
    return {name: query for name, query in (named | panels).items() if is_about_nodes(query)}


def _evaluate(api: Api, node: Node, port: int, queries: dict[str, str]) -> dict[str, str]:
    def ask(query: str) -> list[Json]:
        form = urlencode({"query": query, "time": time.time()}).encode()
        with build_opener(ProxyHandler({})).open(f"http://127.0.0.1:{port}/api/v1/query", form) as response:
            return list(json.load(response)["data"]["result"])

    def has_scraped() -> bool:
        with suppress(URLError):
            return bool(ask(f"min(sum_over_time(up[10m])) >= {_SCRAPES}"))
        return False

    wait_for(f"Prometheus to scrape every target of {node.name}", has_scraped)
    namespace = workload.namespace(node)
    pod = next(name for name in api.pods[namespace] if name.startswith(workload.BUSY))
    variables = {
        "__rate_interval": "1m",
        "cluster": "",
        "instance": f"{node.address}:{workload.KUBELET_PORT}",
        "namespace": namespace,
        "node": node.name,
        "pod": pod,
        "type": "deployment",
        "volume": workload.CLAIM,
        "workload": workload.BUSY,
    }
    filled = {name: re.sub(r"\$\{?([a-z_]+)\}?", lambda found: variables[found[1]], query) for name, query in queries.items()}
    return {name: "data" if ask(query) else "no data" for name, query in filled.items()}
