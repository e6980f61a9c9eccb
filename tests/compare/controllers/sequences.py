"""Generates the steps of a seed: one workload, a Service and a budget over its pods, and what happens to them.

A step changes one object, so the tool does not race with the controllers. Deadlines are a day or more away, so none expires during a run.
"""

import json
from dataclasses import dataclass
from random import Random

from ..tree import Json

LENGTH = 24
NAME = "web"
NODES = ("node-a", "node-b", "node-c")
WORKLOADS = ("Deployment", "ReplicaSet", "StatefulSet", "DaemonSet", "Job")
_LABELS = {"app": NAME}
# A budget selects a label that never changes, because Kubernetes does not update the budget that a relabelled pod leaves.
_BUDGET_LABELS = {"budget": NAME}
_DAY = 86400
# What happens to a pod, with weights.
_POD_VERBS = {"advance": 12, "unready": 1, "just-ready": 1, "fail": 1, "succeed": 1, "delete": 1, "evict": 1, "relabel": 1}


@dataclass(frozen=True)
class Step:
    verb: str
    kind: str
    # The request body. For a pod: a number that selects it.
    value: Json

    def __str__(self) -> str:
        return f"{self.verb} {self.kind} {json.dumps(self.value)}"


def generate(seed: int) -> list[Step]:
    random = Random(seed)
    kind = WORKLOADS[seed % len(WORKLOADS)]
    specs = {kind: workload(kind) | _options(kind, random), "Service": _service(random), "PodDisruptionBudget": _budget(kind, random)}
    creations = {kind: Step("create", kind, {"metadata": {"name": NAME}, "spec": spec}) for kind, spec in specs.items()}
    steps = list(creations.values())
    while len(steps) < LENGTH:
        target = random.choices(list(specs), [8, 1, 1])[0]
        chance = random.random()
        if chance < 0.3:
            steps.append(Step("patch", target, random.choice(_edits(target, kind, random))))
        elif chance < 0.42 and len(steps) > LENGTH // 2:
            steps.append(Step("delete", target, {"propagationPolicy": random.choice(["Background", "Foreground", "Orphan"])}))
            steps += [Step("advance", "Pod", 0)] * random.randrange(3) + [creations[target]]
        else:
            weights = _POD_VERBS | ({"succeed": 4, "fail": 4} if kind == "Job" else {})
            steps.append(Step(random.choices(list(weights), list(weights.values()))[0], "Pod", random.randrange(12)))
    return steps[:LENGTH]


def workload(kind: str) -> Json:
    """Returns the smallest spec. Replicas share a node, so it does not matter which of two equal pods a controller deletes."""
    pod = _containers(1) | {"automountServiceAccountToken": False} | ({} if kind == "DaemonSet" else {"nodeName": NODES[0]})
    if kind == "Job":
        return {"template": {"metadata": {"labels": _LABELS | _BUDGET_LABELS}, "spec": pod | {"restartPolicy": "Never"}}}
    return {"selector": {"matchLabels": _LABELS}, "template": {"metadata": {"labels": _LABELS | _BUDGET_LABELS}, "spec": pod}}


def _containers(version: int) -> Json:
    return {"containers": [{"name": "main", "image": f"v{version}", "ports": [{"name": "http", "containerPort": 8080}]}]}


def _options(kind: str, random: Random) -> Json:
    if kind == "Job":
        return _job(random)
    options: Json = {"minReadySeconds": random.choice([0, _DAY])}
    if kind != "DaemonSet":
        options["replicas"] = random.randint(1, 3)
    if kind != "ReplicaSet":
        options["revisionHistoryLimit"] = random.choice([0, 1, 10])
    # A DaemonSet's limits cover all nodes. With less, Kubernetes picks nodes in the order of a Go map.
    limits = [("70%", 0), (0, "70%"), *([] if kind == "DaemonSet" else [(1, 0), (0, 1)])]
    rolling = [{"rollingUpdate": {"maxSurge": surge, "maxUnavailable": down}} for surge, down in limits]
    if kind == "Deployment":
        options |= {"progressDeadlineSeconds": 2 * _DAY, "strategy": random.choice([{}, {"type": "Recreate"}, *rolling])}
    if kind == "DaemonSet":
        options["updateStrategy"] = random.choice([{"type": "OnDelete"}, *rolling])
    if kind == "StatefulSet":
        claim = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
        options |= _retention(random) | {
            "serviceName": NAME,
            "podManagementPolicy": random.choice(["OrderedReady", "Parallel"]),
            "updateStrategy": random.choice([{}, {"type": "OnDelete"}, {"rollingUpdate": {"partition": 1}}]),
            "volumeClaimTemplates": random.choice([None, [claim]]),
        }
    return options


def _retention(random: Random) -> Json:
    return {"persistentVolumeClaimRetentionPolicy": {when: random.choice(["Retain", "Delete"]) for when in ("whenDeleted", "whenScaled")}}


def _job(random: Random) -> Json:
    indexed = {"completionMode": "Indexed", "completions": 4}
    success = {"rules": [{"succeededCount": 2}]}
    modes: list[Json] = [{}, {"completions": 3}, indexed, {**indexed, "backoffLimitPerIndex": 1}, {**indexed, "successPolicy": success}]
    rule = {"action": random.choice(["Ignore", "Count", "FailJob"]), "onExitCodes": {"operator": "In", "values": [1]}}
    failures: list[Json] = [{}, {"podReplacementPolicy": "Failed"}, {"podFailurePolicy": {"rules": [rule]}}]
    limits = {"parallelism": random.randint(1, 3), "backoffLimit": random.choice([1, 6]), "suspend": random.random() < 0.1}
    return random.choice(modes) | random.choice(failures) | limits


def _service(random: Random) -> Json:
    return {"selector": _LABELS, "clusterIP": random.choice([None, "None"]), "ports": [{"port": 80, "targetPort": random.choice([81, "http"])}]}


def _budget(kind: str, random: Random) -> Json:
    limit: Json = {random.choice(["minAvailable", "maxUnavailable"]): random.choice([1, "50%"])}
    if kind in ("DaemonSet", "Job"):
        # The other limits need a scale subresource.
        limit = {"minAvailable": random.randint(1, 2)}
    return {"selector": {"matchLabels": _BUDGET_LABELS}, "minAvailable": None, "maxUnavailable": None, **limit}


def _edits(target: str, kind: str, random: Random) -> list[Json]:
    scale = {"replicas": random.randint(0, 4)}
    image = {"template": {"spec": _containers(random.randint(1, 3))}}
    placement = {"template": {"spec": {"nodeSelector": random.choice([None, {"kubernetes.io/hostname": NODES[1]}])}}}
    flag = random.random() < 0.5
    specs: dict[str, list[Json]] = {
        "Deployment": [scale, scale, image, image, image, {"paused": flag}, {"minReadySeconds": _DAY * flag}],
        "ReplicaSet": [scale, scale, scale, {"minReadySeconds": _DAY * flag}],
        "StatefulSet": [scale, scale, image, image, image, _retention(random), {"ordinals": {"start": int(flag)}}],
        "DaemonSet": [image, image, image, placement],
        "Job": [{"parallelism": random.randint(0, 3)}, {"suspend": flag}, {"suspend": False}],
        "Service": [{"publishNotReadyAddresses": flag}, {"ports": _service(random)["ports"]}, {"trafficDistribution": "PreferSameNode"}],
        "PodDisruptionBudget": [_budget(kind, random)],
    }
    metadata = {random.choice(["labels", "annotations"]): {"note": random.choice(["a", "b", None])}}
    return [{"metadata": metadata}, *({"spec": spec} for spec in specs[target])]
