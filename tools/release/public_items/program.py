"""Assembles the program that uses all public items."""

import itertools
import re
import sys
from collections import Counter
from collections.abc import Collection, Iterator
from typing import Any

from .compiler import Libraries
from .syntax import Syntax, identifier
from .uses import PRELUDE, Crate, Use

HEADER = ["// Written by tools/release/public-api. Do not edit.", "#![cfg_attr(rustfmt, rustfmt::skip)]", PRELUDE]
NAME = re.compile("«[^»]*»")
# Crates whose items programs reach through another crate.
FACADES = {
    "alloc": "std",
    "axum_core": "axum",
    "clap_builder": "clap",
    "core": "std",
    "futures_core": "futures",
    "rustls_pki_types": "rustls::pki_types",
    "serde_core": "serde",
    "tower_service": "tower",
}
# Items whose public path is not a part of their definition's.
ELSEWHERE = {"«rustls::webpki::VerifierBuilderError»": "rustls::server::VerifierBuilderError", "«serde_json::raw::RawValue»": "serde_json::value::RawValue"}


def generate(libraries: Libraries, covered: Collection[str], *, may_grow: bool) -> str:
    """Uses the items of the `covered` crates. The other libraries only supply the public paths of their types."""
    public: dict[str, str] = {}
    modules: dict[str, list[str]] = {}
    uses: list[Use] = []
    for document in libraries.documents:
        crate = Crate(document["index"], Syntax(document["paths"]), may_grow)
        [root] = crate.items([document["root"]])
        for module, name, number in exports(crate, root, root["name"]):
            public.setdefault(crate.syntax.name(number), f"{module}::{name}")
            if root["name"] not in covered:
                continue
            modules.setdefault(module, []).append(name)
            uses += [use for item in crate.items([number]) for use in crate.uses(item)]
    uses = list({use[0]: use for use in uses}.values())
    mentioned = {name for use in uses for name in NAME.findall(use[0])}
    paths = {name: public[name] for name in mentioned & public.keys()} | foreign_paths(libraries, mentioned - public.keys())
    for name in sorted(mentioned - paths.keys()):
        print(f"no public path found for {name[1:-1]}; if it has one, add it to ELSEWHERE in {__file__}", file=sys.stderr)

    # A type whose name is unique is imported, which halves the program.
    last = {name: path.rpartition("::")[2] for name, path in paths.items()}
    counts = Counter([*last.values(), "Of", "This"])
    short = {name: one for name, one in last.items() if counts[one] == 1 and re.match("[A-Z].*[a-z]", one)}
    head = HEADER + sorted(f"use {paths[name]};" for name in short)
    head += [f"const _: () = {{ use {module}::{{{', '.join(sorted(set(names)))}}}; }};" for module, names in modules.items()]
    spelled = paths | short

    def spell(line: str, number: int) -> str:
        return NAME.sub(lambda name: spelled.get(name[0], name[0][1:-1]), line).replace("§", str(number))

    return compiling(libraries, head, [[spell(line, number) for line in use] for number, use in enumerate(uses)])


def exports(crate: Crate, module: Any, path: str) -> Iterator[tuple[str, str, int]]:
    """The module, name and id of everything that a program can import."""
    for item in crate.items(module["inner"]["module"]["items"]):
        exported = item["inner"].get("use", item)
        inner = [one for one in crate.items([exported["id"]]) if "module" in one["inner"]]
        below = path
        if not exported.get("is_glob"):
            yield path, identifier(exported["name"]), exported["id"]
            below += f"::{identifier(exported['name'])}"
        elif not inner:
            print(f"not covered: the names that {path} takes from {exported['source']}::*", file=sys.stderr)
        for one in inner:
            yield from exports(crate, one, below)


def foreign_paths(libraries: Libraries, names: set[str]) -> dict[str, str]:
    """Finds each item's longest public path, by leaving out modules of its definition's path."""
    candidates = []
    for name in sorted(names):
        crate, *rest = ELSEWHERE.get(name, name[1:-1]).split("::")
        for count in reversed(range(len(rest))):
            candidates += [(name, "::".join([FACADES.get(crate, crate), *kept, rest[-1]])) for kept in itertools.combinations(rest[:-1], count)]
    while errors := libraries.errors("\n".join(f"use {path} as _;" for _, path in candidates)):
        failed = {line for error in errors for line in error.lines}
        if not failed:
            raise SystemExit(errors[0].rendered)
        candidates = [one for line, one in enumerate(candidates) if line not in failed]
    return dict(reversed(candidates))


def compiling(libraries: Libraries, head: list[str], uses: list[Use]) -> str:
    """Keeps the first alternative of each use that compiles. If none does, it reports the use and leaves a comment."""
    uses = [[*use, f"// Not covered: {use[0]}"] for use in uses]
    while errors := libraries.errors(program := "\n".join([*head, *(use[0] for use in uses), ""])):
        failed = {line - len(head): error for error in errors for line in error.lines if line >= len(head)}
        if not failed:
            raise SystemExit(errors[0].rendered)
        for number, error in failed.items():
            del uses[number][0]
            if len(uses[number]) == 1:
                print(uses[number][0], error.rendered.partition("\n")[0], sep="\n   ", file=sys.stderr)
    return program
