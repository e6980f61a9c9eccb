"""The guides' commands print what the guides show. test_packages.py follows getting-started.md."""

import os
import subprocess
import sys
import unittest

from .guides import WITH_TRAEFIK, pages, traefik_chart


@unittest.skipUnless(os.geteuid() == 0, "needs root")
class Guides(unittest.TestCase):
    """Each third has a service of its own, so that they can run side by side."""

    def follow(self, third: int) -> None:
        subprocess.run([sys.executable, "-m", "install.guides", *pages()[third::3]], check=True)

    def test_first_third(self) -> None:
        self.follow(0)

    def test_second_third(self) -> None:
        self.follow(1)

    def test_last_third(self) -> None:
        self.follow(2)

    @unittest.skipUnless(traefik_chart(), "needs Traefik's chart in WHEELHOUSE_OPERATORS")
    def test_https(self) -> None:
        subprocess.run([sys.executable, "-m", "install.guides", WITH_TRAEFIK], check=True)
