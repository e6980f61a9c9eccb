"""Reads tests/tiers.toml, and gives each test its tier."""

import tomllib
from dataclasses import dataclass
from typing import Self

from .binaries import Test

TIERS = ("test", "service", "peers")
SOAK = "soak"


class Incomplete(Exception):
    """The table and the tests do not agree."""


@dataclass(frozen=True)
class Table:
    built_for_peers: list[str]
    # For each binary, the tier of each prefix of a test's name.
    prefixes: dict[str, dict[str, str]]

    @classmethod
    def parse(cls, text: str) -> Self:
        content = tomllib.loads(text)
        prefixes: dict[str, dict[str, str]] = {}
        for binary, tiers in content["binaries"].items():
            if unknown := tiers.keys() - set(TIERS):
                raise Incomplete(f"{binary} names the unknown tier {min(unknown)}; use {', '.join(TIERS)}")
            prefixes[binary] = {prefix: tier for tier, listed in tiers.items() for prefix in listed}
            if len(prefixes[binary]) != sum(map(len, tiers.values())):
                raise Incomplete(f"{binary} lists a prefix twice")
        return cls(content["built-for-peers"], prefixes)

    def sort(self, tests: list[Test]) -> dict[str, list[Test]]:
        """The tests of each tier. Raises `Incomplete` for a test without a tier, and for a prefix that decides no test."""
        tiers: dict[str, list[Test]] = {tier: [] for tier in (*TIERS, SOAK)}
        unused = {(binary, prefix) for binary, prefixes in self.prefixes.items() for prefix in prefixes}
        problems: list[str] = []
        for test in tests:
            default = "peers" if test.binary.package in self.built_for_peers else "test"
            prefixes = self.prefixes.get(test.binary.id, {"": default})
            longest = max(filter(test.name.startswith, prefixes), key=len, default=None)
            if test.is_ignored:
                tiers[SOAK].append(test)
            elif longest is None:
                problems.append(f"{test} has no tier")
            else:
                tiers[prefixes[longest]].append(test)
                unused.discard((test.binary.id, longest))
        problems += [f"the prefix {prefix!r} decides no test of {binary}" for binary, prefix in sorted(unused)]
        if problems:
            raise Incomplete("\n".join(problems))
        return tiers
