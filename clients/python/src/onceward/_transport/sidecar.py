"""Sends calls to the sidecar, and decides which failures are retried, and for how long."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from functools import partial
from random import random
from time import monotonic
from typing import Any, Protocol
from weakref import WeakValueDictionary

from .._errors import NotRun, Outcome
from .._options import Settings
from ..v1.idempotency_pb2 import BeginRequest, BeginResponse, ReleaseRequest, SessionRequest, SessionResponse
from ..v1.types_pb2 import Record
from .begin_window import BeginWindow
from .recovery import Recovery, own_token
from .runtime import Runtime, T, Work
from .status import CallError

CALL_TIMEOUT = 5.0
"""How long a call is retried, not counting its `wait_ms`, in seconds."""
_FIRST_TIMEOUT = 10.0
"""The same before the first response, because the sidecar may start together with its service."""
_PAUSE_FIRST, _PAUSE_MAX = 0.05, 0.5
"""Bounds of the doubling pause before a retry, in seconds. A call must notice the end of an outage in time."""
_LOG_PAUSE = 60.0
"""Seconds between logged denials or outages. A middleware turns both into a 503 that hides the cause."""


class PendingResult(Protocol):
    """A result that waits for the application's commit."""

    async def duplicate(self, settings: Settings) -> Record | None: ...


class Sidecar:
    """A client's connection, with its retries. `recovery` continues in the background what a caller gives up."""

    def __init__(self, runtime: Runtime) -> None:
        self.runtime = runtime
        self.recovery = Recovery(runtime)
        self.begins = BeginWindow(runtime)
        self._has_answered = False
        self._denial_quiet_until = 0.0
        self._outage_quiet_until = 0.0
        self.pending: WeakValueDictionary[bytes, PendingResult] = WeakValueDictionary()
        """Results that wait for a commit, by serialized address."""

    def ask(
        self, request: SessionRequest, traceparent: str, within: float = CALL_TIMEOUT, one_try: float | None = None
    ) -> Work[SessionResponse]:
        """Calls IdempotencyService, with retries."""
        return self.retry(self.runtime.connection.ask, request, traceparent, within, one_try)

    async def retry(
        self,
        send: Callable[[Any, float, str], Awaitable[T]],
        request: Any,
        traceparent: str,
        within: float = CALL_TIMEOUT,
        one_try: float | None = None,
    ) -> T:
        """Sends a call until it gets a response or a permanent error. After `within` seconds, `recovery` takes over.

        `one_try` limits each single try, in seconds.
        """
        end = monotonic() + within
        ceiling = _PAUSE_FIRST
        previous_error: CallError | None = None
        was_sent = False
        while True:
            left = end - monotonic()
            try:
                response = await send(request, min(left, one_try or left), traceparent)
            except CallError as error:
                if not self._may_retry(request, error):
                    raise
                was_sent = was_sent or not error.is_unsent
                pause = error.retry_delay + random() * ceiling
                if monotonic() + pause >= end:
                    # A Begin that was never sent has started no attempt, so it needs no cleanup.
                    if isinstance(request, SessionRequest) and (was_sent or not request.HasField("begin")):
                        self.recovery.add(request)
                    # A try that the deadline has cut off only reports a timeout. The previous error has the cause.
                    raise (previous_error if previous_error and monotonic() >= end else error) from None
                previous_error = error
            else:
                self._has_answered = self.recovery.has_response = True
                return response
            await self.runtime.sleep(pause)
            ceiling = min(2 * ceiling, _PAUSE_MAX)

    def _may_retry(self, request: Any, error: CallError) -> bool:
        if error.is_retryable:
            # A temporary failure. But a TLS handshake that has never worked is a wrong setting, not a rotation.
            return self._has_answered or not error.handshake_advice
        self._has_answered = True
        if error.outcome is Outcome.DENIED and monotonic() >= self._denial_quiet_until:
            self._denial_quiet_until = monotonic() + _LOG_PAUSE
            logging.getLogger("onceward").warning("the sidecar denied access: %s", error)
        # Complete is retried: its effect has run, and a rotated token may not have reached both sides yet.
        return error.is_unauthenticated and isinstance(request, SessionRequest) and request.HasField("complete")

    def warn_of_outage(self, error: NotRun) -> None:
        """Logs why a middleware rejected a request, if the sidecar or its store is unavailable."""
        if error.outcome is Outcome.NO_ANSWER and monotonic() >= self._outage_quiet_until:
            self._outage_quiet_until = monotonic() + _LOG_PAUSE
            text = "rejected a request, because a call to the sidecar at %s failed: %s"
            logging.getLogger("onceward").warning(text, self.runtime.connection.address, error)

    @property
    def call_timeout(self) -> float:
        """How long to retry a call that may be the client's first, in seconds."""
        return CALL_TIMEOUT if self._has_answered else _FIRST_TIMEOUT

    async def begin(
        self, begin: BeginRequest, traceparent: str, is_nested: bool, slot_timeout: float | None = None
    ) -> BeginResponse:
        """Sends Begin. If the caller is cancelled meanwhile, any attempt that it has started is released.

        `self.begins` limits the concurrent Begins. With `slot_timeout`, the caller already has a slot there, and this
        call frees it.
        """
        if slot_timeout is not None:
            within = slot_timeout
        elif begin.wait_ms:  # It takes no slot, because it would hold it while it waits for another attempt.
            within = self.call_timeout + begin.wait_ms / 1000
        else:
            within = await self.begins.enter(self.call_timeout, is_nested)
        work = self.ask(SessionRequest(begin=begin), traceparent, within)
        leave = None if begin.wait_ms else self.begins.leave
        return (await self.runtime.cancellable(work, partial(self._release_abandoned, begin), leave)).begin

    async def close(self) -> None:
        """Fails the waiting calls, and waits for results that are being stored."""
        self.begins.close()
        await self.recovery.close()

    async def release(self, begin: BeginRequest, token: int, traceparent: str) -> None:
        """Releases an attempt that the Begin started."""
        await self.ask(SessionRequest(release=ReleaseRequest(address=begin.address, fencing_token=token)), traceparent)

    async def _release_abandoned(self, begin: BeginRequest, response: SessionResponse | None) -> None:
        """Releases the attempt of a cancelled Begin in the background. `response` is None if it was lost."""
        if response is None:
            self.recovery.add(SessionRequest(begin=begin))
        elif token := own_token(response.begin):
            self.recovery.add(SessionRequest(release=ReleaseRequest(address=begin.address, fencing_token=token)))
