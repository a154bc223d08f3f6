"""A plain `once` stores success only after the SQLAlchemy changes of its effect are committed."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

import flask
import pytest
from flask_sqlalchemy import SQLAlchemy
from sqlalchemy import create_engine, func, select, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session
from support import LONG_LEASE, insert, postgres_url, record_of, until

import onceward
from onceward.v1.types_pb2 import Record

pytestmark = [pytest.mark.usefixtures("places"), pytest.mark.filterwarnings("error::onceward.OpenTransaction")]
FAILS_AT_COMMIT = ["CREATE TEMP TABLE t (n INT UNIQUE DEFERRABLE INITIALLY DEFERRED)", "INSERT INTO t VALUES (1), (1)"]
db = SQLAlchemy()


class Payment(db.Model):
    __tablename__ = "payments"
    id = db.Column(db.Integer, primary_key=True)
    ref = db.Column(db.Text)


@pytest.fixture(scope="module")
def engine():
    yield (engine := create_engine(postgres_url()))
    engine.dispose()


@pytest.fixture
def once(client, key):
    return lambda effect, *args: client.once(key, key, effect, *args, **LONG_LEASE)


def is_stored(key):
    return record_of(key, key).state == Record.SUCCEEDED


@pytest.mark.parametrize("flushes", [True, False])
def test_flask_sqlalchemy_stores_no_receipt_for_a_failed_commit(once, key, rows, flushes):
    app = flask.Flask(__name__)
    app.config["SQLALCHEMY_DATABASE_URI"] = postgres_url()
    db.init_app(app)

    def pay():
        db.session.add(Payment(ref=key))
        if flushes:
            db.session.flush()
        return onceward.attempt().number

    with app.app_context(), pytest.raises(DBAPIError):
        once(pay)
        for sql in FAILS_AT_COMMIT:
            db.session.execute(text(sql))
        db.session.commit()
    assert (rows(), is_stored(key)) == (0, False)
    with app.app_context():
        assert (once(pay), once(pay), is_stored(key)) == (2, 2, False)
        db.session.commit()
        assert (rows(), is_stored(key)) == (1, True)
        db.engine.dispose()


@pytest.mark.parametrize("uses_row", [False, True])
@pytest.mark.parametrize("ending", ["rollback", "savepoint", "aborted", "failed commit"])
def test_a_connection_completes_only_after_its_commit(engine, once, key, rows, *, ending, uses_row):
    def pay():
        if not uses_row or onceward.attempt().first_time(connection):
            connection.execute(text(insert(key)))

    with engine.connect() as connection:
        savepoint = connection.begin_nested()
        once(pay)
        savepoint.rollback() if ending == "savepoint" else savepoint.commit()
        with contextlib.suppress(DBAPIError):
            for sql in {"aborted": ["SELECT nonsense"], "failed commit": FAILS_AT_COMMIT}.get(ending, ()):
                connection.execute(text(sql))
        with contextlib.suppress(DBAPIError):
            connection.rollback() if ending == "rollback" else connection.commit()
        connection.rollback()
        once(pay)
        with contextlib.suppress(DBAPIError), connection.begin_nested():  # This does not undo the payment.
            connection.execute(text("SELECT nonsense"))
        assert (rows(), is_stored(key)) == (0, False)
        connection.commit()
        until(lambda: is_stored(key))
    assert rows() == 1


def test_an_unflushed_change_in_a_savepoint_that_rolls_back(engine, once, key, rows):
    with Session(engine) as session:
        session.add(Payment(ref=f"old {key}"))
        savepoint = session.begin_nested()
        once(lambda: setattr(session.query(Payment).filter_by(ref=f"old {key}").one(), "ref", key))
        savepoint.rollback()
        session.commit()
    assert (rows(), is_stored(key)) == (0, False)


def test_only_open_writes_delay_the_result(client, engine, key):
    autocommit = engine.execution_options(isolation_level="AUTOCOMMIT")
    with Session(engine) as session, autocommit.connect() as connection:
        effects = {
            "read": lambda: session.scalar(select(func.length(func.max(Payment.ref)))),
            "committed": lambda: [session.add(Payment(ref=key)), session.commit()],
            "autocommit": lambda: connection.execute(text(insert(key))).rowcount,
            "cte": lambda: session.scalar(text(f"WITH paid AS ({insert(key)} RETURNING id) SELECT id FROM paid")),
        }
        for name, effect in effects.items():
            client.once(key, name, effect)
    assert [name for name in effects if record_of(key, name).state != Record.SUCCEEDED] == ["cte"]


@pytest.mark.parametrize("opens", [AsyncSession, lambda engine: engine.connect()])
async def test_asyncio(aclient, key, rows, opens):
    engine = create_async_engine(postgres_url("asyncpg"))

    async def pay():
        await tx.execute(select(func.now()))
        await tx.execute(text(insert(key)))

    for commits in (False, True):
        async with opens(engine) as tx:
            await aclient.once(key, key, pay, **LONG_LEASE)
            assert not is_stored(key)
            await (tx.commit() if commits else tx.rollback())
    await aclient.once(key, key, pytest.fail, "it ran again", **LONG_LEASE)
    await engine.dispose()
    assert (rows(), is_stored(key)) == (1, True)


def test_a_unit_test_replays_inside_a_transaction_that_never_commits(engine, key):
    client = onceward.testing.client(wait=0)
    with engine.connect() as outer, outer.begin() as transaction, Session(outer) as session:

        def pay():
            session.add(payment := Payment(ref=key))
            session.commit()
            return payment.id

        with ThreadPoolExecutor(1) as other_thread:
            assert client.once(key, key, pay) == other_thread.submit(client.once, key, key, pay).result()
        transaction.rollback()
