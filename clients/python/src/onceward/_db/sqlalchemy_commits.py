"""Follows the transactions of SQLAlchemy through its events. Imported only if the application uses SQLAlchemy."""

from __future__ import annotations

import contextlib
import threading
import time
import weakref
from typing import Any

from sqlalchemy import event
from sqlalchemy.engine import Engine
from sqlalchemy.pool import Pool

from .._transport.runtime import run_blocking
from .commit_state import Commit
from .rows import Row

_POLL = 0.05
"""How often a commit in progress is checked if its connection stays out of the pool, in seconds."""
_open: weakref.WeakKeyDictionary[Any, list[ConnectionCommit]] = weakref.WeakKeyDictionary()
_committing: dict[ConnectionCommit, int] = {}
"""Commits in progress, each with its thread."""
_failed: weakref.WeakSet[Any] = weakref.WeakSet()
"""Transactions in which a statement has failed. PostgreSQL may turn their COMMIT into ROLLBACK."""


class SessionCommit(Commit):
    """The transaction of a session."""

    def __init__(self, session: Any, row_id: str = "") -> None:
        super().__init__(row_id)
        self._has_row = False
        self._session = weakref.ref(session)
        if SessionCommit not in session.info:
            event.listen(session, "before_commit", self._before_commit)
            event.listen(session, "after_commit", self._after_commit)
            event.listen(session, "after_transaction_end", self._after_end)
        session.info.setdefault(SessionCommit, []).append(self)

    def of_transaction(self) -> Commit:
        # A savepoint that has removed the row is noticed only at the commit.
        session = self._session()
        return SessionCommit(session) if self.row_id and session is not None else self

    @staticmethod
    def _before_commit(session: Any) -> None:
        # A rolled back savepoint may have removed the row. In an aborted transaction this query fails the commit.
        if not session.in_nested_transaction():
            for commit in session.info[SessionCommit]:
                commit._has_row = not commit.row_id or run_blocking(Row(session, commit.row_id).exists())

    @staticmethod
    def _after_commit(session: Any) -> None:
        if not session.in_nested_transaction():
            for commit in session.info[SessionCommit]:
                commit._end(commit._has_row)

    @staticmethod
    def _after_end(session: Any, transaction: Any) -> None:
        while transaction.parent is None and session.info[SessionCommit]:
            session.info[SessionCommit].pop()._end(False)


class UnflushedCommit(Commit):
    """Changes that a session has not sent yet. They are lost if anything is rolled back before the commit."""

    def __init__(self, session: Any) -> None:
        super().__init__("")
        self._enclosing = weakref.WeakSet(_ancestors(session.get_nested_transaction() or session.get_transaction()))
        commit = SessionCommit(session)
        commit.listeners.append(lambda: self._end(commit.state == "committed"))
        if UnflushedCommit not in session.info:
            event.listen(session, "after_soft_rollback", self._after_rollback)
        earlier = session.info.get(UnflushedCommit, ())
        session.info[UnflushedCommit] = [*(other for other in earlier if other.state == "open"), self]

    @staticmethod
    def _after_rollback(session: Any, transaction: Any) -> None:
        for commit in session.info[UnflushedCommit]:
            if transaction in commit._enclosing:
                commit._end(False)


def _ancestors(transaction: Any) -> list[Any]:
    return [] if transaction is None else [transaction, *_ancestors(transaction.parent)]


class ConnectionCommit(Commit):
    """The transaction of a connection, which has an event before its commit but none after it.

    The commit has succeeded once the transaction has ended without an error. That is checked when the connection
    returns to the pool, and by polling.
    """

    def __init__(self, connection: Any, row_id: str = "") -> None:
        super().__init__(row_id)
        self._transaction = weakref.ref(connection.get_transaction())
        self._lock = threading.RLock()
        self.savepoints = 0
        """Open savepoints that began after the writes."""
        _open.setdefault(connection, []).append(self)

    def _end(self, committed: bool) -> None:
        with self._lock:
            super()._end(committed)
            _committing.pop(self, None)

    async def refresh(self) -> None:
        self.check()

    def check(self) -> None:
        """Ends a commit in progress if it has finished."""
        transaction = self._transaction()
        if self in _committing and (transaction is None or not transaction.is_active):
            self._end(True)

    def poll(self) -> None:
        """Runs in its own thread until the commit has finished."""
        while self in _committing:
            time.sleep(_POLL)
            self.check()


def _before_commit(connection: Any, *two_phase: Any) -> None:
    if not (commits := [commit for commit in _open.get(connection, ()) if commit.state == "open"]):
        return
    if connection.get_transaction() in _failed:
        try:
            connection.exec_driver_sql("SELECT 1").close()
        except Exception:  # The transaction is aborted.
            _on_rollback(connection)
            return
    for commit in commits:
        _committing[commit] = threading.get_ident()
        with contextlib.suppress(RuntimeError):  # No more threads: the return to the pool still ends it.
            threading.Thread(target=commit.poll, name="onceward", daemon=True).start()


def _on_begin(connection: Any, *two_phase: Any) -> None:
    for commit in _open.pop(connection, ()):
        commit.check()


def _on_checkin(*_: Any) -> None:
    for commit, thread in _committing.copy().items():
        if thread == threading.get_ident():
            commit.check()


def _on_rollback(connection: Any, *two_phase: Any) -> None:
    for commit in _open.pop(connection, ()):
        commit._end(False)


def _on_error(context: Any) -> None:
    if (connection := context.connection) is not None and (transaction := connection.get_transaction()) is not None:
        _failed.add(transaction)
        if context.is_disconnect or any(commit in _committing for commit in _open.get(connection, ())):
            _on_rollback(connection)


def _on_savepoint(connection: Any, name: Any) -> None:
    for commit in _open.get(connection, ()):
        commit.savepoints += 1


def _on_release(connection: Any, name: Any, context: Any) -> None:
    for commit in _open.get(connection, ()):
        commit.savepoints = max(commit.savepoints - 1, 0)


def _on_savepoint_rollback(connection: Any, name: Any, context: Any) -> None:
    for commit in _open.get(connection, ()):
        if commit.savepoints == 0:
            commit._end(False)
    _on_release(connection, name, context)


for _name, _listener in (("begin", _on_begin), ("commit", _before_commit), ("rollback", _on_rollback)):
    event.listen(Engine, _name, _listener)
    event.listen(Engine, f"{_name}_twophase", _listener)
event.listen(Engine, "savepoint", _on_savepoint)
event.listen(Engine, "release_savepoint", _on_release)
event.listen(Engine, "rollback_savepoint", _on_savepoint_rollback)
event.listen(Engine, "handle_error", _on_error)
event.listen(Pool, "checkin", _on_checkin)
