"""A client needs a sidecar at least as new, because an older sidecar ignores request fields that it does not know."""

from __future__ import annotations

import re

CLIENT_VERSION = "0.12.0"


def is_older(version: str) -> bool:
    """Whether the major and minor version of a sidecar are below this client's. An empty version is older."""
    return version != CLIENT_VERSION and _major_minor(version) < _major_minor(CLIENT_VERSION)


def _major_minor(version: str) -> list[int]:
    return [int(number) for number in re.findall("[0-9]+", version)[:2]]
