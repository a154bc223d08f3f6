"""Functions that happen once for each key that is made of their arguments."""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import Any

from ._results.types import restorer_of


def decorator(run: Callable[..., Any], operation: str, options: dict[str, Any]) -> Callable[..., Any]:
    """What `client.once` returns without an effect. `run` is how the client runs one."""
    key = options.pop("key", None)
    if not callable(key):
        raise TypeError("give the key that is made of the arguments, as in key=lambda order: order.id")
    fingerprint = options.pop("fingerprint", None)

    def decorate(function: Callable[..., Any]) -> Callable[..., Any]:
        try:
            restorer_of(function, options.get("returns"))
        except TypeError as error:
            if "is not known when it runs" not in str(error):  # It may be defined further down.
                raise

        @functools.wraps(function)
        def once(*args: Any, **named: Any) -> Any:
            said = dict(options)
            if fingerprint is not None:
                said["fingerprint"] = fingerprint(*args, **named)
            if "ask" in options:
                said["ask"] = functools.partial(options["ask"], *args, **named)
            return run(operation, key(*args, **named), functools.partial(function, *args, **named), **said)

        return once

    return decorate
