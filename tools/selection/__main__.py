"""Prints the arguments of nextest, one a line.

usage: python3 -m selection crate NAME | suite NAME | affected < CHANGED_FILES
"""

import sys

from . import rules, workspace


def main(arguments: list[str]) -> int:
    try:
        match arguments:
            case ["crate", name]:
                selected = rules.crate(workspace.packages(), name)
            case ["suite", name]:
                selected = rules.suite(workspace.packages(), name)
            case ["affected"]:
                selected = rules.affected(workspace.packages(), sys.stdin.read().splitlines())
            case _:
                raise rules.NotFound(__doc__)
    except rules.NotFound as error:
        print(error, file=sys.stderr)
        return 2
    print(*selected, sep="\n")
    return 0


sys.exit(main(sys.argv[1:]))
