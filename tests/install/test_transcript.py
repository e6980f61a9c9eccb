"""How the output of a guide's command is compared with the page."""

import os
import unittest

from .terminal import open_terminal
from .transcript import Example, parse


class Transcripts(unittest.TestCase):
    def test_ids_and_times_may_differ_but_words_counts_and_versions_may_not(self) -> None:
        example = Example("", "shop   c-uoyczsec3k   Ready   3/3   v1.36   5s   2026-01-02T03:04:05Z\n", (0, 0))
        printed = "shop c-abcdefghij Ready 3/3 v1.36 2m10s 2027-11-12T13:14:15Z\n"
        self.assertTrue(example.accepts(0, printed))
        for old, new in (("Ready", "Pending"), ("3/3", "3/5"), ("v1.36", "v1.35"), ("\n", "\nwarning\n")):
            self.assertFalse(example.accepts(0, printed.replace(old, new)), new)

    def test_an_ellipsis_spans_lines_only_if_it_is_alone(self) -> None:
        example = Example("", "…\nsaved in …\n", (0, 0))
        self.assertEqual([example.accepts(0, text) for text in ("saved in a", "1\n2\nsaved in a", "saved in a\nb")], [True, True, False])

    def test_a_wrong_output_or_status_fails_the_page(self) -> None:
        with open_terminal(["bash"], os.environ) as terminal:
            terminal.follow("```console\n$ A=error\n$ echo $A; false\nerror\n```")
            for block in ("$ echo a\nb", "$ false", "$ echo error\nerror"):
                self.assertRaises(AssertionError, terminal.follow, f"```console\n{block}\n```")

    def test_a_misspelt_directive_is_refused(self) -> None:
        self.assertRaises(ValueError, parse, "<!-- test: untill true -->")
