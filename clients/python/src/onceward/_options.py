"""What a call may ask for besides its effect."""

from __future__ import annotations

import re
import secrets
import socket
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any, TypedDict
from uuid import UUID

from ._errors import NotRun, NotStored, Outcome
from ._results.fingerprint import fingerprints_of
from .v1.idempotency_pb2 import BeginRequest
from .v1.types_pb2 import Ordering

Duration = float | timedelta
"""Seconds, or a `timedelta`."""
Key = str | int | UUID
"""An idempotency key. An integer or a UUID is the same key as its string."""

DEFAULT_WAIT = 10.0
LIMITS = {"namespace": 63, "key": 512, "operation": 128, "stream": 256}
TRACEPARENT = re.compile(r"[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}")
_OWNER = socket.gethostname()


@dataclass(frozen=True)
class Happened:
    """Returned by an `ask`: the effect has happened, and would have returned this."""

    result: Any = None


class Options(TypedDict, total=False):
    """Options of a call, or of a client for all of its calls. Durations are in seconds, or a `timedelta`."""

    fingerprint: Any
    """What the effect is asked to do, so that the same key with another request is refused as `MISMATCH`.

    Bytes and text count as they are. Anything else is taken as JSON with its members in order, and has the same
    fingerprint in every language. Leave out what differs between two tries, such as the time of sending. Fractions are
    refused, since languages write them differently: pass an amount in cents, as text or as a Decimal.
    """
    repeatable: bool
    """The effect may run again after a crash, since `first_time`, `downstream_key` or the target itself keeps it from
    happening twice. Without it a crash holds the key until an operator has looked.
    """
    ask: Callable[..., Any]
    """Finds out what nobody knows, so that no operator has to: whether the effect of an attempt that crashed, or ended
    with an error, has happened. It gets the effect's arguments, asks the target, such as a provider by
    `onceward.attempt().downstream_key`, and returns `Happened(result)`, which is stored and returned, or False: then
    the effect runs. Where it raises, the call ends as `UNRESOLVED`.

    A request of the crashed attempt may still be on its way to the target. Return False only if the target would then
    refuse it or take it for the next one, as it does with the same key.
    """
    wait: Duration
    """How long a duplicate waits while the attempt of another caller runs: 10 s unless said otherwise."""
    lease_time: Duration
    """How long an attempt lives without a sign of its process: 30 s unless said otherwise. It is renewed for as long
    as the effect runs, so make it longer than the longest pause of the process, not than the effect.
    """
    retention: Duration
    """How long the result is replayed: 24 h unless said otherwise."""
    tombstone: Duration
    """How long a second run is prevented: 7 days unless said otherwise, up to a year. Make it longer than any queue may
    take to deliver again.
    """
    max_attempts: int
    """How many attempts there may be before an operator has to look."""
    namespace: str
    """The team, service or tenant that the keys belong to, instead of `default`."""
    stream: str
    """What the effect has a place in: give `place`, `version` or `ordering`, too."""
    place: int
    """Place 1 of the stream runs first, and each one after the one before it."""
    version: int
    """The effect runs only if its version is above all that have run in the stream. An older one is `STALE`."""
    ordering: Ordering
    """Every other way in which the contract orders a stream."""
    detached: bool
    """The effect goes on when its caller leaves, who leaves after it. Use it where somebody who hangs up must not stop
    a payment half-way, and give whatever the effect calls a time-out of its own. Blocking effects always go on.
    """
    returns: Any
    """The type of the result, where the effect has no return annotation to say it."""
    traceparent: Callable[[], str | None]
    """Returns the W3C trace context of a call, where there is one. A call of a sampled trace is made by itself, which
    costs more than one that shares a stream.
    """


@dataclass
class Settings:
    """What one call asks for."""

    begin: BeginRequest
    wait: float = DEFAULT_WAIT
    tombstone_ms: int = 0
    detached: bool = False
    returns: Any = None
    ask: Callable[..., Any] | None = None
    is_message: bool = False
    """Nobody wants the result."""
    retry_complete: Callable[[NotStored], Awaitable[bool]] | None = None
    """Called when a Complete has failed. It pauses and returns True to have it sent again."""
    traceparent: str = ""
    fingerprint: bytes | None = None
    """The current fingerprint, for the effect row. `begin` may hold the released one instead."""
    released_fingerprint: bytes | None = None
    """The fingerprint that earlier releases computed, if it differs. It is tried after a MISMATCH."""
    faults: list[str] = field(default_factory=list)


def settings_of(operation: str, key: Key, *layers: Mapping[str, Any]) -> Settings:
    """What a call asks for; later layers go first. Raises `NotRun` with everything that is wrong with it."""
    options: dict[str, Any] = {name: value for layer in layers for name, value in layer.items()}
    if unknown := options.keys() - Options.__annotations__.keys():
        raise TypeError(f"unknown onceward option: {', '.join(sorted(unknown))}")
    # The nonce comes from chance alone: two callers with one id would share an attempt.
    settings = Settings(BeginRequest(attempt_id=secrets.token_hex(16), owner=_OWNER))
    settings.begin.lapse_policy = BeginRequest.TAKE_OVER if options.get("repeatable") else BeginRequest.HOLD
    settings.wait = seconds_of(options.get("wait", DEFAULT_WAIT))
    settings.detached = options.get("detached", False)
    settings.returns = options.get("returns")
    settings.ask = options.get("ask")
    if (get := options.get("traceparent")) and TRACEPARENT.fullmatch(traceparent := (get() or "").strip()):
        settings.traceparent = traceparent  # It may come from a message, and gRPC raises on an invalid header.
    _set_address(settings, operation, key, options)
    _set_durations(settings, options)
    _set_ordering(settings, options)
    settings.begin.max_attempts = options.get("max_attempts", 0)
    if "fingerprint" in options:
        try:
            settings.fingerprint, settings.released_fingerprint = fingerprints_of(options["fingerprint"])
            settings.begin.fingerprint.payload = settings.fingerprint
        except (TypeError, ValueError) as error:
            settings.faults.append(str(error))
    if settings.faults:
        raise NotRun(Outcome.REFUSED, reason="; ".join(settings.faults))
    return settings


def _set_address(settings: Settings, operation: str, key: Key, options: Mapping[str, Any]) -> None:
    if not isinstance(key, (str, bool)) and isinstance(key, (int, UUID)):
        key = str(key if isinstance(key, UUID) else int(key))
    if not key:
        settings.faults.append("the key is empty: pass the id of the request or message")
    address = settings.begin.address
    address.SetInParent()
    texts = {"operation": operation, "key": key}
    texts |= {name: options[name] for name in ("namespace", "stream") if name in options}
    for name, text in texts.items():
        if not isinstance(text, str):
            settings.faults.append(f"the {name} is of type {type(text).__name__}: convert it with str(…)")
            continue
        try:
            size = len(text.encode())
        except UnicodeEncodeError:
            settings.faults.append(f"the {name} is not valid UTF-8: encode it as hex or base64")
            continue
        if size > LIMITS[name]:
            settings.faults.append(f"the {name} is {size} bytes, over the limit of {LIMITS[name]}: hash it")
        else:
            setattr(address, name, text)


def _set_durations(settings: Settings, options: Mapping[str, Any]) -> None:
    milliseconds = {}
    for name in ("lease_time", "retention", "tombstone"):
        if name in options:
            milliseconds[name] = int(seconds_of(options[name]) * 1000)
            if milliseconds[name] < 1:
                settings.faults.append(f"{name} is {options[name]}, but must be at least 0.001 s")
                return
    settings.begin.lease_ms = milliseconds.get("lease_time", 0)
    settings.begin.retention_ms = milliseconds.get("retention", 0)
    settings.tombstone_ms = milliseconds.get("tombstone", 0)


def _set_ordering(settings: Settings, options: Mapping[str, Any]) -> None:
    given = [name for name in ("place", "version", "ordering") if name in options]
    if not given and "stream" not in options:
        return
    if len(given) != 1 or "stream" not in options:
        settings.faults.append("an ordered call needs stream=… and exactly one of place=…, version=… or ordering=…")
    elif "ordering" in options:
        settings.begin.ordering.CopyFrom(options["ordering"])
    else:
        mode = Ordering.STRICT_NEXT if "place" in options else Ordering.MONOTONIC
        settings.begin.ordering.CopyFrom(Ordering(sequence=options[given[0]], mode=mode))


def seconds_of(duration: Duration) -> float:
    """The duration as a number."""
    return duration.total_seconds() if isinstance(duration, timedelta) else float(duration)


def milliseconds_of(duration: Duration) -> int:
    """A pause that somebody asked for, at least 1 ms: 0 would leave it to the sidecar."""
    return max(int(seconds_of(duration) * 1000), 1)
