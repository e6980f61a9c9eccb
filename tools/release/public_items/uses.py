"""The lines of Rust that use a public item. In a line, `§` stands for a number of its own."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

from .syntax import Generics, Syntax, angled, identifier

PRELUDE = "struct Of<T: ?Sized>(*mut T); fn any<T>() -> T { loop {} }"
# rustdoc lists these, but a stable program cannot name them in a bound.
UNSTABLE = frozenset({"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"})
# Almost any new field with a lock or a trait object removes these, so a type that may grow does not promise them.
UNWINDING = frozenset({"RefUnwindSafe", "UnwindSafe"})

# Alternatives, the strictest first. The program keeps the first that compiles against the release,
# because the JSON does not say, for example, whether a future is `Send`.
Use = list[str]


@dataclass(frozen=True)
class Crate:
    index: dict[str, Any]
    syntax: Syntax
    # Treats every type and variant as `non_exhaustive`.
    may_grow: bool

    def items(self, ids: list[int | None]) -> list[Any]:
        return [self.index[str(one)] for one in ids if str(one) in self.index]

    def uses(self, item: Any) -> Iterator[Use]:
        [(kind, inner)] = item["inner"].items()
        name = self.syntax.name(item["id"])
        static = replace(self.syntax, elided="'static")
        match kind:
            case "function":
                yield call(self.syntax, name, inner, Generics())
            case "constant":
                yield [f"const _: {self.syntax.type(inner['type'])} = {name};"]
            case "static":
                yield [f"fn f§() -> *const {static.type(inner['type'])} {{ &{name} }}"]
            case "type_alias":
                generics = self.syntax.generics(inner["generics"])
                yield [converts(generics, name + angled(generics.names), self.syntax.type(inner["type"]))]
            case "struct" | "enum":
                yield from self._data(item, name, inner)
                yield from self._implementations(inner["impls"])
            case "trait":
                yield from self._trait(name, inner)
                yield from self._implementations(inner["implementations"])

    def _data(self, item: Any, name: str, inner: Any) -> Iterator[Use]:
        generics = self.syntax.generics(inner["generics"])
        syntax = replace(self.syntax, self_type=name + angled(generics.names))
        head = f"fn f§{generics.head}(x: {syntax.self_type}){generics.where}"
        is_enum = "variants" in inner
        arms = []
        for shape in self.items(inner["variants"]) if is_enum else [item]:
            path = f"{name}::{shape['name']}" if is_enum else name
            kind = (shape["inner"]["variant"] if is_enum else inner)["kind"]
            is_open = self.may_grow or "non_exhaustive" in shape["attrs"]
            if isinstance(kind, str):
                arms.append(f"{path} {{ .. }}" if is_open else path)
                continue
            arms.append(f"{path} {{ .. }}")
            [(style, body)] = kind.items()
            is_open |= None in body if style == "tuple" else body["has_stripped_fields"]
            visible = self.items(body if style == "tuple" else body["fields"])
            fields = {identifier(field["name"]): syntax.type(field["inner"]["struct_field"]) for field in visible}
            if is_open:
                for field, of in fields.items():
                    # The second is for a type that has no public name.
                    yield [f"{head} {{ if let {path} {{ {field}: y, .. }} = &x {{{check}}} }}" for check in (f" let _: *const {of} = y; ", "")]
                continue
            literals = []
            for values in ({field: f"any::<{of}>()" for field, of in fields.items()}, dict.fromkeys(fields, "any()")):
                literals.append(f"({', '.join(values.values())})" if style == "tuple" else f" {{ {', '.join(map(': '.join, values.items()))} }}")
            yield [f"{head} {{ [x, {path}{literal}]; }}" for literal in literals]
        if is_enum or inner["kind"] == "unit":
            arms += ["_"] * (self.may_grow or "non_exhaustive" in item["attrs"])
            yield [f"{head} {{ match x {{ {' | '.join(arms)}{' => {}' * bool(arms)} }} }}"]

    def _implementations(self, ids: list[int | None]) -> Iterator[Use]:
        traits: dict[tuple[Generics, str], list[tuple[str, str]]] = {}
        ignored = UNSTABLE | UNWINDING if self.may_grow else UNSTABLE
        for block in (item["inner"]["impl"] for item in self.items(ids)):
            if block["blanket_impl"] or block["is_negative"]:
                continue
            named = replace(self.syntax, elided="'any")
            target = named.type(block["for"])
            syntax = replace(self.syntax, self_type=target)
            generics = syntax.generics(block["generics"])
            members = self.items(block["items"])
            bound = ""
            if block["trait"]:
                named = replace(named, self_type=target)
                types = [f"{one['name']} = {named.type(one['inner']['assoc_type']['type'])}" for one in members if "assoc_type" in one["inner"]]
                bound = named.path(block["trait"], *types)
            if "'any" in target + bound:
                generics += Generics(("'any",))
            if not bound:
                yield from member_uses(syntax, f"<{target}>", members, generics)
            elif block["trait"]["path"].rpartition("::")[2] not in ignored:
                # The second is for an associated type that has no public name.
                traits.setdefault((generics, target), []).append((bound, named.path(block["trait"])))
        for (generics, target), pairs in traits.items():
            yield [converts(generics, target, f"impl ?Sized + {' + '.join(bounds)}") for bounds in zip(*pairs, strict=True)]

    def _trait(self, name: str, inner: Any) -> Iterator[Use]:
        syntax = replace(self.syntax, self_type="This")
        own = syntax.generics(inner["generics"])
        trait = name + angled(own.names)
        members = self.items(inner["items"])
        types = {one["name"]: one["inner"]["assoc_type"]["bounds"] for one in members if "assoc_type" in one["inner"]}
        caller = own + Generics((f"This: ?Sized + {trait}",))
        for unsized, sized in zip(
            member_uses(syntax, f"<This as {trait}>", members, caller),
            member_uses(syntax, f"<This as {trait}>", members, caller + Generics(predicates=("This: Sized",))),
            strict=True,
        ):
            yield unsized + sized
        for target, bounds in {"This": inner["bounds"], **{f"This::{one}": bounds for one, bounds in types.items()}}.items():
            if bounds:
                yield [converts(caller, target, f"impl ?Sized + {syntax.bounds(bounds)}")]

        # The implementing type has nothing but the supertraits, and its associated types only their bounds.
        assigned = Generics(tuple(f"The{one}: {self.syntax.bounds(bounds)}" for one, bounds in types.items()))
        generics = self.syntax.generics(inner["generics"]) + assigned
        if inner["is_dyn_compatible"]:
            yield [f"fn f§{generics.head}(x: &dyn {name}{angled([*own.names, *(f'{one} = The{one}' for one in types)])}){generics.where} {{}}"]
        generics += Generics(("This",), predicates=(f"Self: {self.syntax.bounds(inner['bounds'])}",))
        head = f"struct S§<T>(T); impl{generics.head} {trait} for S§<({''.join(f'The{one}, ' for one in types)}This)>{generics.where}"
        required = [one for one in members if not any(body.get("has_body") or body.get("value") for body in one["inner"].values())]
        for defined in (required, members):
            yield [f"{head} {{ {' '.join(definition(self.syntax, one) for one in defined)} }}"]


def converts(generics: Generics, source: str, target: str) -> str:
    return f"fn f§{generics.head}(x: Of<{source}>) -> Of<{target}>{generics.where} {{ x }}"


def member_uses(syntax: Syntax, owner: str, members: list[Any], generics: Generics) -> Iterator[Use]:
    for member in members:
        path = f"{owner}::{identifier(member['name'])}"
        if function := member["inner"].get("function"):
            yield call(syntax, path, function, generics)
        elif constant := member["inner"].get("assoc_const"):
            returns = replace(syntax, elided="'static").returns(constant["type"])
            yield [f"fn f§{generics.head}(){returns}{generics.where} {{ {path} }}"]


def call(syntax: Syntax, path: str, function: Any, outer: Generics) -> Use:
    """A function with the same signature that calls this one."""
    own = syntax.generics(function["generics"])
    generics = outer + own
    inputs = function["sig"]["inputs"]
    output = function["sig"]["output"]
    types = [syntax.type(one) for _, one in inputs]
    # A free function must name the lifetime that a method's result takes from `self`.
    if inputs and inputs[0][0] == "self" and "&" in types[0]:
        lifetime = inputs[0][1].get("borrowed_ref", {}).get("lifetime")
        borrowing = replace(syntax, elided=lifetime or "'this")
        if borrowing.type(output) != syntax.type(output):
            syntax = borrowing
            types[0] = syntax.type(inputs[0][1])
            generics += Generics(() if lifetime else ("'this",))
    explicit = angled(name for name in own.names if not name.startswith("'"))
    body = f"{path}{explicit and '::'}{explicit}({', '.join(f'a{number}' for number in range(len(types)))})"
    header = function["header"]
    head = f"{'const ' * header['is_const']}{'unsafe ' * header['is_unsafe']}fn f§{generics.head}"
    head += f"({', '.join(f'a{number}: {one}' for number, one in enumerate(types))})"
    result = syntax.type(output)
    if header["is_async"]:
        result = f"impl «core::future::future::Future»<Output = {result}>"
    results = [f" -> {result}".removesuffix(" -> ()")]
    if result.startswith("impl "):
        results.insert(0, f" -> impl «core::marker::Send» + {result.removeprefix('impl ')}")
    # The last is for a result whose type has no public name.
    return [*(f"{head}{one}{generics.where} {{ {body} }}" for one in results), f"{head}{generics.where} {{ {body}; }}"]


def definition(syntax: Syntax, member: Any) -> str:
    """A trait's member, as an implementation writes it."""
    name = identifier(member["name"])
    [(kind, inner)] = member["inner"].items()
    if kind == "assoc_type":
        return f"type {name} = The{name};"
    if kind == "assoc_const":
        return f"const {name}: {syntax.type(inner['type'])} = loop {{}};"
    generics = syntax.generics(inner["generics"])
    inputs = ", ".join(f"{'self' if one == 'self' else '_'}: {syntax.type(of)}" for one, of in inner["sig"]["inputs"])
    output = inner["sig"]["output"]
    body = "loop {}"
    if output and "impl_trait" in output:
        body = "async { loop {} }" if "::Future»" in syntax.type(output) else "std::iter::empty()"
    return f"{'async ' * inner['header']['is_async']}fn {name}{generics.head}({inputs}){syntax.returns(output)}{generics.where} {{ {body} }}"
