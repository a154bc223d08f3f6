"""Success is stored only for committed rows, and a failure never causes a second charge."""

import asyncio
import contextlib
import sqlite3
import time
import warnings
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
from connections import ASYNC, BLOCKING, ask, ask_async
from sqlalchemy import create_engine
from sqlalchemy.exc import ProgrammingError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, scoped_session, sessionmaker
from support import LONG_LEASE, insert, postgres_url, record_of, serving_grpc

import onceward
from onceward import attempt
from onceward.v1.types_pb2 import Record

pytestmark = pytest.mark.filterwarnings("error::onceward.OpenTransaction")
WITHOUT_HOOK = ["sqlite3", "psycopg", "psycopg2", "PyMySQL", "pg8000"]


@pytest.fixture
def session(places):
    with Session(create_engine(postgres_url())) as session:
        yield session


@pytest.fixture
def once(client, key):
    return lambda effect, *args, **options: client.once(key, key, effect, *args, **{**LONG_LEASE, **options})


def pay_in(tx, key):
    return attempt().once_in(tx, ask, tx, insert(key))


def is_stored(key):
    return record_of(key, key).state == Record.SUCCEEDED


@pytest.mark.parametrize("scoped", [False, True])
@pytest.mark.parametrize("ending", ["rollback", "close", "savepoint", "aborted"])
def test_a_session_completes_after_its_commit(once, key, rows, ending, scoped):
    sessions = sessionmaker(create_engine(postgres_url()))
    session = scoped_session(sessions) if scoped else sessions()
    savepoint = session.begin_nested()
    once(pay_in, session, key)
    savepoint.rollback() if ending == "savepoint" else savepoint.commit()
    if ending == "aborted":
        with pytest.raises(ProgrammingError):
            ask(session, "SELECT nonsense")
        with pytest.raises(onceward.OncewardError, match="aborted"):
            session.commit()
    {"close": session.close, "savepoint": session.commit}.get(ending, session.rollback)()
    assert (rows(), is_stored(key)) == (0, False)
    for _ in range(2):  # The second call must not wait for the first one's commit.
        once(pay_in, session, key)
    assert not is_stored(key)
    session.commit()
    assert (rows(), is_stored(key)) == (1, True)


def test_an_outer_effect_waits_for_the_commit_of_an_inner_one(client, once, session, key):
    once(lambda: client.once("inner", key, pay_in, session, key))
    assert not is_stored(key)
    session.commit()
    assert is_stored(key)


@pytest.mark.parametrize("driver", WITHOUT_HOOK)
def test_without_a_commit_hook_the_outcome_stays_unknown(once, places, key, rows, driver):
    with BLOCKING[driver](places) as tx:
        with pytest.warns(onceward.OpenTransaction, match="inside once"):
            once(pay_in, tx, key)
        once(pay_in, tx, key)  # It finds the uncommitted row, and does not warn again.
        tx.rollback()
        assert not is_stored(key)
        for _ in range(2):
            once(pay_in, tx, key)
            tx.commit()
    assert rows(driver) == 1


@pytest.mark.parametrize("driver", ["asyncpg", "psycopg"])
async def test_an_async_transaction_belongs_inside_once(aclient, places, key, rows, driver):
    async with ASYNC[driver](places) as tx:

        async def pay():
            async with tx.transaction():
                await attempt().once_in(tx, ask_async, tx, insert(key))

        with pytest.warns(onceward.OpenTransaction), contextlib.suppress(ConnectionError):
            async with tx.transaction():
                await aclient.once(key, key, pay, **LONG_LEASE)
                raise ConnectionError
        await aclient.once(key, key, pay, **LONG_LEASE)
    assert (rows(), is_stored(key)) == (1, True)


@pytest.mark.parametrize("end", ["rollback", "commit"])
def test_an_ordered_call_fails_in_the_callers_transaction(client, once, places, key, rows, *, end):
    with BLOCKING["psycopg"](places) as tx:
        with pytest.raises(RuntimeError, match=r"roll back: .* inside once"):
            once(pay_in, tx, key, stream=key, place=1)
        getattr(tx, end)()
        assert not is_stored(key)
        once(lambda: [pay_in(tx, key), tx.commit()][0], stream=key, place=1)
    assert (client.sequences.get(key).last, rows()) == (1, 1)


def test_an_ordered_call_waits_for_the_commit_of_a_session(client, once, session, key, rows):
    once(pay_in, session, key, stream=key, place=1)
    assert not is_stored(key)
    session.commit()
    assert (client.sequences.get(key).last, rows()) == (1, 1)


def fail_after(work, *args):
    work(*args)
    raise ConnectionError


def catching(call, *args):
    with contextlib.suppress(ConnectionError):
        call(*args)


@pytest.mark.parametrize("driver", ["psycopg", "a session of SQLAlchemy"])
@pytest.mark.parametrize("shape", ["the middle call fails", "the middle call catches", "in a thread"])
@pytest.mark.parametrize("is_committed_inside", [False, True])
def test_an_outer_effect_depends_on_every_inner_row(client, once, places, key, *, driver, shape, is_committed_inside):
    def call(name, effect, *args):
        return client.once(name, attempt().downstream_key_of(name), effect, *args)

    def outer():
        if shape == "the middle call fails":
            catching(call, "middle", fail_after, call, "inner", pay_in, tx, key)
        elif shape == "the middle call catches":
            call("middle", catching, call, "inner", fail_after, pay_in, tx, key)
        else:
            with ThreadPoolExecutor(1) as pool:
                pool.submit(client.once, "inner", attempt().downstream_key_of("inner"), pay_in, tx, key).result()
        if is_committed_inside:
            tx.commit()

    with BLOCKING[driver](places) as tx, warnings.catch_warnings(action="ignore", category=onceward.OpenTransaction):
        once(outer)
        tx.rollback()
    assert is_stored(key) == is_committed_inside


def test_an_outer_effect_may_undo_a_failed_inner_call_with_a_savepoint(client, once, session, key, rows):
    def optional():
        with session.begin_nested():
            client.once("inner", key, fail_after, pay_in, session, key)

    once(catching, optional)
    session.commit()
    assert (is_stored(key), rows()) == (True, 0)


@pytest.mark.parametrize("driver", [*WITHOUT_HOOK, "a connection of SQLAlchemy"])
def test_a_read_after_the_commit_is_not_the_rows_transaction(once, places, key, driver):
    with BLOCKING[driver](places) as tx:
        once(lambda: [pay_in(tx, key), tx.commit(), ask(tx, "SELECT COUNT(*) FROM payments")])
    assert is_stored(key)


@pytest.mark.parametrize("driver", ["sqlite3", "psycopg", "a session of SQLAlchemy"])
def test_a_second_transaction_needs_a_part(once, places, key, rows, driver):
    def transfer(part):
        for name in ("", part):
            with BLOCKING[driver](places) as tx:
                attempt().in_tx(tx, ask, tx, insert(key), part=name)

    for _ in range(2):  # The first attempt writes the row, the second finds it.
        with pytest.raises(RuntimeError, match="name its parts"):
            once(transfer, "")
    once(transfer, "credit")
    assert rows(driver) == 2


def test_two_databases_need_no_parts_even_in_a_retry(once, tmp_path):
    databases = [sqlite3.connect(tmp_path / name) for name in "ab"]

    def write():
        for tx in databases:
            tx.execute(onceward.SCHEMA)
        numbers = [attempt().in_tx(tx, lambda: attempt().number) for tx in databases]
        return numbers if attempt().number > 1 else 1 / 0

    with pytest.raises(ZeroDivisionError):
        once(write)
    assert once(write) == [1, 1]


async def test_an_autocommit_engine_is_rejected_before_the_row_is_written(aclient, once, session, key):
    engine = create_engine(postgres_url(), isolation_level="AUTOCOMMIT")
    for opened in (Session(engine), engine.connect()):
        with opened, pytest.raises(RuntimeError, match="AUTOCOMMIT"):
            once(lambda tx: attempt().first_time(tx), opened)
    async with AsyncSession(create_async_engine(postgres_url("asyncpg"), isolation_level="AUTOCOMMIT")) as tx:
        with pytest.raises(RuntimeError, match="AUTOCOMMIT"):
            await aclient.once(key, key, lambda: attempt().first_time(tx), **LONG_LEASE)
    await tx.bind.dispose()
    assert once(lambda: attempt().first_time(session))


@pytest.mark.parametrize("driver", ["psycopg", "a connection of SQLAlchemy"])
def test_a_commit_that_silently_rolls_back_is_not_a_success(once, places, key, rows, driver):
    def pay(tx, query):
        if attempt().first_time(tx):
            ask(tx, insert(key))
            with contextlib.suppress(Exception):
                ask(tx, query)
        tx.commit()

    with BLOCKING[driver](places) as tx, pytest.raises(onceward.Retryable, match="was rolled back"):
        once(pay, tx, "SELECT nonsense")
    assert (rows(), is_stored(key)) == (0, False)


@pytest.mark.parametrize("declines", [False, True])
def test_after_a_rollback_a_grpc_handler_may_decline_but_not_succeed(client, session, key, declines):
    runs = []

    def pay(request, context):
        runs.append(pay_in(session, key))
        session.rollback()
        return context.abort(grpc.StatusCode.NOT_FOUND, "no card") if declines else b"receipt"

    with serving_grpc(client, grpc.unary_unary_rpc_method_handler(pay)) as charge:
        codes = [charge(key).code().name for _ in range(2)]
    assert (codes, len(runs)) == (["NOT_FOUND"] * 2 if declines else ["UNKNOWN", "ABORTED"], 1)


def test_a_retryable_grpc_handler_runs_again_without_a_backoff(client, key):
    def pay(request, context):
        if attempt().number == 1:
            raise onceward.Retryable
        return b"receipt"

    with serving_grpc(client, grpc.unary_unary_rpc_method_handler(pay)) as charge:
        assert charge(key).code().name == "UNKNOWN"
        time.sleep(0.01)  # Outlasts the backoff of 1 ms.
        assert charge(key).code().name == "OK"


def test_a_rollback_inside_in_tx_commits_nothing(once, session, key, rows):
    with pytest.raises(RuntimeError, match="do not roll back"):
        once(lambda: attempt().in_tx(session, lambda: [session.rollback(), ask(session, insert(key))]))
    assert rows() == 0


@pytest.mark.parametrize("is_rolled_back", [False, True])
def test_try_once_raises_if_its_caller_would_commit_half_of_the_effect(client, session, key, rows, is_rolled_back):
    def half():
        with session.begin() if is_rolled_back else contextlib.nullcontext():
            ask(session, insert(key))
            raise onceward.Fatal

    with contextlib.nullcontext() if is_rolled_back else pytest.raises(onceward.Fatal):
        assert client.try_once(key, key, half).status is onceward.Status.FAILED
        session.commit()
    assert rows() == 0


HIDING = {
    "does not exist": "SET LOCAL search_path = nothing",
    "permission denied": "SET LOCAL ROLE pg_monitor",
    "row is gone": "CREATE TEMP TABLE onceward_effects (id TEXT, result TEXT)",
}


@pytest.mark.parametrize("cause", HIDING)
def test_an_effect_that_hides_its_row_gets_the_way_that_works(once, session, key, rows, cause):
    with pytest.raises(Exception, match=f"(?s){cause}.*sets search_path or the role.*call once_in"):
        once(lambda: attempt().in_tx(session, lambda: [ask(session, insert(key)), ask(session, HIDING[cause])]))
    assert rows() == 0


def test_a_database_failure_is_not_blamed_on_the_search_path(once, session, key):
    with pytest.raises(Exception, match="read-only transaction") as raised:
        once(lambda: attempt().in_tx(session, lambda: ask(session, "SET TRANSACTION READ ONLY")))
    assert "search_path" not in str(raised.value)


def test_an_error_after_a_commit_inside_in_tx_is_not_retryable(once, session, key, rows):
    for message in ("do not commit", "has no result"):
        with pytest.raises(RuntimeError, match=message):
            once(lambda: attempt().in_tx(session, lambda: [ask(session, insert(key)), session.commit(), 1 / 0]))
    assert rows() == 1


def test_a_failed_transaction_does_not_repeat_the_provider_call(client, session, key):
    charges = []
    for error in (ZeroDivisionError, onceward.NotRun):
        with pytest.raises(error):
            client.once(key, key, lambda: [charges.append(1), attempt().in_tx(session, lambda: 1 / 0)], wait=0)
    assert (charges, record_of(key, key).state) == ([1], Record.IN_PROGRESS)


def test_in_tx_adopts_only_an_autobegun_transaction(once, session, key, rows):
    def pay():
        attempt().in_tx(session, ask, session, insert(key))

    with session.begin(), pytest.raises(RuntimeError, match="once_in"):
        once(pay)
    with pytest.raises(RuntimeError, match="nested"):
        once(lambda: attempt().in_tx(session, pay))
    ask(session, insert(key))
    once(pay)
    assert rows() == 2


def test_threads_take_turns_on_one_connection(client, places, key, rows):
    def pay(number):
        return attempt().in_tx(tx, lambda: [ask(tx, insert(key)), 1 // (number % 2)])

    with BLOCKING["psycopg"](places) as tx, ThreadPoolExecutor(8) as pool:
        verdicts = list(pool.map(lambda number: client.handle(key, number, pay, number), range(8)))
    assert ([verdict.action for verdict in verdicts], rows()) == (["later", "ack"] * 4, 4)


async def test_tasks_take_turns_on_one_session(aclient, places, key, rows):
    async def write(number):
        return [await ask_async(tx, insert(key)), 1 // (number % 2)]

    async with ASYNC["a session of SQLAlchemy"](places) as tx:
        calls = (aclient.handle(key, n, lambda n: attempt().in_tx(tx, write, n), n) for n in range(8))
        verdicts = await asyncio.gather(*calls)
    assert ([verdict.action for verdict in verdicts], rows()) == (["later", "ack"] * 4, 4)


def test_a_pipeline_needs_no_row_count(once, places, key, rows):
    with BLOCKING["psycopg"](places) as tx, tx.pipeline():
        once(lambda: attempt().in_tx(tx, ask, tx, insert(key)))
    assert (rows(), is_stored(key)) == (1, True)
