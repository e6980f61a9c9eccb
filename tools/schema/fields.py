"""Which gate guards which field, and whether a minor's new fields allow a rollback."""

from collections.abc import Iterator
from dataclasses import dataclass

from .table import Types

PREFIX = "io.k8s."
# The gate of each `definition.field`.
Guards = dict[str, str]


@dataclass
class Review:
    """minors/fields.toml"""

    gates: dict[str, str]
    reviewed: dict[str, str]


def parse(text: str) -> Guards:
    """Of several gates, the first is the field's own and depends on the others."""
    rows = (line.split("\t") for line in text.splitlines() if not line.startswith("#"))
    return {field: gates.split(",")[0] for field, gates in rows}


def render(guards: Guards) -> str:
    return "# Written by `make next-minor`. Do not edit.\n" + "".join(f"{field}\t{gate}\n" for field, gate in sorted(guards.items()))


def corrected(guards: Guards, review: Review, gates: set[str]) -> Guards:
    """Some markers name gates that were removed long ago; their fields are always on."""
    guards = guards | {PREFIX + field: gate for field, gate in review.gates.items()}
    return {field: gate for field, gate in guards.items() if gate in gates and field.removeprefix(PREFIX) not in review.reviewed}


def problems(before: Types, after: Types, guards: Guards, on: dict[str, bool], review: Review) -> list[str]:
    """The fields of `after` that need a decision. `on` holds its gates."""
    found = set()
    for field, in_status in new_fields(before, after, {field for field, gate in guards.items() if not on[gate]}):
        if field not in guards and field.removeprefix(PREFIX) not in review.reviewed:
            found.add(f"{field} is new and has no gate; name its gate or review it in tools/schema/minors/fields.toml")
        elif not in_status:
            found.add(f"{field} can be set, but the minor before does not know it; a rollback would lose it")
    return sorted(found)


def new_fields(before: Types, after: Types, off: set[str]) -> Iterator[tuple[str, bool]]:
    """Each field that objects of an older kind can have and `before` lacks, and whether it is part of a status."""
    waiting = [(struct, False) for kind, struct in after.kinds.items() if kind in before.kinds]
    visited = set(waiting)
    while waiting:
        struct, in_status = waiting.pop()
        known = {name for name, _ in before.fields(struct)} if struct in before.structs else set()
        for name, inner in after.fields(struct):
            if f"{struct}.{name}" in off:
                continue
            inner_status = in_status or (name == "status" and struct in after.kinds.values())
            if name not in known and name != "+":
                yield f"{struct}.{name}", inner_status
            elif inner and (inner, inner_status) not in visited:
                visited.add((inner, inner_status))
                waiting.append((inner, inner_status))


def with_embedded(guards: Guards, types: Types) -> Guards:
    """In JSON, a struct has the fields of those that it embeds, and so their gates."""

    def gated(struct: str) -> Iterator[tuple[str, str]]:
        for name, inner in types.fields(struct):
            if name == "+" and inner:
                yield from gated(inner)
            elif gate := guards.get(f"{struct}.{name}"):
                yield name, gate

    return guards | {f"{struct}.{name}": gate for struct in types.structs for name, gate in gated(struct)}
