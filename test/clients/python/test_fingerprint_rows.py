"""An effect row that outlives its record responds only to the request that wrote it.

A new in-memory client stands for a sidecar whose tombstone has expired.
"""

import hashlib
import sqlite3

import flask
import grpc
import pytest
from connections import ASYNC, BLOCKING, ask, ask_async
from fastapi import APIRouter, FastAPI
from support import insert, serving, serving_grpc

import onceward
from onceward import attempt, testing
from onceward._db.rows import Row
from onceward._transport.runtime import run_blocking


@pytest.fixture
def bank():
    connection = sqlite3.connect(":memory:", check_same_thread=False)
    connection.execute(onceward.SCHEMA)
    return connection


def test_the_stored_format_is_the_same_in_every_language(bank):
    run_blocking(Row(bank, "a" * 64, b"1").insert())
    assert dict(bank.execute("SELECT id, result FROM onceward_effects")) == {
        "a" * 64: None,
        "f9eeadc23f9ccafdfe201ed4a374bddb2c4ead527a69525cf283b9f5bd7af26d": (
            "6408a61bd6a5d24b6d5774229e03aec90a3ac2fb8271bca2d39767e08e732be3"
        ),
    }


@pytest.mark.parametrize("driver", BLOCKING)
def test_another_request_is_a_mismatch_and_the_original_still_replays(client, places, key, rows, driver):
    with BLOCKING[driver](places) as tx:

        def pay(client, cents):
            effect = lambda: attempt().in_tx(tx, lambda: ask(tx, insert(key)) or cents)  # noqa: E731
            return client.once(key, key, effect, fingerprint=cents, repeatable=True)

        assert pay(testing.client(), 1) == 1
        with pytest.raises(onceward.NotRun) as rejected:
            pay(client, 999)
        assert (rejected.value.outcome, pay(client, 1), rows(driver)) == ("MISMATCH", 1, 1)


@pytest.mark.parametrize("driver", ASYNC)
async def test_a_consumer_dead_letters_a_mismatch(places, key, driver):
    async with ASYNC[driver](places) as tx:

        async def pay():
            await attempt().in_tx(tx, ask_async, tx, insert(key), part="debit")

        verdicts = [await testing.async_client().handle(key, key, pay, fingerprint=cents) for cents in (1, 999, 1)]
    assert [f"{verdict.action} {verdict.outcome}" for verdict in verdicts] == ["ack DONE", "dead MISMATCH", "ack DONE"]


@pytest.mark.parametrize("driver", ["sqlite3", "psycopg", "PyMySQL"])
def test_a_row_without_a_digest_matches_and_a_leftover_digest_is_replaced(places, key, driver):
    ids = []
    with BLOCKING[driver](places) as tx:

        def pay(cents, **options):
            def effect():
                ids.append(attempt().downstream_key)
                return attempt().in_tx(tx, lambda: cents)

            return testing.client().once(key, key, effect, **options)

        assert [pay(1), pay(2, fingerprint=2), pay(3, fingerprint=3)] == [1, 1, 1]
        ask(tx, f"DELETE FROM onceward_effects WHERE id = '{ids[0]}'")
        tx.commit()
        assert [pay(4, fingerprint=4), pay(5)] == [4, 4]
        other = hashlib.sha256(f"fingerprint:{ids[0]}".encode()).hexdigest()
        digest = hashlib.sha256(f"{ids[0]}4".encode()).hexdigest()
        assert ask(tx, f"SELECT COUNT(*) FROM onceward_effects WHERE id = '{other}' AND result = '{digest}'") == 1


def test_flask_responds_with_422_whatever_its_error_handler_returns(bank):
    def post(client, body):
        app = flask.Flask(__name__)
        app.post("/")(lambda: attempt().in_tx(bank, flask.request.get_data(as_text=True).upper))
        app.errorhandler(Exception)(lambda error: ("sorry", 200))
        app.wsgi_app = onceward.wsgi.IdempotencyKey(app.wsgi_app, client, lambda environ: 1, repeatable=True)
        return app.test_client().post("/", data=body, headers={"Idempotency-Key": "k"})

    first, later = testing.client(), testing.client()
    assert [post(first, "a").text, post(later, "b").status_code, post(later, "a").text] == ["A", 422, "A"]


@pytest.mark.parametrize("guard", ["route", "middleware"])
async def test_fastapi_responds_with_422(bank, guard):
    async def post(client, amount):
        app = FastAPI()
        router = APIRouter(route_class=onceward.fastapi.route(client, lambda: 1)) if guard == "route" else APIRouter()
        router.post("/")(lambda: attempt().in_tx(bank, lambda: amount))
        app.include_router(router)
        async with serving(app if guard == "route" else onceward.asgi.IdempotencyKey(app, client, lambda _: 1)) as http:
            return (await http.post(f"/?amount={amount}", headers={"Idempotency-Key": "k"})).status_code

    first, later = testing.async_client(repeatable=True), testing.async_client(repeatable=True)
    assert [await post(first, 1), await post(later, 999), await post(later, 1)] == [200, 422, 200]


def test_grpc_responds_with_invalid_argument(bank):
    handler = grpc.unary_unary_rpc_method_handler(lambda request, context: attempt().in_tx(bank, str).encode())
    with serving_grpc(testing.client(), handler) as charge:
        assert charge("k").code().name == "OK"
        bank.execute("UPDATE onceward_effects SET result = 'other' WHERE length(result) = 64")
        bank.commit()
    with serving_grpc(testing.client(), handler) as charge:
        assert charge("k").code().name == "INVALID_ARGUMENT"
