"""Applies several records in one database transaction with their effect rows, without calling the sidecar."""

from __future__ import annotations

import inspect
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import AbstractContextManager, asynccontextmanager, suppress
from dataclasses import dataclass
from time import monotonic
from typing import Any

from confluent_kafka import Message

from .._attempt import attempt, effect_id_of
from .._consumer import Consumer, reason_of, trace_of
from .._db import batch_rows
from .._db.drivers import (
    autocommits,
    begin,
    external_connection,
    is_async,
    is_django,
    now,
    reports_transactions,
    unwrap,
)
from .._db.rows import Row
from .._db.turns import inside, turn_on
from .._options import settings_of
from .._queues.delivery import REASON_HEADER, Delivery
from .._transport.runtime import checked_result, run_blocking

_SECONDS_MAX = 1.0
"""After this time a batch commits what it has, so that slow effects do not hold their locks 50 times as long."""


@dataclass(frozen=True)
class _Record:
    delivery: Delivery[Message]
    id: str
    fingerprint: bytes | None
    released_id: str
    """The id of the row that release 0.1.0 would have written. Empty if it is the same."""


class Batches:
    """Runs `apply(message, connection)` on connections from `connect`."""

    def __init__(self, connect: Callable[[], AbstractContextManager[Any]], apply: Callable[[Any, Any], object]) -> None:
        self._connect, self._apply = connect, apply

    def check(self) -> None:
        """Raises if the connection or the effects table is unusable, because every record would be dead-lettered."""

        async def read() -> None:
            async with self._transaction() as tx:
                await batch_rows.existing(row := Row(tx, "0" * 64), [row.id])

        run_blocking(read())

    def apply_one(self, message: Message) -> None:
        """The effect of a record that the sidecar handles."""
        with self._connect() as connection:
            attempt().in_tx(connection, self._call, message, connection)

    def apply_many(self, consumer: Consumer[Message], deliveries: Sequence[Delivery[Message]]) -> list[bool]:
        """For one or more of the first records, returns whether each was applied. The others need `apply_one`."""
        records: list[_Record] = []
        try:
            for delivery in deliveries:
                if (record := _record_of(consumer, delivery)) is None:
                    break
                records.append(record)
            return (run_blocking(self._commit(records)) if records else []) or [False]
        except Exception as error:
            consumer.warn("a batch failed, so its records run one at a time: %s", reason_of("RETRYABLE", error))
            return [False] * len(records)
        finally:
            for delivery in deliveries:
                delivery.message.set_value(delivery.body)

    async def _commit(self, records: list[_Record]) -> list[bool]:
        async with self._transaction() as tx:
            ids = [key for record in records for key in (record.id, record.released_id) if key]
            found = await batch_rows.existing(Row(tx, ids[0]), ids)
            rows: list[Row | None] = []
            for record in records:
                if record.released_id in found:  # It may still run, as a mismatch of that row, so later ones must wait.
                    break
                rows.append(None if record.id in found else Row(tx, record.id, record.fingerprint))
                found.add(record.id)
            if not (new := [row for row in rows if row is not None]):
                return [False] * len(rows)
            await batch_rows.insert(new)
            applied = await self._run(tx, records, rows)
            await batch_rows.save(new[: sum(applied)])
            if rest := new[sum(applied) :]:
                await batch_rows.delete(rest)
            return applied

    async def _run(self, tx: Any, records: list[_Record], rows: list[Row | None]) -> list[bool]:
        applied: list[bool] = []
        deadline, target = monotonic() + _SECONDS_MAX, unwrap(tx)
        for record, row in zip(records, rows, strict=False):
            applied.append(row is not None)
            if row is None:
                continue
            with trace_of(record.delivery.headers), inside(target):
                self._call(record.delivery.message, tx)
            # If the function has ended the transaction, `save` finds out whether it committed or rolled back.
            if await autocommits(target) or monotonic() >= deadline:
                break
        return applied

    def _call(self, message: Message, connection: Any) -> Any:
        """Returns None, but is not annotated so, because the row of a duplicate may hold any result."""
        if inspect.isawaitable(checked_result(self._apply(message, connection))):
            raise TypeError("the function returned an awaitable, but the Kafka consumer is blocking")

    @asynccontextmanager
    async def _transaction(self) -> AsyncIterator[Any]:
        with self._connect() as connection:
            async with turn_on(tx := _checked(connection)):
                transaction = await begin(tx)
                try:
                    if await autocommits(tx):
                        raise TypeError("connect must give a connection without the AUTOCOMMIT isolation level")
                    yield connection
                    await now(transaction.commit())
                except BaseException:
                    with suppress(Exception):  # The database rolls back a broken connection.
                        await now(transaction.rollback())
                    raise


def _checked(connection: Any) -> Any:
    """Offsets follow the commit, so this accepts only connections whose commit is certain to be the real one."""
    tx = unwrap(connection)
    if is_async(tx) or not reports_transactions(tx):
        raise TypeError(
            f"connect gave a {type(tx).__name__}, but must give a blocking connection of psycopg, PyMySQL, sqlite3, "
            "SQLAlchemy or Django: use consume with in_tx for other libraries"
        )
    if (is_django(tx) and not tx.get_autocommit()) or external_connection(tx) is not None:
        raise TypeError("connect must give a connection that is not already in a transaction")
    return tx


def _record_of(consumer: Consumer[Message], delivery: Delivery[Message]) -> _Record | None:
    """None for a record that only the sidecar can decide: a dead letter, an ordered record or an unreadable one."""
    if REASON_HEADER in delivery.headers or consumer.is_ordered:
        return None
    try:
        call = consumer.call_of(delivery)
    except Exception:
        return None
    released = call.released_key and effect_id_of(settings_of(call.operation, call.released_key, call.options))
    return _Record(delivery, effect_id_of(call.settings), call.settings.fingerprint, released)
