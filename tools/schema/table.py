"""One table of types for all minors.

types.txt holds the base minor, 1.36. minors.txt continues its numbering with the structs that differ in another minor, themselves or
below, and lists the rows and kinds of each other minor. crates/schema/src/load.rs describes the lines.
"""

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass

BASE = 36
Lines = tuple[str, ...]


@dataclass
class Types:
    """The types of one minor. A struct is named by its OpenAPI definition, where the files have its row."""

    structs: dict[str, Lines]
    # The struct of each `group TAB version TAB kind`.
    kinds: dict[str, str]

    def fields(self, struct: str) -> list[tuple[str, str | None]]:
        """Each field's name, and the struct that it holds, if any. An embedded struct has the name `+`."""
        columns = (line.split("\t") for line in self.structs[struct][1:])
        return [(name, code.partition("#")[2] or None) for name, code, *_ in columns]

    def contained(self, struct: str) -> set[str]:
        """The struct, and all that it holds at any depth."""
        found, waiting = {struct}, [struct]
        while waiting:
            held = {inner for _, inner in self.fields(waiting.pop()) if inner} - found
            found |= held
            waiting += held
        return found


def parse(base: str, minors: str = "") -> dict[int, Types]:
    """Reads both files. The types.txt of any single minor reads as the base."""
    rows: list[list[str]] = []
    members: dict[int, list[int]] = {}
    kinds: dict[int, dict[str, int]] = {BASE: {}}
    minor = BASE
    for line in (base + minors).splitlines():
        first, *rest = line.split("\t")
        if first == "S":
            rows.append([line])
        elif first == "M":
            minor = int(rest[0].removeprefix("v1."))
            members[minor], kinds[minor] = expand(rest[1]), {}
        elif first == "K":
            kinds[minor]["\t".join(rest[:3])] = int(rest[3])
        elif not first.startswith("#"):
            rows[-1].append(line)
    members[BASE] = list(range(base.count("\nS\t")))
    names = [row[0].split("\t")[2] for row in rows]
    named = [with_references(row, lambda at: names[int(at)]) for row in rows]
    return {
        minor: Types({names[at]: named[at] for at in members[minor]}, {kind: names[at] for kind, at in kinds[minor].items()})
        for minor in sorted(members)
    }


def render(all_types: dict[int, Types]) -> tuple[str, str]:
    """The inverse of `parse`."""
    rows: dict[tuple[str, frozenset[Lines]], int] = {}
    structs: dict[int, list[str]] = {}
    kinds: dict[int, list[str]] = {}
    others = sorted(all_types.keys() - {BASE})
    for minor in [BASE, *others]:
        types, known = all_types[minor], len(rows)
        contents = {name: frozenset(types.structs[inner] for inner in types.contained(name)) for name in types.structs}
        row = {name: rows.setdefault((name, content), len(rows)) for name, content in contents.items()}
        numbers = {name: str(at) for name, at in row.items()}
        structs[minor] = [line for name in row if row[name] >= known for line in with_references(types.structs[name], numbers.__getitem__)]
        kinds[minor] = [f"K\t{kind}\t{row[name]}" for kind, name in types.kinds.items()]
        if minor != BASE:
            kinds[minor].insert(0, f"M\tv1.{minor}\t{ranges(row.values())}")
    base = ["# Written by tools/schema/generate.py. Do not edit.", *structs[BASE], *kinds[BASE]]
    rest = ["# Written by `make next-minor`. Do not edit.", *(line for minor in others for line in structs[minor] + kinds[minor])]
    return "\n".join(base) + "\n", "\n".join(rest) + "\n"


def with_references(struct: Iterable[str], replace: Callable[[str], str]) -> Lines:
    """Replaces what follows `#` in each field's type."""
    return tuple(re.sub(r"^([^\t]*\t[^\t#]*#)([^\t]*)", lambda found: found[1] + replace(found[2]), line) for line in struct)


def ranges(numbers: Iterable[int]) -> str:
    """`0-2,7-7` for 0, 1, 2, 7."""
    spans: list[list[int]] = []
    for number in numbers:
        if spans and spans[-1][1] == number - 1:
            spans[-1][1] = number
        else:
            spans.append([number, number])
    return ",".join(f"{first}-{last}" for first, last in spans)


def expand(text: str) -> list[int]:
    spans = (span.split("-") for span in text.split(","))
    return [number for first, last in spans for number in range(int(first), int(last) + 1)]
