"""The differences that are not faults, from intended.toml."""

import re
import tomllib
from dataclasses import dataclass
from pathlib import Path

from .case import Case
from .differences import Aspect, Difference
from .sandbox import SetupError


@dataclass(frozen=True)
class Rule:
    """The patterns are regular expressions that must match in full. `ours` may refer to groups of `stock`."""

    name: str
    reason: str
    aspects: list[str]
    kind: str
    field: str
    stock: str
    ours: str
    # Matched against `Case.summary`.
    request: str = ".*"
    # The rule applies only to a stock server older than this minor version.
    before: int | None = None

    def explains(self, case: Case, difference: Difference) -> bool:
        pairs = (
            (self.kind, case.resource.kind),
            (self.field, difference.field),
            (f"(?:{self.stock})\0(?:{self.ours})", f"{difference.stock}\0{difference.ours}"),
            (self.request, case.summary()),
        )
        return difference.aspect in self.aspects and all(re.fullmatch(pattern, text, re.DOTALL) for pattern, text in pairs)


def load(minor: int) -> list[Rule]:
    """Returns the rules for a stock server of version 1.`minor`."""
    file = Path(__file__).with_name("intended.toml")
    try:
        entries = tomllib.loads(file.read_text()).items()
        rules = [Rule(name, entry["reason"], before=entry.get("before"), **match) for name, entry in entries for match in entry["match"]]
        for rule in rules:
            if unknown := set(rule.aspects) - set(Aspect):
                raise SetupError(f"{file}: rule {rule.name} has unknown aspects: {', '.join(sorted(unknown))}")
    except (KeyError, TypeError, tomllib.TOMLDecodeError) as error:
        raise SetupError(f"cannot read {file}: {error}") from error
    return [rule for rule in rules if rule.before is None or minor < rule.before]
