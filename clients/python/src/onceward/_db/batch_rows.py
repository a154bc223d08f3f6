"""The effect rows of a batch, written with a few statements that every supported database accepts."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from .drivers import TransactionMisuse
from .rows import Row

_RESULT = "null"
"""What `in_tx` stores for a function that returns None."""


async def existing(row: Row, ids: Iterable[str]) -> set[str]:
    """Those of the ids that have a committed row. `row` gives the transaction."""
    _, found = await row._ask(f"SELECT id FROM onceward_effects WHERE id IN ({_listed(ids)})")
    return {values[0] for values in found}


async def insert(rows: Sequence[Row]) -> None:
    """Waits for any transaction that has written one of the rows, and raises if that one commits.

    The result stays NULL until `save`, so that a row that is committed too early does not count as a success.
    """
    values = [f"('{key}', '{digest}')" if digest else f"('{key}', NULL)" for key, digest in _with_fingerprints(rows)]
    await rows[0]._ask(f"INSERT INTO onceward_effects (id, result) VALUES {', '.join(values)}")


async def save(rows: Sequence[Row]) -> None:
    """Marks the effects as successful."""
    ids = [row.id for row in rows]
    count, _ = await rows[0]._ask(f"UPDATE onceward_effects SET result = '{_RESULT}' WHERE id IN ({_listed(ids)})")
    if count != len(ids) and len(await existing(rows[0], ids)) != len(ids):  # Some drivers count no rows.
        raise rolled_back()


async def delete(rows: Sequence[Row]) -> None:
    """Removes rows whose effects were not started."""
    ids = (key for key, _ in _with_fingerprints(rows))
    await rows[0]._ask(f"DELETE FROM onceward_effects WHERE id IN ({_listed(ids)})")


def rolled_back() -> TransactionMisuse:
    return TransactionMisuse("the function ended the batch's transaction: do not commit or roll back in it")


def _with_fingerprints(rows: Sequence[Row]) -> list[tuple[str, str | None]]:
    fingerprints = [(row._companion("fingerprint").id, row._digest) for row in rows if row._digest is not None]
    return [*((row.id, None) for row in rows), *fingerprints]


def _listed(ids: Iterable[str]) -> str:
    return ", ".join(f"'{key}'" for key in ids)
