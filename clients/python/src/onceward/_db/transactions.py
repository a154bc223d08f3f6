"""Lets an effect in a database happen once, whatever crashes: its transaction has a row that says that it has."""

from __future__ import annotations

import functools
import json
from collections.abc import Callable
from typing import Any

from .._errors import Fatal, Retryable, ending_of
from .._results.plain import plain
from .._results.types import restorer_of
from .rows import Row, RowError, begin, now

_FAILED = "failed: "
"""Begins the result of an effect that has failed for good, in every language. No JSON begins so."""


class Transactions:
    """The transactions that one attempt has written rows in."""

    def __init__(self) -> None:
        self._noted: list[tuple[Any, str]] = []
        self.is_ambiguous = False
        """The effect has done more than its transaction, which no rollback undoes."""

    def _undone(self, error: Exception) -> Exception:
        """What an error means that has undone the transaction of the effect: nothing has happened, or the row says so;
        unless the effect has done more than its transaction.
        """
        if self.is_ambiguous or ending_of(error) is not None:
            return error
        retryable = Retryable(str(error) or type(error).__name__)
        retryable.__cause__ = error
        return retryable

    async def _insert(self, row: Row, tx: Any, number: str) -> bool:
        is_first = await row.insert()
        if is_first:
            self._noted.append((tx, number))
        elif any(noted is tx and one == number for noted, one in self._noted):
            raise RuntimeError(
                "this attempt has noted the effect on this connection before: "
                'name its parts, as in first_time(tx, "mail"), and ask once for each'
            )
        return is_first

    async def first_time(self, tx: Any, number: str) -> bool:
        """Whether the effect of that id has not happened yet."""
        try:
            return await self._insert(Row(tx, number), tx, number)
        except RowError as error:
            raise self._undone(error) from error.__cause__

    async def once_in(self, tx: Any, number: str, effect: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """Runs the effect if it has not happened yet, and returns what it returned then."""
        restore = restorer_of(effect)
        row = Row(tx, number)
        try:
            if not await self._insert(row, tx, number):
                return _result_of(await row.read(), restore)
            value = await now(effect(*args))
            await row.save(json.dumps(plain(value), ensure_ascii=False, separators=(",", ":"), allow_nan=False))
            return value
        except RowError as error:
            raise self._undone(error) from error.__cause__

    async def in_tx(self, tx: Any, number: str, effect: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """The same in a transaction of its own."""
        try:
            return await self._committed(tx, functools.partial(self.once_in, tx, number, effect, args))
        except Fatal as error:
            if ending_of(error) is None:
                raise
            await self._committed(tx, functools.partial(self._note_failure, tx, number, error))
            raise

    async def _committed(self, tx: Any, work: Callable[[], Any]) -> Any:
        """Does the work in a transaction, and undoes it where that raises."""
        try:
            transaction = await begin(tx)
            try:
                value = await work()
                await now(transaction.commit())
            except BaseException:
                await _undo(transaction)
                raise
        except Exception as error:
            outer = self._undone(error)
            if outer is error:
                raise
            raise outer from error
        return value

    async def _note_failure(self, tx: Any, number: str, error: Fatal) -> None:
        """Writes the row without the effect, so that an earlier attempt that is only slow does not run it."""
        row = Row(tx, number)
        if await self._insert(row, tx, number):
            await row.save(_FAILED + str(error).encode(errors="replace").decode().replace("\0", ""))
            return
        _result_of(await row.read(), lambda value: value)
        raise RuntimeError("the effect has failed, but had happened in another attempt")


def _result_of(kept: str | None, restore: Callable[[Any], Any]) -> Any:
    if kept is None:
        raise RuntimeError("the effect has happened, and kept no result: it was noted by first_time")
    if kept.startswith(_FAILED):
        raise Fatal(kept[len(_FAILED) :])
    return restore(json.loads(kept))


async def _undo(transaction: Any) -> None:
    try:
        await now(transaction.rollback())
    except Exception:  # The connection is broken: the database does it by itself.
        return
