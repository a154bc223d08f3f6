"""Enqueue: stores an event in the sidecar's inbox."""

from __future__ import annotations

import functools
import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, TypedDict

from ._attempt import note_not_run
from ._errors import NotEnqueued, NotRun, Outcome
from ._options import Key, settings_of
from ._results.fingerprint import stable
from ._results.models import dump_model
from ._results.plain import plain
from ._transport.sidecar import Sidecar
from ._transport.status import CallError
from .v1.inbox_pb2 import EnqueueRequest, EnqueueResponse

_MESSAGE_MAX = 4 << 20
"""The sidecar's limit for one gRPC message, in bytes."""


class EventOptions(TypedDict, total=False):
    """The options of `enqueue`."""

    content_type: str
    """The Content-Type that targets receive. Default: text/plain for a string, none for bytes, otherwise JSON."""
    stream: str
    """Events of one stream are delivered in the topic's `order`."""
    sequence: int
    """The event's position in its stream. Required if the topic's `order` is `next` or `newer`."""
    namespace: str
    """The topic's namespace. Default: the client's."""


@dataclass(frozen=True)
class Enqueued:
    """An event that the sidecar has stored."""

    event_id: str
    """Identifies the event in `onceward inbox` and in the webhook-id header."""
    duplicate: bool
    """The event was already stored, possibly by an earlier try of the same call."""


async def enqueue(  # noqa: PLR0917
    sidecar: Sidecar, defaults: Mapping[str, Any], topic: str, key: Key, body: Any, options: EventOptions
) -> Enqueued:
    """Raises `NotEnqueued` unless the event is stored."""
    if unknown := options.keys() - EventOptions.__annotations__.keys():
        raise TypeError(f"unknown option of enqueue: {', '.join(sorted(unknown))}")
    try:
        settings = settings_of("", key, defaults)
        content, content_type = _encode(body)
        fields: dict[str, Any] = {"namespace": settings.begin.address.namespace, "content_type": content_type}
        fields |= {name: value for name, value in options.items() if value is not None}
        request = EnqueueRequest(topic=topic, key=settings.begin.address.key, body=content, **fields)
    except NotRun as error:
        raise NotEnqueued(Outcome.REFUSED, reason=error.reason) from None
    except (TypeError, ValueError) as error:
        raise NotEnqueued(Outcome.REFUSED, reason=str(error)) from None
    if (size := request.ByteSize()) > _MESSAGE_MAX:
        reason = f"the event is {size} bytes, over the limit of {_MESSAGE_MAX}: store it elsewhere and send a reference"
        raise NotEnqueued(Outcome.REFUSED, reason=reason)
    connection = sidecar.runtime.connection
    send = functools.partial(connection.call, "InboxService/Enqueue")
    try:
        response = await sidecar.retry(send, request, settings.traceparent, sidecar.call_timeout)
    except CallError as error:
        failure = NotEnqueued(error.outcome, error.retry_delay, error.reason(connection.address))
        note_not_run((topic, request.key), failure)
        raise failure from None
    note_not_run((topic, request.key), None)
    if response.outcome not in (EnqueueResponse.ACCEPTED, EnqueueResponse.DUPLICATE):
        raise NotEnqueued(Outcome.MISMATCH if response.outcome == EnqueueResponse.MISMATCH else Outcome.UNKNOWN)
    return Enqueued(response.event_id, response.outcome == EnqueueResponse.DUPLICATE)


def _encode(body: Any) -> tuple[bytes, str]:
    """The content and its type. Equal values give equal bytes in every process, or a retry would be a MISMATCH."""
    if body is None or isinstance(body, (bytes, bytearray, memoryview)):
        return bytes(body or b""), ""
    if isinstance(body, str):
        return body.encode(), "text/plain; charset=utf-8"
    simple = plain(body, lambda model: stable(model, dump_model(model), _reject_secret))
    text = json.dumps(simple, ensure_ascii=False, separators=(",", ":"), allow_nan=False, sort_keys=True)
    return text.encode(), "application/json"


def _reject_secret(secret: Any, dumped: Any) -> Any:
    if isinstance(dumped, str) and set(dumped) == {"*"}:
        raise TypeError(f"a {type(secret).__name__} would be sent as asterisks: exclude the field, or serialize it")
    return dumped
