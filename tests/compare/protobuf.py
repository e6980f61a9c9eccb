"""Checks the framing of a Kubernetes protobuf list, without a schema."""

from collections.abc import Iterator

MEDIA_TYPE = "application/vnd.kubernetes.protobuf"
_MAGIC = b"k8s\0"
_VARINT, _LENGTH_DELIMITED = 0, 2


def item_names(content: bytes) -> list[str]:
    """Returns `metadata.name` of each item. Raises ValueError if the content is malformed."""
    if not content.startswith(_MAGIC):
        raise ValueError("missing protobuf prefix")
    messages = [content.removeprefix(_MAGIC)]
    # Unknown.raw, List.items, metadata, name.
    for number in (2, 2, 1, 1):
        messages = [field for message in messages for field in _fields(message, number)]
    return [name.decode() for name in messages]


def _fields(message: bytes, number: int) -> Iterator[bytes]:
    offset = 0
    while offset < len(message):
        tag, offset = _varint(message, offset)
        value, offset = _varint(message, offset)
        if tag & 7 == _VARINT:
            continue
        if tag & 7 != _LENGTH_DELIMITED or offset + value > len(message):
            raise ValueError(f"malformed field {tag >> 3}")
        if tag >> 3 == number:
            yield message[offset : offset + value]
        offset += value


def _varint(message: bytes, offset: int) -> tuple[int, int]:
    value = 0
    for index, byte in enumerate(message[offset : offset + 10]):
        value |= (byte & 0x7F) << (7 * index)
        if byte < 0x80:
            return value, offset + index + 1
    raise ValueError("truncated varint")
