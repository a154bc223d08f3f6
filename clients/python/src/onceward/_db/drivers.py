"""How each driver reports, begins and ends a transaction. Drivers are recognized by their attributes."""

from __future__ import annotations

import contextlib
import inspect
import sys
from typing import Any

from .._errors import OncewardError


class RowError(OncewardError):
    """The effect's row could not be written or read. The transaction is rolled back, or has to be."""


class TransactionMisuse(RuntimeError):
    """The application uses its transaction in a way that a retry cannot fix."""


async def now(value: Any) -> Any:
    """The value, awaited where it has to be."""
    while inspect.isawaitable(value):
        value = await value
    return value


def is_async(tx: Any) -> bool:
    """Whether the connection is one of asyncio."""
    return _is_asyncpg(tx) or any(
        inspect.iscoroutinefunction(getattr(tx, name, None)) for name in ("commit", "execute")
    )


def _is_asyncpg(tx: Any) -> bool:
    return hasattr(tx, "is_in_transaction")


def is_django(tx: Any) -> bool:
    """Whether it is a Django connection."""
    return hasattr(tx, "in_atomic_block")


def is_session(tx: Any) -> bool:
    """Whether it is a SQLAlchemy session, blocking or async."""
    return hasattr(tx, "get_bind")


def unwrap(tx: Any) -> Any:
    """The current target of `django.db.connection` or of a scoped session."""
    if is_django(tx) and not hasattr(type(tx), "cursor"):
        return sys.modules["django.db"].connections[tx.alias]
    return tx() if is_session(tx) and hasattr(tx, "registry") else tx


def external_connection(tx: Any) -> Any:
    """The connection that a session is bound to, if it is in a transaction, which may outlast the session's."""
    bind: Any = getattr(tx, "bind", None) if is_session(tx) else None
    return bind if hasattr(bind, "in_transaction") and bind.in_transaction() else None


def is_sqlite(tx: Any) -> bool:
    """Whether the database is SQLite."""
    if style_of(tx) == "sqlalchemy":
        return bool((tx.get_bind() if is_session(tx) else tx).dialect.name == "sqlite")
    return tx.vendor == "sqlite" if is_django(tx) else any("sqlite" in package for package in packages_of(tx))


def packages_of(tx: Any) -> list[str]:
    """The packages that define the connection's class and its bases."""
    return [kind.__module__.partition(".")[0] for kind in type(tx).__mro__]


def style_of(tx: Any) -> str:
    """The placeholder style that the driver's module declares. Empty if it declares none."""
    if _is_asyncpg(tx):
        return "asyncpg"
    packages = packages_of(tx)
    if "sqlalchemy" in packages:
        return "sqlalchemy"
    styles = (getattr(sys.modules.get(package), "paramstyle", None) for package in packages)
    return next((style for style in styles if style), "")


def reports_transactions(tx: Any) -> bool:
    """Whether `autocommits` can tell from the driver. Otherwise the database has to be queried."""
    return (
        is_django(tx)
        or style_of(tx) in ("asyncpg", "sqlalchemy")
        or (hasattr(tx, "isolation_level") and isinstance(getattr(tx, "in_transaction", None), bool))
        or (hasattr(getattr(tx, "info", None), "transaction_status") and hasattr(tx, "autocommit"))
        or (hasattr(tx, "server_status") and hasattr(tx, "get_autocommit"))
    )


def is_idle(tx: Any) -> bool | None:
    """Whether no transaction has begun. None = the driver cannot tell, or begins one by itself when that is needed."""
    if _is_asyncpg(tx):
        return not tx.is_in_transaction()
    in_transaction = getattr(tx, "in_transaction", None)
    if hasattr(tx, "isolation_level") and in_transaction is not None:  # sqlite3, aiosqlite
        by_itself = tx.isolation_level is not None and getattr(tx, "autocommit", -1) is not True
        return None if by_itself and not in_transaction else not in_transaction
    if is_django(tx):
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


async def autocommits(tx: Any) -> bool:
    """Whether the next statement would be committed on its own."""
    if style_of(tx) != "sqlalchemy":
        return bool(is_idle(tx))
    return bool(await tx.run_sync(engine_autocommits)) if is_async(tx) else engine_autocommits(tx)


def engine_autocommits(tx: Any) -> bool:
    """SQLAlchemy reports a transaction even under AUTOCOMMIT, so this checks the driver."""
    connection = tx.connection() if is_session(tx) else tx
    if not connection.in_transaction():
        connection.begin()
    pooled = connection.connection
    driver = pooled.driver_connection
    idle = None if _is_asyncpg(driver) else is_idle(driver)  # The asyncpg adapter begins lazily.
    return getattr(pooled.dbapi_connection, "autocommit", None) is True if idle is None else idle


def _has_autobegun(tx: Any) -> bool:
    if not is_session(tx) or tx.in_nested_transaction():
        return False
    origin = getattr(getattr(tx, "sync_session", tx).get_transaction(), "origin", None)
    return origin is not None and origin.name == "AUTOBEGIN"


async def begin(tx: Any, probed_idle: bool = False) -> Any:
    """Begins a transaction, and returns an object with `commit` and `rollback`.

    `probed_idle`: the database has shown that the connection is in autocommit mode.
    """
    if is_django(tx):
        from django.db.transaction import atomic  # noqa: PLC0415  # An optional dependency.

        return _Block(atomic(using=tx.alias))
    idle = is_idle(tx)
    if idle is False and not _has_autobegun(tx):
        raise TransactionMisuse("this connection is already in a transaction: end it before in_tx, or use once_in")
    if _is_asyncpg(tx):
        transaction = tx.transaction()
        await transaction.start()
        return transaction
    if probed_idle and not is_async(tx) and callable(getattr(tx, "transaction", None)):
        return _Block(tx.transaction())  # The library must know of it, or its nested blocks would commit.
    if idle or probed_idle:
        await _say(tx, "BEGIN")
        return _Said(tx)
    if not (hasattr(tx, "commit") and hasattr(tx, "rollback")):
        raise TransactionMisuse(f"{type(tx).__name__} has no commit and rollback: use once_in in your own transaction")
    return tx


async def _say(tx: Any, statement: str) -> None:
    cursor = await now(tx.cursor())
    await now(cursor.execute(statement))
    await now(cursor.close())


class _Block:
    """A transaction that is a context manager, such as Django's `atomic()`, which is a savepoint inside another one."""

    def __init__(self, block: Any) -> None:
        self._block = contextlib.ExitStack()
        self._block.enter_context(block)

    def commit(self) -> None:
        self._block.close()

    def rollback(self) -> None:
        self._block.__exit__(Exception, Exception(), None)


class _Said:
    """A transaction on a connection that commits each statement unless it is told to wait."""

    def __init__(self, tx: Any) -> None:
        self._tx = tx

    async def commit(self) -> None:
        await _say(self._tx, "COMMIT")

    async def rollback(self) -> None:
        await _say(self._tx, "ROLLBACK")
