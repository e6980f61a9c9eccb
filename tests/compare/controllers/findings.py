"""Finds the differences between two snapshots, and decides which of them to report."""

import json
import re
import tomllib
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from ..sandbox import SetupError
from ..tree import ABSENT, changes, dotted
from .sequences import Step, generate
from .snapshot import Snapshot

_DECISIVE = ("status.phase", "spec.nodeName", "metadata.deletion", "metadata.labels")


@dataclass(frozen=True, order=True)
class Finding:
    # Counts from 1.
    step: int
    seed: int
    kind: str
    name: str
    # Empty if only one side has the object.
    field: str
    stock: str
    ours: str
    # Whether both sides have an object whose owner is gone, or had one before this step.
    dangling: bool
    # Whether the workload is being deleted in the foreground on both sides.
    deleting: bool = False

    @property
    def signature(self) -> str:
        """Identifies the class: the difference without names and values."""
        event = re.sub(r"/\S+|: .*", "", self.name) if self.kind == "Event" else ""
        side = "extra" if self.stock == ABSENT else "missing" if self.ours == ABSENT else "differs"
        return " ".join(filter(None, [generate(self.seed)[0].kind + ":", self.kind, event, re.sub(r"\[\d+\]", "", self.field), side]))

    @property
    def values(self) -> tuple[str, ...]:
        return (self.kind, self.name, self.field, self.stock, self.ours)

    @property
    def diverges(self) -> bool:
        """Whether later steps could select different pods on the two sides."""
        return self.kind == "Pod" and (not self.field or self.field.startswith(_DECISIVE))

    def render(self) -> str:
        steps = (f"  {number:5}. {step}" for number, step in enumerate(generate(self.seed)[: self.step], 1))
        return "\n".join([f"seed {self.seed}: {self.kind} {self.name} {self.field}", f"  stock: {self.stock}", f"  ours:  {self.ours}", *steps, ""])


@dataclass(frozen=True)
class Rule:
    """An entry of explained.toml. The patterns are regular expressions that must match in full."""

    reason: str
    kind: str
    name: str = ".*"
    field: str = ""
    stock: str = ".*"
    ours: str = ".*"
    # The rule applies only to a stock server older than this minor version.
    before: int | None = None
    # The rule applies only while an object's owner is gone, and in the step that ends this.
    dangling: bool = False
    # The rule applies only during a workload's foreground deletion.
    deleting: bool = False
    # The rule applies only to a difference that arises in such a step.
    step: str = ".*"
    # The rule applies only once a step has matched each of these.
    after: Sequence[str] = ()
    # A pattern and its replacement for the names of stock objects. The rule then explains nothing else.
    rename: list[str] | None = None

    def matches(self, one: Finding) -> bool:
        if self.rename or (self.dangling and not one.dangling) or (self.deleting and not one.deleting):
            return False
        pairs = ((self.kind, one.kind), (self.name, one.name), (self.field, one.field), (self.stock, one.stock), (self.ours, one.ours))
        step = (self.step, str(generate(one.seed)[one.step - 1]))
        is_after = (any(re.fullmatch(pattern, str(played)) for played in generate(one.seed)[: one.step]) for pattern in self.after)
        return all(re.fullmatch(pattern, text, re.DOTALL) for pattern, text in (*pairs, step)) and all(is_after)


@dataclass
class Trial:
    """One sequence, played once on both sides."""

    seed: int
    steps: list[Step]
    rules: list[Rule]
    played: int = 0
    diverged: bool = False
    # The steps after which both sides had an object whose owner is gone.
    dangling: set[int] = field(default_factory=set)
    found: list[Finding] = field(default_factory=list)
    # The explained differences after the last step. One that stays as it is outlives the circumstances of its rule.
    explained: set[tuple[str, ...]] = field(default_factory=set)

    @property
    def finished(self) -> bool:
        return self.diverged or self.played == len(self.steps)

    def compare(self, stock: Snapshot, ours: Snapshot) -> list[Finding]:
        """Returns all differences after the current step."""
        expected = {(kind, self._renamed(kind, name)): value for (kind, name), value in stock.objects.items()}
        if stock.dangling and ours.dangling:
            self.dangling.add(self.played + 1)
        circumstances = (bool(self.dangling & {self.played, self.played + 1}), stock.deleting and ours.deleting)
        found = []
        for kind, name in sorted(expected.keys() | ours.objects.keys()):
            if expected.get((kind, name)) == ours.objects.get((kind, name)):
                continue
            if kind == "Event" and name.split()[0] in stock.throttled | ours.throttled:
                continue
            for path, *sides in changes(expected.get((kind, name), ABSENT), ours.objects.get((kind, name), ABSENT)):
                theirs, mine = (ABSENT if side == ABSENT else json.dumps(side, sort_keys=True) if path else "exists" for side in sides)
                found.append(Finding(self.played + 1, self.seed, kind, name, dotted(path), theirs, mine, *circumstances))
        return found

    def has_new(self, found: list[Finding]) -> bool:
        """Whether a difference ends the trial, or is neither explained nor known from earlier steps."""
        known = self.explained | {one.values for one in self.found}
        return any(one.diverges or not (one.values in known or any(rule.matches(one) for rule in self.rules)) for one in found)

    def record(self, found: list[Finding]) -> None:
        """Completes the step. If the pods differ, the other differences are consequences and the trial ends."""
        causes = [one for one in found if one.diverges]
        self.played += 1
        self.diverged = bool(causes)
        self.explained = {one.values for one in found if one.values in self.explained or any(rule.matches(one) for rule in self.rules)}
        self.found += [one for one in causes or found if one.values not in self.explained]

    def _renamed(self, kind: str, name: str) -> str:
        for rule in self.rules:
            if rule.rename and re.fullmatch(rule.kind, kind):
                name = re.sub(rule.rename[0], rule.rename[1], name)
        return name


def examples(found: Iterable[Finding]) -> list[Finding]:
    """Returns the finding with the fewest steps of each class, shortest first."""
    return sorted({one.signature: one for one in sorted(found, reverse=True)}.values())


def load(minor: int, ours: int = 36) -> list[Rule]:
    """Returns the rules for a stock server of version 1.`minor` beside our version 1.`ours`."""
    file = Path(__file__).with_name("explained.toml")
    try:
        rules = [Rule(**entry) for entry in tomllib.loads(file.read_text()).values()]
    except (TypeError, tomllib.TOMLDecodeError) as error:
        raise SetupError(f"cannot read {file}: {error}") from error
    return [rule for rule in rules if rule.before is None or minor < rule.before <= ours]
