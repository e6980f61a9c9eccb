"""Compares the queries of the alerts and the dashboard with the series that a service exports."""

import json
import re
from pathlib import Path

# Prometheus itself adds these labels and the metric `up`.
TARGET_LABELS = {"job", "instance"}
# A healthy service has no such series.
ONLY_IN_FAULTS = {
    "wheelhouse_archive_failures_total": {"cluster"},
    "wheelhouse_endpoint_unreachable_seconds": {"cluster"},
    "wheelhouse_fleet_cluster_fault_seconds": {"cluster", "tenant", "name", "condition", "reason"},
    "wheelhouse_fleet_faulty_clusters": {"condition", "reason", "host"},
    "wheelhouse_fleet_host_fault_seconds": {"host", "condition", "reason"},
}


def queries(folder: Path) -> list[str]:
    rules: list[str] = re.findall(r"expr: (.*(?:\n {10}.*)*)", (folder / "alerts.yaml").read_text())
    panels = json.loads((folder / "dashboard.json").read_text())["panels"]
    return rules + [target["expr"] for panel in panels for target in panel["targets"]]


def exported(page: str) -> dict[str, set[str]]:
    """The label names of each metric."""
    metrics = {"up": set(TARGET_LABELS)}
    for name, labels in re.findall(r"^(\w+)(\{.*\})? ", page, re.MULTILINE):
        metrics.setdefault(name, set(TARGET_LABELS)).update(re.findall(r'(\w+)="', labels))
    return metrics


def recorded(folder: Path) -> dict[str, set[str]]:
    """The series that recording rules add. Each name starts with its label."""
    return {name: {name.split(":")[0]} for name in re.findall(r"record: (\S+)", (folder / "alerts.yaml").read_text())}


def unknown_names(query: str, metrics: dict[str, set[str]]) -> set[str]:
    """The metrics and labels in `query` that do not exist."""
    # Each side of `unless` has its own grouping.
    sides = re.split(r"\bunless\b(?: on \([^)]*\))?", query)
    if len(sides) > 1:
        return {name for side in sides for name in unknown_names(side, metrics)}
    query = re.sub(r'"[^"]*"|\[[^]]*\]|\b(and|or)\b', "", query)
    grouping = r"\bby \([^)]*\)"
    grouped = set(re.findall(r"\w+", " ".join(re.findall(grouping, query)))) - {"by"}
    unknown: set[str] = set()
    # A name that is followed by a parenthesis is a function.
    for name, matchers in re.findall(r"\b([a-z_][\w:]*)\b(?!\s*\()(\{[^}]*\})?", re.sub(grouping, "", query)):
        labels = grouped | set(re.findall(r"\w+", matchers))
        unknown |= labels - metrics[name] if name in metrics else {name}
    return unknown
