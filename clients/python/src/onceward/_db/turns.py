"""Keeps the `in_tx` calls on a shared connection from committing or rolling back each other's work."""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import AsyncIterator, Iterator
from contextvars import ContextVar
from typing import Any
from weakref import WeakValueDictionary

from .drivers import TransactionMisuse, is_async, is_django

_WAIT_MAX = 30.0
"""Longest wait for the connection, in seconds."""
_locks: WeakValueDictionary[int, Any] = WeakValueDictionary()
_locks_guard = threading.Lock()
_enclosing: ContextVar[tuple[list[Any], ...]] = ContextVar("onceward.connections", default=())


@contextlib.contextmanager
def inside(tx: Any) -> Iterator[None]:
    """Marks the block as an effect that runs on this connection."""
    entry = [tx]
    token = _enclosing.set((*_enclosing.get(), entry))
    try:
        yield
    finally:
        entry.clear()  # A task that the effect started has a copy of the context.
        _enclosing.reset(token)


@contextlib.asynccontextmanager
async def turn_on(tx: Any) -> AsyncIterator[None]:
    """Waits until no other `in_tx` uses the connection."""
    if is_django(tx):  # One connection per thread, and atomic() nests.
        yield
        return
    if any(other is tx for entry in _enclosing.get() for other in entry):
        raise TransactionMisuse("in_tx cannot be nested on one connection: use once_in with part=… for the inner call")
    with _locks_guard:
        lock = _locks.setdefault(id(tx), asyncio.Lock() if is_async(tx) else threading.Lock())
    acquired = False
    with contextlib.suppress(TimeoutError):
        acquired = await asyncio.wait_for(lock.acquire(), _WAIT_MAX) if is_async(tx) else lock.acquire(True, _WAIT_MAX)
    if not acquired:
        raise TimeoutError(f"the connection was busy for {_WAIT_MAX:g} s: use one connection per request")
    try:
        yield
    finally:
        lock.release()
