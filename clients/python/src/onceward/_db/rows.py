"""The row of an effect, through whatever connection the effect uses.

Drivers are known by what they can do, so none of them has to be installed. Each step may be awaited: where a connection
blocks, the whole coroutine has run when it is started.
"""

from __future__ import annotations

import inspect
import sys
from typing import Any

from .._errors import OncewardError

SCHEMA = """CREATE TABLE IF NOT EXISTS onceward_effects (
  id CHAR(64) NOT NULL PRIMARY KEY,
  result TEXT,
  created_at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP
)"""
"""Makes the table that `first_time`, `once_in` and `in_tx` write to, in PostgreSQL, MySQL, MariaDB and SQLite."""

_MYSQL_SYNTAX_ERROR = "1064"
"""An error that leaves the transaction whole."""
_PLACEHOLDERS = {"qmark": "?", "numeric": ":1", "named": ":result", "sqlalchemy": ":result", "asyncpg": "$1"}


class RowError(OncewardError):
    """The row could not be written or read: the transaction is undone, or has to be."""


async def now(value: Any) -> Any:
    """The value, awaited where it has to be."""
    return await value if inspect.isawaitable(value) else value


def is_async(tx: Any) -> bool:
    """Whether the connection is one of asyncio."""
    return _is_asyncpg(tx) or any(
        inspect.iscoroutinefunction(getattr(tx, name, None)) for name in ("commit", "execute")
    )


def _is_asyncpg(tx: Any) -> bool:
    return hasattr(tx, "is_in_transaction")


def _packages(tx: Any) -> list[str]:
    return [kind.__module__.partition(".")[0] for kind in type(tx).__mro__]


def _style(tx: Any) -> str:
    """How the driver writes placeholders, as the module of a driver says itself."""
    if _is_asyncpg(tx):
        return "asyncpg"
    packages = _packages(tx)
    if "sqlalchemy" in packages:
        return "sqlalchemy"
    styles = (getattr(sys.modules.get(package), "paramstyle", None) for package in packages)
    return next((style for style in styles if style), "format")


def is_idle(tx: Any) -> bool | None:
    """Whether no transaction has begun. None = the driver cannot tell, or begins one by itself when that is needed."""
    if _is_asyncpg(tx):
        return not tx.is_in_transaction()
    in_transaction = getattr(tx, "in_transaction", None)
    if hasattr(tx, "isolation_level") and in_transaction is not None:  # sqlite3, aiosqlite
        by_itself = tx.isolation_level is not None and getattr(tx, "autocommit", -1) is not True
        return None if by_itself and not in_transaction else not in_transaction
    if hasattr(tx, "in_atomic_block"):  # Django
        return not tx.in_atomic_block and bool(tx.get_autocommit())
    status = getattr(getattr(tx, "info", None), "transaction_status", None)
    if status is not None and hasattr(tx, "autocommit"):  # psycopg
        return None if status == 0 and not tx.autocommit else status == 0
    if hasattr(tx, "server_status") and hasattr(tx, "get_autocommit"):  # PyMySQL, aiomysql
        begun = bool(tx.server_status & 1)
        return None if not begun and not tx.get_autocommit() else not begun
    if callable(in_transaction):  # SQLAlchemy
        return None if not in_transaction() else False
    return None


class Row:
    """The row of one effect in one transaction."""

    def __init__(self, tx: Any, number: str) -> None:
        if not any(hasattr(tx, method) for method in ("cursor", "execute")) or hasattr(tx, "acquire"):
            raise TypeError(f"{type(tx).__name__} is no connection: take one, and begin a transaction on it")
        self._tx = tx
        self._style = _style(tx)
        self._id = number  # It is hex, and needs no placeholder.
        self._is_mysql = False

    async def insert(self) -> bool:
        """Writes the row; False where it was there before."""
        if is_idle(self._tx):
            raise RuntimeError("the row belongs into the transaction of the effect: begin one on this connection first")
        insert = f"INTO onceward_effects (id) VALUES ('{self._id}')"
        try:
            count, _ = await self._ask(f"INSERT {insert} ON CONFLICT (id) DO NOTHING")
        except RowError as error:
            if _MYSQL_SYNTAX_ERROR not in str(error):
                raise
            self._is_mysql = True
            count, _ = await self._ask(f"INSERT IGNORE {insert}")
        return count == 1

    async def save(self, result: str) -> None:
        """Keeps what the effect has returned."""
        placeholder = _PLACEHOLDERS.get(self._style, "%s" if self._style == "format" else "%(result)s")
        await self._ask(f"UPDATE onceward_effects SET result = {placeholder} WHERE id = '{self._id}'", result)

    async def read(self) -> str | None:
        """What was kept, None where the row has no result."""
        # The row may be younger than what a transaction of MySQL sees of the table.
        lock = " LOCK IN SHARE MODE" if self._is_mysql else ""
        _, row = await self._ask(f"SELECT result FROM onceward_effects WHERE id = '{self._id}'{lock}")
        kept = (next(iter(row.values())) if isinstance(row, dict) else row[0]) if row is not None else None
        return kept.decode() if isinstance(kept, (bytes, bytearray)) else kept

    async def _ask(self, sql: str, result: str | None = None) -> tuple[int, Any]:
        """The number of rows that a statement has written, and the first that it has found."""
        try:
            return await self._execute(sql, result)
        except Exception as error:  # Each driver has classes of its own.
            raise RowError(f"the row of the effect could not be written or read, see SCHEMA: {error}") from error

    async def _execute(self, sql: str, result: str | None) -> tuple[int, Any]:
        reads = sql.startswith("SELECT")
        if self._style == "asyncpg":
            if reads:
                return 0, await self._tx.fetchrow(sql)
            status: str = await self._tx.execute(sql, *([] if result is None else [result]))
            return int(status.rpartition(" ")[2]), None
        if self._style == "sqlalchemy":
            from sqlalchemy import text  # noqa: PLC0415  # Whoever passes its connection has it.

            answer = await now(self._tx.execute(text(sql), {} if result is None else {"result": result}))
            return (0, answer.first()) if reads else (answer.rowcount, None)
        cursor = await now(self._tx.cursor())
        try:
            named = self._style in ("named", "pyformat")
            values = [] if result is None else [{"result": result} if named else [result]]
            await now(cursor.execute(sql, *values))
            return (0, await now(cursor.fetchone())) if reads else (cursor.rowcount, None)
        finally:
            await now(cursor.close())


async def begin(tx: Any) -> Any:
    """Begins a transaction, and returns what ends it: an object with `commit` and `rollback`."""
    idle = is_idle(tx)
    if idle is False:
        raise RuntimeError("a transaction has begun on this connection: end it first, or use once_in within it")
    if hasattr(tx, "in_atomic_block"):
        raise RuntimeError("Django begins transactions itself: use once_in within transaction.atomic()")
    if _is_asyncpg(tx):
        transaction = tx.transaction()
        await transaction.start()
        return transaction
    if idle:
        await _say(tx, "BEGIN")
        return _Said(tx)
    return tx


async def _say(tx: Any, statement: str) -> None:
    cursor = await now(tx.cursor())
    await now(cursor.execute(statement))
    await now(cursor.close())


class _Said:
    """A transaction on a connection that commits each statement unless it is told to wait."""

    def __init__(self, tx: Any) -> None:
        self._tx = tx

    async def commit(self) -> None:
        await _say(self._tx, "COMMIT")

    async def rollback(self) -> None:
        await _say(self._tx, "ROLLBACK")
