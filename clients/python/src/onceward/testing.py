"""Clients for tests, which need no sidecar.

Each client has its own in-memory records, which behave like a sidecar's. Ordering, sequences and resource leases need
a real sidecar. `advance_time`, `crash_after_effect` and `enqueued` apply to the records of the pytest fixture or of
`isolated`, unless you pass a `client`.
"""

from __future__ import annotations

import contextlib
import math
from collections.abc import Iterator
from typing import Unpack
from weakref import WeakKeyDictionary

from ._client import AsyncClient, Client
from ._memory import Crash, EnqueuedEvent, Memory
from ._options import Duration, Options, seconds_of

__all__ = [
    "Crash",
    "EnqueuedEvent",
    "Memory",
    "advance_time",
    "async_client",
    "client",
    "crash_after_effect",
    "enqueued",
    "isolated",
]

_ADDRESS = Memory.address
_TOKEN = "unused"
"""A dummy token, so that ONCEWARD_TOKEN_FILE is not read. It may name a file that exists only in production."""
_MEMORIES: WeakKeyDictionary[object, Memory] = WeakKeyDictionary()
"""The records of each test client."""


def async_client(**defaults: Unpack[Options]) -> AsyncClient:
    """A client for asyncio with no records yet."""
    return _with_records(AsyncClient(_ADDRESS, token=_TOKEN, **defaults), Memory())


def client(**defaults: Unpack[Options]) -> Client:
    """A blocking client with no records yet."""
    return _with_records(Client(_ADDRESS, token=_TOKEN, **defaults), Memory())


def _with_records[AnyClient: (Client, AsyncClient)](made: AnyClient, memory: Memory) -> AnyClient:
    made._connect = lambda endpoint: memory
    _MEMORIES[made] = memory
    if made._stand_in is not None:  # Even inside `isolated`, a new test client has its own records.
        made._stand_in = None
    return made


@contextlib.contextmanager
def isolated() -> Iterator[None]:
    """Makes every client of the process, with its own options, use one new set of records instead of a sidecar.

    Use it as a context manager or a decorator. In a `TestCase`, call `self.enterContext(isolated())` in `setUp`.
    """
    memory = Memory()
    blocking = _with_records(Client(_ADDRESS, token=_TOKEN), memory)
    concurrent = _with_records(AsyncClient(_ADDRESS, token=_TOKEN), memory)
    blocking._stand_in = concurrent._stand_in = None
    before = Client._stand_in, AsyncClient._stand_in
    Client._stand_in, AsyncClient._stand_in = blocking, concurrent
    try:
        yield
    finally:
        Client._stand_in, AsyncClient._stand_in = before
        blocking.close()


def advance_time(duration: Duration, *, client: Client | AsyncClient | None = None) -> None:
    """Moves the records' clock forward by seconds or a `timedelta`, but neither `time` nor any timer.

    That ends leases, backoffs and retry windows, and expires results and keys.
    """
    seconds = seconds_of(duration)
    if not 0 <= seconds < math.inf:
        raise ValueError(f"advance_time needs a duration of 0 or more, but got {duration!r}")
    _memory_of(client).advance(round(seconds * 1000))


def crash_after_effect(operation: str | None = None, *, client: Client | AsyncClient | None = None) -> Crash:
    """Lets the next effect run, or the next one of this operation, and then loses the outcome of every running effect.

    Its call raises `NotStored`. The next call sees what a retry sees after `kill -9` and the end of the lease. If that
    effect raises anything but `Retryable` or `Fatal`, there is no crash.
    """
    return _memory_of(client).plan_crash(operation)


def enqueued(*, client: Client | AsyncClient | None = None) -> list[EnqueuedEvent]:
    """The enqueued events, oldest first and without duplicates."""
    return _memory_of(client).events()


def _memory_of(client: Client | AsyncClient | None) -> Memory:
    owner = Client._stand_in if client is None else client._stand_in or client
    if owner is None or owner not in _MEMORIES:
        raise RuntimeError(
            "there are no in-memory records: use the fixture onceward_client or onceward.testing.isolated(), "
            "or pass a client from onceward.testing as client="
        )
    return _MEMORIES[owner]
