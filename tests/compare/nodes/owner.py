"""Compares what a node's owner sees, where the other modules compare what a pod sees."""

import argparse
from pathlib import Path

from ..tree import Json
from . import endpoints, findings, probes, queries, workload
from .api import Api
from .site import Node

PARTS = ("endpoints", "probes", "queries")


def compare(api: Api, nodes: tuple[Node, Node], options: argparse.Namespace) -> int:
    """Prints the differences that owner.toml does not explain, and returns the exit code."""
    bearer, folder = workload.token(api), Path(options.inside, "owner")
    folder.mkdir()
    views: dict[str, tuple[Json, Json]] = {}
    if options.endpoints or options.queries:
        workload.start(api, nodes)
    if options.endpoints:
        views["endpoints"] = endpoints.look(api, nodes[0], bearer), endpoints.look(api, nodes[1], bearer)
    if options.queries:
        views["queries"] = queries.look(api, nodes, bearer, folder, options.queries, (options.prometheus, options.kube_state_metrics))
    if options.probes:
        views["probes"] = probes.look(api, nodes, bearer, folder)
    failed = False
    for part, both in views.items():
        differing, unexplained = (findings.unexplained(part, {}, both, rules) for rules in ([], findings.load("owner.toml")))
        print(*unexplained, f"{part}: {len(both[0])} compared, {len(differing)} differences, {len(unexplained)} unexplained", sep="\n", flush=True)
        failed |= bool(unexplained)
    return int(failed)
