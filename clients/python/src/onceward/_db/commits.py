"""Follows a transaction that the application owns, so that success is never stored before its commit."""

from __future__ import annotations

import asyncio
import contextlib
import sys
import weakref
from typing import Any

from .._transport.runtime import run_blocking
from .commit_state import Commit
from .drivers import RowError, external_connection, is_async, is_django, is_idle, is_session, packages_of, style_of
from .rows import Row

_TRANSACTION_START = "SELECT EXTRACT(EPOCH FROM now())::text"
"""Distinguishes the PostgreSQL transactions of one connection."""
_IDLE, _IN_TRANSACTION, _IN_ERROR = 0, 2, 3
"""Values of libpq's transaction status."""


async def follow(row: Row) -> Commit:
    """Starts to follow the open transaction that holds the row."""
    tx, row_id = row.tx, row.id
    if is_django(tx) and tx.in_atomic_block:
        return DjangoCommit(tx, row_id)
    if is_session(tx) and external_connection(tx) is None:
        from .sqlalchemy_commits import SessionCommit  # noqa: PLC0415  # An optional dependency.

        return SessionCommit(getattr(tx, "sync_session", tx), row_id)
    if style_of(tx) == "sqlalchemy":
        from .sqlalchemy_commits import ConnectionCommit  # noqa: PLC0415

        connection = external_connection(tx) or tx
        return ConnectionCommit(getattr(connection, "sync_connection", connection), row_id)
    commit = _PolledCommit(tx.connection if is_django(tx) else tx, row_id) if row.probe is None else _AskedCommit(row)
    await commit.start()
    return commit


class DjangoCommit(Commit):
    """Django has no rollback hook, but it drops the commit hooks of a transaction or savepoint that it rolls back."""

    def __init__(self, connection: Any, row_id: str = "") -> None:
        super().__init__(row_id)
        self._connection = connection

        def on_commit() -> None:
            # After a caught SQL error PostgreSQL turns COMMIT into ROLLBACK, and Django still runs its hooks.
            committed = True
            with contextlib.suppress(RowError):
                committed = not row_id or run_blocking(Row(connection, row_id).exists())
            self._end(committed)

        weakref.finalize(on_commit, self._end, False).atexit = False
        connection.on_commit(on_commit)

    def is_current(self) -> bool:
        current = sys.modules["django.db"].connections[self._connection.alias]
        return self.state == "open" and current is self._connection and current.in_atomic_block


class _AskedCommit(Commit):
    """For a library that does not report its transactions: queries the database when the effect returns."""

    has_hook = False

    def __init__(self, row: Row) -> None:
        super().__init__(row.id)
        assert row.probe is not None
        self._row, self._probe = row, row.probe
        self._mark = ""

    async def start(self) -> None:
        self._mark = await self._probe.mark()

    async def refresh(self) -> None:
        if (
            self.state == "open"
            and (committed := await self._probe.has_committed(self._mark, self._row.exists)) is not None
        ):
            self._end(committed)


class _PolledCommit(Commit):
    """Inspects the connection when the effect returns.

    By then a pool may have lent the connection to another caller, so nothing here may end a driver's transaction. An
    ended transaction counts as committed unless its row can be read back safely and is missing.
    """

    has_hook = False

    def __init__(self, tx: Any, row_id: str) -> None:
        super().__init__(row_id)
        self._tx = tx
        self._row = Row(tx, row_id)
        self._packages = set(packages_of(tx))
        self._transaction: object = None

    async def start(self) -> None:
        if self._packages & {"psycopg", "psycopg2"}:
            self._transaction = await self._row.value_of(_TRANSACTION_START)

    async def refresh(self) -> None:
        try:
            if await self._is_open():
                return
        except RowError:  # The connection broke inside a transaction.
            return
        committed = True
        with contextlib.suppress(Exception):  # Each driver has its own error for a closed or released connection.
            committed = not await self._is_missing()
        self._end(committed)

    async def _is_open(self) -> bool:
        tx = self._tx
        if self._transaction is not None:
            status = tx.info.transaction_status
            if status != _IN_TRANSACTION:
                return bool(status == _IN_ERROR)
            query = self._query_libpq if "psycopg" in self._packages else self._row.value_of
            return await query(_TRANSACTION_START) == self._transaction
        try:
            # With autocommit=False, sqlite3 always reports an open transaction.
            always_open = "sqlite3" in self._packages and getattr(tx, "autocommit", None) is False
            return is_idle(tx) is False and not always_open
        except Exception:  # Closed or released.
            return False

    async def _is_missing(self) -> bool:
        tx = self._tx
        if "psycopg" in self._packages:
            if "psycopg_pool" in sys.modules or tx.info.transaction_status not in (_IDLE, _IN_TRANSACTION):
                return False
            return await self._query_libpq(self._row.count_query) == "0"
        return bool(self._packages & {"asyncpg", "sqlite3", "aiosqlite"}) and not await self._row.exists()

    async def _query_libpq(self, sql: str) -> str:
        """Unlike a psycopg cursor, libpq does not begin a transaction."""
        tx = self._tx
        if is_async(tx):
            async with tx.lock:
                result = await asyncio.to_thread(tx.pgconn.exec_, sql.encode())
        else:
            with tx.lock:
                result = tx.pgconn.exec_(sql.encode())
        if not result.ntuples:
            raise RowError(result.error_message.decode(errors="replace"))
        return str(result.get_value(0, 0), "ascii")
