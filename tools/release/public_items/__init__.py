"""Checks that a program written against a release's libraries still compiles.

At a release, rustdoc's JSON becomes programs that use every public item in the strictest way:
full literals, exhaustive matches, calls, and implementations of the traits. Later builds only
type-check them. So the compiler decides what is compatible, and a moved or deprecated item passes.

Outside `crates/`, types may get new fields and variants. Those programs read each field and match
each variant, but write no literal and no exhaustive match.

The JSON format is unstable, and only saving reads it.

    parts.py      which libraries share a program, and whether their types may grow
    compiler.py   finds the built libraries, and runs rustdoc and rustc on them
    syntax.py     prints the JSON's types, bounds and generics as Rust
    uses.py       the lines that use an item
    program.py    finds the items and their public paths, and assembles the program
"""
