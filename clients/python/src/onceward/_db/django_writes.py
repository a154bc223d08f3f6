"""Notices Django writes that the effect does not control: in a surrounding transaction, or in another database."""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Callable, Iterator
from typing import Any

from .._errors import UnguardedWrite, warn_once
from .commit_state import Commit
from .commits import DjangoCommit
from .statements import is_write, may_write


@contextlib.contextmanager
def django_writes(depend_on: Callable[[Commit], None], on_write: Callable[[Any], None]) -> Iterator[None]:
    """Calls `depend_on` for each surrounding transaction that the block has written in.

    `on_write` gets the connection before each such write.
    """
    written: set[Any] = set()

    def observe(execute: Callable[..., Any], sql: Any, params: Any, many: bool, context: Any) -> Any:
        if may_write(sql):
            written.add(context["connection"])
            on_write(context["connection"])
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


@contextlib.contextmanager
def other_aliases(own: Any, operation: str) -> Iterator[None]:
    """Warns if the block writes to a database that has no effect row, because a retry would repeat that write."""
    written: set[str] = set()
    guarded: set[str] = set()

    def observe(execute: Callable[..., Any], sql: Any, params: Any, many: bool, context: Any) -> Any:
        if is_write(sql):
            (guarded if "onceward_effects" in sql else written).add(context["connection"].alias)
        return execute(sql, params, many, context)

    connections = sys.modules["django.db"].connections
    try:
        with contextlib.ExitStack() as wrappers:
            for alias in connections:
                if alias != own.alias:
                    wrappers.enter_context(connections[alias].execute_wrapper(observe))
            yield
    finally:
        for alias in written - guarded:
            text = (
                f"{operation!r} wrote to the database {alias!r}, but its transaction is on {own.alias!r}, so a retry "
                f"can repeat that write. Pass using={alias!r} to onceward.django.once, or use in_tx on each database."
            )
            warn_once((operation, f"alias {alias}"), UnguardedWrite(text))
