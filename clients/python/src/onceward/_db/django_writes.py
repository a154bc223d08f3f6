"""Notices Django writes that the effect does not control: in a surrounding transaction, or in another database."""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Callable, Iterator
from typing import Any

from .._current import RUNNING
from .commit_state import Commit
from .commits import DjangoCommit
from .drivers import TransactionMisuse
from .statements import is_query, may_write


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
def only_alias_of(own: Any) -> Iterator[None]:
    """Rejects a write to a database that has no effect row, because a retry would repeat that write."""
    attempt = RUNNING.get()
    guarded: set[str] = set()

    def observe(execute: Callable[..., Any], sql: Any, params: Any, many: bool, context: Any) -> Any:
        other = context["connection"]
        text = sql.as_string(other.connection) if hasattr(sql, "as_string") else sql
        text = text.decode(errors="replace") if isinstance(text, bytes) else text
        if not is_query(text) and RUNNING.get() is attempt:  # An inner call protects its own writes.
            if "onceward_effects" in text:
                guarded.add(other.alias)
            elif other.alias not in guarded or other.get_autocommit():
                raise TransactionMisuse(
                    f"the effect's transaction is on the database {own.alias!r}, so a retry could repeat this write to "
                    f"{other.alias!r}: use in_tx on each database, or pass using={other.alias!r} to "
                    "onceward.django.once if the effect writes only there"
                )
        return execute(sql, params, many, context)

    connections = sys.modules["django.db"].connections
    with contextlib.ExitStack() as wrappers:
        for alias in connections:
            if alias != own.alias:
                wrappers.enter_context(connections[alias].execute_wrapper(observe))
        yield
