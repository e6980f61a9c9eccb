"""From a crate's name, a suite's name or changed files to the arguments of nextest."""

from pathlib import Path

from .workspace import Package

# Cargo's `--lib` would also build the libraries that turn their tests off, so all test binaries are built, and a filter leaves out two.
WITHOUT_SERVICES = ["--tests", "--filterset=not (binary(control_plane) | binary(nodes))"]
# A change to one of these affects every crate.
BUILD_FILES = {"Cargo.toml", "Cargo.lock", ".cargo/config.toml", "tools/rustc-wrapper"}


class NotFound(Exception):
    pass


def _short(package: Package) -> str:
    return package.name.removeprefix("wheelhouse-")


def crate(packages: list[Package], name: str) -> list[str]:
    for package in packages:
        if name in (package.name, _short(package)) or Path(name) == package.folder:
            if package.units is None:
                raise NotFound(f"{package.name} has no unit tests; `make suite` runs suites")
            return [f"--package={package.name}", package.units]
    raise NotFound(f"CRATE must be one of: {' '.join(sorted(_short(package) for package in packages if package.units))}")


def suite(packages: list[Package], name: str) -> list[str]:
    """A name that several crates use selects the suite of `tests/` if there is one, and else needs the crate."""
    found: dict[str, list[str]] = {}
    for package in packages:
        for binary, suites in package.binaries.items():
            arguments = [f"--package={package.name}", f"--test={binary}"]
            found[f"{_short(package)}/{binary}"] = arguments
            found |= {f"{_short(package)}/{one}": [*arguments, f"--filterset=test(/^{one}::/)"] for one in suites}
    for exact in (name, f"tests/{name}"):
        if exact in found:
            return found[exact]
    matches = [full for full in found if full.endswith(f"/{name}")]
    if len(matches) == 1:
        return found[matches[0]]
    raise NotFound(f"NAME must be one of: {' '.join(sorted(full.removeprefix('tests/') for full in matches or found))}")


def affected(packages: list[Package], changed: list[str]) -> list[str]:
    """Empty if no crate is affected."""
    names = {package.name for package in packages} if BUILD_FILES.intersection(changed) else set()
    tests_only: set[str] = set()
    for file in map(Path, changed):
        for package in _owners(packages, file):
            is_test = any(file.is_relative_to(package.folder / folder) for folder in ("tests", "examples"))
            (tests_only if is_test or not file.is_relative_to(package.folder) else names).add(package.name)
    while dependents := {package.name for package in packages if package.dependencies & names} - names:
        names |= dependents
    selected = [package for package in packages if package.name in names | tests_only or package.test_dependencies & names]
    arguments = [f"--package={package.name}" for package in selected]
    return [*arguments, *WITHOUT_SERVICES] if arguments else []


def _owners(packages: list[Package], file: Path) -> list[Package]:
    """The innermost package around a file. A Rust file outside all packages is shared by the tests of those beside it."""
    around = [(len(folder.parts), package) for package in packages for folder in (package.folder, *package.other_folders) if file.is_relative_to(folder)]
    if around:
        return [max(around, key=lambda pair: pair[0])[1]]
    return [package for package in packages if file.suffix == ".rs" and package.folder.parent == file.parent.parent]
