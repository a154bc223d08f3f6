"""Django support: an Idempotency-Key middleware, and `once` for functions that write through the ORM."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, ParamSpec, TypeVar, Unpack

from django.db import DEFAULT_DB_ALIAS, connections

from .._attempt import attempt
from .._client import _check_blocking
from .._decorator import decorator
from .._options import Key, Options
from .._results.codec import codec_of
from ._middleware import IdempotencyKey, idempotent
from ._settings import client

__all__ = ["IdempotencyKey", "client", "idempotent", "once"]

P = ParamSpec("P")
T = TypeVar("T")


def once(
    operation: str, /, *, key: Callable[..., Key], using: str = DEFAULT_DB_ALIAS, **options: Unpack[Options]
) -> Callable[[Callable[P, T]], Callable[P, T]]:
    """Runs the decorated function once per key, in `atomic(using)` together with the effect's row.

    It is `repeatable` by default: after a rollback it runs again, including anything it does outside the database.
    A write to another database is rejected. The retry window is 89 days, unless the call or the client sets it.
    """

    def run(operation: str, key: Key, effect: Callable[[], Any], **given: Any) -> Any:
        _check_blocking(effect)
        given["returns"] = codec_of(effect, given.get("returns")).hint or type(None)
        given.setdefault("retry_window", client()._defaults.get("retry_window", 0))
        return client().once(operation, key, lambda: attempt().in_tx(connections[using], effect), **given)

    return decorator(run, operation, {"key": key, "repeatable": True, **options})
