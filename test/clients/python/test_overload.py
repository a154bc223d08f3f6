"""Calls wait while 1,000 Begins are unanswered. The shared scenarios in test/clients/stalls.ts add real stalls."""

import asyncio
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait

import pytest
from support import example

from onceward import NotRun, testing
from onceward._transport import begin_window, sidecar
from onceward._transport.mailbox import Call, Mailbox
from onceward._transport.runtime import run_blocking
from onceward.v1.idempotency_pb2 import BeginRequest, BeginResponse, SessionRequest, SessionResponse
from onceward.v1.types_pb2 import Ordering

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


async def test_a_waiting_call_has_captured_its_ordering_and_its_wait_counts_toward_its_timeout(client, monkeypatch):
    now, sent = 1.0, []

    async def ask(request, _traceparent, within):
        sent.append((request.begin.ordering.sequence, within))
        return SessionResponse(begin=BeginResponse(outcome=BeginResponse.STALE, sidecar_version="99.0.0"))

    monkeypatch.setattr(begin_window, "monotonic", lambda: now)
    monkeypatch.setattr(client._sidecar(), "ask", ask)
    window, ordering = await fill(client), Ordering(sequence=1)
    call = await waiting(client.once("pay", "a", effect, stream="s", ordering=ordering))
    ordering.sequence = 2
    now += 3
    window.leave()
    with pytest.raises(NotRun, match="the stream is past"):
        await call
    assert sent == [(1, sidecar._FIRST_TIMEOUT - 3)]


@pytest.mark.parametrize(
    ("key", "options", "expected"),
    [
        ("new", {}, "done"),
        ("old", {"fingerprint": "1"}, "done"),
        ("old", {"fingerprint": "2"}, "another request"),
        ("old", {"fingerprint": 0.5}, "0.5 is a float"),
        ("", {}, "the key is empty"),
        ("new", {"lease": 1}, "unknown onceward option: lease"),
        ("new", {"returns": complex}, "complex"),
    ],
)
async def test_a_call_ends_the_same_after_waiting_and_returns_its_slot_once(client, key, options, expected):
    async def call():
        try:
            return await client.once("pay", key, effect, **options)
        except (NotRun, TypeError) as error:
            return repr(error) + str(error)

    await client.once("pay", "old", effect, fingerprint="1")
    window = await fill(client)
    waited = await waiting(call())
    window.leave()
    assert expected in await waited
    assert await call() == await waited
    assert await window.enter(HOUR) == HOUR
    assert window.must_wait(is_nested=False)


def test_blocking_calls_start_when_slots_become_free(monkeypatch):
    monkeypatch.setattr(begin_window, "WAITING_MAX", 60)
    with testing.client() as client, ThreadPoolExecutor(61) as pool:
        window = run_blocking(fill(client))
        calls = [pool.submit(client.once, "pay", n + 1, lambda: "done") for n in range(61)]
        (oldest,), others = wait(calls, return_when=FIRST_COMPLETED)
        assert NOT_SENT in str(oldest.exception())
        window.leave()
        assert [call.result() for call in others] == ["done"] * 60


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


async def test_the_oldest_of_too_many_fails_and_the_newest_go_first_until_after_its_wait(client, monkeypatch):
    now = 1.0
    monkeypatch.setattr(begin_window, "monotonic", lambda: now)
    monkeypatch.setattr(begin_window, "WAITING_MAX", 3)
    window = await fill(client)
    oldest, older, newer, newest = [await waiting(window.enter(t)) for t in (500, HOUR, HOUR, HOUR)]
    with pytest.raises(NotRun, match=NOT_SENT):
        await oldest
    now += 400.5
    window.leave()
    assert await newest == HOUR - 400.5
    now += 0.5
    window.leave()
    assert await older == HOUR - 401
    assert not newer.done()
    newer.cancel()


async def test_every_call_fails_when_its_wait_ends_although_no_slot_becomes_free(client):
    window = await fill(client)
    for _ in range(2):
        failures = await asyncio.gather(*(window.enter(t) for t in (0.01, 0.02, 0.03)), return_exceptions=True)
        assert [NOT_SENT in str(failure) for failure in failures] == [True] * 3


@pytest.mark.parametrize(("has_failed", "first_group"), [(False, 200), (True, 48)])
async def test_waiting_calls_start_in_groups_only_while_the_newest_go_first(
    client, monkeypatch, has_failed, first_group
):
    monkeypatch.setattr(begin_window, "WAITING_MAX", 200)
    window = await fill(client)
    calls = [await waiting(window.enter(HOUR)) for _ in range(200 + has_failed)]
    for _ in range(1000):
        window.leave()
    await asyncio.sleep(0)
    assert sum(call.done() and not call.exception() for call in calls) == first_group
    await asyncio.gather(*calls[has_failed:])


@pytest.mark.parametrize("has_noticed", [False, True])
@pytest.mark.parametrize(("cancelled", "ms", "next_one"), [(0, 999, 3), (0, 1000, 1), (1, 0, 0)])
async def test_the_newest_go_first_for_a_second_after_the_oldest_was_cancelled(
    client, monkeypatch, *, has_noticed, cancelled, ms, next_one
):
    now = 1.0
    monkeypatch.setattr(begin_window, "monotonic", lambda: now)
    window = await fill(client)
    calls = [await waiting(window.enter(HOUR)) for _ in range(4)]
    calls[cancelled].cancel()
    if has_noticed or ms == 1000:
        await asyncio.sleep(0)
    now += ms / 1000
    window.leave()
    await asyncio.sleep(0)
    assert {n for n, call in enumerate(calls) if call.done()} == {cancelled, next_one}
    window.close()
    await asyncio.gather(*calls, return_exceptions=True)


async def test_groups_keep_starting_while_a_call_is_cancelled_in_every_turn(client):
    window = await fill(client)
    calls = [await waiting(window.enter(HOUR)) for _ in range(300)]
    calls[0].cancel()
    for _ in range(1000):
        window.leave()
    for call in calls[1:30]:
        call.cancel()
        await asyncio.sleep(0)
    assert all(call.done() and call.result() for call in calls[30:])


def test_a_call_from_a_finalizer_that_interrupts_the_window_does_not_block_it_forever(monkeypatch):
    monkeypatch.setattr(sidecar, "_FIRST_TIMEOUT", 0.01)
    with testing.client() as client:
        window = run_blocking(fill(client))
        with window._lock, pytest.raises(NotRun, match=NOT_SENT):
            client.once("pay", "a", lambda: "done")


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


async def test_the_readme_bounds_a_burst_and_runs_each_item_once(aclient, key):
    names = {"asyncio": asyncio}
    exec(example("burst", "README.md"), names)
    running, peaks, charged = set(), [], []

    async def charge(item):
        charged.append(item)

    async def handle(item):
        running.add(item)
        peaks.append(len(running))
        await aclient.once("charge", f"{key}-{item}", charge, item)
        running.remove(item)

    await names["for_each"](range(450), handle)
    assert (max(peaks), sorted(charged)) == (200, list(range(450)))
