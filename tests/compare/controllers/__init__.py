"""Plays the same sequences against kube-controller-manager and our controllers, and compares the objects after each step.

    seed -> sequences -> cluster (once per side, with kubelet) -> snapshot -> findings -> replays -> report

Only `cluster` uses sockets. See docs/contributing/conformance.md.
"""

import itertools
import sys
import time
from collections.abc import Iterator

from ..client import Client
from . import findings, sequences
from .cluster import Cluster, settle
from .findings import Finding, Rule, Trial

NAMES = (
    "daemonset-controller",
    "deployment-controller",
    "disruption-controller",
    "endpoints-controller",
    "endpointslice-controller",
    "garbage-collector-controller",
    "job-controller",
    "persistentvolumeclaim-protection-controller",
    "replicaset-controller",
    "statefulset-controller",
)
# Sequences that advance together, each in its own namespace. They share the wait after each step.
BATCH = 25
# A race with two equally likely outcomes repeats on both sides this often once in a thousand times.
REPLAYS = 5
# How long a replay waits for a side that is behind. Covers a controller's first retries.
GRACE_SECONDS = 4


def compare(stock: Client, ours: Client, seeds: Iterator[int], seconds: float) -> int:
    """Prints one reproducible difference of each class. Returns 1 if there are any."""
    rules = findings.load(stock.minor(), ours.minor())
    run = _Run(Cluster(stock), Cluster(ours), rules)
    deadline = time.monotonic() + seconds
    reported: set[str] = set()
    played = steps = 0
    while time.monotonic() < deadline and (batch := list(itertools.islice(seeds, BATCH))):
        trials = run.play([(seed, sequences.LENGTH) for seed in batch], set())
        played += len(trials)
        steps += sum(trial.played for trial in trials)
        suspects = findings.examples(one for trial in trials for one in trial.found if one.signature not in reported)
        print(f"{played} sequences; replaying {len(suspects)} differences", file=sys.stderr)
        lengths = {one.seed: one.step for one in suspects}
        replays = run.play(list(lengths.items()) * REPLAYS, set(suspects))
        for one in suspects:
            if findings.reproduced(one, replays):
                reported.add(one.signature)
                print(one.render(), flush=True)
            else:
                print(f"depends on timing: seed {one.seed}, step {one.step}: {one.signature}", file=sys.stderr)
    print(f"{played} sequences, {steps} steps, {len(reported)} classes of unexplained differences")
    return int(bool(reported))


class _Run:
    def __init__(self, stock: Cluster, ours: Cluster, rules: list[Rule]) -> None:
        self._clusters = (stock, ours)
        self._rules = rules
        self._namespaces = (f"trial-{number:06}" for number in itertools.count())

    def play(self, lengths: list[tuple[int, int]], suspects: set[Finding]) -> list[Trial]:
        """Plays the first steps of each seed. A step that shows one of `suspects` gets extra time."""
        trials = {next(self._namespaces): Trial(seed, sequences.generate(seed)[:length], self._rules) for seed, length in lengths}
        for cluster, namespace in itertools.product(self._clusters, trials):
            cluster.open(namespace)
        while active := {namespace: trial for namespace, trial in trials.items() if not trial.finished}:
            for cluster, (namespace, trial) in itertools.product(self._clusters, active.items()):
                cluster.play(namespace, trial.steps[trial.played])
            found = self._settled(active)
            if suspects.intersection(itertools.chain(*found.values())):
                time.sleep(GRACE_SECONDS)
                found = self._settled(active)
            for namespace, trial in active.items():
                trial.record(found[namespace])
        for cluster, namespace in itertools.product(self._clusters, trials):
            cluster.clear(namespace)
        return list(trials.values())

    def _settled(self, trials: dict[str, Trial]) -> dict[str, list[Finding]]:
        settle(self._clusters)
        stock, ours = (cluster.read(trials) for cluster in self._clusters)
        return {namespace: trial.compare(stock[namespace], ours[namespace]) for namespace, trial in trials.items()}
