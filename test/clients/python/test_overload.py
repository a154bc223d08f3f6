"""Calls wait while 1,000 Begins are unanswered. The shared scenarios in test/clients/stalls.ts add real stalls."""

import asyncio
from concurrent.futures import Future

import pytest

from onceward import NotRun, testing
from onceward._transport import begin_window, sidecar
from onceward._transport.mailbox import Call, Mailbox
from onceward._transport.runtime import run_blocking
from onceward.v1.idempotency_pb2 import BeginRequest, SessionRequest

HOUR = 3600.0
NOT_SENT = "overloaded, so the call was not sent"


async def effect():
    return "done"


async def fill(client):
    """Takes all slots of the client's window."""
    window = client._sidecar().begins
    for _ in range(1000):
        await window.enter(HOUR)
    return window


async def waiting(work):
    task = asyncio.create_task(work)
    await asyncio.sleep(0)
    assert not task.done()
    return task


@pytest.fixture
async def client():
    async with testing.async_client() as client:
        yield client


async def test_a_call_fails_unsent_once_it_has_waited_too_long(client, monkeypatch):
    monkeypatch.setattr(sidecar, "_FIRST_TIMEOUT", 0.01)
    await fill(client)
    with pytest.raises(NotRun, match=NOT_SENT) as failure:
        await client.once("pay", "late", effect)
    assert (failure.value.outcome, failure.value.retry_after) == ("NO_ANSWER", 1.0)
    assert not await client.exists("pay", "late")


def test_a_blocking_call_fails_unsent_once_it_has_waited_too_long(monkeypatch):
    monkeypatch.setattr(sidecar, "_FIRST_TIMEOUT", 0.01)
    with testing.client() as client:
        window = run_blocking(fill(client))
        with pytest.raises(NotRun, match=NOT_SENT):
            client.once("pay", "late", lambda: "first")
        window.leave()
        assert client.once("pay", "late", lambda: "second") == "second"


async def test_a_waiting_call_has_captured_its_fingerprint(client):
    window, order = await fill(client), {"cents": 1}
    call = await waiting(client.once("pay", "a", effect, fingerprint=order))
    order["cents"] = 2
    window.leave()
    assert await call == "done"
    assert await client.once("pay", "a", effect, fingerprint={"cents": 1}) == "done"


async def test_the_newest_go_first_for_one_second_after_the_oldest_has_failed(client, monkeypatch):
    now = 1.0
    monkeypatch.setattr(begin_window, "monotonic", lambda: now)
    window = await fill(client)
    first, expired, older, newer, newest = [await waiting(window.enter(t)) for t in (HOUR, 500, HOUR, HOUR, HOUR)]
    now += 400
    window.leave()
    assert await first == HOUR - 400
    window.leave()
    with pytest.raises(NotRun, match=NOT_SENT):
        await expired
    assert await newest == HOUR - 400
    now += 1
    window.leave()
    assert await older == HOUR - 401
    assert not newer.done()
    newer.cancel()


async def test_after_a_full_line_calls_fail_instead_of_waiting_until_none_has_for_a_second(client, monkeypatch):
    now = 1.0
    monkeypatch.setattr(begin_window, "monotonic", lambda: now)
    monkeypatch.setattr(begin_window, "WAITING_MAX", 1)
    window = await fill(client)
    first = await waiting(window.enter(HOUR))
    with pytest.raises(NotRun, match=NOT_SENT):
        await window.enter(HOUR)
    window.leave()
    assert await first == HOUR
    for _ in range(2):
        now += 0.75
        with pytest.raises(NotRun, match=NOT_SENT):
            await window.enter(HOUR)
    window.leave()
    assert await window.enter(HOUR) == HOUR  # A free slot is still used.
    now += 1
    later = await waiting(window.enter(HOUR))
    window.leave()
    assert await later == HOUR


async def test_a_caller_that_retries_in_a_loop_does_not_block_the_event_loop(client, monkeypatch):
    monkeypatch.setattr(begin_window, "WAITING_MAX", 0)
    window = await fill(client)
    asyncio.get_running_loop().call_soon(window.leave)
    outcomes = []
    while len(outcomes) < 2000 and "done" not in outcomes:
        try:
            outcomes.append(await client.once("pay", "a", effect))
        except NotRun:
            outcomes.append("rejected")
    assert (outcomes[0], outcomes[-1]) == ("rejected", "done")


async def test_each_worker_of_a_pool_is_rejected_at_most_once_per_turn_of_the_event_loop(client, monkeypatch):
    monkeypatch.setattr(begin_window, "WAITING_MAX", 0)
    await fill(client)
    rejected = []

    async def worker(name):
        for _ in range(3):
            with pytest.raises(NotRun, match=NOT_SENT):
                await client.once("pay", name, effect)
            rejected.append(name)

    await asyncio.gather(worker("a"), worker("b"))
    assert rejected == ["a", "b"] * 3


@pytest.mark.parametrize("gets_slot", [False, True])
async def test_a_cancelled_call_leaks_no_slot(client, gets_slot):
    window = await fill(client)
    call = await waiting(client.once("pay", "a", effect))
    call.cancel()
    if gets_slot:
        window.leave()
    with pytest.raises(asyncio.CancelledError):
        await call
    if not gets_slot:
        window.leave()
    assert not await client.exists("pay", "a")
    assert await window.enter(HOUR) == HOUR


async def test_cancelling_all_tasks_leaks_no_slot(client):
    window = await fill(client)
    window.leave()
    others = asyncio.all_tasks()
    await waiting(client.once("pay", "a", effect))
    tasks = asyncio.all_tasks() - others
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
    assert await window.enter(0.001) == 0.001


async def test_close_fails_waiting_calls(client):
    await fill(client)
    call = await waiting(client.once("pay", "a", effect))
    await client.close()
    with pytest.raises(NotRun, match="the client was closed"):
        await call


async def test_a_nested_call_and_complete_do_not_wait(client):
    async def checkout():
        await fill(client)
        return await client.once("charge", "order-1", effect)

    assert await client.once("checkout", "order-1", checkout) == "done"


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
