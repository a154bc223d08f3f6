"""What the queue adapters share: their options, a message's key and trace, and what to do with the message.

Like the rest of the client it is written as coroutines. With the blocking client, call them through `run_blocking`.
"""

from __future__ import annotations

import hashlib
import logging
import math
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial
from time import monotonic
from typing import TYPE_CHECKING, Any, Literal, TypedDict

from ._errors import NotRun, NotStored, OncewardError, Outcome, Retryable
from ._exists import exists
from ._handle import Action, Pause, Verdict, handle_message, verdict_of
from ._options import TRACEPARENT, Duration, Key, Settings, seconds_of, settings_of
from ._queues.blame import blame_for
from ._queues.breaker import Breaker
from ._queues.delivery import (
    KEY_HEADER,
    OPERATION_HEADER,
    OWN_HEADERS,
    RECORD_KEY_HEADER,
    Delivery,
    name_of,
    shortened,
)

if TYPE_CHECKING:
    from ._client import AsyncClient, Client

STOP = "stop"
"""As `dead_letters`: raise `ConsumerStopped` instead of dead-lettering a message."""
HOLD_FOR = 1200.0
"""How long a message is retried in process, in seconds. Below RabbitMQ's `consumer_timeout` of 30 minutes."""
SHUTDOWN_WAIT = 10.0
"""How long a consumer that stops waits for running effects, in seconds."""
log = logging.getLogger("onceward")

_DEFAULTS = {"max_attempts": 10, "tombstone": timedelta(days=30)}
_PLACEHOLDERS = {"fingerprint": b"", "stream": "stream", "place": 1, "version": 1}
"""The options that may be functions of the message, with valid values by which to check the other options."""
_SEQUENCE_MAX = 2**64 - 2
_FINGERPRINT_BYTES_MAX = 1024 * 1024
"""A longer body is hashed here, because a call to the sidecar is limited to 4 MiB."""
_NULL_FINGERPRINT = b"\0onceward:null"
"""The fingerprint of a message without a body, such as a Kafka tombstone. It differs from an empty body."""
_POLL = 1.0
"""The pause between checks while a message waits for a duplicate, a paused consumer or a service, in seconds."""
_UNCLEAR_RETRY_MAX = 60.0
"""How long a message is retried if it cannot be read and the cause is unclear, in seconds."""
_REASON_MAX = 1000
_WARNING_INTERVAL = 60.0


class ConsumerStopped(OncewardError):
    """A queue consumer cannot continue. Messages that it has not finished stay on the broker."""


@dataclass(frozen=True)
class DeadLetter:
    """Why a message is dead-lettered."""

    key: str
    """Its idempotency key. Empty if it has none."""
    reason: str
    """An outcome and its explanation, such as `FAILED: no such order`."""
    headers: Mapping[str, str] = field(default_factory=dict, compare=False)
    """The headers to set on a copy of the message, so that it can be sent back safely."""


def is_replaced(name: str, letter: DeadLetter) -> bool:
    """Whether a dead letter drops this header. `Idempotency-Key` in another case stays, as `key` may read it."""
    return name in OWN_HEADERS or name in letter.headers


class ConsumerOptions(TypedDict, total=False):
    """Options of a queue consumer. Those shared with `once` have the same meaning. Each function takes the message."""

    key: Callable[[Any], Key]
    """Returns the idempotency key. Default: the header `idempotency-key`, or else the broker's id of the message."""
    operation: str
    """The operation of the records. Default: derived from the name of the queue."""
    fingerprint: Callable[[Any], Any]
    """Returns the fingerprint, or None for no fingerprint. Default: the raw body."""
    stream: str | Callable[[Any], Key]
    place: Callable[[Any], int]
    version: Callable[[Any], int]
    repeatable: bool
    ask: Callable[[Any], Any]
    namespace: str
    lease_time: Duration
    retention: Duration
    retry_window: Duration
    tombstone: Duration
    """How long a redelivered message is recognized as a duplicate. Default: 30 days."""
    max_attempts: int
    """How many attempts may start before the message is dead-lettered. Default: 10."""


@dataclass(frozen=True)
class Call:
    """The record that a message maps to."""

    operation: str
    key: str
    options: dict[str, Any]
    settings: Settings
    released_key: str
    """The key under which release 0.1.0 may have processed the message. Empty if it is the same."""


@dataclass(frozen=True)
class Decision:
    """What the adapter must do with a message.

    `later`: it is unfinished, because a pause returned False. `gap`: an earlier message of its stream must run first.
    """

    action: Literal["ack", "later", "gap", "dead"]
    key: str
    reason: str = ""


class _Effect(partial[Any]):
    """Calls `on_start` before the application's function. As a `partial`, it keeps that function's return type."""

    on_start: Callable[[], None]

    def __call__(self, /, *args: Any, **named: Any) -> Any:
        self.on_start()
        return super().__call__(*args, **named)


class Consumer[Message]:
    """Runs `apply(message)` once per message. The constructor raises TypeError or ValueError for a wrong option."""

    def __init__(self, client: AsyncClient | Client, apply: Callable[[Message], Any], options: ConsumerOptions) -> None:
        if unknown := options.keys() - ConsumerOptions.__annotations__.keys():
            raise TypeError(f"unknown onceward option: {', '.join(sorted(unknown))}")
        given: dict[str, Any] = {**options}
        for name, value in (given | {"apply": apply}).items():
            if name in ("apply", "key", "fingerprint", "place", "version", "ask") and not callable(value):
                raise TypeError(f"{name} must be a function of the message")
        self._client, self._apply = client, apply
        self._key, self._operation = given.pop("key", None), given.pop("operation", None)
        if isinstance(self._operation, str):
            self._operation = shortened(self._operation, "operation")
        self._functions = {name: given.pop(name) for name in _PLACEHOLDERS if callable(given.get(name))}
        self._options: dict[str, Any] = {**_DEFAULTS, **client._defaults, "wait": 0, **given}
        self.is_ordered = "stream" in self._options or "stream" in self._functions
        self._blocks_on_unknown = not self._options.get("repeatable") and self._options.get("ask") is None
        self._breaker = Breaker()
        """Pauses the consumer after repeated unknown outcomes, each of which blocks a key."""
        self._running: set[bytes] = set()
        """The addresses whose effect is running, or whose outcome the sidecar has not stored yet."""
        self._warned_at: dict[str, float] = {}
        try:
            settings_of(self._operation or "", "key", self._options, {n: _PLACEHOLDERS[n] for n in self._functions})
        except OncewardError as error:
            raise ValueError(getattr(error, "reason", error)) from None

    def call_of(self, delivery: Delivery[Message]) -> Call:
        """Decodes the message and calls the functions of the options. Raises if the message cannot be read."""
        delivery.decode()
        key, released = (
            delivery.default_keys() if self._key is None else (name_of(self._key(delivery.message), "key"), "")
        )
        operation, options = self._operation_of(delivery), self._options_of(delivery)
        return Call(operation, key, options, settings_of(operation, key, options), released)

    async def decide(self, delivery: Delivery[Message], pause: Pause, hold_for: float = HOLD_FOR) -> Decision:
        """Processes a message. Raises `ConsumerStopped` if the sidecar rejects the options.

        `pause` gets a verdict without an error while the whole consumer is paused, and one with `NotStored` while only
        the Complete is retried. `hold_for` is how long the adapter allows pauses.
        """
        waited, wait_max = 0.0, min(_UNCLEAR_RETRY_MAX, hold_for / 2)
        while True:
            try:
                call = self.call_of(delivery)
                break
            except Exception as error:
                blame = blame_for(error)
                if blame == "service":
                    delay, waited = _POLL, 0.0
                elif blame == "unclear" and waited < wait_max:
                    delay = min(waited + _POLL, wait_max - waited)
                    waited += delay
                else:
                    return Decision("dead", "", reason_of("BAD_MESSAGE", error))
                reason = reason_of(Outcome.RETRYABLE, error)
                self.warn("could not read a message, and will retry: %s", reason)
                if not await pause(Verdict(Action.LATER, delay, error)):
                    return Decision("later", "", reason)
        with trace_of(delivery.headers) as traceparent:
            if traceparent is not None:
                call.options["traceparent"] = lambda: traceparent
            if call.released_key and (decision := await self._continue_old_record(delivery, call, pause)) is not None:
                return decision
            return _decision(call.key, *await self._handle(delivery.message, call, pause))

    async def _continue_old_record(self, delivery: Delivery[Message], call: Call, pause: Pause) -> Decision | None:
        """Continues with the record that release 0.1.0 created for this message. None if there is no such record."""
        key, sidecar = call.released_key, self._client._sidecar()
        call = replace(call, key=key, settings=settings_of(call.operation, key, call.options))
        while True:
            try:
                if not await exists(sidecar, call.settings):
                    return None
                break
            except NotRun as error:
                verdict = verdict_of(error)
            if verdict.action is not Action.LATER or not await self._warn_and_pause(key, verdict, pause):
                return _decision("", verdict, None)
        verdict, raised = await self._handle(delivery.message, call, pause)
        return None if verdict.outcome is Outcome.MISMATCH else _decision(key, verdict, raised)

    async def _handle(self, message: Message, call: Call, pause: Pause) -> tuple[Verdict, Exception | None]:
        """Returns the verdict, and the last error that left the outcome unknown."""
        address = call.settings.begin.address.SerializeToString()
        raised: Exception | None = None
        has_run = False

        def on_start() -> None:
            nonlocal has_run
            has_run = True
            self._running.add(address)

        def on_end(verdict: Verdict | None) -> None:
            nonlocal has_run
            if not has_run:
                self._breaker.skipped(message)
                return
            has_run = False
            self._running.discard(address)
            if verdict is not None and verdict.outcome is Outcome.DONE:
                self._breaker.succeeded()
            elif verdict is not None and verdict.outcome is Outcome.UNKNOWN and self._blocks_on_unknown:
                self._breaker.failed(message)

        async def before_retry(verdict: Verdict) -> bool:
            nonlocal raised
            if isinstance(verdict.error, NotStored):
                return await self._warn_and_pause(call.key, verdict, pause)
            on_end(verdict)
            raised = verdict.error if verdict.outcome is Outcome.UNKNOWN else raised
            return await self._warn_and_pause(call.key, verdict, pause) and await self._admit(message, address, pause)

        if not await self._admit(message, address, pause):
            return verdict_of(Retryable("the consumer has not started the effect yet")), None
        verdict: Verdict | None = None
        effect = _Effect(self._apply)
        effect.on_start = on_start
        try:
            names, options = (call.operation, call.key), call.options
            verdict = await handle_message(
                self._client._sidecar, names, effect, (message,), options, retry_for=math.inf, pause=before_retry
            )
            return verdict, raised
        finally:
            on_end(verdict)

    async def _admit(self, message: Message, address: bytes, pause: Pause) -> bool:
        """Waits until the message may call Begin.

        A duplicate waits here for the first delivery, because after an outage its Begin could overtake that Complete.
        """
        while True:
            if address in self._running:
                verdict = Verdict(Action.LATER, _POLL, NotRun(Outcome.IN_PROGRESS))
            elif left := self._breaker.admit(message):
                verdict = Verdict(Action.LATER, min(left, _POLL))
            else:
                return True
            if not await pause(verdict):
                return False

    def copy_headers(self, delivery: Delivery[Message], decision: Decision) -> dict[str, str]:
        """The headers to set on any copy of the message."""
        # Without `key`, the record's key is the default key, or that of release 0.1.0 if the record is that old.
        return delivery.copy_headers(decision.reason, decision.key if self._key is None else "")

    def dead_letter_of(self, delivery: Delivery[Message], decision: Decision) -> DeadLetter:
        headers = self.copy_headers(delivery, decision) | ({RECORD_KEY_HEADER: decision.key} if decision.key else {})
        headers[OPERATION_HEADER] = self._operation_of(delivery)
        return DeadLetter(decision.key or headers.get(KEY_HEADER, ""), decision.reason, headers)

    def _operation_of(self, delivery: Delivery[Message]) -> str:
        return self._operation or shortened(delivery.operation, "operation")

    def _options_of(self, delivery: Delivery[Message]) -> dict[str, Any]:
        body = _NULL_FINGERPRINT if delivery.body is None else delivery.body
        own = {"fingerprint": body} | {name: get(delivery.message) for name, get in self._functions.items()}
        if own["fingerprint"] is None:
            del own["fingerprint"]
        elif isinstance(own["fingerprint"], bytes) and len(own["fingerprint"]) > _FINGERPRINT_BYTES_MAX:
            own["fingerprint"] = hashlib.sha256(own["fingerprint"]).digest()
        if "stream" in own:
            own["stream"] = name_of(own["stream"], "stream")
        for name in own.keys() & {"place", "version"}:
            if not isinstance(number := own[name], int) or not 0 <= number <= _SEQUENCE_MAX:
                raise ValueError(f"the {name} is {number!r}, but must be an integer from 0 to {_SEQUENCE_MAX}")
        return self._options | own

    async def _warn_and_pause(self, key: str, verdict: Verdict, pause: Pause) -> bool:
        if verdict.outcome is not Outcome.IN_PROGRESS:
            self.warn("retrying the message %r: %s", key, reason_of(verdict.outcome, verdict.error))
        return await pause(verdict)

    def warn(self, text: str, *args: object) -> None:
        """Logs each text at most once a minute, so that an outage does not flood the log."""
        if monotonic() - self._warned_at.get(text, -math.inf) >= _WARNING_INTERVAL:
            self._warned_at[text] = monotonic()
            log.warning(text, *args)


def checked_duration(name: str, value: Duration) -> float:
    """The value of an adapter's own option in seconds."""
    if not (seconds := seconds_of(value)) > 0:
        raise ValueError(f"{name} is {value}, but must be positive")
    return seconds


def _decision(key: str, verdict: Verdict, raised: Exception | None) -> Decision:
    outcome = verdict.outcome
    if verdict.action is Action.DEAD and outcome is Outcome.REFUSED:
        raise ConsumerStopped(f"an option of the consumer is invalid: {verdict.error}") from verdict.error
    if verdict.action is Action.ACK and outcome is not Outcome.FAILED:
        if outcome not in (Outcome.DONE, Outcome.STALE):
            log.warning("the message %r: %s", key, verdict.error)
        return Decision("ack", key)
    # The sidecar does not store the text of an error that left the outcome unknown.
    last = f"last error: {raised!r}; " if raised is not None and outcome is Outcome.UNRESOLVED else ""
    reason = reason_of(outcome, verdict.error, last)
    if verdict.action is Action.LATER:
        return Decision("gap" if outcome is Outcome.GAP else "later", key, reason)
    return Decision("dead", key, reason)


def reason_of(outcome: str, error: Exception | None, prefix: str = "") -> str:
    text = str(error) if isinstance(error, OncewardError) else f"{type(error).__name__}: {error}"
    return f"{outcome}: {prefix}{text}"[:_REASON_MAX].encode(errors="replace").decode()


@contextmanager
def trace_of(headers: Mapping[str, Any]) -> Iterator[str | None]:
    """Yields the message's trace context. If the application uses OpenTelemetry, also makes it the current one."""
    found = {name: headers.get(name) for name in ("traceparent", "tracestate")}
    carrier = {n: v.decode(errors="replace") if isinstance(v, bytes) else str(v) for n, v in found.items() if v}
    if not TRACEPARENT.fullmatch(carrier.get("traceparent", "")):
        yield None
    elif "opentelemetry.trace" not in sys.modules:
        yield carrier["traceparent"]
    else:
        from .otel import continued  # noqa: PLC0415  # OpenTelemetry is optional.

        with continued(carrier):
            yield carrier["traceparent"]
