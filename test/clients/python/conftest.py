"""What the tests of the Python client are given: a sidecar at ONCEWARD_ADDRESS, and databases by their sockets."""

import os
import sys
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import closing
from pathlib import Path
from uuid import uuid4

import pytest

# Every harness sets at least one of these. The check precedes the imports that fail without a harness.
if not {"TEST_POSTGRES", "TEST_NATS", "TEST_RABBITMQ"} & os.environ.keys():
    sys.exit("These tests need servers. Run them with: npm run test:client -- python [pytest's arguments]")

from connections import BLOCKING, ask

import onceward


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Tests that fail on any warning run first, because the garbage of an earlier file could cause one."""
    items.sort(key=lambda item: all(mark.args != ("error",) for mark in item.iter_markers("filterwarnings")))


@pytest.fixture(scope="session")
def postgres() -> str:
    """The folder that holds the socket of a PostgreSQL."""
    return os.environ["TEST_POSTGRES"]


@pytest.fixture(scope="session")
def mariadb() -> str:
    """The socket of a MariaDB."""
    return str(Path(os.environ["TEST_MARIADB"]) / "socket")


BANK = ("DROP TABLE IF EXISTS bank", "CREATE TABLE bank (cents INT)", "INSERT INTO bank VALUES (1000)")
PAYMENTS = "CREATE TABLE IF NOT EXISTS payments (id SERIAL, ref TEXT, cents INT)"


@pytest.fixture(scope="session")
def places(postgres: str, mariadb: str, tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """Where each database is. All have an account."""
    places = {"postgres": postgres, "mariadb": mariadb, "sqlite": str(tmp_path_factory.mktemp("bank") / "bank.db")}
    for driver in ("sqlite3", "psycopg", "PyMySQL"):
        with closing(BLOCKING[driver](places)) as connection:
            for sql in (*BANK, PAYMENTS, onceward.SCHEMA):
                ask(connection, sql)
            connection.commit()
    return places


@pytest.fixture
def rows(places: dict[str, str], key: str) -> Callable[..., int]:
    """Counts the committed payments of this test."""

    def count(driver: str = "psycopg") -> int:
        with BLOCKING[driver](places) as connection:
            return ask(connection, f"SELECT COUNT(*) FROM payments WHERE ref = '{key}'")

    return count


@pytest.fixture
def key() -> str:
    """A key that nobody has used."""
    return uuid4().hex


@pytest.fixture(scope="session")
def client() -> Iterator[onceward.Client]:
    """A blocking client."""
    with onceward.Client() as client:
        yield client


@pytest.fixture
async def aclient() -> AsyncIterator[onceward.AsyncClient]:
    """A client of asyncio."""
    async with onceward.AsyncClient() as client:
        yield client
