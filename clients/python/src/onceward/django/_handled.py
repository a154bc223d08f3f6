"""Reports the exceptions that REST framework and Django Ninja handle inside a view, which no middleware gets.

Otherwise a status that an exception handler has copied from a provider would count as the view's own. Neither framework
has a signal for this, so their entry points are wrapped.
"""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import Any

from ._request import ninja_operation

_OBSERVED = "onceward_observed"


def observe_errors(view: Any, method: str) -> None:
    """Makes the view's framework note each exception in `request.onceward_call`."""
    if (operation := ninja_operation(view, method)) is not None:
        _observe(operation.api, "on_exception", lambda request: request)
    elif hasattr(kind := getattr(view, "cls", None), "handle_exception"):
        _observe(kind, "handle_exception", lambda api: getattr(api, "request", None))


def _observe(owner: Any, name: str, request_of: Callable[[Any], Any]) -> None:
    handle = getattr(owner, name)
    if hasattr(handle, _OBSERVED):
        return

    @functools.wraps(handle)
    def observed(first: Any, exc: Exception) -> Any:
        if (call := getattr(request_of(first), "onceward_call", None)) is not None:
            call.error = exc
        return handle(first, exc)

    setattr(observed, _OBSERVED, True)
    setattr(owner, name, observed)
