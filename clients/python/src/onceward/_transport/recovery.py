"""Keeps retrying calls after their caller has given up, so that an outage holds no key and loses no outcome."""

from __future__ import annotations

import hashlib
import logging
import threading
from collections import deque
from dataclasses import dataclass
from random import uniform
from time import monotonic

from .._errors import Outcome
from ..v1.idempotency_pb2 import BeginResponse, CompleteRequest, ReleaseRequest, SessionRequest
from .runtime import Handle, Runtime
from .status import CallError

ENTRIES_MAX = 100_000
BYTES_MAX = 32 << 20
AGE_MAX = 600.0
"""How long a call is retried, in seconds."""
_TRY_TIMEOUT = 4.0
_PAUSE_FIRST, _PAUSE_MAX = 0.05, 2.0
"""Bounds of the pause between two rounds, in seconds."""
_PROBES = 4
"""Calls per round while the sidecar responds to nothing."""
_WORKERS_MAX = 16
_WARNING_PAUSE = 60.0


@dataclass(slots=True)
class _Entry:
    request: SessionRequest
    size: int
    deadline: float


class Recovery:
    """Retries in rounds. A round tries every call if the sidecar has responded since the last one, otherwise a few.

    A Begin is retried only to find the attempt that it may have started, which is then released.
    """

    def __init__(self, runtime: Runtime) -> None:
        self.has_response = False
        """The sidecar has responded to some call since the last round began."""
        self._runtime = runtime
        self._lock = threading.RLock()
        self._queue: deque[_Entry] = deque()
        self._count = self._bytes = 0
        """Both include the calls in flight."""
        self._workers = self._tries_left = 0
        self._next_round: Handle | None = None
        self._pause = _PAUSE_FIRST
        self._quiet_until = 0.0
        self._is_closing = False

    def add(self, request: SessionRequest) -> None:
        """Takes over a Begin, Release or Complete. Ignores other calls."""
        if request.WhichOneof("call") not in ("begin", "release", "complete"):
            return
        if request.HasField("begin"):
            request.begin.wait_ms = 0
            request.begin.resume_only = True
        entry = _Entry(request, request.ByteSize(), monotonic() + AGE_MAX)
        with self._lock:
            if self._count >= ENTRIES_MAX or self._bytes + entry.size > BYTES_MAX:
                self._warn_of_drop("too many calls are waiting for the sidecar")
                return
            self._count += 1
            self._bytes += entry.size
            self._queue.appendleft(entry)  # Ahead of calls that keep failing.
            if self._workers:
                self._tries_left += self.has_response or self._is_closing
            elif self._next_round is None:
                self._start_round()

    def _start_round(self) -> None:
        self._next_round = None
        self._tries_left = len(self._queue) if self.has_response else min(len(self._queue), _PROBES)
        self.has_response = False
        workers = min(self._tries_left, _WORKERS_MAX)
        self._workers += workers
        for _ in range(workers):
            self._runtime.afterwards(self._work())

    async def _on_timer(self) -> None:
        with self._lock:
            if self._next_round is not None:
                self._start_round()

    async def _work(self) -> None:
        while entry := self._take():
            was_open = not self._is_closing
            is_done = await self._try(entry)
            with self._lock:
                if is_done:
                    self._remove(entry)
                else:
                    self._queue.append(entry)
                    self._tries_left += was_open and self._is_closing  # The last try starts after `close`.

    def _take(self) -> _Entry | None:
        """The next call of this round. The last worker to get None schedules the next round."""
        with self._lock:
            if self._is_closing and self.has_response:  # There is no next round.
                self._tries_left, self.has_response = len(self._queue), False
            while self._queue and monotonic() >= self._queue[0].deadline:
                self._remove(self._queue.popleft())
                self._warn_of_drop(f"the sidecar did not respond for {AGE_MAX:g} s")
            if self._tries_left and self._queue:
                self._tries_left -= 1
                return self._queue.popleft()
            self._workers -= 1
            if not self._workers and self._queue and not self._is_closing:
                self._next_round = self._runtime.later(uniform(self._pause / 2, self._pause), self._on_timer)
                self._pause = min(2 * self._pause, _PAUSE_MAX)
            return None

    def _remove(self, entry: _Entry) -> None:
        self._count -= 1
        self._bytes -= entry.size

    async def _try(self, entry: _Entry) -> bool:
        """Returns False if the call has to be retried."""
        while True:
            request = entry.request
            try:
                response = await self._runtime.connection.ask(request, _TRY_TIMEOUT, "")
            except CallError as error:
                if error.is_retryable or self._is_closing:
                    return False
                if error.outcome is not Outcome.DENIED and shorten(request.complete):
                    continue
                self._warn_of_drop(str(error))
                return True
            self.has_response, self._pause = True, _PAUSE_FIRST
            if not (token := own_token(response.begin)):
                return True
            entry.request = SessionRequest(release=ReleaseRequest(address=request.begin.address, fencing_token=token))

    def _warn_of_drop(self, reason: str) -> None:
        if monotonic() >= self._quiet_until:
            self._quiet_until = monotonic() + _WARNING_PAUSE
            _warn(f"stopped retrying a call: {reason}")

    async def close(self) -> None:
        """Makes a last round while the runtime closes, and reports what is left."""
        with self._lock:
            self._is_closing = True
            if self._next_round is not None:
                self._next_round.cancel()
                self._start_round()
            else:  # A running round is the last one, and its tries may all have failed already.
                self._tries_left = max(self._tries_left, min(len(self._queue), _PROBES))
        await self._runtime.close()
        with self._lock:
            self._queue.clear()
            if self._count:
                _warn(f"the client was closed with {self._count} call(s) that the sidecar has not confirmed")


def _warn(text: str) -> None:
    logging.getLogger("onceward").warning("%s. Check `onceward list --state unknown` after the leases expire.", text)


def own_token(response: BeginResponse) -> int:
    """The fencing token of the attempt that a Begin started, now or in an earlier try. 0 if there is none."""
    if response.outcome == BeginResponse.STARTED:
        return response.attempt.fencing_token
    return response.record.fencing_token if response.own_attempt else 0


def shorten(request: CompleteRequest) -> bool:
    """Removes the result's body, or else the result. Returns False if there is nothing left to remove."""
    if not request.HasField("result"):
        return False
    if body := request.result.body:
        request.result.body = b""
        request.result.body_size = len(body)
        request.result.body_sha256 = hashlib.sha256(body).digest()
    else:
        request.ClearField("result")
    return True
