"""usage: python3 -m tiers build FOLDER TIER...     builds the tiers' binaries, and describes them in FOLDER
       python3 -m tiers run FOLDER TIER [FILTER]  runs the tests of a tier, or those of them whose names contain FILTER
"""

import json
import os
import pickle
import signal
import subprocess
import sys
from pathlib import Path

from . import binaries, nextest
from .pool import Pool
from .table import Incomplete, Table

TABLE = Path("tests/tiers.toml")


def build(folder: Path, tiers: list[str]) -> int:
    table = Table.parse(TABLE.read_text())
    excluded = [] if "peers" in tiers else table.built_for_peers
    metadata = subprocess.check_output(["cargo", "metadata", "--locked", "--format-version=1"], text=True)
    built = binaries.build(json.loads(metadata), excluded)
    tests = table.sort([test for binary in built for test in binaries.tests(binary)])
    (folder / "tests").write_bytes(pickle.dumps({tier: tests[tier] for tier in tiers}))
    if tiers != ["test"]:
        (folder / "cargo.json").write_text(metadata)
        (folder / "binaries.json").write_text(nextest.describe(binaries.selection(excluded)))
    counts = ", ".join(f"{len(own)} in {tier}" for tier, own in tests.items())
    print(f"Tests by tier: {counts}{', without those of ' + ' and '.join(excluded) if excluded else ''}")
    return 0


def run(folder: Path, tier: str, part: str = "") -> int:
    chosen = {name: [test for test in own if part in str(test)] for name, own in pickle.loads((folder / "tests").read_bytes()).items()}
    if not any(chosen.values()):
        sys.exit(f"no test of the tier {' or '.join(chosen)} has {part!r} in its name")
    if not (tests := chosen[tier]):
        return 0
    # tools/install refuses the programs of a later tier.
    os.environ |= {"WHEELHOUSE_TIER": tier, "WHEELHOUSE_BUILT": str(folder)}
    results = Pool().run(tests) if tier == "test" else nextest.run(tests)
    if report := os.environ.get("WHEELHOUSE_REPORT"):
        with Path(report, "times").open("a") as times:
            times.writelines(f"{tier}\t{result.seconds:.3f}\t{result.test}\n" for result in results)
    return int(any(result.failure is not None for result in results))


def main(arguments: list[str]) -> int:
    # Otherwise the tests that have begun would outlive a run that `timeout` or CI ends.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        match arguments:
            case ["build", folder, *tiers]:
                return build(Path(folder), tiers)
            case ["run", folder, tier, *part] if len(part) <= 1:
                return run(Path(folder), tier, *part)
            case _:
                sys.exit(__doc__)
    except Incomplete as error:
        sys.exit(f"{error}\n{TABLE} must give every test one tier")
    except KeyboardInterrupt:
        return 130


sys.exit(main(sys.argv[1:]))
