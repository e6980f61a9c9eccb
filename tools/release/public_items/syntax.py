"""Prints the types, bounds and generics of rustdoc's JSON as Rust.

A named type is printed as `«path»`, with the path of its definition. That may lead through private
modules, so program.py replaces it.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Any

KEYWORDS = frozenset({"continue", "final", "gen", "in", "match", "move", "override", "ref", "return", "static", "type", "use"})


def identifier(name: str) -> str:
    return f"r#{name}" if name in KEYWORDS else name


def angled(parts: Iterable[str]) -> str:
    ordered = sorted(parts, key=lambda part: not part.startswith("'"))
    return f"<{', '.join(ordered)}>" if ordered else ""


@dataclass(frozen=True)
class Generics:
    declarations: tuple[str, ...] = ()
    names: tuple[str, ...] = ()
    predicates: tuple[str, ...] = ()

    def __add__(self, other: "Generics") -> "Generics":
        return Generics(self.declarations + other.declarations, self.names + other.names, self.predicates + other.predicates)

    @property
    def head(self) -> str:
        return angled(self.declarations)

    @property
    def where(self) -> str:
        return f" where {', '.join(self.predicates)}" if self.predicates else ""


@dataclass(frozen=True)
class Syntax:
    paths: dict[str, Any]
    # What to print for `Self`, and for an elided lifetime.
    self_type: str = "Self"
    elided: str = "'_"

    def name(self, item: int) -> str:
        return f"«{'::'.join(self.paths.get(str(item), {'path': ['private']})['path'])}»"

    def path(self, path: Any, *constraints: str) -> str:
        return self.name(path["id"]) + self._arguments(path["args"], *constraints)

    def type(self, node: Any) -> str:
        match node:
            case None:
                return "()"
            case {"resolved_path": path}:
                return self.path(path)
            case {"generic": "Self"}:
                return self.self_type
            case {"primitive": "never"}:
                return "!"
            case {"generic": name} | {"primitive": name}:
                return str(name)
            case {"tuple": parts}:
                return f"({', '.join(map(self.type, parts))}{',' * (len(parts) == 1)})"
            case {"slice": element}:
                return f"[{self.type(element)}]"
            case {"array": array}:
                return f"[{self.type(array['type'])}; {array['len']}]"
            case {"borrowed_ref": to}:
                lifetime = f"{self._lifetime(to['lifetime'])} ".removeprefix("'_ ")
                return f"&{lifetime}{'mut ' * to['is_mutable']}{self._operand(to['type'])}"
            case {"raw_pointer": to}:
                return f"*{'mut' if to['is_mutable'] else 'const'} {self._operand(to['type'])}"
            case {"impl_trait": bounds}:
                return f"impl {self.bounds(bounds)}"
            case {"dyn_trait": {"traits": traits, "lifetime": outlives}}:
                return "dyn " + self.bounds([{"trait_bound": one} for one in traits] + [{"outlives": outlives}] * bool(outlives))
            case {"function_pointer": pointer}:
                return f"{self._binder(pointer)}fn{self._callable([one for _, one in pointer['sig']['inputs']], pointer['sig']['output'])}"
            case {"qualified_path": {"self_type": {"generic": name}, "trait": {"path": ""}} as path} if name != "Self":
                # For `T::Error`, the JSON lacks the trait's arguments.
                return f"{name}::{path['name']}{self._arguments(path['args'])}"
            case {"qualified_path": path}:
                return f"<{self.type(path['self_type'])} as {self.path(path['trait'])}>::{path['name']}{self._arguments(path['args'])}"
        raise SystemExit(f"unknown type in rustdoc's JSON; add it to {__file__}: {node}")

    def returns(self, node: Any) -> str:
        return f" -> {self._operand(node)}" if node else ""

    def bounds(self, bounds: list[Any]) -> str:
        return " + ".join(map(self._bound, bounds))

    def generics(self, node: Any) -> Generics:
        found = Generics()
        for parameter in node["params"]:
            name = parameter["name"]
            match parameter["kind"]:
                case {"lifetime": {"outlives": outlives}}:
                    declaration = f"{name}: {' + '.join(outlives)}"
                case {"type": {"is_synthetic": False, "bounds": bounds}}:
                    declaration = f"{name}: {self.bounds(bounds)}"
                case {"const": constant}:
                    declaration = f"const {name}: {self.type(constant['type'])}"
                case _:
                    # `impl Trait` in a parameter's type.
                    continue
            found += Generics((declaration.removesuffix(": "),), (name,))
        return found + Generics(predicates=tuple(map(self._predicate, node["where_predicates"])))

    def _predicate(self, node: Any) -> str:
        if lifetime := node.get("lifetime_predicate"):
            return f"{lifetime['lifetime']}: {' + '.join(lifetime['outlives'])}"
        bound = node["bound_predicate"]
        return f"{self._binder(bound)}{self.type(bound['type'])}: {self.bounds(bound['bounds'])}"

    def _bound(self, node: Any) -> str:
        if bound := node.get("trait_bound"):
            return f"{self._binder(bound)}{'?' * (bound.get('modifier') == 'maybe')}{self.path(bound['trait'])}"
        if "use" in node:
            return f"use<{', '.join(self._lifetime(name) for one in node['use'] for name in one.values())}>"
        return self._lifetime(node["outlives"])

    def _arguments(self, node: Any, *constraints: str) -> str:
        if node is None:
            return angled(constraints)
        if call := node.get("parenthesized"):
            return self._callable(call["inputs"], call["output"])
        parts = [self._term(one) for one in node["angle_bracketed"]["args"]]
        for one in node["angle_bracketed"]["constraints"]:
            binding = one["binding"]
            parts.append(one["name"] + (f" = {self._term(binding['equality'])}" if "equality" in binding else f": {self.bounds(binding['constraint'])}"))
        return angled([*parts, *constraints])

    def _term(self, node: Any) -> str:
        if "const" in node:
            return str(node["const"]["expr"])
        return self._lifetime(node["lifetime"]) if "lifetime" in node else self.type(node["type"])

    def _callable(self, inputs: list[Any], output: Any) -> str:
        """Its elided lifetimes are its own."""
        inner = replace(self, elided="'_")
        return f"({', '.join(map(inner.type, inputs))}){inner.returns(output)}"

    def _operand(self, node: Any) -> str:
        printed = self.type(node)
        return f"({printed})" if printed.startswith(("dyn ", "impl ")) and "+" in printed else printed

    def _lifetime(self, name: str | None) -> str:
        return self.elided if name is None or name == "'_" else name

    def _binder(self, node: Any) -> str:
        return f"for{angled(one['name'] for one in node['generic_params'])} " if node["generic_params"] else ""
