"""The workspace's packages, as far as the selection of tests needs them."""

import json
import re
import subprocess
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any


@dataclass(frozen=True)
class Package:
    name: str
    # Relative to the repository's root.
    folder: Path
    # The workspace's packages that its library or programs link, and those that only its tests do.
    dependencies: frozenset[str] = frozenset()
    test_dependencies: frozenset[str] = frozenset()
    # Cargo's flag for its unit tests, if it has any.
    units: str | None = "--lib"
    # Each test binary with the suites that it joins.
    binaries: dict[str, list[str]] = field(default_factory=dict)
    # Folders with its sources outside `folder`.
    other_folders: tuple[Path, ...] = ()


def packages() -> list[Package]:
    command = ["cargo", "metadata", "--no-deps", "--format-version=1"]
    metadata = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)
    return [_package(entry, Path(metadata["workspace_root"]).resolve()) for entry in metadata["packages"]]


def _package(entry: dict[str, Any], root: Path) -> Package:
    def folder_of(file: str) -> Path:
        return Path(file).resolve().parent.relative_to(root)

    def linked(kind: str | None) -> frozenset[str]:
        return frozenset(one["name"] for one in entry["dependencies"] if "path" in one and one["kind"] == kind)

    folder = folder_of(entry["manifest_path"])
    tested = [target for target in entry["targets"] if target["test"]]
    kinds = {target["kind"][0] for target in tested}
    return Package(
        name=entry["name"],
        folder=folder,
        dependencies=linked(None),
        test_dependencies=linked("dev"),
        units="--lib" if "lib" in kinds else "--bins" if "bin" in kinds else None,
        binaries={target["name"]: _suites(Path(target["src_path"])) for target in tested if target["kind"] == ["test"]},
        other_folders=tuple({folder_of(target["src_path"]) for target in tested if not folder_of(target["src_path"]).is_relative_to(folder)}),
    )


def _suites(root: Path) -> list[str]:
    return re.findall(r'^#\[path = "[^."][^"]*"\]\nmod (\w+);', root.read_text(), re.MULTILINE)
