"""Generates values from a structural schema.

The generator does not solve CEL rules or `oneOf`. The server's validation errors guide it: `repair` replaces the refused part with
another random one, and moves up to the parent when that keeps failing.
"""

import contextlib
import math
import random
import re
import warnings
from collections import Counter
from typing import Any

Json = dict[str, Any]

# Optional fields below this depth are left out, which keeps objects with several pod templates small.
MAX_DEPTH = 6
# Replacements of one field before its parent is replaced.
ATTEMPTS_PER_FIELD = 12

FORMATS = {
    "byte": "YQ==",
    "cidr": "192.0.2.0/24",
    "date": "2026-01-02",
    "date-time": "2026-01-02T03:04:05Z",
    "duration": "1h",
    "email": "user@example.com",
    "ipv4": "192.0.2.1",
    "ipv6": "2001:db8::1",
    "uri": "https://example.com/a",
    "uuid": "123e4567-e89b-42d3-a456-426614174000",
}
STRINGS = ["a", "example", "Example", "v1", "1", "10s", "1Gi", "10%", "/a", "example.com", "example.com/a", "v1.2.3", "0 0 * * *", *FORMATS.values()]


class Generator:
    def __init__(self, seed: str) -> None:
        self.random = random.Random(seed)
        self.failures: Counter[str] = Counter()

    def value(self, schema: Json, density: float = 1.0, depth: int = 0) -> object:
        """`density` is the probability that an optional field is set."""
        for part in [schema, *schema.get("allOf", [])]:
            if part.get("enum"):
                return self.random.choice(part["enum"])
        if "default" in schema and schema.get("type") != "object" and self.random.getrandbits(1):
            return schema["default"]
        match schema.get("type", "integer" if schema.get("x-kubernetes-int-or-string") else "object"):
            case "string":
                return self.string(schema)
            case "integer" | "number":
                return self.number(schema)
            case "boolean":
                return bool(self.random.getrandbits(1))
            case "array":
                count = min(max(schema.get("minItems", 1), 1), schema.get("maxItems", math.inf))
                return [self.value(schema["items"], density, depth) for _ in range(count)]
        return self.fields(schema, density, depth)

    def fields(self, schema: Json, density: float = 1.0, depth: int = 0) -> Json:
        result: Json = {
            name: self.value(field, density, depth + 1)
            for name, field in schema.get("properties", {}).items()
            if name in schema.get("required", []) or (depth < MAX_DEPTH and self.random.random() < density)
        }
        if isinstance(values := schema.get("additionalProperties"), dict):
            result |= {f"key{n}": self.value(values, density, depth + 1) for n in range(schema.get("minProperties", 1))}
        if schema.get("x-kubernetes-embedded-resource"):
            result |= {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "example"}}
        return result

    def number(self, schema: Json) -> int:
        lowest = math.ceil(schema.get("minimum", 1)) + schema.get("exclusiveMinimum", False)
        highest = math.floor(schema.get("maximum", lowest + 2)) - schema.get("exclusiveMaximum", False)
        step = schema.get("multipleOf", 1)
        return int(math.ceil(min(lowest + self.random.randrange(3), highest) / step) * step)

    def string(self, schema: Json) -> str:
        if schema.get("format") in FORMATS:
            return FORMATS[schema["format"]]
        pattern = schema.get("pattern", "")
        rules = " ".join(rule["rule"] for rule in schema.get("x-kubernetes-validations", []))
        words: list[str] = STRINGS + re.findall(r"[A-Za-z]{2,}", pattern) + re.findall(r"""['"]([\w./-]+)['"]""", rules)
        candidates = [word.ljust(schema.get("minLength", 0), "a")[: schema.get("maxLength")] for word in words]
        # Python does not read every Go pattern. The server decides in the end.
        with contextlib.suppress(re.error), warnings.catch_warnings():
            warnings.simplefilter("ignore")
            candidates = [word for word in candidates if re.search(pattern, word)] or candidates
        return self.random.choice(candidates)

    def repair(self, root: Json, schema: Json, path: str) -> None:
        """Replaces or drops the value at `path`, such as `spec.rules[0].name`. For an error at the root, `spec` is replaced."""
        trail = locate(root, schema, path) or locate(root, schema, "spec")
        while trail:
            place = str([key for _, key, _, _ in trail])
            parent, key, field, is_optional = trail.pop()
            self.failures[place] += 1
            if not trail or self.failures[place] % ATTEMPTS_PER_FIELD:
                parent[key] = self.value(field, self.random.random() ** 2, len(trail) + 1)
                return
            if is_optional:
                del parent[key]
                return


def locate(root: Json, schema: Json, path: str) -> list[tuple[Any, str | int, Json, bool]]:
    """For each step of `path` that exists: its container, its key, its schema, and whether it is optional."""
    trail: list[tuple[Any, str | int, Json, bool]] = []
    value: Any = root
    for name in re.findall(r"[^.\[\]]+", path):
        if isinstance(value, list) and name.isdigit() and int(name) < len(value):
            trail.append((value, int(name), schema["items"], False))
        elif isinstance(value, dict) and name in value:
            field = schema.get("properties", {}).get(name) or schema.get("additionalProperties")
            trail.append((value, name, field if isinstance(field, dict) else {}, name not in schema.get("required", [])))
        else:
            break
        _, key, schema, _ = trail[-1]
        value = trail[-1][0][key]
    return trail
