"""The table of feature gates: which are on by default in which minor."""

import re
from dataclasses import dataclass, field

# For each minor's number, whether each gate is on. Every minor has every gate.
Gates = dict[int, dict[str, bool]]
# For each gate, the minors that set its default and the default that they set, oldest first.
History = dict[str, list[tuple[int, bool]]]


@dataclass
class Corrections:
    """What a minor's file in minors/ says where the sources are patched or missing."""

    on: list[str] = field(default_factory=list)
    off: list[str] = field(default_factory=list)
    # New gates for behaviour that every earlier minor has too.
    always: list[str] = field(default_factory=list)
    # Gates of our own, for what Kubernetes changed in this minor without one.
    own: list[str] = field(default_factory=list)


def read_history(feature_list: str) -> History:
    """Reads Kubernetes' versioned_feature_list.yaml."""
    history: History = {}
    for block in feature_list.split("\n- name: ")[1:]:
        name, *specs = block.split("\n  - ")
        steps = history.setdefault(name.split()[0], [])
        for spec in specs:
            values = dict(re.findall(r'(\w+): "?([\w.]+)', spec))
            # A server stays compatible with the minor before it, so such a default takes effect one minor later.
            compatible = number(values.get("minCompatibilityVersion", "1.0"))
            steps.append((max(number(values["version"]), compatible + 1 if compatible else 0), values["default"] == "true"))
        steps.sort(key=lambda step: step[0])
    return history


def number(version: str) -> int:
    """The 36 of `1.36` or `v1.36`."""
    return int(version.split(".")[1])


def default_in(steps: list[tuple[int, bool]], minor: int) -> bool:
    return next((on for since, on in reversed(steps) if since <= minor), False)


def with_minor(gates: Gates, minor: int, history: History, corrections: Corrections) -> Gates:
    """Adds or replaces one minor. A gate that Kubernetes has removed keeps its last default."""
    column = dict(gates.get(minor - 1) or gates.get(minor) or {})
    column |= {name: default_in(steps, minor) for name, steps in history.items()}
    column |= dict.fromkeys(corrections.on + corrections.always + corrections.own, True) | dict.fromkeys(corrections.off, False)
    history = history | {name: [(0, True)] for name in corrections.always} | {name: [(minor, True)] for name in corrections.own}
    merged = {other: {name: default_in(history.get(name, []), other) for name in column} | known for other, known in gates.items()}
    return dict(sorted((merged | {minor: column}).items()))


def changes(gates: Gates, minor: int) -> list[str]:
    """`+Name` for each gate that the minor turns on, and `-Name` for each that it turns off."""
    before = gates.get(minor - 1, gates[minor])
    return [("+" if on else "-") + name for name, on in sorted(gates[minor].items()) if on != before[name]]


def render(gates: Gates) -> str:
    """crates/schema/src/gate/table.rs"""
    names = sorted(gates[max(gates)], key=lambda name: (name.lower(), name))
    rows = [f"    {name} = [{', '.join(str(column[name]).lower() for column in gates.values())}],\n" for name in names]
    minors = ", ".join(f"1.{minor}" for minor in gates)
    return f"//! Written by `make next-minor`. Do not edit.\n//!\n//! Whether each gate is on in: {minors}\n\ngates! {{\n{''.join(rows)}}}\n"


def parse(text: str) -> Gates:
    """The inverse of `render`."""
    head, _, body = text.partition("gates! {")
    minors = [number(version) for version in re.findall(r"1\.\d+", head)]
    rows = [(name, values.split(", ")) for name, values in re.findall(r"(\w+) = \[(.*)\]", body)]
    return {minor: {name: values[at] == "true" for name, values in rows} for at, minor in enumerate(minors)}
