"""Tests of the checks that run before any server starts, and of stopping the servers."""

import os
import signal
import subprocess
import sys
import tempfile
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

    def test_servers_stop_when_the_tool_is_terminated_or_killed(self) -> None:
        if subprocess.run(["unshare", "--map-root-user", "--net", "--pid", "ip", "link"], capture_output=True, check=False).returncode:
            self.skipTest("cannot create namespaces")
        for number, status in ((signal.SIGTERM, 143), (signal.SIGKILL, -signal.SIGKILL)):
            with self.subTest(number.name), tempfile.TemporaryDirectory() as folder:
                # A server that never becomes ready, and holds a pipe open for as long as it runs.
                pipe, server = Path(folder, "pipe"), Path(folder, "server")
                os.mkfifo(pipe)
                server.write_text(f"#!/bin/sh\n[ $# = 1 ] && exec echo Kubernetes v1.35.6\nexec >'{pipe}'\necho started\nexec sleep 600\n")
                server.chmod(0o755)
                programs = {"WHEELHOUSE_KUBE_APISERVER": str(server), "WHEELHOUSE_ETCD": str(server)}
                environment = {**os.environ, **programs, "PYTHONPATH": str(Path(__file__).parents[1]), "TMPDIR": folder}
                with subprocess.Popen([sys.executable, "-m", "compare", "--ours", str(server)], env=environment) as tool, pipe.open() as output:
                    self.assertEqual([output.readline(), output.readline()], ["started\n"] * 2)
                    tool.send_signal(number)
                    self.assertEqual(tool.wait(120), status)
                    self.assertEqual(output.read(), "")

    def test_minor_comes_from_the_stock_program(self) -> None:
        with mock.patch("subprocess.run") as run:
            run.return_value.stdout = "Kubernetes v1.35.6+abc\n"
            self.assertEqual(servers.minor_of_program("stock"), 35)
            run.return_value.stdout = "Kubernetes v0.0.0-master\n"
            self.assertRaisesRegex(SetupError, "prints no version", servers.minor_of_program, "stock")

    def test_unknown_kind_is_an_error(self) -> None:
        self.assertRaisesRegex(SetupError, "no base object for Servise", catalog.bases, ["Servise"])

    def test_every_built_in_kind_has_a_base_object(self) -> None:
        lines = (Path(__file__).parents[2] / "crates/kinds/tests/kinds.txt").read_text().splitlines()
        self.assertEqual({line.split()[2] for line in lines} - {base["kind"].lower() for base in catalog.bases([])}, set())
