"""tools/release/public-api: the saved program fails for each break, and passes compatible changes."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools"))

from release.public_items.compiler import Libraries
from release.public_items.parts import part_of
from release.public_items.program import generate

RELEASED = """
#[derive(Clone)] pub struct Spec { pub size: u32 }
#[non_exhaustive] pub struct Open { pub name: String }
pub struct Handle<T>(Vec<T>);
pub enum Phase { New, Failed { code: i32 } }
#[non_exhaustive] pub enum Reason { Full }
pub enum Action { Terminate { instance: String, why: String }, Wait(u64), Rest }
pub struct Cleared(String);
pub fn scale(by: u16) {}
pub async fn wait(a: &str, b: &str) { std::future::ready(()).await }
impl<T: Ord> Handle<T> { pub fn find(&self, key: &str) -> Option<&T> { None } }
pub trait Hook: Send { type Out: Copy; fn run(&self) -> Self::Out; fn stop(&self) {} }
pub mod old { pub use crate::Spec; }
pub const LIMIT: usize = 1;
"""

# Breaks only in crates/.
GROWTH = {
    "a new field": ("size: u32", "size: u32, pub zone: u8"),
    "a new private field": ("size: u32", "size: u32, zone: u8"),
    "a field that is not unwind safe": ("Cleared(String)", "Cleared(String, Box<dyn Send + Sync>)"),
    "a new variant": ("New,", "New, Ready,"),
    "a variant's new field": ("code: i32", "code: i32, at: u8"),
    "non_exhaustive": ("pub enum Phase", "#[non_exhaustive] pub enum Phase"),
}

BREAKS = {
    "the change of Action::Terminate in 0.4.0": ("instance: String", "instance: Cleared"),
    "a variant's lost field": (", why: String", ""),
    "a variant that becomes a tuple": ("Terminate { instance: String, why: String }", "Terminate(String, String)"),
    "a changed tuple variant": ("Wait(u64)", "Wait(u32)"),
    "a lost variant": (", Rest", ""),
    "a field that becomes private": ("pub size", "size"),
    "a changed parameter": ("by: u16", "by: u64"),
    "a changed field": ("name: String", "name: Box<str>"),
    "a changed constant": ("usize", "u8"),
    "a longer borrow": ("find(&self, key: &str)", "find<'a>(&'a self, key: &'a str)"),
    "a stricter bound": ("T: Ord", "T: Ord + Copy"),
    "a lost derive": ("#[derive(Clone)]", ""),
    "a type that is not Send": ("Vec<T>", "std::rc::Rc<T>"),
    "a future that is not Send": ("{ std::future", "{ let _held = std::rc::Rc::new(1); std::future"),
    "a new required method": ("fn stop", "fn start(&self); fn stop"),
    "a new supertrait": ("Hook: Send", "Hook: Send + Sync"),
    "a lost re-export": ("pub use crate::Spec;", ""),
}

COMPATIBLE = {
    "a deprecation": ("pub fn scale", "#[deprecated] pub fn scale"),
    "a move": ("pub fn scale(by: u16) {}", "mod new { pub fn scale(by: u16) {} } pub use new::scale;"),
    "a field of a non_exhaustive struct": ("name: String", "name: String, pub zone: u8"),
    "a variant of a non_exhaustive enum": ("Full", "Full, Gone"),
    "a method with a default": ("fn stop", "fn start(&self) {} fn stop"),
}


def build(folder: Path, code: str) -> Libraries:
    source = folder / "sample.rs"
    source.write_text(code)
    subprocess.run(["rustc", "--edition=2024", "--crate-type=lib", "--emit=metadata", "-Awarnings", "--out-dir", folder, source], check=True)
    return Libraries({"sample": source}, {"sample": folder / "libsample.rmeta"})


class PublicItems(unittest.TestCase):
    def test_only_breaking_changes_fail(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        released = build(folder, RELEASED)
        strict, growing = (generate(released, {"sample"}, may_grow=may_grow) for may_grow in (False, True))
        self.assertNotIn("Not covered", strict + growing)
        for name, (before, after) in (GROWTH | BREAKS | COMPATIBLE).items():
            with self.subTest(name):
                self.assertEqual(RELEASED.count(before), 1)
                changed = build(folder, RELEASED.replace(before, after))
                for program, breaks in ((strict, GROWTH | BREAKS), (growing, BREAKS)):
                    errors = changed.errors(program)
                    self.assertEqual(bool(errors), name in breaks, errors)

    def test_a_library_belongs_to_the_part_with_its_deepest_folder(self):
        expected = {"crates/kinds": "crates", "services/fleet/node-groups": "services", "services/fleet/ec2": "ec2", "tests/history": None}
        for folder, name in expected.items():
            part = part_of(Path(folder, "Cargo.toml"))
            self.assertEqual(part and part.name, name)
