"""The differences that are not faults, from intended.toml, versions.toml and openshift.toml."""

import re
import tomllib
from dataclasses import dataclass, replace
from pathlib import Path

from .case import Case
from .differences import Aspect, Difference
from .sandbox import SetupError
from .tree import ABSENT


@dataclass(frozen=True)
class Rule:
    """The patterns are regular expressions that must match in full. `ours` may refer to groups of `stock`."""

    name: str
    reason: str
    aspects: list[str]
    kind: str = ".*"
    field: str = ".*"
    stock: str = ".*"
    ours: str = ".*"
    # A pattern and its replacement. The rule then explains only that part of both answers; the rest must be equal, or match another rule.
    replace: list[str] | None = None
    # The rule applies only to cases that set two fields.
    combined: bool = False
    # The rule applies only to cases that leave a list or map empty.
    empties: bool = False
    # The rule applies only to two unified diffs that describe the same change.
    realigned: bool = False
    # Matched against `Case.summary`.
    request: str = ".*"
    # Matched against `Difference.refusal`.
    refusal: str = ".*"
    # The rule applies only to a stock server older than this minor version, and only if ours is not.
    before: int | None = None
    # Our older minors have the newer wording too, so the rule applies to them as well.
    wording: bool = False

    def matches(self, case: Case, difference: Difference) -> bool:
        if difference.aspect not in self.aspects or (self.combined and not case.combined) or (self.empties and not case.empties):
            return False
        if self.realigned and _diff_sides(difference.stock) != _diff_sides(difference.ours):
            return False
        pairs = (
            (self.kind, case.resource.kind),
            (self.field, difference.field),
            (f"(?:{self.stock})\0(?:{self.ours})", f"{difference.stock}\0{difference.ours}"),
            (self.request, case.summary()),
            (self.refusal, difference.refusal),
        )
        return all(re.fullmatch(pattern, text, re.DOTALL) for pattern, text in pairs)


def _diff_sides(message: str) -> list[list[str]]:
    """Returns a message with the old text, and with the new text, in place of its unified diff."""
    return [[line[1:] if line[:1] in " +-" else line for line in message.split("\n") if not line.startswith(other)] for other in "+-"]


def explain(rules: list[Rule], case: Case, difference: Difference) -> set[str]:
    """Returns the names of the rules that together explain a difference. The set is empty for a fault."""
    used = set()
    for rule in rules:
        if rule.replace and rule.matches(case, difference):
            pattern, replacement = rule.replace
            stock, ours = (re.sub(pattern, replacement, side) for side in (difference.stock, difference.ours))
            if (stock, ours) != (difference.stock, difference.ours):
                used.add(rule.name)
                difference = replace(difference, stock=stock, ours=ours)
            if stock == ours:
                return used
    forms = [difference, *_as_only_cause(difference)]
    whole = {rule.name for rule in rules if not rule.replace and any(rule.matches(case, form) for form in forms)}
    return whole and whole | used


def _as_only_cause(difference: Difference) -> list[Difference]:
    """Returns how a cause that only one server reports would show if the request were otherwise valid."""
    if difference.aspect == Aspect.CAUSE and difference.stock == ABSENT:
        return [replace(difference, aspect=Aspect.TOO_STRICT, stock="accepted", ours=f"422 {difference.ours}")]
    if difference.aspect == Aspect.CAUSE and difference.ours == ABSENT:
        return [replace(difference, aspect=Aspect.TOO_LENIENT, stock=f"422 {difference.stock}", ours="accepted")]
    return []


def load(minor: int, ours: int = 36) -> list[Rule]:
    """Returns the rules for a stock server of version 1.`minor` beside our version 1.`ours`."""
    rules = [rule for name in ("intended.toml", "versions.toml", "openshift.toml") for rule in _read(Path(__file__).with_name(name))]
    return [rule for rule in rules if rule.before is None or (minor < rule.before and (rule.before <= ours or _is_wording(rule)))]


def _is_wording(rule: Rule) -> bool:
    """What a minor accepts and stores is never a matter of wording."""
    return rule.wording and set(rule.aspects) <= {Aspect.CAUSE, Aspect.MESSAGE, Aspect.WARNING}


def _read(file: Path) -> list[Rule]:
    try:
        entries = tomllib.loads(file.read_text()).items()
        rules = [
            Rule(name, entry["reason"], before=entry.get("before"), wording=entry.get("wording", False), **match)
            for name, entry in entries
            for match in entry["match"]
        ]
        for rule in rules:
            if unknown := set(rule.aspects) - set(Aspect):
                raise SetupError(f"{file}: rule {rule.name} has unknown aspects: {', '.join(sorted(unknown))}")
    except (KeyError, TypeError, tomllib.TOMLDecodeError) as error:
        raise SetupError(f"cannot read {file}: {error}") from error
    return rules
