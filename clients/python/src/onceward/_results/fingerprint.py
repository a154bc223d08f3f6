"""The bytes that a value's fingerprint is made of, the same in every language."""

from __future__ import annotations

import json
from typing import Any

from .plain import plain


def canonical(value: Any) -> bytes:
    """Text and bytes as they are, anything else as RFC 8785 writes it, with integers in full."""
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    simple = plain(value)
    try:
        return (simple if isinstance(simple, str) else _written(simple)).encode()
    except UnicodeEncodeError:
        raise ValueError("the fingerprint holds text that is not UTF-8: use its hex or base64 form") from None


def _written(value: Any) -> str:
    if isinstance(value, float):
        raise ValueError(
            f"{value} is a fraction, which languages write differently: "
            "leave it out of the fingerprint, or pass it as text or in the smallest unit"
        )
    if isinstance(value, dict):
        # By UTF-16, as JavaScript compares text.
        members = sorted(value.items(), key=lambda member: member[0].encode("utf-16-be", "surrogatepass"))
        return "{" + ",".join(f"{_written(name)}:{_written(member)}" for name, member in members) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(_written, value)) + "]"
    return json.dumps(value, ensure_ascii=False)
