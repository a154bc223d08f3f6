"""What the queue adapters share: their options, a message's key and trace, and what to do with the message.

Like the rest of the client it is written as coroutines. With the blocking client, call them through `run_blocking`.
"""

from __future__ import annotations

import hashlib
import logging
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import timedelta
from time import monotonic
from typing import TYPE_CHECKING, Any, Generic, Literal, TypedDict, TypeVar
from uuid import UUID

from ._errors import OncewardError, Outcome
from ._handle import Action, Pause, Verdict, handle_message
from ._options import LIMITS, TRACEPARENT, Duration, Key, seconds_of, settings_of

if TYPE_CHECKING:
    from ._client import AsyncClient, Client

Message = TypeVar("Message")

KEY_HEADER = "idempotency-key"
REASON_HEADER = "onceward-reason"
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
_REASON_MAX = 1000
_WARNING_INTERVAL = 60.0


class ConsumerStopped(OncewardError):
    """A queue consumer cannot continue. Messages that it has not finished stay on the broker."""


@dataclass(frozen=True)
class DeadLetter:
    """Why a message is given up."""

    key: str
    """Its idempotency key. Empty if it has none."""
    reason: str
    """An outcome and its explanation, such as `FAILED: no such order`."""


class ConsumerOptions(TypedDict, total=False):
    """Options of a queue consumer. Those that `once` also has mean the same, and each function takes the message."""

    key: Callable[[Any], Key]
    """Default: the header `idempotency-key`, or else the broker's id of the message."""
    operation: str
    """Default: derived from the name of the queue."""
    fingerprint: Callable[[Any], Any]
    """Default: the raw body. Return None for no fingerprint."""
    stream: str | Callable[[Any], Key]
    place: Callable[[Any], int]
    version: Callable[[Any], int]
    repeatable: bool
    ask: Callable[[Any], Any]
    namespace: str
    lease_time: Duration
    retention: Duration
    tombstone: Duration
    """Default: 30 days."""
    max_attempts: int
    """Default: 10."""


@dataclass(frozen=True)
class Delivery(Generic[Message]):
    """A message, with the parts that every broker has."""

    message: Message
    body: bytes | None
    headers: Mapping[str, Any]
    operation: str
    """Used unless the options have one."""
    broker_key: str | None
    """Used unless the options or the headers give a key."""


@dataclass(frozen=True)
class Decision:
    """What the adapter must do with a message. `later`: it is unfinished, because of `retry_for` or a stop."""

    action: Literal["ack", "later", "gap", "dead"]
    key: str
    reason: str = ""


class Consumer(Generic[Message]):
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
            self._operation = _shortened(self._operation, "operation")
        self._functions = {name: given.pop(name) for name in _PLACEHOLDERS if callable(given.get(name))}
        self._options: dict[str, Any] = {**_DEFAULTS, **client._defaults, "wait": 0, **given}
        self._warned_at = -_WARNING_INTERVAL
        try:
            settings_of(self._operation or "", "key", self._options, {n: _PLACEHOLDERS[n] for n in self._functions})
        except OncewardError as error:
            raise ValueError(getattr(error, "reason", error)) from None

    async def decide(self, delivery: Delivery[Message], *, retry_for: Duration, pause: Pause) -> Decision:
        """Processes a message. Raises `ConsumerStopped` if the sidecar rejects the options."""
        key, operation = "", self._operation or _shortened(delivery.operation, "operation")
        try:
            key = self._key_of(delivery)
            options = self._options_of(delivery)
            settings_of(operation, key, options)
        except Exception as error:
            return Decision("dead", key, reason_of("BAD_MESSAGE", error))
        raised: list[Exception] = []

        async def warn_and_pause(verdict: Verdict) -> bool:
            if verdict.outcome is Outcome.UNKNOWN and verdict.error is not None:
                raised[:] = [verdict.error]
            self._warn(key, verdict)
            return await pause(verdict)

        with _trace_of(delivery.headers) as traceparent:
            if traceparent is not None:
                options["traceparent"] = lambda: traceparent
            sidecar, args = self._client._sidecar, (delivery.message,)
            verdict = await handle_message(
                sidecar, (operation, key), self._apply, args, options, retry_for=retry_for, pause=warn_and_pause
            )
        return _decision(key, verdict, raised)

    def _key_of(self, delivery: Delivery[Message]) -> str:
        if self._key is not None:
            return _name(self._key(delivery.message), "key")
        key = delivery.headers.get(KEY_HEADER)
        if key is None and not delivery.broker_key:
            raise ValueError(f"the message has no id: set one or the header {KEY_HEADER}, or pass key=…")
        return _name(delivery.broker_key if key is None else key, "key")

    def _options_of(self, delivery: Delivery[Message]) -> dict[str, Any]:
        own = {"fingerprint": delivery.body} | {name: get(delivery.message) for name, get in self._functions.items()}
        if own["fingerprint"] is None:
            del own["fingerprint"]
        elif isinstance(own["fingerprint"], bytes) and len(own["fingerprint"]) > _FINGERPRINT_BYTES_MAX:
            own["fingerprint"] = hashlib.sha256(own["fingerprint"]).digest()
        if "stream" in own:
            own["stream"] = _name(own["stream"], "stream")
        for name in own.keys() & {"place", "version"}:
            if not isinstance(number := own[name], int) or not 0 <= number <= _SEQUENCE_MAX:
                raise ValueError(f"the {name} is {number!r}, but must be an integer from 0 to {_SEQUENCE_MAX}")
        return self._options | own

    def _warn(self, key: str, verdict: Verdict) -> None:
        """At most once a minute, so that an outage does not flood the log."""
        if verdict.outcome is not Outcome.IN_PROGRESS and monotonic() - self._warned_at >= _WARNING_INTERVAL:
            self._warned_at = monotonic()
            log.warning("retrying the message %r: %s", key, reason_of(verdict.outcome, verdict.error))


def checked_duration(name: str, value: Duration) -> float:
    """The value of an adapter's own option in seconds."""
    if not (seconds := seconds_of(value)) > 0:
        raise ValueError(f"{name} is {value}, but must be positive")
    return seconds


def _decision(key: str, verdict: Verdict, raised: list[Exception]) -> Decision:
    outcome = verdict.outcome
    if verdict.action is Action.DEAD and outcome is Outcome.REFUSED:
        raise ConsumerStopped(f"an option of the consumer is invalid: {verdict.error}") from verdict.error
    if verdict.action is Action.ACK and outcome is not Outcome.FAILED:
        if outcome not in (Outcome.DONE, Outcome.STALE):
            log.warning("the message %r: %s", key, verdict.error)
        return Decision("ack", key)
    # The sidecar does not store the text of an error that left the outcome unknown.
    last = f"last error: {raised[0]!r}; " if raised and outcome is Outcome.UNRESOLVED else ""
    reason = reason_of(outcome, verdict.error, last)
    if verdict.action is Action.LATER:
        return Decision("gap" if outcome is Outcome.GAP else "later", key, reason)
    return Decision("dead", key, reason)


def reason_of(outcome: str, error: Exception | None, prefix: str = "") -> str:
    text = str(error) if isinstance(error, OncewardError) else f"{type(error).__name__}: {error}"
    return f"{outcome}: {prefix}{text}"[:_REASON_MAX].encode(errors="replace").decode()


def _name(value: Any, kind: str) -> str:
    """A key or stream from a message, as the sidecar accepts it."""
    if isinstance(value, (bytes, bytearray)):
        value = value.decode()
    if isinstance(value, bool) or not isinstance(value, (str, int, UUID)) or value == "":
        raise ValueError(f"the {kind} is {value!r}, but must be a non-empty string, an integer or a UUID")
    return _shortened(str.__str__(value) if isinstance(value, str) else str(value), kind)


def _shortened(text: str, kind: str) -> str:
    encoded = text.encode()
    return text if len(encoded) <= LIMITS[kind] else f"sha256:{hashlib.sha256(encoded).hexdigest()}"


@contextmanager
def _trace_of(headers: Mapping[str, Any]) -> Iterator[str | None]:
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
