"""The clients for tests, and their fixtures: no sidecar runs here."""

import ast
import asyncio
import inspect
import re
import threading
import time
from datetime import timedelta
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest
from failure_paths import SCENARIOS, Player

import onceward
from onceward._version import CLIENT_VERSION
from onceward.v1.idempotency_pb2 import BeginRequest, BeginResponse, SessionRequest


def test_an_effect_runs_once(onceward_client):
    runs = []
    assert [onceward_client.once("charge", "1", lambda: runs.append(1) or "receipt") for _ in range(2)] == [
        "receipt"
    ] * 2
    assert runs == [1]


@pytest.mark.parametrize(("fixture", "mock"), [("onceward_client", Mock), ("onceward_async_client", AsyncMock)])
def test_the_example_in_the_docstring_of_once_sends_one_mail(request, fixture, mock):
    client = request.getfixturevalue(fixture)
    example = re.search(r"```python\n(.*?)```", inspect.getdoc(client.once), re.DOTALL)[1]
    code = compile(example, "<docstring>", "exec", flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
    mailer = SimpleNamespace(send=mock(return_value=SimpleNamespace(id="mail-1")))
    payment = SimpleNamespace(id="payment-17", email="ada@example.com")
    for _ in range(2):
        names = {"onceward": onceward, "timedelta": timedelta, "client": client, "mailer": mailer, "payment": payment}
        if running := eval(code, names):
            asyncio.run(running)
        assert names["mail_id"] == "mail-1"
    mailer.send.assert_called_once()


def test_a_duplicate_waits_for_the_first_caller(onceward_client):
    started, may_end = threading.Event(), threading.Event()
    answers = []

    def charge():
        started.set()
        may_end.wait()
        return "receipt"

    threads = [
        threading.Thread(target=lambda: answers.append(onceward_client.once("charge", "1", charge))) for _ in "ab"
    ]
    threads[0].start()
    started.wait()
    threads[1].start()
    may_end.set()
    for thread in threads:
        thread.join()
    assert answers == ["receipt", "receipt"]


@pytest.mark.parametrize(
    ("error", "later"),
    [
        (onceward.Fatal("declined"), onceward.Outcome.FAILED),
        (onceward.Retryable("busy", after=60), onceward.Outcome.BACKING_OFF),
        (RuntimeError("no answer"), onceward.Outcome.IN_PROGRESS),
    ],
)
def test_an_error_means_what_it_means_beside_a_sidecar(onceward_client, error, later):
    def charge():
        raise error

    with pytest.raises(type(error)):
        onceward_client.once("charge", "1", charge)
    with pytest.raises(onceward.NotRun) as caught:
        onceward_client.once("charge", "1", charge, wait=0)
    assert caught.value.outcome == later


def test_another_request_under_the_same_key_is_refused(onceward_client):
    onceward_client.once("charge", "1", lambda: 1, fingerprint={"amount": 1})
    with pytest.raises(onceward.NotRun, match="another request"):
        onceward_client.once("charge", "1", lambda: 1, fingerprint={"amount": 2})


def test_a_crash_holds_the_key_unless_the_effect_may_run_again(onceward_client):
    def crash():
        raise RuntimeError

    for key, repeatable in (("held", False), ("repeated", True)):
        with pytest.raises(RuntimeError):
            onceward_client.once("charge", key, crash, repeatable=repeatable, lease_time=0.1)
    with pytest.raises(onceward.NotRun) as caught:
        onceward_client.once("charge", "held", lambda: "receipt")
    assert caught.value.outcome == onceward.Outcome.UNRESOLVED
    attempts = onceward_client.once("charge", "repeated", lambda: onceward.attempt().number, repeatable=True)
    assert attempts == 2


def test_asyncio_has_the_same(onceward_async_client):
    async def charge():
        await onceward.attempt().checkpoint("asked")
        return onceward.attempt().number

    async def both():
        return await asyncio.gather(*(onceward_async_client.once("charge", "1", charge) for _ in "ab"))

    assert asyncio.run(both()) == [1, 1]


client, async_client = onceward.Client(repeatable=True), onceward.AsyncClient()


@client.once("module", key=lambda order, receipt: order)
def charge_order(order, receipt):
    return receipt


@pytest.mark.parametrize("receipt", ["a", "b"])
def test_the_fixture_replaces_the_records_of_every_client(onceward_client, receipt):
    assert charge_order("1", receipt) == charge_order("1", "other") == receipt
    assert onceward_client.once("module", "1", str) == asyncio.run(async_client.once("module", "1", str)) == receipt
    assert onceward.testing.client().once("module", "1", lambda: "own") == "own"


def test_isolated_nests_and_restores():
    own = onceward.testing.client()
    with onceward.testing.isolated():
        assert own.once("charge", "1", lambda: "outer") == "outer"
        assert onceward.testing.isolated()(own.once)("charge", "1", lambda: "inner") == "inner"
        assert own.once("charge", "1", str) == "outer"
    assert own.once("charge", "1", lambda: "own") == "own"


async def test_both_fixtures_share_their_records(onceward_client, onceward_async_client):
    assert (
        onceward_client.once("charge", "1", lambda: "a") == await onceward_async_client.once("charge", "1", str) == "a"
    )


def test_a_retry_after_the_window_is_dead_lettered_until_ask_resolves_it(onceward_client):
    def time_out():
        time.sleep(0.005)
        raise TimeoutError

    for _ in range(2):
        with pytest.raises(TimeoutError):
            onceward_client.once("charge", "1", time_out, repeatable=True, retry_window=3600)
    late = {"repeatable": True, "retry_window": 0.001}
    with pytest.raises(onceward.NotRun, match=r"the retry window of 0\.001 s has passed"):
        onceward_client.once("charge", "1", time_out, ask=lambda: False, **late)
    assert onceward_client.once("charge", "1", time_out, ask=lambda: onceward.Happened("receipt"), **late) == "receipt"


def test_options_that_are_unsafe_for_a_late_retry_warn_once(onceward_client):
    with pytest.warns(onceward.LateRetry) as caught:
        for key in "ab":
            onceward_client.once("skips-ask", key, str, repeatable=True, ask=bool)
            onceward_client.once("has-window", key, str, repeatable=True, ask=bool, retry_window=60)
    assert [str(warning.message).split("'")[1] for warning in caught] == ["skips-ask"]


def test_a_step_inherits_the_retention_of_its_client() -> None:
    with onceward.testing.client(retention=timedelta(days=2)) as own:
        own.workflow("checkout", "1").step("pay", lambda: "receipt")
        onceward.testing.advance_time(timedelta(days=3), client=own)
        with pytest.raises(onceward.NotRun) as caught:
            own.workflow("checkout", "1").step("pay", lambda: "again")
    assert caught.value.outcome is onceward.Outcome.RESULT_GONE


@pytest.mark.parametrize("title", SCENARIOS)
def test_a_failure_path(title: str) -> None:
    with onceward.testing.client() as own:
        Player(own).play(title)


async def test_the_controls_reach_every_client_under_the_fixture(onceward_async_client: onceward.AsyncClient) -> None:
    async def book() -> None:
        await async_client.enqueue("payments", "1", {"cents": 100})

    crash = onceward.testing.crash_after_effect()
    with pytest.raises(onceward.NotStored, match="simulated a crash"):
        await async_client.once("book", "1", book, repeatable=True)
    onceward.testing.advance_time(60, client=async_client)
    await onceward_async_client.once("book", "1", book, repeatable=True)
    assert crash.happened
    assert [event.body for event in onceward.testing.enqueued()] == [b'{"cents":100}']


def test_the_controls_reject_a_real_client_and_a_negative_time() -> None:
    for given in (None, client):
        with pytest.raises(RuntimeError, match="use the fixture"):
            onceward.testing.crash_after_effect(client=given)
    with pytest.raises(ValueError, match="0 or more"):
        onceward.testing.advance_time(-1)


async def test_resume_only_finds_its_own_attempt_and_starts_none() -> None:
    memory = onceward.testing.Memory()

    async def begin(attempt_id: str, resume_only: bool = True) -> BeginResponse:
        request = BeginRequest(attempt_id=attempt_id, resume_only=resume_only)
        return (await memory.ask(SessionRequest(begin=request), 1, "")).begin

    nothing = BeginResponse(outcome=BeginResponse.UNRESOLVED, sidecar_version=CLIENT_VERSION)
    assert await begin("a") == nothing
    token = (await begin("a", resume_only=False)).attempt.fencing_token
    memory.advance(60_000)
    assert await begin("b") == nothing
    own = await begin("a")
    assert (own.own_attempt, own.record.fencing_token) == (True, token)


def test_a_result_over_256_kib_is_not_replayed(onceward_client):
    large = "x" * 300_000
    assert onceward_client.once("report", "1", lambda: large) == large
    with pytest.raises(onceward.NotRun) as raised:
        onceward_client.once("report", "1", pytest.fail)
    assert raised.value.outcome == "RESULT_GONE"


def test_the_namespace_default_is_the_same_as_none() -> None:
    with onceward.testing.client() as client:
        assert [client.once("charge", "1", str, 1, namespace="default"), client.once("charge", "1", str, 2)] == [
            "1"
        ] * 2


def test_a_retryable_record_does_not_expire_if_its_effect_may_have_run() -> None:
    def fail(error: type[Exception]) -> None:
        raise error

    with onceward.testing.client(repeatable=True) as client:
        for error in (TimeoutError, onceward.Retryable):
            with pytest.raises(error):
                client.once("charge", "1", fail, error)
        onceward.testing.advance_time(31 * 86_400, client=client)
        with pytest.raises(onceward.NotRun, match="23 hours, the default with repeatable: raise retry_window"):
            client.once("charge", "1", str)
