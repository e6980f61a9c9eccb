"""Valid, missing, empty, null, wrong and boundary values for a field."""

import re
from random import Random

from .schema import Schema
from .tree import ABSENT, Json

# In each list of values the first is valid.
_BY_TYPE: dict[str, list[Json]] = {
    "string": ["other", "", "Not Valid!", "a" * 64, "a" * 254],
    "boolean": [True, False],
    "integer": [1, 0, -1, 2**31 - 1],
    "number": [1.5, 0, -1, 1e30],
    "quantity": ["2", "0", "-1", "0.0001", "1.5Gi", "64MB", 3],
    "int-or-string": [1, 0, -1, 65536, "", "http", "1", "0%", "100%", "101%", "Not Valid!"],
    "time": ["2020-01-02T03:04:05Z", "", "2020-01-02T03:04:05.5+02:00", "0001-01-01T00:00:00Z"],
    "micro-time": ["2020-01-02T03:04:05.000006Z", "", "2020-01-02T03:04:05Z"],
    "bytes": ["YWJj", "", "YWJj\nZGVm\n", "YQ", "not base64"],
    "any": [{"a": 1}, "a", 1, []],
}

# Each pass draws a few of these for each field.
_OCCASIONAL: dict[str, list[Json]] = {
    "string": [
        *("a" * length for length in (15, 16, 63, 128, 129, 253, 257, 1025)),
        *("UPPER", "a.b", "a_b", "a-", "1a", "7", "*", " a ", "größe", "..", "a/b/c", "a%b", "a:b", '<"&>'),
        *("example.test/a", "kubernetes.io/a"),
    ],
    "integer": [2, 100, 101, 255, 256, 511, 512, 600, 3601, 65535, 65536, 86401, 2**31, -(2**31), 2**63 - 1, 2**63],
    "quantity": ["", "1e3", "1024Mi", "100m", "+1", " 1", "9Ei", 0.5],
    "time": ["yesterday", "2020-01-02", "1969-12-31T23:59:59Z", "2020-02-30T00:00:00Z"],
}

# Strings with a syntax that the schema does not give, by field name.
_BY_NAME: dict[str, list[Json]] = {
    r"^ip$|IPs?$|^address(es)?$|^nameservers$": [
        *("192.0.2.9", "192.0.02.9", "2001:db8::9", "2001:DB8:0::9", "::ffff:192.0.2.9"),
        *("0.0.0.0", "127.0.0.1", "224.0.0.1", "None"),
    ],
    r"(?i)cidrs?$|^except$|Ranges$|^ips$": ["192.0.2.0/25", "192.0.2.1/25", "192.0.02.0/25", "2001:db8::/64", "2001:DB8::/64", "0.0.0.0/0"],
    r"(?i)path$|URLs$": ["/a", "a", "/", "/a/../b", "../a", "/a//b", "/a/*", "/*/a"],
    r"^url$": ["https://127.0.0.1:24699/a", "http://127.0.0.1:24699", "https://u@127.0.0.1:24699/?q#f", "https://"],
    r"(?i)host(name)?s?$": ["a.example.test", "*.example.test", "a.example.test.", "192.0.2.9"],
    r"(?i)expression$|^rule$": ["true", "1", "'a'", "1 +", " "],
    r"^apiVersion$": ["v1", "apps/v1", "a/b/c"],
    r"^status$": ["True", "False", "Unknown"],
    r"^operator$": ["Exists", "In", "Gt"],
    r"^iqn$": ["iqn.2020-01.test.example:a", "iqn.a", "eui.0123456789abcdef", "naa.1"],
}

_KEYS = ["other", "", "Not Valid!", "example.test/a", "kubernetes.io/a", "a" * 64, "a" * 254]
_RESOURCE_NAMES = ["cpu", "storage", "pods", "hugepages-2Mi"]
_WRONG_TYPES: list[Json] = ["a", 1, 1.5, True, ["a"], {"a": "b"}]


def valid(schema: Schema, name: str) -> Json:
    """Returns a small value that is likely to be valid for a field of this name."""
    if schema.type == "object":
        return {field: valid(child, field) for field, child in schema.fields.items() if field in (*schema.required, "name")}
    if schema.type == "array":
        return [valid(schema.element, name)]
    if schema.type == "map":
        return {"cpu" if schema.element.type == "quantity" else "key": valid(schema.element, "")}
    return _scalars(schema, name)[0]


def candidates(schema: Schema, name: str, current: Json, random: Random) -> list[Json]:
    """Returns the values to try for a field whose value in the base object is `current`, which may be ABSENT."""
    start = valid(schema, name) if current in (ABSENT, [], {}) else current
    values = [ABSENT, None, start]
    if schema.type == "object":
        values += [{}, {**start, "unknownField": 1}]
    elif schema.type == "array":
        values += [[], [*start, start[0]], start[::-1], _distinct(start[0], random.choice((2, 5, 9, 17, 33, 65, 101)))]
    elif schema.type == "map":
        keys = _KEYS + (_RESOURCE_NAMES if schema.element.type == "quantity" else [])
        values += [{}, *({**start, key: valid(schema.element, "")} for key in keys)]
    else:
        values += _scalars(schema, name)[1 if current == ABSENT else 0 :]
        if not schema.enum and schema.type in _OCCASIONAL:
            values += random.sample(_OCCASIONAL[schema.type], 2)
    return [value for value in [*values, random.choice(_WRONG_TYPES)] if value != current]


def _scalars(schema: Schema, name: str) -> list[Json]:
    if schema.enum:
        return [*schema.enum, "", "other"]
    named = (values for pattern, values in _BY_NAME.items() if schema.type == "string" and re.search(pattern, name))
    return next(named, []) + _BY_TYPE[schema.type]


def _distinct(item: Json, count: int) -> list[Json]:
    """Repeats an item, under different names if it has one."""
    if isinstance(item, str):
        return [f"{item}{index}" for index in range(count)]
    if isinstance(item, dict) and "name" in item:
        return [{**item, "name": f"{item['name']}{index}"} for index in range(count)]
    return [item] * count
