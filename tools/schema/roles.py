"""The bootstrap roles and bindings, in the form of crates/access/src/bootstrap."""

import json
from collections.abc import Iterable
from typing import Any

Object = dict[str, Any]
# By `Kind namespace/name`.
Policy = dict[str, Object]

# The server adds these to every object.
IMPLIED = {"kubernetes.io/bootstrapping", "rbac.authorization.kubernetes.io/autoupdate"}


def key(entry: Object) -> str:
    return f"{entry['kind']} {entry.get('namespace', '')}/{entry['name']}".replace(" /", " ")


def from_kubernetes(items: Iterable[Object]) -> Policy:
    """Converts API objects, such as those of Kubernetes' bootstrappolicy/testdata."""
    entries = []
    for item in items:
        metadata = item["metadata"]
        entry = {"kind": item["kind"], "namespace": metadata.get("namespace"), "name": metadata["name"]}
        for part in ("labels", "annotations"):
            entry[part] = {name: value for name, value in metadata.get(part, {}).items() if name not in IMPLIED}
        entry |= {part: item.get(part) for part in ("aggregationRule", "rules", "roleRef", "subjects")}
        entries.append({name: value for name, value in entry.items() if value})
    return {key(entry): entry for entry in entries}


def parse(base: str, differences: str = "[]") -> Policy:
    """policy.json with a minor's file applied."""
    policy = {key(entry): entry for entry in json.loads(base) + json.loads(differences)}
    return {name: entry for name, entry in policy.items() if not entry.get("absent")}


def differences(base: Policy, policy: Policy) -> list[Object]:
    """The objects that `policy` adds or changes, and a marker for each that it lacks."""
    changed = [entry for name, entry in policy.items() if name not in base or meaning(entry) != meaning(base[name])]
    gone = [entry for name, entry in base.items() if name not in policy]
    return changed + [{part: entry[part] for part in ("kind", "namespace", "name") if part in entry} | {"absent": True} for entry in gone]


def meaning(entry: Object) -> Object:
    """The order of rules and subjects does not matter."""
    unordered = {part: {json.dumps(item, sort_keys=True) for item in entry.get(part) or []} for part in ("rules", "subjects")}
    return entry | unordered


def render(entries: list[Object]) -> str:
    """A minor's file."""
    return "[\n" + ",\n".join(json.dumps(entry, separators=(",", ":")) for entry in entries) + "\n]\n"
