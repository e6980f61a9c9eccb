"""Tests of the checks that run before any server starts."""

import unittest
from pathlib import Path
from unittest import mock

from . import catalog, servers
from .sandbox import SetupError


class SetupTest(unittest.TestCase):
    def test_no_process_starts_if_the_namespace_has_another_interface(self) -> None:
        with (
            mock.patch("socket.if_nameindex", return_value=[(1, "lo"), (2, "eth0")]),
            mock.patch("subprocess.Popen") as start,
            self.assertRaisesRegex(SetupError, "besides loopback: eth0"),
            servers.running(servers.Programs("etcd", "stock", "ours")),
        ):
            self.fail("the servers started")
        start.assert_not_called()

    def test_unknown_kind_is_an_error(self) -> None:
        self.assertRaisesRegex(SetupError, "no base object for Servise", catalog.bases, ["Servise"])

    def test_every_built_in_kind_has_a_base_object(self) -> None:
        lines = (Path(__file__).parents[2] / "crates/kinds/tests/kinds.txt").read_text().splitlines()
        self.assertEqual({line.split()[2] for line in lines} - {base["kind"].lower() for base in catalog.bases([])}, set())
