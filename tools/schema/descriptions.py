"""The descriptions of all minors: descriptions.lz4 has the base minor's, and minors.lz4 those that differ in another."""

import importlib

from .table import BASE

# The block of each definition, as generate.py writes it.
Blocks = dict[str, str]


def unpack(packed: bytes) -> Blocks:
    text = importlib.import_module("lz4.block").decompress(packed[4:], int.from_bytes(packed[:4], "little")).decode()
    return {block.partition("\t")[0]: block for block in text.split("\0") if block}


def pack(blocks: Blocks) -> bytes:
    raw = "\0".join(blocks.values()).encode()
    packed: bytes = importlib.import_module("lz4.block").compress(raw, mode="high_compression", compression=12, store_size=False)
    return len(raw).to_bytes(4, "little") + packed


def of_minor(base: Blocks, differences: Blocks, minor: int) -> Blocks:
    prefix = f"v1.{minor} "
    return base | {name.removeprefix(prefix): block.removeprefix(prefix) for name, block in differences.items() if name.startswith(prefix)}


def differences(all_blocks: dict[int, Blocks], structs: dict[int, set[str]]) -> Blocks:
    """The inverse of `of_minor`. It leaves out the API types that a minor's table lacks."""
    return {
        f"v1.{minor} {name}": f"v1.{minor} {block}"
        for minor, blocks in sorted(all_blocks.items())
        for name, block in sorted(blocks.items())
        if block != all_blocks[BASE].get(name) and (name in structs[minor] or not name.startswith("io.k8s.api."))
    }
