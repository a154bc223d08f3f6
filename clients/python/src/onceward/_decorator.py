"""Functions that happen once for each key that is made of their arguments."""

from __future__ import annotations

import contextlib
import functools
import inspect
from collections.abc import Callable
from typing import Any

from ._options import check_names
from ._results.codec import codec_of
from ._results.types import UnresolvedType


def decorator(run: Callable[..., Any], operation: str, options: dict[str, Any]) -> Callable[..., Any]:
    """What `client.once` returns without an effect. `run` is how the client runs one."""
    key = options.pop("key", None)
    if not callable(key):
        raise TypeError("key must be a function of the arguments, such as key=lambda payment: payment.id")
    check_names(options)
    fingerprint = options.pop("fingerprint", None)

    def decorate(function: Callable[..., Any]) -> Callable[..., Any]:
        with contextlib.suppress(UnresolvedType):  # It may be defined further down.
            codec_of(function, options.get("returns"))

        @functools.wraps(function)
        def once(*args: Any, **named: Any) -> Any:
            said = dict(options)
            if fingerprint is not None:
                said["fingerprint"] = fingerprint(*args, **named)
            if "ask" in options:
                said["ask"] = functools.partial(options["ask"], *args, **named)
            return run(operation, key(*args, **named), functools.partial(function, *args, **named), **said)

        # Frameworks await a function only if it is an `async def`.
        @functools.wraps(function)
        async def once_async(*args: Any, **named: Any) -> Any:
            return await once(*args, **named)

        return once_async if inspect.iscoroutinefunction(run) else once

    return decorate
