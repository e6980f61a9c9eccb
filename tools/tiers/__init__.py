"""Builds the test binaries, sorts their tests into tiers, and runs a tier. tools/test calls this.

    binaries.py   builds the test binaries, and lists their tests
    table.py      reads tests/tiers.toml, and gives each test its tier
    pool.py       runs the first tier, which needs no nextest
    nextest.py    runs the other tiers
"""
