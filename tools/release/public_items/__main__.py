"""usage: tools/release/public-api check [PART...]            by default, crates and services
       tools/release/public-api save VERSION.rs [PART...]  by default, crates, services and ec2

The part ec2 builds the AWS SDK. The programs of services and ec2 are VERSION.services.rs and VERSION.ec2.rs.
"""

import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from package.release import CHECKOUT
from package.versions import releases

from .compiler import Libraries
from .parts import PARTS, Part, part_of, with_dependencies
from .program import generate


def check(parts: list[Part]) -> None:
    versions = list(releases())
    programs = [CHECKOUT / f"tests/released/{version}{part.suffix}" for part in parts for version in versions[versions.index(part.since) :]]
    if missing := [str(program) for program in programs if not program.is_file()]:
        sys.exit(f"not found: {', '.join(missing)}; run `tools/release/public-api save` with that release's sources")
    libraries = Libraries.build(CHECKOUT, with_dependencies(parts))
    with ThreadPoolExecutor() as pool:
        results = list(pool.map(lambda program: libraries.errors(program.read_text()), programs))
    for program, errors in zip(programs, results, strict=True):
        print(*(error.rendered.replace("<anon>", str(program.relative_to(CHECKOUT))) for error in errors), sep="", end="", file=sys.stderr)
        print(f"public items of {program.stem}: {'broken' if errors else 'ok'}")
    if any(results):
        sys.exit("this build breaks programs written for a release; see docs/contributing/testing.md#public-items")


def save(file: Path, parts: list[Part]) -> None:
    for part in parts:
        # Without the later parts, whose re-exports the program could otherwise name.
        libraries = Libraries.build(CHECKOUT, with_dependencies([part]))
        covered = {name for name, source in libraries.sources.items() if part_of(source.relative_to(CHECKOUT)) == part}
        file.with_suffix(part.suffix).write_text(generate(libraries, covered, may_grow=part.may_grow))


def named(names: list[str]) -> list[Part]:
    known = {part.name: part for part in PARTS}
    if not known.keys() >= set(names):
        sys.exit(__doc__)
    return [known[name] for name in names]


match sys.argv[1:]:
    case ["check", *names]:
        check(named(names or ["crates", "services"]))
    case ["save", file, *names] if file.endswith(".rs"):
        save(Path(file), named(names) or list(PARTS))
    case _:
        sys.exit(__doc__)
