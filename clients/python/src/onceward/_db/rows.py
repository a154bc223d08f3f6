"""The row of an effect, through whatever connection the effect uses.

Drivers are known by what they can do, so none of them has to be installed. Each step may be awaited: where a connection
blocks, the whole coroutine has run when it is started.
"""

from __future__ import annotations

import copy
import hashlib
import re
import sys
from collections.abc import Mapping
from typing import Any

from .._errors import OncewardError
from .drivers import TransactionMisuse, autocommits, is_sqlite, now, packages_of, style_of, unwrap

SCHEMA = """CREATE TABLE IF NOT EXISTS onceward_effects (
  id CHAR(64) NOT NULL PRIMARY KEY,
  result TEXT,
  created_at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP
)"""
"""Makes the table that `first_time`, `once_in` and `in_tx` write to, in PostgreSQL, MySQL, MariaDB and SQLite."""

_MYSQL_SYNTAX_ERROR = re.compile(r"\b1064\b")
"""An error that leaves the transaction whole."""
_PLACEHOLDERS = {"qmark": "?", "numeric": ":1", "named": ":result", "sqlalchemy": ":result", "asyncpg": "$1"}


class RowError(OncewardError):
    """The row could not be written or read: the transaction is undone, or has to be."""


class Row:
    """The row of one effect in one transaction."""

    def __init__(self, tx: Any, number: str) -> None:
        if not any(hasattr(tx, method) for method in ("cursor", "execute")) or hasattr(tx, "acquire"):
            raise TypeError(f"{type(tx).__name__} is not a connection: pass a database connection or a session")
        self.tx = unwrap(tx)
        self.id = number  # It is hex, and needs no placeholder.
        self.is_new = False
        self.identity: list[str] = []
        """Distinguishes a row that `insert` found from the same effect's row in another database."""
        self._style = style_of(self.tx)
        self._is_mysql = False

    async def insert(self) -> bool:
        """Writes the row; False where it was there before."""
        try:
            is_outside = await autocommits(self.tx)
        except Exception as error:  # A session connects here.
            raise RowError(f"could not begin the transaction: {error}") from error
        if is_outside:
            raise TransactionMisuse(
                "the effect's row must be written in a transaction: "
                "begin one on this connection first, and do not use the AUTOCOMMIT isolation level"
            )
        self.is_new = await self._insert()
        if not self.is_new:
            self.identity = await self._identify()
        return self.is_new

    async def _insert(self) -> bool:
        insert = f"INTO onceward_effects (id) VALUES ('{self.id}')"
        try:
            count, _ = await self._ask(f"INSERT {insert} ON CONFLICT (id) DO NOTHING")
        except RowError as error:
            if not _MYSQL_SYNTAX_ERROR.search(str(error)):
                raise
            self._is_mysql = True
            count, _ = await self._ask(f"INSERT IGNORE {insert}")
        if count not in (0, 1):
            raise TypeError(
                f"the driver reported a row count of {count!r} instead of 0 or 1: use a DB-API driver, asyncpg, "
                "SQLAlchemy or Django, outside pipeline mode"
            )
        return count == 1

    async def _identify(self) -> list[str]:
        # PostgreSQL's created_at has microseconds. The other databases have only seconds, so their name is added.
        columns = "*, @@hostname, @@port, DATABASE()" if self._is_mysql else "*"
        if is_sqlite(self.tx):
            columns += ", (SELECT file FROM pragma_database_list WHERE name = 'main')"
        return [str(value) for value in await self._values_of(self._select(columns))]

    async def save(self, result: str) -> None:
        """Keeps what the effect has returned."""
        if not await self._update(result, " AND result IS NULL"):
            raise TransactionMisuse(
                "the effect's row is gone: do not roll back inside in_tx or once_in; raise an error or use a savepoint"
            )

    async def _update(self, result: str, condition: str = "") -> int:
        placeholder = _PLACEHOLDERS.get(self._style, "%s" if self._style == "format" else "%(result)s")
        sql = f"UPDATE onceward_effects SET result = {placeholder} WHERE id = '{self.id}'{condition}"
        return (await self._ask(sql, result))[0]

    async def read(self) -> str | None:
        """What was kept, None where the row has no result."""
        kept: str | None = await self.value_of(self._select("result"))
        return kept

    def _metadata_row(self) -> Row:
        """Metadata has a second row, so that the result stays plain JSON for every client and release."""
        row = copy.copy(self)
        row.id = hashlib.sha256(f"metadata:{self.id}".encode()).hexdigest()
        return row

    async def save_metadata(self, metadata: str) -> None:
        """Stores what is needed besides the JSON to restore the result."""
        row = self._metadata_row()
        await row._insert()
        await row._update(metadata)

    async def read_metadata(self) -> str | None:
        """What `save_metadata` stored, if anything."""
        return await self._metadata_row().read()

    @property
    def count_query(self) -> str:
        """Selects 1 if the row exists, otherwise 0."""
        return self._select("COUNT(*)")

    async def exists(self) -> bool:
        """Whether this connection sees the row."""
        return bool(await self.value_of(self.count_query))

    def _select(self, columns: str) -> str:
        # The row may be younger than what a transaction of MySQL sees of the table.
        lock = " LOCK IN SHARE MODE" if self._is_mysql and not self.is_new else ""
        return f"SELECT {columns} FROM onceward_effects WHERE id = '{self.id}'{lock}"

    async def value_of(self, sql: str) -> Any:
        """The first value that a query returns, or None."""
        return next(iter(await self._values_of(sql)), None)

    async def _values_of(self, sql: str) -> list[Any]:
        _, row = await self._ask(sql)
        values = row.values() if isinstance(row, Mapping) else row or ()
        return [value.decode() if isinstance(value, (bytes, bytearray)) else value for value in values]

    async def _ask(self, sql: str, result: str | None = None) -> tuple[int, Any]:
        """The number of rows that a statement has written, and the first that it has found."""
        try:
            return await self._execute(sql, result)
        except Exception as error:  # Each driver has classes of its own.
            raise RowError(f"could not access the table onceward_effects, see SCHEMA: {error}") from error

    async def _execute(self, sql: str, result: str | None) -> tuple[int, Any]:
        reads = sql.startswith("SELECT")
        bound = {} if result is None else {"result": result}
        if self._style in ("asyncpg", "sqlalchemy") and self.id in sql:
            # These cache a statement for each distinct text, so a literal id would evict the application's statements.
            bound["id"] = self.id
            sql = sql.replace(f"'{self.id}'", f"${len(bound)}" if self._style == "asyncpg" else ":id")
        if self._style == "asyncpg":
            if reads:
                return 0, await self.tx.fetchrow(sql, *bound.values())
            status: str = await self.tx.execute(sql, *bound.values())
            return int(status.rpartition(" ")[2]), None
        if self._style == "sqlalchemy":
            from sqlalchemy import text  # noqa: PLC0415  # Whoever passes its connection has it.

            answer = await now(self.tx.execute(text(sql), bound))
            return (0, answer.first()) if reads else (answer.rowcount, None)
        options = {}
        if "psycopg" in packages_of(self.tx):  # The connection's row factory may build the application's classes.
            options["row_factory"] = sys.modules["psycopg.rows"].tuple_row
        cursor = await now(self.tx.cursor(**options))
        try:
            named = self._style in ("named", "pyformat")
            values = [] if result is None else [{"result": result} if named else [result]]
            await now(cursor.execute(sql, *values))
            return (0, await now(cursor.fetchone())) if reads else (cursor.rowcount, None)
        finally:
            await now(cursor.close())
