"""Effects with several parts: each mistake that a client can see, beside the nearest correct program."""

import asyncio
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from datetime import timedelta
from functools import partial
from unittest.mock import Mock

import django.db
import psycopg
import pytest
from connections import ASYNC, BLOCKING
from django_project import Payment
from support import insert, record_of
from test_providers import OwnError, in_django, in_fastapi, in_flask

import onceward
from onceward import Fatal, NotRun, Retryable, _errors
from onceward.v1.types_pb2 import Record


@pytest.fixture(autouse=True)
def warned(monkeypatch):
    monkeypatch.setattr(_errors, "_warned", {})


@pytest.fixture
def db(places):
    with BLOCKING["psycopg"](places) as connection:
        yield connection


def fail(error):
    raise error


def refuse():
    raise Retryable("the mail was refused", after=0)


def with_retries(work):
    for _ in range(2):
        with suppress(Exception):
            return work()
    return work()


def inner(client, effect, *args, **options):
    return client.once("inner", onceward.attempt().downstream_key_of("inner"), effect, *args, **options)


def outcome_of(client, key, effect, **options):
    """Returns "done", an outcome, or the class of the error."""
    time.sleep(0.005)  # Past the shortest backoff.
    try:
        client.once("outer", key, effect, **options)
    except NotRun as error:
        return error.outcome
    except Exception as error:
        return type(error).__name__
    return "done"


def test_a_retry_loop_around_in_tx_saves_one_order(client, db, key, rows, caplog):
    charge = Mock(side_effect=[OSError("429"), None])

    def write():
        db.execute(insert(key))
        charge()

    client.once("outer", key, lambda: with_retries(lambda: onceward.attempt().in_tx(db, write)), repeatable=True)
    assert (rows(), caplog.text) == (1, "")


def test_a_retry_loop_gets_the_same_fatal_again(client, db, key, rows, caplog):
    runs = []

    def write():
        runs.append(db.execute(insert(key)))
        raise Fatal("no funds")

    def effect():
        with_retries(lambda: onceward.attempt().in_tx(db, write))

    with pytest.raises(Fatal, match=r"^no funds$"):
        client.once("outer", key, effect, repeatable=True)
    assert (outcome_of(client, key, effect), len(runs), rows(), caplog.text) == ("FAILED", 1, 0, "")


def test_a_retry_loop_is_not_advised_to_rename_a_committed_part(client, db, key, rows):
    def write_and_mail():
        onceward.attempt().in_tx(db, lambda: db.execute(insert(key)).rowcount)
        refuse()

    with pytest.raises(Exception, match=r"name its parts.*retry loop, never rename"):
        client.once("outer", key, with_retries, write_and_mail)
    assert rows() == 1


@pytest.mark.parametrize("error", [psycopg.OperationalError("the database is down"), Fatal("sold out")])
async def test_a_failed_transaction_that_cancels_a_charge_leaves_it_unknown(aclient, places, key, error):
    charges, sent = [], asyncio.Event()

    async def charge():
        charges.append(onceward.attempt().downstream_key)
        sent.set()
        await asyncio.Future()

    async def write():
        await sent.wait()
        raise error

    async def save():
        async with ASYNC["psycopg"](places) as connection:
            await onceward.attempt().in_tx(connection, write)

    async def effect():
        async with asyncio.TaskGroup() as group:
            group.create_task(save())
            group.create_task(aclient.once("inner", key, charge))

    with pytest.raises(Exception, match="TaskGroup"):
        await aclient.once("outer", key, effect, repeatable=True)
    assert (len(charges), record_of("inner", key).state) == (1, Record.IN_PROGRESS)


def test_a_retryable_from_a_worker_thread_leaves_a_holding_effect_unknown(client, key):
    charge = Mock()

    def effect():
        charge()
        with ThreadPoolExecutor(1) as pool:
            pool.submit(client.once, "inner", onceward.attempt().downstream_key_of("mail"), refuse).result()

    assert [outcome_of(client, key, effect, wait=0, lease_time=300) for _ in "12"] == ["EffectError", "IN_PROGRESS"]
    assert charge.call_count == 1


@pytest.fixture(params=[in_flask, in_fastapi, in_django])
def twice(request, client, key):
    """Sends a request and its retry. Returns the first status, and what the retry got."""

    def run(handler, **options):
        with ExitStack() as stack:
            post = partial(
                request.param(stack, client, handler, {"wait": 60, **options}), headers={"Idempotency-Key": key}
            )
            first = post()
            time.sleep(0.005)  # Past the shortest backoff.
            second = post()
        retry = "held" if "is unknown" in second.text else second.status_code
        return first.status_code, "replayed" if "idempotent-replayed" in second.headers else retry

    return run


@pytest.mark.parametrize(
    ("status", "repeatable", "retry", "count"),
    [(409, True, 201, 1), (422, True, 201, 1), (402, True, "replayed", 0), (409, False, "replayed", 0)],
)
@pytest.mark.parametrize("in_thread", [False, True])
def test_a_response_after_an_inner_retryable(
    client, db, key, rows, twice, *, status, repeatable, retry, count, in_thread
):
    charge = Mock(side_effect=[Retryable("busy", after=0), "ch_1"])

    def handler():
        call = partial(client.once, "inner", onceward.attempt().downstream_key_of("inner"), charge)
        try:
            with ThreadPoolExecutor(1) as pool:
                pool.submit(call).result() if in_thread else call()
        except Retryable as error:
            raise OwnError(status) from error
        onceward.attempt().in_tx(db, lambda: db.execute(insert(key)).rowcount)
        return 201

    assert (twice(handler, repeatable=repeatable), charge.call_count - 1, rows()) == ((status, retry), count, count)


@pytest.mark.parametrize(("status", "repeatable"), [(402, False), (409, True)])
@pytest.mark.parametrize("depth", [1, 2])
def test_only_the_latest_error_of_an_inner_call_counts(client, twice, *, status, repeatable, depth):
    charge = Mock(side_effect=[Retryable("busy", after=0.2), "ch_1"])

    def call(depth):
        return charge() if depth == 0 else inner(client, call, depth - 1, repeatable=depth > 1)

    def handler():
        while True:
            with suppress(onceward.OncewardError):
                call(depth)
                return status
            time.sleep(0.02)

    assert (twice(handler, repeatable=repeatable), charge.call_count) == ((status, "replayed"), 2)


class SoldOut(Fatal):
    pass


def with_code(error):
    error.code = "stock"
    return error


@pytest.mark.parametrize(
    ("fatal", "warnings"), [(SoldOut("sold out"), 1), (with_code(Fatal("sold out")), 1), (Fatal("sold out"), 0)]
)
def test_a_fatal_that_a_retry_cannot_restore_causes_a_warning(client, db, key, caplog, *, fatal, warnings):
    refund = Mock(side_effect=[OSError("timeout"), None])

    def effect():
        try:
            onceward.attempt().in_tx(db, fail, fatal)
        except Fatal as error:
            if str(error) == "sold out":
                refund()
            raise

    assert [outcome_of(client, key, effect, repeatable=True) for _ in "12"] == ["OSError", "Fatal"]
    assert (refund.call_count, caplog.text.count("catch Fatal and test the message")) == (2, warnings)


def test_a_holding_effect_may_raise_a_subclass_of_fatal(client, db, key, caplog):
    result = outcome_of(client, key, lambda: onceward.attempt().in_tx(db, fail, SoldOut()))
    assert (result, caplog.text) == ("SoldOut", "")


CONSTANT = Retryable("busy", after=0)


@pytest.mark.parametrize(
    ("error", "state"), [(OSError, Record.RETRYABLE), (Fatal, Record.FAILED), (None, Record.RETRYABLE)]
)
@pytest.mark.parametrize("uses_outer", [True, False])
def test_the_mark_of_an_enclosing_transaction_leaves_an_inner_call_unknown(
    client, db, key, *, error, state, uses_outer
):
    def save(outer):
        (outer if uses_outer else onceward.attempt()).in_tx(db, fail, error() if error else CONSTANT)

    def effect():
        client.once("inner", key, save, onceward.attempt(), repeatable=True)

    assert outcome_of(client, key, effect, repeatable=True) == "EffectError"
    assert record_of("inner", key).state in ((Record.IN_PROGRESS, Record.UNKNOWN) if uses_outer else (state,))


@pytest.mark.parametrize("mark", [Retryable, Fatal])
@pytest.mark.parametrize("source", ["an enclosing effect", "another call"])
async def test_an_abort_with_another_effects_mark_leaves_a_charge_unknown(aclient, key, mark, source):
    aborted, sent, calls = asyncio.Future(), asyncio.Event(), []

    async def charge():
        sent.set()
        await aborted

    async def abort():
        if source == "an enclosing effect":
            calls.append(asyncio.ensure_future(aclient.once("charge", key, charge)))
        await sent.wait()
        aborted.set_exception(error := mark("sold out"))
        await (asyncio.wait(calls) if source == "an enclosing effect" else asyncio.sleep(0.05))
        raise error

    if source == "another call":
        calls.append(asyncio.ensure_future(aclient.once("charge", key, charge)))
    with pytest.raises(mark):
        await aclient.once("reserve", key, abort)
    with pytest.raises(onceward.EffectError, match="sold out"):
        await calls[0]
    assert record_of("charge", key).state == Record.IN_PROGRESS


async def test_effects_that_share_a_worker_keep_their_own_marks(aclient, key):
    jobs, workers = asyncio.Queue(), []

    async def work():
        for _ in names:
            (await jobs.get()).set_exception(Retryable("busy"))

    async def effect():
        if not workers:  # The worker inherits the context of the first effect.
            workers.append(asyncio.ensure_future(work()))
        jobs.put_nowait(done := asyncio.Future())
        await done

    names = [f"{key}-{n}" for n in range(3)]
    await asyncio.gather(*(aclient.once("outer", name, effect) for name in names), return_exceptions=True)
    assert {record_of("outer", name).state for name in names} == {Record.RETRYABLE}


def test_a_constant_stays_every_effects_own_mark(client, db, key):
    effects = [lambda: onceward.attempt().in_tx(db, fail, CONSTANT), lambda: fail(CONSTANT), lambda: fail(CONSTANT)]
    assert {outcome_of(client, f"{key}-{n}", effect) for n, effect in enumerate(effects)} == {"Retryable"}


@pytest.mark.parametrize("fails", [False, True])
async def test_once_waits_for_a_running_task_of_in_tx(aclient, places, key, rows, fails):
    started, tasks = asyncio.Event(), []

    async def write():
        started.set()
        await asyncio.sleep(0.05)
        await connection.execute(insert(key))
        if fails:
            raise Fatal("sold out")

    async def effect():
        tasks.append(asyncio.ensure_future(onceward.attempt().in_tx(connection, write)))
        await started.wait()

    async with ASYNC["psycopg"](places) as connection:
        with pytest.raises(onceward.OncewardError, match="returned before its in_tx") if fails else ExitStack():
            await aclient.once("outer", key, effect)
        assert (tasks[0].exception() is not None, rows()) == (fails, int(not fails))
    assert record_of("outer", key).state == (Record.IN_PROGRESS if fails else Record.SUCCEEDED)


def test_once_waits_for_a_running_thread_of_in_tx(client, db, key):
    started = threading.Event()

    def write():
        started.set()
        time.sleep(0.5)
        raise OSError

    def effect():
        pool.submit(onceward.attempt().in_tx, db, write)
        started.wait()

    with ThreadPoolExecutor(1) as pool:
        assert outcome_of(client, key, effect) == "RolledBack"
    assert record_of("outer", key).state == Record.IN_PROGRESS


def test_an_inner_timeout_on_a_repeatable_client_charges_once(key):
    charge = Mock(side_effect=TimeoutError)
    with onceward.Client(repeatable=True, wait=0) as client:
        outcomes = [outcome_of(client, key, lambda: inner(client, charge)) for _ in "12"]
    assert (outcomes, charge.call_count) == (["TimeoutError", "EffectError"], 1)


@pytest.mark.parametrize("part", ["in_tx", "inner call"])
@pytest.mark.parametrize(
    ("error", "awaits", "warnings"),
    [(None, False, 1), (Fatal, False, 1), (Retryable, False, 0), (None, True, 0), (Fatal, True, 0)],
)
async def test_a_part_that_outlasts_a_final_outcome_causes_a_warning(
    aclient, places, key, rows, caplog, *, part, error, awaits, warnings
):
    started, ended, tasks = asyncio.Event(), asyncio.Event(), []

    async def write():
        started.set()
        await ended.wait()
        await connection.execute(insert(key))

    async def effect():
        call = onceward.attempt().in_tx(connection, write) if part == "in_tx" else inner(aclient, write)
        tasks.append(asyncio.ensure_future(call))
        await started.wait()
        ended.set()
        if awaits:
            await tasks[0]
        if error:
            raise error

    async with ASYNC["psycopg"](places) as connection:
        with pytest.raises(error) if error else ExitStack():
            await aclient.once("outer", key, effect, repeatable=True)
        await tasks[0]
    is_awaited_by_once = part == "in_tx" and error is None
    assert (caplog.text.count("Wait for every part first"), rows()) == (0 if is_awaited_by_once else warnings, 1)


async def test_effects_that_await_one_shared_worker_cause_no_warning(aclient, key, caplog):
    jobs, workers, sent, queued = [], [], [], asyncio.Event()

    async def send(name):
        await queued.wait()
        sent.append(name)

    async def work():
        for name, done in jobs:
            done.set_result(await aclient.once("mail", name, send, name))

    async def effect(name):
        jobs.append((name, done := asyncio.Future()))
        if len(jobs) == 1:  # The worker inherits the context of the first effect.
            workers.append(asyncio.ensure_future(work()))
        if len(jobs) == len(names):
            queued.set()
        await done

    names = [f"{key}-{n}" for n in range(3)]
    await asyncio.gather(*(aclient.once("outer", name, effect, name) for name in names))
    await workers[0]
    assert (sorted(sent), caplog.text.count("Wait for every part first")) == (names, 0)


@pytest.mark.parametrize(
    ("error", "delay"),
    [(Retryable("busy", after=25), 25), (Retryable("busy", after=timedelta(minutes=1)), 60), (Fatal("declined"), 0)],
)
def test_an_effect_error_has_the_delay_of_its_inner_call(client, key, error, delay):
    with pytest.raises(onceward.EffectError) as raised:
        client.once("outer", key, lambda: inner(client, fail, error))
    assert raised.value.retry_after == delay
    assert not isinstance(raised.value, Retryable | NotRun)


@pytest.mark.parametrize("delay", [5, 0, None])
def test_the_delay_of_an_effect_error_can_be_assigned(delay):
    error = onceward.EffectError("the inner call failed")
    error.__cause__ = Retryable("busy", after=25)
    error.retry_after = delay
    assert error.retry_after == delay


def test_a_commit_hook_writes_its_row_in_a_new_transaction(client, key, rows):
    def book():
        onceward.attempt().in_tx(django.db.connection, lambda: Payment.objects.create(ref=key).pk)

    with django.db.transaction.atomic():
        django.db.transaction.on_commit(partial(client.once, "outer", key, book, repeatable=True))
    assert (rows(), record_of("outer", key).state) == (1, Record.SUCCEEDED)


@pytest.mark.filterwarnings("ignore::onceward.OpenTransaction")
@pytest.mark.parametrize("end", ["rollback", "commit"])
def test_nested_calls_in_the_callers_transaction_end_with_one_row(client, db, key, rows, end):
    def write():
        onceward.attempt().once_in(db, lambda: db.execute(insert(key)).rowcount)

    for finish in (getattr(db, end), db.commit):
        db.execute("SELECT 1")  # Begins the transaction.
        client.once("outer", key, lambda: inner(client, write, repeatable=True), repeatable=True)
        finish()
    assert rows() == 1
