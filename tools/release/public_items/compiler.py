"""Runs rustdoc and rustc against built libraries. `cargo doc` and `cargo check` cannot reuse those."""

import json
import os
import subprocess
import tempfile
from collections.abc import Collection
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any, Self

from package.release import output

from .parts import Part, part_of


@dataclass(frozen=True)
class Error:
    # Counted from 0.
    lines: set[int]
    rendered: str


@dataclass(frozen=True)
class Libraries:
    # The root source file of each crate whose items are public.
    sources: dict[str, Path]
    # The compiled files of those crates and of their direct dependencies.
    externs: dict[str, Path]

    @classmethod
    def build(cls, root: Path, parts: Collection[Part]) -> Self:
        """After `make build`, this compiles nothing."""
        graph = json.loads(output("cargo", "metadata", "--locked", "--format-version=1", cwd=root))
        # wheelhouse-features has no code, and no build compiles it.
        members = [package for package in graph["packages"] if package["id"] in graph["workspace_members"] and package["name"] != "wheelhouse-features"]
        own = {package["id"]: package["name"] for package in members if part_of(Path(package["manifest_path"]).relative_to(root)) in parts}
        edges = [edge for node in graph["resolve"]["nodes"] if node["id"] in own for edge in node["deps"]]
        wanted = own.keys() | {edge["pkg"] for edge in edges if {"kind": None, "target": None} in edge["dep_kinds"]}
        selection = [f"--package={name}" for name in own.values()]
        built = output("cargo", "build", *selection, "--release", "--locked", "--lib", "--message-format=json-render-diagnostics", cwd=root)
        sources: dict[str, Path] = {}
        files: dict[str, list[Path]] = {}
        for message in map(json.loads, built.splitlines()):
            if message["reason"] == "compiler-artifact" and message["package_id"] in wanted and message["target"]["kind"] != ["custom-build"]:
                name = message["target"]["name"]
                files.setdefault(name, []).append(Path(message["filenames"][-1]))
                if message["package_id"] in own:
                    sources[name] = Path(message["target"]["src_path"])
        # Build scripts have their own copy of some dependencies. A crate's metadata has the suffix of the one that it links.
        metadata = b"".join(files[name][0].read_bytes() for name in sources)

        def linked(copies: list[Path]) -> Path:
            return copies[0] if len(copies) == 1 else max(copies, key=lambda file: file.stem.rpartition("-")[2].encode() in metadata)

        return cls(sources, {name: linked(copies) for name, copies in files.items()})

    @cached_property
    def documents(self) -> list[Any]:
        """rustdoc's JSON of each crate."""
        variables = os.environ | {"RUSTC_BOOTSTRAP": "1", "CARGO_PKG_VERSION": "0.0.0", "CARGO_PKG_DESCRIPTION": "unused"}
        options = ["-Zunstable-options", "--output-format=json", "--document-hidden-items", "--out-dir=-"]
        commands = [["rustdoc", *self._arguments(name), *options, str(source)] for name, source in sorted(self.sources.items())]
        return [json.loads(subprocess.run(command, env=variables, stdout=subprocess.PIPE, check=True).stdout) for command in commands]

    def errors(self, program: str) -> list[Error]:
        """Checks types and borrows, and generates no code."""
        with tempfile.TemporaryDirectory() as folder:
            command = ["rustc", *self._arguments("program"), "--emit=metadata", "--error-format=json", f"--out-dir={folder}", "-"]
            ran = subprocess.run(command, input=program, capture_output=True, text=True, check=False)
        messages = [json.loads(line) for line in ran.stderr.splitlines() if line.startswith("{")]
        errors = [
            Error({span["line_start"] - 1 for span in message["spans"] if span["is_primary"] and span["file_name"] == "<anon>"}, message["rendered"])
            for message in messages
            if message["level"] == "error"
        ]
        return [] if ran.returncode == 0 else errors or [Error(set(), ran.stderr)]

    def _arguments(self, crate: str) -> list[str]:
        externs = [f"--extern={name}={file}" for name, file in self.externs.items() if name != crate]
        folders = {f"-Ldependency={file.parent}" for file in self.externs.values()}
        return ["--edition=2024", "--crate-type=lib", f"--crate-name={crate}", "--cap-lints=allow", *externs, *folders]
