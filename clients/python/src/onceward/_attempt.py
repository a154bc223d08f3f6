"""One try at an effect: what the effect knows of it, and how it is kept alive."""

from __future__ import annotations

import contextlib
import hashlib
import re
from collections.abc import Awaitable, Callable, Coroutine, Generator
from contextvars import ContextVar
from dataclasses import dataclass
from time import monotonic
from typing import TYPE_CHECKING, Any, Protocol, TypeVar, overload

from ._db.drivers import TransactionMisuse, is_async
from ._db.transactions import Transactions
from ._errors import LeaseLost, NotRun, Outcome
from ._results.codec import Codec, codec_for
from ._transport.runtime import Handle, Stop, run_blocking
from ._transport.status import CallError
from .v1.idempotency_pb2 import (
    BeginRequest,
    CheckpointRequest,
    CheckpointResponse,
    RenewRequest,
    RenewResponse,
    SessionRequest,
)

if TYPE_CHECKING:
    from typing_extensions import TypeVarTuple, Unpack

    from ._options import Settings
    from ._transport.sidecar import Sidecar
    from .v1.types_pb2 import Attempt as Given

    Ts = TypeVarTuple("Ts")
T = TypeVar("T")

_RENEW_SHARE = 3
_RENEW_SHARE_AFTER_FAILURE = 20
"""When to renew, as divisors of the lease. After a try without an answer the next one comes sooner."""
_END_LEASE_TIMEOUT = 2.0
"""Longest wait for a heartbeat in flight, and then for ending the lease, in seconds."""
_HEARTBEAT_POLL = 0.005
_SHORTEST_LEASE_MS = 100
"""Sent with `end_lease`, so that a sidecar that does not know that field does not extend the lease."""

FINAL_OUTCOMES = (Outcome.MISMATCH, Outcome.FAILED, Outcome.RESULT_GONE, Outcome.STALE)
"""A later call would get the same outcome."""

_CAUSE_PREFIX = "onceward:cause "
"""Marks a checkpoint that tells operators why an outcome is unknown. It is no recovery point."""
_CHECKPOINT_NAME_MAX = 256

CURRENT: ContextVar[Attempt | None] = ContextVar("onceward.attempt", default=None)


def attempt() -> Attempt:
    """The attempt of the effect that runs. Raises LookupError outside of one.

    A thread that an effect starts itself does not know it: pass the attempt on, or use `asyncio.to_thread`.
    """
    if (current := CURRENT.get()) is None:
        raise LookupError("attempt() was called outside an effect: call it inside once, or require an Idempotency-Key")
    return current


def note_not_run(subject: object, error: NotRun | None) -> None:
    """Records on the running attempt whether the last inner call for that subject was rejected temporarily."""
    if (outer := CURRENT.get()) is None:
        return
    if error is None or error.outcome in FINAL_OUTCOMES or error.outcome in (Outcome.REFUSED, Outcome.CONFLICT):
        outer._blocked_on.discard(subject)
    else:
        outer._blocked_on.add(subject)


def effect_id_of(settings: Settings, *part: str) -> str:
    """The downstream key of a call, which is also the id of its effect row."""
    address, digest = settings.begin.address, hashlib.sha256()
    for text in (address.namespace or "default", address.operation, address.stream, address.key, *part):
        digest.update(len(text.encode()).to_bytes(4, "big") + text.encode())
    return digest.hexdigest()


@dataclass(frozen=True)
class Checkpoint:
    """A recovery point."""

    name: str
    data: bytes


class AsyncTx(Protocol):
    """A connection of asyncio on which a transaction has begun, such as psycopg's, asyncpg's or SQLAlchemy's."""

    def execute(self, *args: Any, **named: Any) -> Awaitable[Any]: ...


Tx = Any
"""Any other connection on which a transaction has begun: of a DB-API driver, of SQLAlchemy or of Django."""


class _Asked(Awaitable[T]):
    """An answer that is not there yet. Whoever forgets to await it must not take it for True."""

    def __init__(self, work: Coroutine[Any, Any, T]) -> None:
        self._work = work
        self.is_forgotten = True

    def __await__(self) -> Generator[Any, Any, T]:
        self.is_forgotten = False
        return self._work.__await__()

    def __bool__(self) -> bool:
        self.discard()
        raise TypeError("this connection is async: await the result")

    def discard(self) -> None:
        self.is_forgotten = False
        self._work.close()


class Attempt:
    """One try at an effect."""

    def __init__(self, sidecar: Sidecar, settings: Settings, given: Given, codec: Codec | None = None) -> None:
        self.number = given.number
        """1 for the first attempt."""
        self.token = given.fencing_token
        """Rises with each attempt of the key. It says who is newer, not whether the effect has happened."""
        self.maybe_executed = given.maybe_executed or given.takeover
        """An earlier attempt has crashed or was lost, so that the effect may have happened: `first_time` knows, or the
        target has to be asked.
        """
        self.unguarded = given.unguarded
        """The sidecar's store cannot answer, and the namespace runs effects all the same."""
        has_reached = given.HasField("checkpoint") and not given.checkpoint.name.startswith(_CAUSE_PREFIX)
        self.reached = Checkpoint(given.checkpoint.name, given.checkpoint.data) if has_reached else None
        """Where an earlier attempt had got to, None where it had saved nothing."""
        self.lost = False
        """The attempt is somebody else's: stop. An effect of AsyncClient is cancelled, a blocking one has to ask."""
        self._sidecar = sidecar
        self._settings = settings
        self._step = given.checkpoint.step
        self._lease = given.lease_ms / 1000
        self._stop: Stop = lambda: None
        self._next_renewal: Handle | None = None
        self._ended = False
        self._is_renewing = False
        self._codec = codec or codec_for(Any)
        self._repeatable = settings.begin.lapse_policy == BeginRequest.TAKE_OVER
        self._transactions = Transactions(
            settings.begin.address.operation, self._repeatable, self._codec, settings.fingerprint
        )
        self._cause_of: Callable[[Exception], str] | None = None
        """Describes an unknown outcome for operators. A middleware sets it."""
        self._awaitables: list[_Asked[Any]] = []
        self._blocked_on: set[object] = set()
        """The inner calls that were rejected temporarily. An error response may be due to them, and is not stored."""

    @property
    def downstream_key(self) -> str:
        """The same for every attempt of the effect, and for no other: give it to a provider as its idempotency key."""
        return self.downstream_key_of()

    def downstream_key_of(self, *part: str) -> str:
        """The `downstream_key` of a part, for an effect that calls several providers."""
        return effect_id_of(self._settings, *part)

    def ambiguous_from_here(self) -> None:
        """From here on an error means that nobody knows whether the effect has happened, even where its transaction is
        undone. Say it right before what no rollback undoes, such as a provider's charge. What the effect itself says by
        `Retryable` or `Fatal` still holds.
        """
        self._transactions.is_ambiguous = True

    @overload
    def first_time(self, tx: AsyncTx, *part: str) -> Awaitable[bool]: ...  # pyright: ignore[reportOverlappingOverload]
    @overload
    def first_time(self, tx: Tx, *part: str) -> bool: ...
    def first_time(self, tx: Any, *part: str) -> Any:
        """Whether the effect has not happened yet. Notes in the transaction that it has: both are committed or neither.

        Ask first of all in the transaction, and where the answer is False, leave the effect out. A second attempt waits
        for the transaction of the first. Await the answer where the connection is one of asyncio.

        It writes a row into the table of `SCHEMA`. Name the parts of an effect that happen in one transaction but may
        each have happened before: `first_time(tx, "mail")`.
        """
        return self._asked(tx, self._transactions.first_time(tx, self.downstream_key_of(*part)))

    @overload
    def once_in(
        self, tx: AsyncTx, effect: Callable[[Unpack[Ts]], Awaitable[T]], *args: Unpack[Ts], part: str = ""
    ) -> Awaitable[T]: ...
    @overload
    def once_in(self, tx: Tx, effect: Callable[[Unpack[Ts]], T], *args: Unpack[Ts], part: str = "") -> T: ...
    def once_in(self, tx: Any, effect: Any, *args: Any, part: str = "") -> Any:  # type: ignore[misc]  # As in once.
        """Runs `effect(*args)` in the transaction if it has not happened yet, and keeps what it returns beside it.

        If it has, returns what was kept: the number of a receipt survives a crash. Where it raises, the transaction has
        to be rolled back.
        """
        return self._asked(tx, self._transactions.once_in(tx, self._id_of(part), effect, args))

    @overload
    def in_tx(
        self, connection: AsyncTx, effect: Callable[[Unpack[Ts]], Awaitable[T]], *args: Unpack[Ts], part: str = ""
    ) -> Awaitable[T]: ...
    @overload
    def in_tx(self, connection: Tx, effect: Callable[[Unpack[Ts]], T], *args: Unpack[Ts], part: str = "") -> T: ...
    def in_tx(  # type: ignore[misc]  # As in once.
        self, connection: Any, effect: Any, *args: Any, part: str = ""
    ) -> Any:
        """Does what `once_in` does in a transaction of its own. With `repeatable` the effect happens once whatever
        crashes.

        An error rolls the transaction back. With `repeatable` it is raised as `Retryable`, except after
        `ambiguous_from_here`; otherwise the outcome is unknown. After `Fatal` no attempt runs the effect again. Do not
        commit or roll back inside `effect`, and give each transaction of one effect its own `part`.
        """
        return self._asked(connection, self._transactions.in_tx(connection, self._id_of(part), effect, args))

    def _asked(self, tx: Any, work: Coroutine[Any, Any, T]) -> Awaitable[T] | T:
        if not is_async(tx):
            return run_blocking(work)
        self._awaitables.append(asked := _Asked(work))
        return asked

    def _require_awaited(self) -> None:
        """Otherwise success would be stored for a transaction that never ran."""
        if forgotten := [asked for asked in self._awaitables if asked.is_forgotten]:
            for asked in forgotten:
                asked.discard()
            raise TransactionMisuse("the effect did not await in_tx, once_in or first_time on its async connection")

    def _id_of(self, part: str) -> str:
        return self.downstream_key_of(part) if part else self.downstream_key

    def checkpoint(self, name: str, data: bytes = b"") -> Awaitable[None]:
        """Saves where the effect has got to, for the attempt that comes after a crash.

        With AsyncClient, await it. With Client it is saved when this returns. Raises `LeaseLost` where the next attempt
        runs already.
        """
        return self._sidecar.runtime.start(self._save(name, data))

    async def _save(self, name: str, data: bytes) -> None:
        if self.unguarded:
            return
        self._step += 1
        request = CheckpointRequest(
            address=self._settings.begin.address, fencing_token=self.token, name=name, data=data, step=self._step
        )
        response = await self._sidecar.ask(SessionRequest(checkpoint=request), self._settings.traceparent)
        if response.checkpoint.outcome not in (CheckpointResponse.SAVED, CheckpointResponse.STALE):
            self.lost = True
            raise LeaseLost("the checkpoint was not saved: another attempt took over")

    async def _save_cause(self, error: Exception) -> None:
        """Best effort. A record has one checkpoint, and that of the effect matters more."""
        if self._cause_of is None or self._step or self.unguarded or self.lost:
            return
        name = re.sub("[^ -~]", "?", _CAUSE_PREFIX + self._cause_of(error))[:_CHECKPOINT_NAME_MAX]
        request = CheckpointRequest(address=self._settings.begin.address, fencing_token=self.token, name=name)
        with contextlib.suppress(CallError):
            await self._sidecar.ask(SessionRequest(checkpoint=request), self._settings.traceparent, _END_LEASE_TIMEOUT)

    def keep_alive(self, stop: Stop) -> None:
        """Renews the lease until `end`. `stop` is called where the attempt is lost."""
        self._stop = stop
        if not self.unguarded and self._next_renewal is None:
            self._renew_in(self._lease / _RENEW_SHARE)

    def _renew_in(self, seconds: float) -> None:
        self._next_renewal = self._sidecar.runtime.later(seconds, self._renew)

    async def _renew(self) -> None:
        renew = RenewRequest(address=self._settings.begin.address, fencing_token=self.token)
        # No answer is no loss: the lease may lapse, the token goes on guarding, and Complete still counts.
        pause = self._lease / _RENEW_SHARE_AFTER_FAILURE
        self._is_renewing = True
        try:
            if self._ended:
                return
            response = await self._sidecar.ask(
                SessionRequest(renew=renew), self._settings.traceparent, self._lease / _RENEW_SHARE
            )
        except CallError:
            pass
        else:
            if response.renew.outcome != RenewResponse.RENEWED:
                if not self._ended:
                    self.lost = True
                    self._stop()
                return
            self._lease = max(response.renew.lease_ms, 1) / 1000
            pause = self._lease / _RENEW_SHARE
        finally:
            self._is_renewing = False
        if not self._ended:
            self._renew_in(pause)

    def end(self) -> None:
        """Ends the renewals."""
        self._ended = True
        if self._next_renewal is not None:
            self._next_renewal.cancel()

    @property
    def _may_end_lease(self) -> bool:
        """With `ask` or after `ambiguous_from_here`, a request that timed out needs the rest of the lease to land."""
        may_be_in_flight = self._settings.ask is not None or self._transactions.is_ambiguous
        return self._repeatable and not (may_be_in_flight or self.unguarded or self.lost)

    async def _end_lease(self) -> None:
        """After an unknown outcome, lets the next attempt start immediately if that is safe. Best effort."""
        if not self._may_end_lease:
            return
        deadline = monotonic() + _END_LEASE_TIMEOUT
        while self._is_renewing and monotonic() < deadline:  # A later heartbeat would revive the lease.
            await self._sidecar.runtime.sleep(_HEARTBEAT_POLL)
        address = self._settings.begin.address
        renew = RenewRequest(address=address, fencing_token=self.token, lease_ms=_SHORTEST_LEASE_MS, end_lease=True)
        with contextlib.suppress(CallError):
            await self._sidecar.ask(SessionRequest(renew=renew), self._settings.traceparent, _END_LEASE_TIMEOUT)
