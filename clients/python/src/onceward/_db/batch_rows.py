"""The effect rows of a batch, written with a few statements that every supported database accepts."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from .drivers import TransactionMisuse
from .rows import Row

_RESULT = "null"
"""What `in_tx` stores for a function that returns None."""
_UNFINISHED = "failed: the handler committed its batch early, so check whether this effect was applied"
"""The result until `save`. Others see it only if a function commits, and every client then reports a failure."""


async def existing(row: Row, ids: Iterable[str]) -> set[str]:
    """Those of the ids that have a committed row. `row` gives the transaction."""
    _, found = await row._ask(f"SELECT id FROM onceward_effects WHERE id IN ({_listed(ids)})")
    return {values[0] for values in found}


async def insert(rows: Sequence[Row]) -> None:
    """Waits for any transaction that has written one of the rows, and raises if that one commits."""
    values = [f"('{key}', '{result}')" for key, result in _with_fingerprints(rows)]
    await rows[0]._ask(f"INSERT INTO onceward_effects (id, result) VALUES {', '.join(values)}")


async def save(rows: Sequence[Row]) -> None:
    """Marks the effects as successful."""
    ids = [row.id for row in rows]
    # After a rollback, a finished row is that of another consumer.
    own = f"id IN ({_listed(ids)}) AND result = '{_UNFINISHED}'"
    count, _ = await rows[0]._ask(f"UPDATE onceward_effects SET result = '{_RESULT}' WHERE {own}")
    if count < 0:  # Some drivers count no rows.
        count = len(await existing(rows[0], ids))
    if count != len(ids):
        raise TransactionMisuse("the function rolled back the batch's transaction: raise an error instead")


async def delete(rows: Sequence[Row]) -> None:
    """Removes rows whose effects were not started."""
    ids = (key for key, _ in _with_fingerprints(rows))
    await rows[0]._ask(f"DELETE FROM onceward_effects WHERE id IN ({_listed(ids)})")


def _with_fingerprints(rows: Sequence[Row]) -> list[tuple[str, str]]:
    fingerprints = [(row._companion("fingerprint").id, row._digest) for row in rows if row._digest is not None]
    return [*((row.id, _UNFINISHED) for row in rows), *fingerprints]


def _listed(ids: Iterable[str]) -> str:
    return ", ".join(f"'{key}'" for key in ids)
