"""The raw form of a result."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True)
class Result:
    """A result in its stored form. Return one to control what is stored. Any other return value is stored as JSON."""

    body: bytes = b""
    content_type: str = ""
    metadata: Mapping[str, str] = field(default_factory=dict)
    """Short values that belong to the result, such as a status code."""
