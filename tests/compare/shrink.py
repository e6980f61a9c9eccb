"""Reduces a case to a smallest one that still shows a difference."""

from collections import deque
from collections.abc import Callable
from dataclasses import replace

from .case import Case
from .tree import ABSENT, Edit, Path, get

_IDENTITY: tuple[Path, ...] = (("apiVersion",), ("kind",), ("metadata", "name"))


def shrink(case: Case, reproduces: Callable[[Case], bool], attempts: int) -> Case:
    """Drops edits, then fields of the base object from the top down. Calls `reproduces` at most `attempts` times."""

    def adopt(smaller: Case) -> bool:
        nonlocal case, attempts
        attempts -= 1
        if attempts < 0 or not reproduces(smaller):
            return False
        case = smaller
        return True

    for index in reversed(range(len(case.edits))):
        adopt(replace(case, edits=case.edits[:index] + case.edits[index + 1 :]))
    needed = [*_IDENTITY, *(edit.path for edit in case.edits)]
    parents: deque[Path] = deque([()])
    while parents and attempts > 0:
        parent = parents.popleft()
        value = get(case.base, parent)
        if not isinstance(value, dict | list):
            continue
        for step in list(value) if isinstance(value, dict) else reversed(range(len(value))):
            path = (*parent, step)
            if not any(other[: len(path)] == path for other in needed):
                adopt(replace(case, base=Edit(path, ABSENT).apply(case.base)))
        left = get(case.base, parent)
        parents.extend((*parent, step) for step in (left if isinstance(left, dict) else range(len(left))))
    return case
