"""Paths, edits and patches on JSON values. No function changes its arguments."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, TypeAlias

Json: TypeAlias = Any
Path: TypeAlias = tuple[str | int, ...]

# Stands for a value that is not there, as opposed to null.
ABSENT = "<absent>"


@dataclass(frozen=True)
class Edit:
    """Sets the value at a path, or removes it if the value is ABSENT."""

    path: Path
    value: Json

    def apply(self, document: Json) -> Json:
        """Returns the edited document. Missing parents are created; an index past the end appends."""
        if not self.path:
            return self.value
        if self.value == ABSENT and get(document, self.path) == ABSENT:
            return document
        step = self.path[0]
        child = Edit(self.path[1:], self.value).apply(get(document, (step,)))
        if isinstance(step, int):
            items = list(document) if isinstance(document, list) else []
            items[step : step + 1] = [] if child == ABSENT else [child]
            return items
        fields = {**document, step: child} if isinstance(document, dict) else {step: child}
        return {name: value for name, value in fields.items() if value != ABSENT}


def get(document: Json, path: Path) -> Json:
    """Returns the value at a path, or ABSENT."""
    for step in path:
        in_object = isinstance(document, dict) and step in document
        in_list = isinstance(document, list) and isinstance(step, int) and step < len(document)
        if not (in_object or in_list):
            return ABSENT
        document = document[step]
    return document


def dotted(path: Path) -> str:
    """Formats a path as Kubernetes does: `spec.ports[0].name`."""
    return "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in path).removeprefix(".")


def changes(old: Json, new: Json, path: Path = ()) -> Iterator[tuple[Path, Json, Json]]:
    """Yields each path at which two values differ, with both values. Lists of different lengths differ as a whole."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name in sorted(old.keys() | new.keys()):
            yield from changes(old.get(name, ABSENT), new.get(name, ABSENT), (*path, name))
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for index, item in enumerate(old):
            yield from changes(item, new[index], (*path, index))
    elif old != new or isinstance(old, bool) != isinstance(new, bool):
        yield path, old, new


def merge_patch(old: Json, new: Json) -> Json:
    """Returns the RFC 7386 patch from `old` to `new`."""
    if not (isinstance(old, dict) and isinstance(new, dict)):
        return new
    changed = [name for name in old | new if any(changes(old.get(name, ABSENT), new.get(name, ABSENT)))]
    return {name: merge_patch(old.get(name), new.get(name)) for name in changed}


def json_patch(old: Json, new: Json) -> list[Json]:
    """Returns the RFC 6902 patch from `old` to `new`."""
    operations = []
    for path, before, after in changes(old, new):
        pointer = "".join("/" + str(step).replace("~", "~0").replace("/", "~1") for step in path)
        if after == ABSENT:
            operations.append({"op": "remove", "path": pointer})
        else:
            operations.append({"op": "add" if before == ABSENT else "replace", "path": pointer, "value": after})
    return operations
