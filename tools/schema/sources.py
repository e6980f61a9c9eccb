"""Reads a tree of Kubernetes' sources. Only the API modules are required; a reader returns None where the tree lacks its files."""

import importlib
import json
import re
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from . import descriptions, fields, gates, roles, table

# client-go's scheme lacks these groups.
PAYLOADS = {"admission", "apidiscovery", "imagepolicy"}


@dataclass
class Api:
    types: table.Types
    guards: fields.Guards
    descriptions: descriptions.Blocks


@dataclass
class Sources:
    root: Path

    @property
    def modules(self) -> Path:
        return self.root / "staging/src/k8s.io"

    def api(self, definitions: Path, corrections: Path) -> Api:
        with tempfile.TemporaryDirectory() as folder:
            out = Path(folder)
            command: list[str | Path] = [sys.executable, Path(__file__).with_name("generate.py"), "--source", self.modules]
            command += ["--definitions", definitions, "--out", out]
            if corrections.exists():
                command += ["--corrections", corrections]
            if subprocess.run(command, check=False).returncode != 0:
                sys.exit(f"failed to read the API types in {self.modules}")
            return Api(
                table.parse((out / "types.txt").read_text())[table.BASE],
                fields.parse((out / "field-gates.txt").read_text()),
                descriptions.unpack((out / "descriptions.lz4").read_bytes()),
            )

    def group_versions(self) -> list[str]:
        files = [file for file in self.modules.glob("api/*/*/register.go") if file.parts[-3] not in PAYLOADS]
        found = [(group, file.parent.name) for file in files for group in re.findall(r'const GroupName = "(.*)"', file.read_text())]
        return [f"{group}/{version}" for group, version in sorted(found)]

    def gate_history(self) -> gates.History | None:
        file = self.root / "test/compatibility_lifecycle/reference/versioned_feature_list.yaml"
        return gates.read_history(file.read_text()) if file.exists() else None

    def policy(self) -> roles.Policy | None:
        files = sorted(self.root.glob("plugin/pkg/auth/authorizer/rbac/bootstrappolicy/testdata/*.yaml"))
        # That file has the roles with every gate on.
        items = [item for file in files if "featuregates" not in file.name for item in read_yaml(file)["items"]]
        return roles.from_kubernetes(items) if files else None

    def discovery(self) -> set[str] | None:
        """The resources of stable versions, in the form of crates/kinds/src/testdata/discovery.txt."""
        files = [file for file in self.root.glob("api/discovery/*__v*.json") if re.search(r"__v\d+$", file.stem)]
        lists = [json.loads(file.read_text()) for file in files]
        return {discovery_line(listed["groupVersion"], resource) for listed in lists for resource in listed["resources"]} if files else None

    def conformance_tests(self, minor: int) -> list[str] | None:
        """The tests that the minor adds or changes."""
        file = self.root / "test/conformance/testdata/conformance.yaml"
        if not file.exists():
            return None
        return [test["codename"] for test in read_yaml(file) if f"1.{minor}" in re.findall(r"1\.\d+", str(test["release"]))]


def discovery_line(group_version: str, resource: dict[str, Any]) -> str:
    words = [group_version if "/" in group_version else "/" + group_version, resource["name"], resource["kind"]]
    verbs = ",".join(resource["verbs"])
    if "/" in resource["name"]:
        return " ".join([*words, verbs])
    lists = [f"[{','.join(resource.get(part, []))}]" for part in ("shortNames", "categories")]
    return " ".join([*words, "Namespaced" if resource["namespaced"] else "Cluster", resource["singularName"], verbs, *lists])


def read_yaml(file: Path) -> Any:
    return importlib.import_module("yaml").safe_load(file.read_text())
