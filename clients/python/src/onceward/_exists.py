"""Looks a record up without starting an attempt."""

from __future__ import annotations

from ._errors import NotRun
from ._options import Settings
from ._transport.sidecar import Sidecar
from ._transport.status import CallError
from .v1.idempotency_pb2 import GetRequest, SessionRequest


async def exists(sidecar: Sidecar, settings: Settings) -> bool:
    """Raises `NotRun` if the call fails."""
    request = SessionRequest(get=GetRequest(address=settings.begin.address))
    try:
        return (await sidecar.ask(request, settings.traceparent, sidecar.call_timeout)).get.found
    except CallError as error:
        raise NotRun(error.outcome, error.retry_delay, error.reason(sidecar.runtime.connection.address)) from None
