"""The differences between two views, and the rules that explain some."""

import json
import re
import tomllib
from dataclasses import dataclass
from pathlib import Path

from ..tree import Json, changes


@dataclass(frozen=True)
class Finding:
    step: str
    # The path in the view, joined by `|`.
    field: str
    stock: str
    ours: str

    @property
    def signature(self) -> str:
        """Identifies the class: the field without the names of containers and files."""
        return re.sub(r"(processes|journal|containers|files|mounts|env|calls)\|[^|]+", r"\1", self.field)

    def __str__(self) -> str:
        return f"after {self.step}: {self.field}\n    stock: {self.stock[:400]}\n    ours:  {self.ours[:400]}"


@dataclass(frozen=True)
class Rule:
    """An entry of explained.toml. The patterns are regular expressions."""

    reason: str
    # These must match in full.
    field: str
    step: str = ".*"
    stock: str = ".*"
    ours: str = ".*"
    # Must occur in the JSON of the case, of both views, and of the stock view.
    case: str = ""
    both: str = ""
    stock_view: str = ""
    # If set, the values must be equal once this is removed from them.
    without: str = ""

    def explains(self, one: Finding, case: Json, views: tuple[Json, Json]) -> bool:
        pairs = ((self.field, one.field), (self.step, one.step), (self.stock, one.stock), (self.ours, one.ours))
        contexts = ((self.case, case), (self.stock_view, views[0]), *((self.both, view) for view in views))
        return (
            all(re.fullmatch(pattern, text, re.DOTALL) for pattern, text in pairs)
            and all(re.search(pattern, json.dumps(value)) for pattern, value in contexts if pattern)
            and (not self.without or re.sub(self.without, "", one.stock) == re.sub(self.without, "", one.ours))
        )


def load(file: str = "explained.toml") -> list[Rule]:
    return [Rule(**entry) for entry in tomllib.loads(Path(__file__).with_name(file).read_text()).values()]


def unexplained(step: str, case: Json, views: tuple[Json, Json], rules: list[Rule]) -> list[Finding]:
    found = (Finding(step, "|".join(map(str, path)), _shown(stock), _shown(ours)) for path, stock, ours in changes(*views))
    return [one for one in found if not any(rule.explains(one, case, views) for rule in rules)]


def _shown(value: Json) -> str:
    return value if isinstance(value, str) else json.dumps(value, sort_keys=True)
