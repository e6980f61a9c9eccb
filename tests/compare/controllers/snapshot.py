"""The objects of one namespace, without what two correct controllers choose differently."""

import json
import re
from collections import Counter
from dataclasses import dataclass, field

from ..normalize import normalize
from ..tree import ABSENT, Json, get
from . import kubelet
from .sequences import WORKLOADS

# client-go drops the events of an object after this many, and merges similar ones under this prefix.
EVENT_BURST = 25
COMBINED = "(combined from similar events)"

_MASKS = (
    (r"trial-\d{6}", "<namespace>"),
    (r"(web(-<[\w+]+>|-\d+)?-)[bcdfghjklmnpqrstvwxz24-9]{5}\b", r"\1*"),
    (r"10\.244\.\d+\.\d+", "<pod IP>"),
)
_UNORDERED = ("endpoints", "addresses", "notReadyAddresses", "subsets")


@dataclass
class Snapshot:
    # By kind and masked name.
    objects: dict[tuple[str, str], Json] = field(default_factory=dict)
    # The pods as the server sent them, in an order that does not depend on random names.
    pods: list[Json] = field(default_factory=list)
    # The objects, as `Kind/name`, whose events are incomplete.
    throttled: set[str] = field(default_factory=set)
    # Whether an object refers to an owner that is gone.
    dangling: bool = False
    # Whether a workload waits for the deletion of its dependents.
    deleting: bool = False


def hashes(objects: list[Json]) -> dict[str, str]:
    """Names each template hash after the parts of the template that sequences edit."""
    names = {}
    for one in objects:
        if one["kind"] in ("ReplicaSet", "ControllerRevision") and (suffix := one["metadata"]["name"].partition("-")[2]):
            pod = one.get("data", one)["spec"]["template"]["spec"]
            names[suffix] = f"<{pod['containers'][0]['image']}{'+selector' if 'nodeSelector' in pod else ''}>"
    return names


def take(objects: list[Json], known_hashes: dict[str, str]) -> Snapshot:
    text = json.dumps(objects)
    # The pods of a deleted owner must not look like those of its successor.
    owners = {owner["uid"] for one in objects for owner in one["metadata"].get("ownerReferences", [])}
    deleted = owners - {one["metadata"].get("uid") for one in objects}
    for uid in deleted:
        text = text.replace(uid, "<deleted>")
    for pattern, replacement in (*((rf"\b{suffix}\b", name) for suffix, name in known_hashes.items()), *_MASKS):
        text = re.sub(pattern, replacement, text)
    masked = json.loads(json.dumps(normalize(json.loads(text))), object_hook=_without_order)
    deleting = any("foregroundDeletion" in one["metadata"].get("finalizers", []) for one in objects if one["kind"] in WORKLOADS)
    snapshot = Snapshot(dangling=bool(deleted), deleting=deleting)
    names: Counter[tuple[str, str]] = Counter()
    events: Counter[str] = Counter()
    for one, original in sorted(zip(masked, objects, strict=True), key=lambda pair: _rank(pair[0])):
        kind, name = one["kind"], one["metadata"]["name"]
        if kind == "Event":
            # A set: how often an event repeats depends on how often the controller ran.
            subject = "{kind}/{name}".format(**one["involvedObject"])
            events[subject] += EVENT_BURST if one["message"].startswith(COMBINED) else one.get("count", 1)
            snapshot.objects[kind, f"{subject} {one['reason']}: {one['message']}"] = {key: one.get(key) for key in ("type", "source")}
            continue
        if kind == "Pod":
            snapshot.pods.append(original)
            name += "" if kubelet.node(one) == ABSENT else f"@{kubelet.node(one)}"
        names[kind, name] += 1
        snapshot.objects[kind, f"{name}#{names[kind, name]}" if "*" in name else name] = one
    snapshot.throttled = {subject for subject, count in events.items() if count >= EVENT_BURST}
    return snapshot


def _rank(one: Json) -> list[str]:
    metadata = [get(one, ("metadata", key)) for key in ("name", "labels", "deletionTimestamp", "ownerReferences", "annotations")]
    return [_text(part) for part in (kubelet.node(one), *metadata, one.get("status"), one.get("ports"), one.get("endpoints"))]


def _without_order(node: dict[str, Json]) -> Json:
    for key in _UNORDERED:
        if isinstance(node.get(key), list):
            node[key].sort(key=_text)
    if isinstance(node.get("conditions"), list):
        node["conditions"] = {condition["type"]: condition for condition in node["conditions"]}
    return node


def _text(value: Json) -> str:
    return json.dumps(value, sort_keys=True)
