"""New calls are rejected, unsent, while the sidecar is behind."""

import asyncio
from concurrent.futures import Future
from contextlib import nullcontext
from types import SimpleNamespace

import grpc
import pytest
from google.protobuf.any_pb2 import Any
from google.rpc.error_details_pb2 import ErrorInfo, RetryInfo

from onceward import NotRun, testing
from onceward._transport import begin_limit
from onceward._transport.mailbox import Call, Mailbox
from onceward._transport.status import CallError
from onceward.v1.idempotency_pb2 import BeginRequest, SessionRequest


def packed(detail):
    message = Any()
    message.Pack(detail)
    return message


class Busy(testing.Memory):
    """Rejects the Begins of the key `busy`, and holds those of other keys until it has recovered."""

    def __init__(self):
        super().__init__()
        self.recovered, self.rejected = asyncio.Event(), asyncio.Event()
        self.seen = set()

    async def ask(self, request, timeout, traceparent):
        key = request.begin.address.key
        self.seen.add(key)
        if key == "busy" and not self.recovered.is_set():
            self.rejected.set()
            details = [packed(ErrorInfo(reason="OVERLOADED")), packed(RetryInfo())]
            raise CallError(grpc.StatusCode.RESOURCE_EXHAUSTED, "busy", details)
        await self.recovered.wait()
        return await super().ask(request, timeout, traceparent)


async def effect():
    return "done"


async def test_new_calls_are_rejected_unsent_during_an_overload(monkeypatch):
    monkeypatch.setattr(begin_limit, "monotonic", lambda: 1.0)
    sidecar, client = Busy(), testing.async_client()
    client._connect = lambda endpoint: sidecar
    async with client:
        burst = [asyncio.create_task(client.once("pay", key, effect)) for key in [*map(str, range(600)), "busy"]]
        await sidecar.rejected.wait()
        with pytest.raises(NotRun, match="overloaded, so the call was not sent") as rejection:
            await client.once("pay", "new", effect)
        assert (rejection.value.outcome, rejection.value.retry_after) == ("NO_ANSWER", 1.0)
        assert "new" not in sidecar.seen
        sidecar.recovered.set()
        assert set(await asyncio.gather(*burst[:600])) == {"done"}
        assert await client.once("pay", "new", effect) == "done"
        await asyncio.gather(burst[600], return_exceptions=True)


@pytest.mark.parametrize(
    ("unanswered", "responses", "rejects"),
    [(10_000, [1.2], False), (499, [4], False), (500, [1.3], True), (500, [1.3, 0.1], False)],
)
def test_slow_responses_start_an_overload(unanswered, responses, rejects, monkeypatch):
    monkeypatch.setattr(begin_limit, "monotonic", lambda: 1.0)
    limit = begin_limit.BeginLimit()
    for _ in range(unanswered):
        limit.__enter__()
    for took in responses:
        limit.responded(took)
    if rejects:
        with pytest.raises(NotRun), limit:
            pass
    else:
        assert limit.__enter__() is None


@pytest.mark.parametrize(
    ("turn", "turns", "rejects"),
    [
        pytest.param(0.4, [1000] * 4, True, id="a backlog that grows over long turns"),
        pytest.param(0.125, [4000] * 3, True, id="a backlog that outgrows a burst"),
        pytest.param(2, [30_000, 10, 10], False, id="a burst in one turn"),
        pytest.param(0.3, [2500] * 4, False, id="a burst over a few turns"),
        pytest.param(0.125, [500] + [200] * 24, False, id="a short outage of the sidecar"),
    ],
)
def test_a_saturated_loop_starts_an_overload_without_a_response(turn, turns, rejects, monkeypatch):
    now, timers = 1.0, []
    monkeypatch.setattr(begin_limit, "monotonic", lambda: now)
    limit = begin_limit.BeginLimit(SimpleNamespace(call_later=lambda _, callback: timers.append(callback)))
    for calls in turns:
        for _ in range(calls):
            limit.__enter__()
        now += turn
        timers.pop()()
    with pytest.raises(NotRun) if rejects else nullcontext():
        limit.check()
    for _ in range(sum(turns)):
        limit.__exit__()
    timers.pop()()
    assert timers == []


def test_a_timeout_does_not_scan_the_whole_backlog():
    class Counted(Future):
        checks = 0

        def done(self):
            Counted.checks += 1
            return super().done()

    mailbox, answers = Mailbox(1), [Counted() for _ in range(2000)]
    for answer in answers:
        mailbox.add(Call(SessionRequest(begin=BeginRequest()), 1, answer))
    assert len(mailbox.next().begin_batch.items) == 500
    for answer in answers:
        assert not mailbox.ended
        answer.cancel()
        mailbox.retire()
    assert mailbox.ended
    assert Counted.checks < 3 * len(answers)
