"""Queries the database about the transaction of a connection whose library does not report it."""

from __future__ import annotations

import contextlib
import re
import secrets
from collections.abc import Awaitable, Callable
from time import monotonic
from typing import Any

from .drivers import RowError, is_idle, now

ABORTED = re.compile("25P02|InFailedSql|is aborted")
"""PostgreSQL's error for any statement in a transaction that has failed."""


class Probe:
    """Only statements that cannot abort a transaction are allowed to fail here."""

    def __init__(self, tx: Any, query: Callable[[str], Awaitable[Any]]) -> None:
        self._tx = tx
        self._query = query
        self.dialect = ""
        """`postgresql`, `mysql` or `sqlite`, after `autocommits`."""

    async def _succeeds(self, sql: str) -> bool:
        try:
            await self._query(sql)
        except RowError:
            return False
        return True

    async def _identify(self) -> str:
        try:
            version = await self._query("SELECT version()")
        except RowError:
            if await self._succeeds("SELECT sqlite_version()"):
                return "sqlite"
            raise
        return "mysql" if str(version)[:1].isdigit() else "postgresql"

    async def autocommits(self) -> bool:
        """Whether the next statement would be committed on its own."""
        self.dialect = self.dialect or await self._identify()
        if self.dialect != "sqlite":  # Outside a transaction, PostgreSQL rejects the first and MySQL the second.
            return not (
                await self._succeeds("SAVEPOINT onceward") and await self._succeeds("RELEASE SAVEPOINT onceward")
            )
        await self._query("DELETE FROM onceward_effects WHERE 0")  # A driver may begin at the first write.
        return await self._succeeds("BEGIN") and await self._succeeds("ROLLBACK")

    async def mark(self) -> str:
        """Identifies the current transaction, for `has_committed`."""
        if self.dialect == "postgresql":
            return str(int(await self._query("SELECT txid_current()")))
        name = f"onceward_{secrets.token_hex(8)}"
        await self._query(f"SAVEPOINT {name}")
        return name

    async def has_committed(self, mark: str, has_row: Callable[[], Awaitable[bool]]) -> bool | None:
        """None while the transaction is open. On a connection that is closed or released, it counts as committed."""
        try:
            closed = getattr(self._tx, "is_closed", False)  # A query might reconnect.
            if closed() if callable(closed) else closed:
                return True
            if self.dialect == "postgresql":
                return await self._status_in_postgresql(mark, has_row)
            if await self._succeeds(f"RELEASE SAVEPOINT {mark}"):
                await self._query(f"SAVEPOINT {mark}")  # For the next check.
                return None
            if is_idle(self._tx) is False:  # Releasing an enclosing savepoint removes the mark too.
                return None
            was_idle = self.dialect == "mysql" and await self._succeeds("SET TRANSACTION READ WRITE")
            return await self._read(has_row, was_idle)
        except RowError as error:
            return None if ABORTED.search(repr(error.__cause__)) else True

    async def _status_in_postgresql(self, mark: str, has_row: Callable[[], Awaitable[bool]]) -> bool | None:
        before = monotonic()
        found = await self._query(f"SELECT txid_status({mark}) || ':' || EXTRACT(EPOCH FROM clock_timestamp() - now())")
        status, _, age = str(found).partition(":")
        if status == "in progress":
            return None
        return await self._read(has_row, float(age or "inf") <= monotonic() - before)

    async def _read(self, has_row: Callable[[], Awaitable[bool]], was_idle: bool) -> bool:
        """Reads the row, and ends the transaction that the driver may have begun for these queries."""
        try:
            return await has_row()
        finally:
            if was_idle:
                with contextlib.suppress(Exception):  # Some drivers reject this in autocommit mode.
                    await now(self._tx.rollback())
