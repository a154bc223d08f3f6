"""Leases: one holder at a time for a job, an account or a file."""

from __future__ import annotations

from random import random
from time import monotonic
from types import TracebackType
from typing import Any

from ._attempt import note_not_run
from ._errors import LeaseLost, NotRun, Outcome
from ._options import Settings
from ._transport.runtime import Handle, Stop, run_blocking
from ._transport.sidecar import CALL_TIMEOUT, Sidecar
from ._transport.status import CallError
from .v1 import lease_pb2 as pb

_WAIT_MAX = 10.0
"""The longest wait of one Acquire call, in seconds. A longer wait takes several calls."""
_RENEW_DIVISOR = 3
_RENEW_DIVISOR_AFTER_FAILURE = 20
"""The renewal intervals, as divisors of the lease. After a failed renewal, the next one comes sooner."""


class Lease:
    """The lease that a `client.lease` block holds."""

    def __init__(self, sidecar: Sidecar, settings: Settings) -> None:
        self.token = 0
        """The fencing token. It increases with every holder. Write it before you read, and check it in each write."""
        self._lost = False
        begin = settings.begin
        self._request = pb.AcquireRequest(
            namespace=begin.address.namespace,
            resource=begin.address.key,
            ttl_ms=begin.lease_ms,
            owner=begin.owner,
            attempt_id=begin.attempt_id,
        )
        self._sidecar = sidecar
        self._settings = settings
        self._id = ""
        self._validity = self._valid_until = 0.0
        self._ended = False
        self._stop: Stop = lambda: None
        self._next_renewal: Handle | None = None

    @property
    def lost(self) -> bool:
        """The lease was lost, so the block should stop. An async block is cancelled; a blocking one must check."""
        if not self._ended and monotonic() >= self._valid_until:  # No renewal notices this once the client is closed.
            self._lost = True
        return self._lost

    @lost.setter
    def lost(self, value: bool) -> None:
        self._lost = value

    async def acquire(self) -> None:
        """Acquires the lease, waiting if it is held."""
        try:
            await self._acquire()
        except NotRun as error:
            note_not_run(self._request.resource, error)
            raise
        note_not_run(self._request.resource, None)

    async def _acquire(self) -> None:
        end = monotonic() + self._settings.wait
        retry_deadline = end + CALL_TIMEOUT
        must_confirm = False
        while True:
            wait = 0.0 if must_confirm else min(max(end - monotonic(), 0.0), _WAIT_MAX)
            self._request.wait_ms = int(wait * 1000)
            sent_at = monotonic()
            try:
                call = self._call("Acquire", self._request, CALL_TIMEOUT + wait)
                response = await self._sidecar.runtime.cancellable(call, self._give_up)
            except CallError as error:
                pause = error.retry_delay + random() * 0.1
                if not error.is_retryable or monotonic() + pause > retry_deadline:
                    reason = error.reason(self._sidecar.runtime.connection.address)
                    raise NotRun(error.outcome, error.retry_delay, reason) from None
            else:
                if response.outcome == pb.AcquireResponse.ACQUIRED:
                    # After a long wait, the start of the lease is unknown. Repeat the call to get the time left.
                    must_confirm = wait > 0 and monotonic() - sent_at > response.validity_ms / 1000 / 2
                    if not must_confirm:
                        self.token, self._id = response.fencing_token, response.lease_id
                        self._hold_from(sent_at, response.validity_ms)
                        return
                    continue
                must_confirm = False
                pause = min(response.retry_after_ms / 1000, end - monotonic())
                if pause <= 0:
                    held = f"{self._request.resource} is held by {response.owner!r}"
                    raise NotRun(Outcome.IN_PROGRESS, response.retry_after_ms / 1000, held)
            await self._sidecar.runtime.sleep(pause)

    def _call(self, method: str, request: Any, timeout: float) -> Any:
        connection = self._sidecar.runtime.connection
        return connection.call(f"LeaseService/{method}", request, timeout, self._settings.traceparent)

    def _hold_from(self, sent_at: float, validity_ms: int) -> None:
        self._validity = validity_ms / 1000
        self._valid_until = sent_at + self._validity

    def keep(self, stop: Stop) -> None:
        """Renews the lease until `release` is called. Calls `stop` if it expires or is revoked."""
        self._stop = stop
        self._renew_in(self._validity / _RENEW_DIVISOR)

    def _renew_in(self, pause: float) -> None:
        if not self._ended:
            self._next_renewal = self._sidecar.runtime.later(
                max(min(pause, self._valid_until - monotonic()), 0.0), self._renew
            )

    async def _renew(self) -> None:
        sent_at = monotonic()
        if sent_at >= self._valid_until:
            self._lose()
            return
        request = pb.LeaseServiceRenewRequest(ttl_ms=self._request.ttl_ms, **self._lease_fields())
        try:
            response = await self._call("Renew", request, self._valid_until - sent_at)
        except CallError:
            self._renew_in(self._validity / _RENEW_DIVISOR_AFTER_FAILURE)
            return
        if response.outcome != pb.LeaseServiceRenewResponse.RENEWED:
            self._lose()
            return
        self._hold_from(sent_at, response.validity_ms)
        self._renew_in(self._validity / _RENEW_DIVISOR)

    def _lose(self) -> None:
        if not self._ended:
            self._lost = True
            self._stop()

    def _lease_fields(self) -> dict[str, Any]:
        request = self._request
        held = {"namespace": request.namespace, "resource": request.resource}
        return {**held, "lease_id": self._id, "fencing_token": self.token}

    async def release(self) -> None:
        """Releases the lease. Errors are ignored, because the lease will expire anyway."""
        self._lost, self._ended = self.lost, True
        if self._next_renewal is not None:
            self._next_renewal.cancel()
        try:
            await self._call("Release", pb.LeaseServiceReleaseRequest(**self._lease_fields()), CALL_TIMEOUT)
        except CallError:
            return

    async def _give_up(self, response: Any) -> None:
        """Releases a lease that was acquired for a cancelled caller. If the response was lost, repeats Acquire."""
        self._request.wait_ms = 0
        try:
            response = response or await self._call("Acquire", self._request, CALL_TIMEOUT)
        except CallError:
            return
        if response.outcome == pb.AcquireResponse.ACQUIRED:
            self.token, self._id = response.fencing_token, response.lease_id
            await self.release()


class AsyncHolding:
    """`async with client.lease(…) as lease`: holds the lease while the block runs."""

    def __init__(self, lease: Lease, sidecar: Sidecar) -> None:
        self._lease = lease
        self._sidecar = sidecar
        self._stoppable = sidecar.runtime.stoppable("the lease was lost, so its block was cancelled")

    async def __aenter__(self) -> Lease:
        await self._lease.acquire()
        self._lease.keep(self._stoppable.__enter__())
        return self._lease

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            self._stoppable.__exit__(kind, error, trace)
        finally:
            await self._sidecar.runtime.shielded(self._lease.release())
        _check(self._lease, error)


class Holding:
    """`with client.lease(…) as lease`: holds the lease while the block runs. The block should check `lease.lost`."""

    def __init__(self, lease: Lease) -> None:
        self._lease = lease

    def __enter__(self) -> Lease:
        run_blocking(self._lease.acquire())
        self._lease.keep(lambda: None)
        return self._lease

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        run_blocking(self._lease.release())
        _check(self._lease, error)


def _check(lease: Lease, error: BaseException | None) -> None:
    """Raises if the lease was lost, because the block may then have overlapped with another holder."""
    if lease.lost and error is None:
        raise LeaseLost("the lease was lost before its block finished")
