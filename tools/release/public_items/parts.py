"""The groups of libraries that have a saved program each, and what each group promises."""

from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Part:
    name: str
    # Relative to the workspace. A library belongs to the part with the deepest folder that holds it.
    folders: tuple[str, ...]
    # Follows the version in the program's file name.
    suffix: str
    # The first release that has a program.
    since: str
    # Whether released types may get new fields and variants.
    may_grow: bool


# A part's libraries depend only on its own and on those of the parts before it.
PARTS = (
    Part("crates", ("crates",), ".rs", "0.3.0", may_grow=False),
    Part("services", ("node-bootstrap", "services", "tenant-api", "terraform/provider"), ".services.rs", "0.4.0", may_grow=True),
    # Apart from the other services, because it needs the AWS SDK.
    Part("ec2", ("services/fleet/ec2",), ".ec2.rs", "0.4.0", may_grow=True),
)


def part_of(file: Path) -> Part | None:
    """`file` is relative to the workspace."""
    return next((part for folder in file.parents for part in PARTS if str(folder) in part.folders), None)


def with_dependencies(parts: list[Part]) -> tuple[Part, ...]:
    return PARTS[: max(map(PARTS.index, parts)) + 1]
