"""Notices when an effect writes inside a Django transaction that began before it, as under ATOMIC_REQUESTS."""

from __future__ import annotations

import contextlib
import re
import sys
from collections.abc import Callable, Iterator
from typing import Any

from .commits import Commit, DjangoCommit

_READ = re.compile(r"\s*(SELECT|SAVEPOINT|RELEASE|ROLLBACK)\b", re.IGNORECASE)
_CALL = re.compile(r"\b(?!(COUNT|SUM|MIN|MAX|AVG|EXISTS|COALESCE|UPPER|LOWER)\()\w+\(", re.IGNORECASE)
"""A SELECT that calls any other function may write."""


@contextlib.contextmanager
def django_writes(depend_on: Callable[[Commit], None]) -> Iterator[None]:
    """Calls `depend_on` for each surrounding transaction that the block has written in."""
    written: set[Any] = set()

    def observe(execute: Callable[..., Any], sql: Any, params: Any, many: bool, context: Any) -> Any:
        if not isinstance(sql, str) or not _READ.match(sql) or _CALL.search(sql):
            written.add(context["connection"])
        return execute(sql, params, many, context)

    with contextlib.ExitStack() as wrappers:
        if sys.modules["django.conf"].settings.configured:
            options = {"initialized_only": True} if sys.modules["django"].VERSION >= (4, 1) else {}
            for connection in sys.modules["django.db"].connections.all(**options):
                if connection.in_atomic_block:
                    wrappers.enter_context(connection.execute_wrapper(observe))
        yield
    for connection in written:
        depend_on(DjangoCommit(connection))
