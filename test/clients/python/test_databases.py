"""Effects in a database happen once, through each driver."""

from pathlib import Path

import pytest
from connections import ASYNC, BLOCKING, ask, ask_async

import onceward

CHARGE = "UPDATE bank SET cents = cents - 100"
BALANCE = "SELECT cents FROM bank"


@pytest.mark.parametrize("driver", BLOCKING)
def test_a_blocking_connection(driver: str, places: dict[str, str], client: onceward.Client, key: str) -> None:
    """The effect happens once, though its first attempt could not say so, and its result is kept."""
    with BLOCKING[driver](places) as connection:
        before = ask(connection, BALANCE)
        connection.commit()
        runs = []

        def charge() -> int:
            runs.append(True)
            ask(connection, CHARGE)
            left: int = ask(connection, BALANCE)
            return left

        def attempt(crashes: bool) -> int:
            left = onceward.attempt().in_tx(connection, charge)
            if crashes:
                raise onceward.Retryable("crashed", after=0.001)
            return left

        with pytest.raises(onceward.Retryable, match="crashed"):
            client.once("charge", key, attempt, True, repeatable=True)
        assert client.once("charge", key, attempt, False, repeatable=True) == before - 100
        assert len(runs) == 1
        assert ask(connection, BALANCE) == before - 100


@pytest.mark.parametrize("driver", ASYNC)
async def test_a_connection_of_asyncio(
    driver: str, places: dict[str, str], aclient: onceward.AsyncClient, key: str
) -> None:
    """The same as of a blocking one."""
    async with ASYNC[driver](places) as connection:
        runs = []

        async def charge() -> int:
            runs.append(await ask_async(connection, BALANCE))
            await ask_async(connection, CHARGE)
            left: int = await ask_async(connection, BALANCE)
            return left

        async def attempt(crashes: bool) -> int:
            left: int = await onceward.attempt().in_tx(connection, charge)
            if crashes:
                raise onceward.Retryable("crashed", after=0.001)
            return left

        with pytest.raises(onceward.Retryable, match="crashed"):
            await aclient.once("charge", key, attempt, True, repeatable=True)
        left = await aclient.once("charge", key, attempt, False, repeatable=True)
        assert runs == [left + 100]
        assert await ask_async(connection, BALANCE) == left


@pytest.mark.parametrize("driver", BLOCKING)
def test_what_goes_wrong_in_the_transaction_undoes_it(
    driver: str, places: dict[str, str], client: onceward.Client, key: str
) -> None:
    """It may be tried again, but where it has failed for good."""
    with BLOCKING[driver](places) as connection:
        before = ask(connection, BALANCE)
        connection.commit()

        def charge(error: Exception | None) -> str:
            ask(connection, CHARGE)
            if error is not None:
                raise error
            return "receipt"

        def attempt(error: Exception | None) -> str:
            return onceward.attempt().in_tx(connection, charge, error)

        with pytest.raises(onceward.Retryable, match="no such account"):
            client.once("charge", f"{key}-a", attempt, KeyError("no such account"), repeatable=True)
        with pytest.raises(onceward.Fatal, match="declined"):
            client.once("charge", key, attempt, onceward.Fatal("declined"), repeatable=True)
        with pytest.raises(onceward.NotRun, match="declined"):
            client.once("charge", key, attempt, None, repeatable=True)
        assert ask(connection, BALANCE) == before


@pytest.mark.parametrize("driver", ["sqlite3", "psycopg", "PyMySQL", "a session of SQLAlchemy"])
def test_a_transaction_of_the_callers(driver: str, places: dict[str, str], client: onceward.Client, key: str) -> None:
    """`first_time` is true again after a rollback, and false in the next attempt after a commit."""

    def effect() -> str:
        attempt = onceward.attempt()
        with BLOCKING[driver](places) as connection:
            assert attempt.first_time(connection)
            connection.rollback()
            assert attempt.first_time(connection)
            assert attempt.first_time(connection, "mail")
            assert attempt.once_in(connection, lambda: {"number": 7}, part="receipt") == {"number": 7}
            connection.commit()
            with pytest.raises(RuntimeError, match='name its parts, as in first_time\\(tx, "mail"\\)'):
                attempt.first_time(connection)
            connection.rollback()
        raise ConnectionError

    def retry() -> str:
        attempt = onceward.attempt()
        with BLOCKING[driver](places) as connection:
            assert not attempt.first_time(connection)
            assert not attempt.first_time(connection, "mail")
            assert attempt.once_in(connection, lambda: {"number": 8}, part="receipt") == {"number": 7}
        return "done"

    with pytest.raises(ConnectionError):
        client.once("charge", key, effect, repeatable=True)
    assert client.once("charge", key, retry, repeatable=True) == "done"


@pytest.mark.parametrize("driver", [name for name in BLOCKING if name.endswith("each statement")])
def test_outside_of_a_transaction(driver: str, places: dict[str, str], client: onceward.Client, key: str) -> None:
    """A row that would stay without its effect is not written."""
    with BLOCKING[driver](places) as connection:
        with pytest.raises(RuntimeError, match="begin one on this connection first"):
            client.once("charge", key, lambda: onceward.attempt().first_time(connection))
        assert ask(connection, f"SELECT COUNT(*) FROM onceward_effects WHERE id = '{key}'") == 0


async def test_a_forgotten_await(places: dict[str, str], aclient: onceward.AsyncClient, key: str) -> None:
    """It is not taken for "the first time"."""

    async def effect() -> None:
        async with ASYNC["psycopg"](places) as connection:
            with pytest.raises(TypeError, match="await the result"):
                if onceward.attempt().first_time(connection):
                    raise AssertionError

    await aclient.once("charge", key, effect)


@pytest.mark.parametrize("method", ["in_tx", "once_in", "first_time"])
async def test_a_call_that_is_never_awaited_is_not_a_success(
    places: dict[str, str], aclient: onceward.AsyncClient, key: str, method: str
) -> None:
    """A consumer would acknowledge a message whose transaction never ran."""

    async def effect() -> None:
        async with ASYNC["psycopg"](places) as connection:
            getattr(onceward.attempt(), method)(connection, *([] if method == "first_time" else [print]))

    verdict = await aclient.handle("charge", key, effect, repeatable=True)
    assert verdict.action == "later"
    assert "did not await" in str(verdict.error)
    assert await aclient.once("charge", key, lambda: "ran", repeatable=True) == "ran"


def test_a_database_without_the_table(tmp_path: Path, client: onceward.Client, key: str) -> None:
    """Nothing has happened, and the error names the table."""
    connection = BLOCKING["sqlite3"]({"sqlite": str(tmp_path / "empty.db")})
    with pytest.raises(onceward.Retryable, match="see SCHEMA: no such table"):
        client.once("charge", key, lambda: onceward.attempt().first_time(connection), repeatable=True)


@pytest.mark.parametrize("driver", ["asyncpg", "a session of SQLAlchemy"])
async def test_statements_are_not_prepared_for_each_key(aclient, places, key, driver):
    prepared = "SELECT COUNT(*) FROM pg_prepared_statements WHERE statement ~ 'onceward[_]effects'"
    async with ASYNC[driver](places) as connection:

        async def effect():
            for part in "abcde":
                await onceward.attempt().in_tx(connection, lambda: 1, part=part)

        await aclient.once("parts", key, effect)
        assert await ask_async(connection, prepared) == 2  # One INSERT and one UPDATE.
