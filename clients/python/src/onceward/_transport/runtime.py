"""What the two clients do differently. Everything else is written once, as coroutines.

Those of the blocking client never wait for an event loop: each thing that they await has happened when it returns, so
that `run_blocking` gets their result in one step.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Coroutine, Generator
from contextlib import AbstractContextManager
from types import AsyncGeneratorType, GeneratorType
from typing import Any, Protocol, TypeVar

from google.protobuf.message import Message

from .._received import failed_status_of
from ..v1.idempotency_pb2 import SessionRequest, SessionResponse

T = TypeVar("T")
Stop = Callable[[], object]
Work = Coroutine[Any, Any, T]

CLOSE_TIMEOUT = 5.0
"""How long closing a client waits for results that are on their way, in seconds."""


class Connection(Protocol):
    """The way to a sidecar. Its errors are `CallError`."""

    address: str

    def ask(self, request: SessionRequest, timeout: float, traceparent: str) -> Work[SessionResponse]:
        """Makes one try at a call of IdempotencyService, for at most so many seconds."""
        ...

    def call(self, method: str, request: Message, timeout: float, traceparent: str) -> Work[Any]:
        """Makes one try at a call of any other service."""
        ...

    async def close(self) -> None:
        """Ends everything on it."""
        ...


class Handle(Protocol):
    """Something that happens later, unless it is cancelled."""

    def cancel(self) -> object: ...


class Latch(Protocol):
    """A future that one caller awaits until another sets its result."""

    def __await__(self) -> Generator[Any, None, object]: ...

    def cancel(self) -> bool: ...

    def cancelled(self) -> bool: ...

    def result(self) -> bool: ...

    def set_result(self, result: bool, /) -> None: ...


class Runtime(Protocol):
    """How a client waits, and how it does several things at once."""

    connection: Connection

    async def sleep(self, seconds: float) -> None: ...

    def latch(self, seconds: float) -> Latch:
        """A thread stops waiting for it after that time, because a finalizer may be holding a lock while it waits."""
        ...

    async def perform(self, effect: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """Runs an effect."""
        ...

    def stoppable(self, reason: str) -> AbstractContextManager[Stop]:
        """A block that gives what ends it, by a `LeaseLost` of that reason, as far as it can be ended."""
        ...

    def start(self, work: Work[T]) -> Awaitable[T]:
        """Starts `work` concurrently, for the caller to await. The blocking client finishes it before returning."""
        ...

    async def shielded(self, work: Work[T]) -> T:
        """Runs `work` to its end even if the caller is cancelled, and raises that cancellation afterwards."""
        ...

    async def cancellable(
        self, work: Work[T], left: Callable[[T | None], Work[None]], on_end: Callable[[], None] | None = None
    ) -> T:
        """Runs `work`. If the caller is cancelled first, `left` gets the result, or None if that is unknown.

        `on_end` is called when the work has ended in any way, even if it was cancelled before it started.
        """
        ...

    def afterwards(self, work: Work[None]) -> None:
        """Runs `work` in the background. `close` waits for it."""
        ...

    def from_hook(self, work: Work[None]) -> None:
        """Starts work from a plain function in any thread. The blocking client finishes it before returning."""
        ...

    def later(self, seconds: float, work: Callable[[], Work[None]]) -> Handle:
        """Runs `work` in the background after that delay."""
        ...

    def call_later(self, seconds: float, action: Callable[[], None]) -> Handle:
        """Like `later`, for a quick function. It needs no task or thread of its own."""
        ...

    async def close(self) -> None: ...


def checked_result[T](value: T) -> T:
    """Rejects a generator, whose body has not run, and a failure that an HTTP client returned instead of raising."""
    if isinstance(value, (GeneratorType, AsyncGeneratorType)):
        raise TypeError("the effect returned a generator, which has not run: return a list instead")
    if status := failed_status_of(value):
        raise RuntimeError(
            f"the effect returned an HTTP response with status {status}, which is not a success. "
            "Check the status in the effect, and return plain data, or raise Retryable or Fatal"
        )
    return value


def run_blocking[T](work: Work[T]) -> T:
    """Runs a coroutine of the blocking client."""
    try:
        work.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    work.close()
    raise RuntimeError("the blocking client cannot await: use AsyncClient for async functions")
