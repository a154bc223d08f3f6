"""Reads the ONCEWARD setting."""

from __future__ import annotations

import functools
from typing import Any

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.utils.module_loading import import_string

from .._client import Client

_NAMES = ("BODY_MEMORY", "CLIENT", "SCOPE")
_default_client = functools.cache(Client)


def setting(name: str) -> Any:
    """An entry of ONCEWARD, imported if it is a dotted path. None if it is not set."""
    given = getattr(settings, "ONCEWARD", {})
    if unknown := given.keys() - _NAMES:
        raise ImproperlyConfigured(f"ONCEWARD has unknown entries {sorted(unknown)}: use {', '.join(_NAMES)}")
    value = given.get(name)
    return import_string(value) if isinstance(value, str) else value


def client() -> Client:
    """`ONCEWARD["CLIENT"]`, or a shared client for ONCEWARD_ADDRESS."""
    given = setting("CLIENT") or _default_client()
    if not isinstance(given, Client):
        raise ImproperlyConfigured(f'ONCEWARD["CLIENT"] must be an onceward.Client, but is {given!r}')
    return given
