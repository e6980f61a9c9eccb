"""tools/ci/end-idling."""

import os
import subprocess
import sys
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "tools/ci/end-idling"

# A process with a second thread and a child. It prints their IDs, and ends with its input.
JOB = """
import os, subprocess, sys, threading
child = subprocess.Popen(["cat"])
thread = threading.Thread(target=child.wait)
thread.start()
for member in (members := [os.getpid(), thread.native_id, child.pid]):
    os.sched_setscheduler(member, os.SCHED_IDLE, os.sched_param(0))
os.write(1, " ".join(map(str, members)).encode() + b"\\n")
"""


class EndIdling(unittest.TestCase):
    def start_job(self) -> list[int]:
        job = subprocess.Popen([sys.executable, "-c", JOB], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True)
        self.enterContext(job)
        assert job.stdout
        return [int(member) for member in job.stdout.readline().split()]

    def test_every_thread_of_the_group_and_no_other_gets_the_normal_priority(self) -> None:
        job, other = self.start_job(), self.start_job()
        may_raise = subprocess.run(["chrt", "--idle", "0", "chrt", "--other", "0", "true"], capture_output=True, check=False).returncode == 0
        subprocess.run([SCRIPT, str(job[0])], check=True)
        self.assertEqual([os.sched_getscheduler(member) for member in job], [os.SCHED_OTHER if may_raise else os.SCHED_IDLE] * 3)
        self.assertEqual([os.sched_getscheduler(member) for member in other], [os.SCHED_IDLE] * 3)
