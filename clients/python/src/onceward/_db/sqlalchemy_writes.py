"""Notices when an effect leaves uncommitted changes in SQLAlchemy. Importing this module registers the listeners."""

from __future__ import annotations

import contextlib
import re
from typing import Any

from sqlalchemy import event
from sqlalchemy.engine import Connection, Engine
from sqlalchemy.orm import Session

from .._attempt import CURRENT
from .drivers import engine_autocommits
from .sqlalchemy_commits import ConnectionCommit, UnflushedCommit
from .statements import is_write, may_write
from .transactions import Transactions

_PRUNE_EVERY = 64
_CONTROL = re.compile(r"\s*(SET|SHOW|LOCK|BEGIN|START|COMMIT)\b", re.IGNORECASE)
"""A query after these could take the transaction's snapshot too early."""
_CHANGES = re.compile(r"\b(INSERT|(?<!FOR )UPDATE|DELETE|REPLACE|MERGE|CALL|EXEC|EXECUTE|LOAD)\s", re.IGNORECASE)


def depend_on_uncommitted(transactions: Transactions) -> None:
    """Delays the result until the changes that the effect has left open are committed."""
    if transactions.allows_rollback:
        return
    for user, transaction in transactions.sqlalchemy.copy().items():
        if isinstance(user, Connection):
            if transaction.is_active and not user.invalidated and not engine_autocommits(user):
                transactions.depend_on(ConnectionCommit(user))
        elif user.new or user.deleted or any(map(user.is_modified, user.dirty)):
            transactions.depend_on(UnflushedCommit(user))


def _writes(connection: Any, sql: str) -> bool:
    if is_write(sql):
        return True
    if not may_write(sql) or _CONTROL.match(sql):
        return False
    if connection.dialect.name != "postgresql":
        return bool(_CHANGES.search(sql))
    with contextlib.closing(connection.connection.cursor()) as cursor:  # A function or a CTE may have written.
        cursor.execute("SELECT txid_current_if_assigned()")
        return cursor.fetchone()[0] is not None


def _after_statement(connection: Any, cursor: Any, sql: str, *_: Any) -> None:
    if (attempt := CURRENT.get()) is not None and (transaction := connection.get_transaction()) is not None:
        used = attempt._transactions.sqlalchemy
        if used.get(connection) is not transaction and _writes(connection, sql):
            _note(used, connection, transaction)


def _on_session(session: Any, *_: Any) -> None:
    if (attempt := CURRENT.get()) is not None:
        _note(attempt._transactions.sqlalchemy, session, None)


def _note(used: dict[Any, Any], user: Any, transaction: Any) -> None:
    """Drops finished connections and sessions now and then, because an effect may use any number of them."""
    if user not in used and len(used) % _PRUNE_EVERY == _PRUNE_EVERY - 1:
        for other in [other for other in list(used) if not other.in_transaction()]:
            used.pop(other, None)
    used[user] = transaction


event.listen(Engine, "after_cursor_execute", _after_statement)
event.listen(Session, "after_attach", _on_session)
event.listen(Session, "after_transaction_create", _on_session)
event.listen(Session, "do_orm_execute", lambda state: _on_session(state.session))
