"""Packaged programs lose their symbols, unless stripping would break them."""

import tempfile
import unittest
from pathlib import Path

from package.release import copy_stripped, output


class Stripping(unittest.TestCase):
    def setUp(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.source, self.program, self.copy = folder / "main.c", folder / "program", folder / "copy"
        self.source.write_text("int main() { return 0; }")
        output("c++", "-x", "c++", "-o", self.program, self.source)

    def test_a_linked_program_loses_its_symbols(self) -> None:
        copy_stripped(self.program, self.copy)
        self.assertEqual([".symtab" in output("readelf", "--sections", file) for file in (self.program, self.copy)], [True, False])
        output(self.copy)

    def test_a_program_that_bolt_rewrote_is_copied_as_it_is(self) -> None:
        output("objcopy", f"--add-section=.note.bolt_info={self.source}", self.program)
        self.copy.write_text("of an earlier build")
        copy_stripped(self.program, self.copy)
        self.assertEqual(self.copy.read_bytes(), self.program.read_bytes())
        output(self.copy)
