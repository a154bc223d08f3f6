"""Stores a result only after the application has committed the transactions that it depends on."""

from __future__ import annotations

import asyncio
import logging
import threading
from collections.abc import Sequence
from typing import Any

from ._attempt import CURRENT, Attempt
from ._complete import store, store_error
from ._db.commit_state import Commit
from ._db.drivers import TransactionMisuse
from ._errors import NotStored, OncewardError, OpenTransaction, Retryable, told, warn_once
from ._options import Settings
from .v1.types_pb2 import Record, Result

_RESOLVE = "Unless the call is repeatable, its stream then waits for `onceward resolve --retry`."


class RolledBack(OncewardError):
    """The effect reported success, but its transaction did not commit."""


def is_rolled_back(error: BaseException) -> bool:
    """Whether a handler's response must be withheld because of this error."""
    return isinstance(error.__cause__ if isinstance(error, Retryable) else error, RolledBack)


async def store_after_commit(
    attempt: Attempt, result: Result, value: Any, caller: object, outers: Sequence[Attempt]
) -> None:
    """Stores the result now or after the commit. Leaves the outcome unknown if the commit cannot be observed."""
    commits, begin = attempt._transactions.commits, attempt._settings.begin
    for commit in list(commits):
        await commit.refresh()
    waiting = [commit for commit in list(commits) if commit.state == "open"]
    for outer in outers:
        for commit in waiting:
            outer._transactions.depend_on(commit, commits[commit])
    if any(required and commit.state == "rolled back" for commit, required in commits.items()):
        error = attempt._transactions.undone(
            RolledBack(
                "the effect returned, but the transaction with its row was rolled back: "
                "do not catch SQL errors outside a savepoint, and raise Fatal or Retryable after a rollback"
            )
        )
        await store_error(attempt, error)
        raise told(error)
    if not waiting:
        await store(attempt, result, value)
    elif all(commit.has_hook for commit in waiting):
        Pending(attempt, result, waiting, caller).wait()
    else:
        text = (
            f"the transaction of {begin.address.operation!r} was still open when its effect returned, and this driver "
            "does not report the commit. Begin and commit the transaction inside once, for example with in_tx."
        )
        if begin.HasField("ordering"):  # After a return, the caller would acknowledge a message that blocks its stream.
            await store_error(attempt, misuse := TransactionMisuse(f"roll back: {text} {_RESOLVE}"))
            raise misuse
        await attempt._end_lease()
        warn_once((begin.address.operation, "open"), OpenTransaction(text))


class Pending:
    """A result that waits for commit hooks. Its lease is no longer renewed: the sidecar accepts a late Complete."""

    def __init__(self, attempt: Attempt, result: Result, commits: list[Commit], caller: object) -> None:
        self._attempt = attempt
        self._result = result
        self._commits = commits
        self._caller = caller
        self._decided = threading.Lock()

    def wait(self) -> None:
        """Registers the hooks, which keep this object alive."""
        self._attempt._sidecar.pending[self._attempt._settings.begin.address.SerializeToString()] = self
        for commit in self._commits:
            commit.listeners.append(self._decide)
        self._decide()

    def _decide(self) -> None:
        states = {commit.state for commit in self._commits}
        if "open" not in states and self._decided.acquire(blocking=False):
            runtime = self._attempt._sidecar.runtime
            runtime.from_hook(self._store() if states == {"committed"} else self._attempt._end_lease())

    async def _store(self) -> None:
        try:
            await store(self._attempt, self._result, None)
        except NotStored as error:  # Raising here would make a successful commit look failed.
            operation = self._attempt._settings.begin.address.operation
            logging.getLogger("onceward").error("after the commit of %r: %s", operation, error)

    async def duplicate(self, settings: Settings) -> Record | None:
        """Keeps a second call in the same transaction from waiting for itself. None means: call the sidecar."""
        if settings.begin.fingerprint != self._attempt._settings.begin.fingerprint:
            return None
        is_same_caller = self._caller is current_caller()
        # Without a row, a second attempt would repeat the caller's own uncommitted writes.
        has_own_writes = is_same_caller and not any(commit.row_id for commit in self._commits)
        may_replay = has_own_writes or hasattr(self._attempt._sidecar.runtime.connection, "replays_uncommitted")
        if all(commit.is_current() or (may_replay and commit.state == "open") for commit in self._commits):
            if (outer := CURRENT.get()) is not None:
                for commit in self._commits:
                    outer._transactions.depend_on(commit)
            return Record(state=Record.SUCCEEDED, result=self._result, result_omitted=self._result.body_size > 0)
        # The caller may have another session by now, so only the row can decide.
        if is_same_caller and self._attempt._may_end_lease and self._decided.acquire(blocking=False):
            await self._attempt._end_lease()
        return None


def current_caller() -> object:
    """The running task, or else the thread."""
    try:
        return asyncio.current_task()
    except RuntimeError:
        return threading.current_thread()
