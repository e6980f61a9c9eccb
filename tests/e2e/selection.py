"""Which tests run, and which failures are known. `selection.toml` holds the rules."""

import re
import tomllib
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

RULES = Path(__file__).with_name("selection.toml")
FOR_VM = r"PLR Pod InPlace|\[Feature:(InPlacePodVerticalScaling|PodLevelResources)\]"


@dataclass(frozen=True)
class Rule:
    tests: str
    """Says in words which tests `pattern` finds."""
    pattern: str
    reason: str

    def matches(self, name: str) -> bool:
        return re.search(self.pattern, name) is not None


@dataclass(frozen=True)
class Selection:
    left_out: list[Rule]
    failing: list[Rule]

    @staticmethod
    def parse(text: str) -> "Selection":
        tables = tomllib.loads(text)
        selection = Selection(*([Rule(**rule) for rule in tables.pop(key, [])] for key in ("left_out", "failing")))
        if tables:
            raise ValueError(f"unknown table {', '.join(tables)}; use left_out or failing")
        return selection

    def for_vm(self) -> "Selection":
        """Selects the tests of resizes and pod-level resources, whatever the rules leave out."""
        return Selection([Rule("All but resizes and pod-level resources", f"^(?!.*({FOR_VM}))", "They run without `--vm`")], self.failing)

    def for_dual_stack(self) -> "Selection":
        return Selection([rule for rule in self.left_out if "IPv6DualStack" not in rule.pattern], self.failing)

    def why_left_out(self, name: str) -> Rule | None:
        """A conformance test is never left out."""
        return None if is_conformance(name) else first_match(self.left_out, name)

    def why_failing(self, name: str) -> Rule | None:
        return first_match(self.failing, name)


def first_match(rules: Iterable[Rule], name: str) -> Rule | None:
    return next((rule for rule in rules if rule.matches(name)), None)


def is_conformance(name: str) -> bool:
    return "[Conformance]" in name


def is_serial(name: str) -> bool:
    return "[Serial]" in name
