"""SQL libraries that the client does not know: peewee, and wrappers that hide their driver."""

import contextlib
import sqlite3

import peewee
import pytest
from connections import BLOCKING, ask
from support import LONG_LEASE, insert, record_of

import onceward
from onceward import attempt
from onceward.v1.types_pb2 import Record

pytestmark = pytest.mark.filterwarnings("error::onceward.OpenTransaction")
DRIVERS = ["psycopg", "PyMySQL", "sqlite3"]


@pytest.fixture(params=DRIVERS)
def driver(request):
    return request.param


@pytest.fixture
def db(driver, places):
    database = {
        "psycopg": lambda: peewee.PostgresqlDatabase("postgres", host=places["postgres"], user="test"),
        "PyMySQL": lambda: peewee.MySQLDatabase("postgres", unix_socket=places["mariadb"], user="root"),
        "sqlite3": lambda: peewee.SqliteDatabase(places["sqlite"]),
    }[driver]()
    with contextlib.closing(database):
        yield database


class Wrapper:
    """Has only the methods that DB-API requires."""

    def __init__(self, connection):
        self.cursor, self.commit, self.rollback = connection.cursor, connection.commit, connection.rollback


@pytest.fixture
def wrapper(driver, places):
    with contextlib.closing(BLOCKING[driver](places)) as connection:
        yield Wrapper(connection)


@pytest.fixture
def once(client, key):
    return lambda effect, *args: client.once(key, key, effect, *args, fingerprint=1, **LONG_LEASE)


def pay_in(tx, key):
    return attempt().once_in(tx, ask, tx, insert(key))


def is_stored(key):
    return record_of(key, key).state == Record.SUCCEEDED


def test_in_tx_rolls_back_a_nested_block_and_survives_a_crash(db, driver, once, key, rows):
    def pay():
        with db.atomic():
            ask(db, insert(key))
        return 6 // (attempt().number - 1)

    def effect():
        with contextlib.suppress(onceward.Retryable):
            receipt = attempt().in_tx(db, pay)
            if attempt().number == 3:
                return receipt
        raise ConnectionError

    for expected in (0, 1):
        with pytest.raises(ConnectionError):
            once(effect)
        assert rows(driver) == expected
    assert (once(effect), rows(driver)) == (6, 1)


def test_autocommit_is_rejected_before_the_row_is_written(db, once):
    with pytest.raises(RuntimeError, match="must be written in a transaction"):
        once(lambda: attempt().first_time(db))
    assert once(lambda: db.atomic()(attempt().first_time)(db)) is True


def test_a_surrounding_transaction_leaves_the_outcome_unknown(db, driver, once, key, rows):
    with pytest.warns(onceward.OpenTransaction), contextlib.suppress(ConnectionError), db.atomic():
        once(db.atomic()(pay_in), db, key)
        raise ConnectionError
    assert (rows(driver), is_stored(key)) == (0, False)
    db.close()
    once(db.connection_context()(db.atomic()(pay_in)), db, key)
    assert (rows(driver), is_stored(key), db.is_closed()) == (1, True, True)


def test_a_rollback_inside_the_effect_is_not_a_success(wrapper, driver, once, key, rows):
    with pytest.raises(onceward.Retryable, match="was rolled back"):
        once(lambda: [pay_in(wrapper, key), wrapper.rollback()])
    assert (rows(driver), is_stored(key)) == (0, False)


def test_a_commit_that_does_nothing_is_not_a_success(wrapper, once, key):
    wrapper.commit = lambda: None
    with pytest.warns(onceward.OpenTransaction):
        once(lambda: attempt().in_tx(wrapper, ask, wrapper, insert(key)))
    assert not is_stored(key)


@pytest.mark.parametrize("driver", ["psycopg", "PyMySQL"])
def test_checking_the_commit_leaves_no_transaction_open(places, driver, once, key, rows):
    with BLOCKING[driver](places) as connection:
        once(lambda: [pay_in(Wrapper(connection), key), connection.commit()])
        is_open = (
            connection.info.transaction_status if driver == "psycopg" else ask(connection, "SELECT @@in_transaction")
        )
        assert (is_open, rows(driver), is_stored(key)) == (0, 1, True)


def test_mysqls_error_number_in_another_error_does_not_select_its_dialect(once):
    statements = []

    class Disconnected(sqlite3.Cursor):
        def execute(self, sql, *values):
            if "onceward_effects" not in sql:
                return super().execute(sql, *values)
            statements.append(sql)
            raise sqlite3.OperationalError("lost the connection to 127.0.0.1:1064")

    class Connection(sqlite3.Connection):
        def cursor(self):
            return super().cursor(Disconnected)

    connection = sqlite3.connect(":memory:", factory=Connection)
    with contextlib.closing(connection), pytest.raises(onceward.OncewardError, match="lost the connection"):
        once(lambda: attempt().in_tx(connection, pytest.fail))
    assert len(statements) == 1


@pytest.mark.parametrize("flaw", ["drops parameters", "drops RETURNING", "returns no rows"])
def test_a_broken_adapter_is_rejected_before_the_effect_runs(places, once, flaw):
    class Cursor:
        def __init__(self):
            self.real, self.sql = connection.cursor(), ""

        def __getattr__(self, name):
            return getattr(self.real, name)

        def execute(self, sql, *values):
            self.sql = sql
            self.real.execute(sql, *([] if flaw == "drops parameters" else values))

        def fetchall(self):
            hides = flaw == "returns no rows" or (flaw == "drops RETURNING" and "RETURNING" in self.sql)
            return [] if hides else self.real.fetchall()

    with BLOCKING["psycopg"](places) as connection:
        adapter = Wrapper(connection)
        adapter.cursor = Cursor
        with pytest.raises(RuntimeError, match="pass the driver's"):
            once(lambda: attempt().in_tx(adapter, pytest.fail, "the effect ran"))
