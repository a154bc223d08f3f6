"""The raw form of a result."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True)
class Result:
    """An effect's result as it is stored. An effect that returns one decides itself what is kept; others keep JSON."""

    body: bytes = b""
    content_type: str = ""
    metadata: Mapping[str, str] = field(default_factory=dict)
    """Anything short that belongs to the result, such as a status code."""
