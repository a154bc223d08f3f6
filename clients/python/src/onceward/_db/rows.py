"""Reads and writes an effect's row on the effect's own connection.

Drivers are detected by their methods, so none has to be installed. Every step is a coroutine; on a blocking connection
it finishes without suspending.
"""

from __future__ import annotations

import copy
import hashlib
import re
import sys
from collections.abc import Mapping
from typing import Any

from .drivers import (
    RowError,
    TransactionMisuse,
    autocommits,
    begin,
    is_session,
    is_sqlite,
    now,
    packages_of,
    reports_transactions,
    style_of,
    unwrap,
)
from .failures import is_temporary_failure
from .probe import ABORTED, Probe

SCHEMA = """CREATE TABLE IF NOT EXISTS onceward_effects (
  id CHAR(64) NOT NULL PRIMARY KEY,
  result TEXT,
  created_at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP
)"""
"""The SQL that creates the table for `first_time`, `once_in` and `in_tx`, in PostgreSQL, MySQL, MariaDB and SQLite."""

_MYSQL_SYNTAX_ERROR = re.compile(r"\(1064[,)]|\b1064 \(42000\)|error in your SQL syntax")
"""MySQL's syntax error as drivers print it, not its number as a port or an id. It does not abort the transaction."""
_OLD_SQLITE_ERROR = 'near "RETURNING"'
"""SQLite has RETURNING since 3.35."""
_ROW_HIDDEN = ". If the effect sets search_path or the role, set them first in your own transaction, and call once_in"
_HEX = re.compile("'([0-9a-f]{64})'")
_PLACEHOLDERS = {
    "qmark": "?",
    "numeric": ":1",
    "named": ":result",
    "sqlalchemy": ":result",
    "asyncpg": "$1",
    "pyformat": "%(result)s",
}


class Row:
    """The row of one effect in one transaction."""

    def __init__(self, tx: Any, number: str, fingerprint: bytes | None = None) -> None:
        can_query = hasattr(tx, "cursor") or is_session(tx) or style_of(tx) in ("asyncpg", "sqlalchemy")
        if not (can_query and (hasattr(tx, "cursor") or hasattr(tx, "execute"))) or hasattr(tx, "acquire"):
            raise TypeError(f"{type(tx).__name__} is not a connection: pass a database connection or a session")
        self.tx = unwrap(tx)
        self.id = number  # It is hex, and needs no placeholder.
        self.is_new = False
        self.identity: list[str] = []
        """Distinguishes a row that `insert` found from the same effect's row in another database."""
        self.is_mismatch = False
        """The row that `insert` found was written for a request with another fingerprint."""
        self.is_failure = False
        """The row stores a `Fatal`, which the attempt may get again."""
        self._digest = None if fingerprint is None else hashlib.sha256(number.encode() + fingerprint).hexdigest()
        self._style = style_of(self.tx)
        self._is_mysql = False
        self._has_returning = True
        self.probe = None if reports_transactions(self.tx) else Probe(self.tx, self.value_of)
        """Finds the transaction state with SQL, for a driver that does not report it."""

    async def begin(self) -> Any:
        """Begins a transaction for the row, and returns an object with `commit` and `rollback`."""
        return await begin(self.tx, self.probe is not None and await self.probe.autocommits())

    async def insert(self) -> bool:
        """Inserts the row. Returns False if it already existed."""
        try:
            is_outside = await (autocommits(self.tx) if self.probe is None else self.probe.autocommits())
        except RowError:
            raise
        except Exception as error:  # A session connects here.
            raise RowError(f"could not begin the transaction: {error}") from error
        if is_outside:
            raise TransactionMisuse(
                "the effect's row must be written in a transaction: "
                "begin one on this connection first, and do not use the AUTOCOMMIT isolation level"
            )
        if self.probe is not None:
            await self._check_parameters(self.probe.dialect)
        if self._digest is None:
            self.is_new = self.id in await self._insert({self.id: None})
        else:
            await self._insert_with(self._digest)
        if not self.is_new:
            self.identity = await self._identify()
        return self.is_new

    async def _check_parameters(self, dialect: str) -> None:
        """Raises, before the effect runs, if the library cannot bind the parameter that saving the result needs."""
        self._is_mysql = dialect == "mysql"
        self._has_returning = not self._is_mysql
        self._style = self._style or ("qmark" if dialect == "sqlite" else "format")
        problem: object = "it returned no rows"
        try:
            if (await self._ask(f"SELECT CAST({self._placeholder} AS CHAR(2))", "ok"))[1] == [["ok"]]:
                return
        except RowError as error:
            problem = error.__cause__
        raise TransactionMisuse(
            f"{type(self.tx).__name__} cannot run a query with a {self._placeholder} parameter ({problem}): "
            "pass the driver's own connection"
        )

    @property
    def _placeholder(self) -> str:
        return _PLACEHOLDERS.get(self._style, "%s")

    async def _insert_with(self, digest: str) -> None:
        """Also writes or compares the fingerprint row. A NULL digest matches every request."""
        inserted = await self._insert({self.id: None, self._companion("fingerprint").id: digest})
        self.is_new = self.id in inserted
        other = self._companion("fingerprint")  # Copied after `_insert`, which detects the dialect.
        if self.is_new and other.id not in inserted:  # An operator deleted only the effect's row.
            await other._update(digest)
        elif not self.is_new and other.id in inserted:  # The effect's row was written without a fingerprint.
            await other._ask(f"UPDATE onceward_effects SET result = NULL WHERE id = '{other.id}'")
        elif not self.is_new:
            self.is_mismatch = await other.read() not in (None, digest)

    async def _insert(self, rows: dict[str, str | None]) -> set[str]:
        """Inserts the missing rows, in order, and returns their ids. Ids and digests are hex."""
        values = {key: f"('{key}', '{digest}')" if digest else f"('{key}', NULL)" for key, digest in rows.items()}
        into, ignore = "INTO onceward_effects (id, result) VALUES", "ON CONFLICT (id) DO NOTHING"
        if self._has_returning:
            try:
                count, found = await self._ask(f"INSERT {into} {', '.join(values.values())} {ignore} RETURNING id")
            except RowError as error:
                self._is_mysql = bool(_MYSQL_SYNTAX_ERROR.search(str(error)))
                if not self._is_mysql and _OLD_SQLITE_ERROR not in str(error):
                    raise
                self._has_returning = False
            else:
                inserted = {row[0] for row in found}
                if count > len(inserted) or not inserted <= rows.keys():
                    raise TransactionMisuse(
                        "this connection does not return the rows of INSERT … RETURNING: pass the driver's connection"
                    )
                return inserted
        statement = f"INSERT IGNORE {into} {{}}" if self._is_mysql else f"INSERT {into} {{}} {ignore}"
        return {key for key, row in values.items() if await self._writes(statement.format(row))}

    async def _writes(self, sql: str, result: str | None = None) -> bool:
        """Runs the statement, and returns whether it wrote a row. Not every driver reports a row count."""
        if self._has_returning:
            return bool((await self._ask(f"{sql} RETURNING id", result))[1])
        count, _ = await self._ask(sql, result)
        return (
            count == 1 or int(await self.value_of("SELECT ROW_COUNT()" if self._is_mysql else "SELECT changes()")) > 0
        )

    async def _identify(self) -> list[str]:
        # PostgreSQL's created_at has microseconds. The other databases have only seconds, so their name is added.
        columns = "*, @@hostname, @@port, DATABASE()" if self._is_mysql else "*"
        if is_sqlite(self.tx) if self.probe is None else self.probe.dialect == "sqlite":
            columns += ", (SELECT file FROM pragma_database_list WHERE name = 'main')"
        return [str(value) for value in await self._values_of(self._select(columns))]

    async def save(self, result: str) -> None:
        """Stores the effect's result in the row."""
        try:
            is_saved = await self._update(result, " AND result IS NULL")
        except RowError as error:
            if ABORTED.search(repr(error.__cause__)) or is_temporary_failure(error):
                raise
            raise RowError(f"{error}{_ROW_HIDDEN}") from error.__cause__
        if not is_saved:
            raise TransactionMisuse(
                "the effect's row is gone: do not roll back inside in_tx or once_in; raise an error or use a savepoint"
                + _ROW_HIDDEN
            )

    async def _update(self, result: str, condition: str = "") -> bool:
        sql = f"UPDATE onceward_effects SET result = {self._placeholder} WHERE id = '{self.id}'{condition}"
        return await self._writes(sql, result)

    async def read(self) -> str | None:
        """Returns the stored result, or None if the row has none."""
        stored: str | None = await self.value_of(self._select("result"))
        return stored

    def _companion(self, kind: str) -> Row:
        """The row that holds the `metadata` or `fingerprint`. The result's own row has only plain JSON."""
        row = copy.copy(self)
        row.id = hashlib.sha256(f"{kind}:{self.id}".encode()).hexdigest()
        return row

    async def save_metadata(self, metadata: str) -> None:
        """Stores what is needed besides the JSON to restore the result."""
        row = self._companion("metadata")
        await row._insert({row.id: None})
        await row._update(metadata)

    async def read_metadata(self) -> str | None:
        """What `save_metadata` stored, if anything."""
        return await self._companion("metadata").read()

    @property
    def count_query(self) -> str:
        """Selects 1 if the row exists, otherwise 0."""
        return self._select("COUNT(*)")

    async def exists(self) -> bool:
        """Whether this connection sees the row."""
        return bool(await self.value_of(self.count_query))

    def _select(self, columns: str) -> str:
        # The row may be newer than the snapshot of a MySQL transaction.
        lock = " LOCK IN SHARE MODE" if self._is_mysql and not self.is_new else ""
        return f"SELECT {columns} FROM onceward_effects WHERE id = '{self.id}'{lock}"

    async def value_of(self, sql: str) -> Any:
        """The first value that a query returns, or None."""
        return next(iter(await self._values_of(sql)), None)

    async def _values_of(self, sql: str) -> list[Any]:
        return next(iter((await self._ask(sql))[1]), [])

    async def _ask(self, sql: str, result: str | None = None) -> tuple[int, list[list[Any]]]:
        """Runs a statement with `result` as its parameter. Returns the driver's row count, and the rows."""
        try:
            count, rows = await self._execute(sql, result)
        except Exception as error:  # Each driver has its own error classes.
            problem = "could not access the table onceward_effects, see SCHEMA"
            if ABORTED.search(repr(error)):
                problem = "an earlier SQL error aborted the transaction (let that error propagate, or use a savepoint)"
            raise RowError(f"{problem}: {error}") from error
        return count, [[_text(value) for value in (row.values() if isinstance(row, Mapping) else row)] for row in rows]

    async def _execute(self, sql: str, result: str | None) -> tuple[int, Any]:
        reads = sql.startswith("SELECT") or sql.endswith("RETURNING id")
        bound = {} if result is None else {"result": result}
        if self._style in ("asyncpg", "sqlalchemy"):
            # These cache a statement for each distinct text, so a literal id would evict the application's statements.
            def bind(literal: re.Match[str]) -> str:
                bound[name := f"hex{len(bound)}"] = literal[1]
                return f"${len(bound)}" if self._style == "asyncpg" else f":{name}"

            sql = _HEX.sub(bind, sql)
        if self._style == "asyncpg":
            return -1, await self.tx.fetch(sql, *bound.values())
        if self._style == "sqlalchemy":
            from sqlalchemy import text  # noqa: PLC0415  # An optional dependency.

            answer = await now(self.tx.execute(text(sql), bound))
            return (-1, answer.all()) if reads else (answer.rowcount, ())
        options = {}
        if "psycopg" in packages_of(self.tx):  # The connection's row factory may build the application's classes.
            options["row_factory"] = sys.modules["psycopg.rows"].tuple_row
        cursor = await now(self.tx.cursor(**options))
        try:
            named = self._style in ("named", "pyformat")
            values = [] if result is None else [{"result": result} if named else [result]]
            await now(cursor.execute(sql, *values))
            rows = await now(cursor.fetchall()) if reads else ()
            return cursor.rowcount, rows
        finally:
            await now(cursor.close())


def _text(value: Any) -> Any:
    return value.decode() if isinstance(value, (bytes, bytearray)) else value
