"""Which error responses are stored, whoever has turned the exception into a response; and Flask's view decorator."""

import contextlib
import io
import time

import flask
import flask_login
import grpc
import pytest
from connections import BLOCKING, ask
from fastapi import FastAPI, Response
from sqlalchemy.orm.exc import StaleDataError
from support import LONG_LEASE, example, insert, serving, serving_grpc

import onceward


class InsufficientFunds(Exception):
    pass


@pytest.fixture
def bank(places):
    with BLOCKING["psycopg"](places) as connection:
        yield connection


@pytest.fixture(params=["wsgi", "flask", "asgi", "fastapi"])
def serve(request, client, aclient, key):
    """Guards a blocking view, maps exceptions to statuses, and returns a function that posts to it."""

    def in_flask(view, statuses, options):
        app = flask.Flask(__name__)
        for kind, status in statuses.items():
            app.register_error_handler(kind, lambda error, status=status: ("", status))
        if request.param == "wsgi":
            app.wsgi_app = onceward.wsgi.IdempotencyKey(app.wsgi_app, client, lambda _: "alice", **options)
        else:
            view = onceward.flask.idempotent(client, lambda _: "alice", **options)(view)
        app.post("/")(view)

        async def post():
            return app.test_client().post("/", headers={"idempotency-key": key}).status_code

        return post

    def in_fastapi(view, statuses, options):
        app = FastAPI()
        for kind, status in statuses.items():
            app.add_exception_handler(kind, lambda _, error, status=status: Response(status_code=status))
        if request.param == "asgi":
            app.add_middleware(onceward.asgi.IdempotencyKey, client=aclient, scope=lambda _: "alice", **options)
        else:
            app.router.route_class = onceward.fastapi.route(aclient, lambda: "alice", **options)
        app.post("/")(view)

        async def post():
            async with serving(app) as http:
                return (await http.post("/", headers={"idempotency-key": key})).status_code

        return post

    build = in_flask if request.param in ("wsgi", "flask") else in_fastapi
    return lambda view, statuses, **options: build(view, statuses, options)


@pytest.fixture
def busy(client, key):
    """Makes the inner key busy, and returns a function that frees it."""
    started = onceward._start.start(
        client._sidecar(), onceward._options.settings_of("inner", key, LONG_LEASE), None, ()
    )
    held = onceward._transport.runtime.run_blocking(started)
    return lambda: onceward._transport.runtime.run_blocking(onceward._once.run_attempt(held, str))


@pytest.mark.parametrize(("options", "retry"), [(LONG_LEASE, 200), ({"wait": 0}, 409)])
async def test_the_409_of_an_inner_once_is_not_stored(serve, client, key, busy, *, options, retry):
    runs = []

    def view():
        runs.append(1)
        return client.once("inner", key, str, wait=0)

    post = serve(view, {onceward.NotRun: 423}, **options)
    assert await post() == 423
    busy()
    assert (await post(), len(runs)) == (retry, 2 if retry == 200 else 1)  # Only a repeatable view runs again.


async def test_an_error_after_the_inner_once_has_succeeded_is_stored(serve, client, key, busy):
    def view():
        assert client.handle("inner", key, str).outcome == "IN_PROGRESS"
        busy()
        client.once("inner", key, str)
        raise InsufficientFunds

    post = serve(view, {InsufficientFunds: 402}, **LONG_LEASE)
    assert [await post(), await post()] == [402, 402]


@pytest.mark.parametrize("change", [{"fingerprint": "another"}, {"returns": int}])
@pytest.mark.parametrize("statuses", [{}, {onceward.NotRun: 422}])
async def test_a_request_whose_own_inner_result_is_unavailable_can_still_finish(serve, client, change, statuses):
    charges, deploys = [], [{}, change, {}]

    def charge():
        charges.append(1)
        return "receipt"

    def view():
        options = {"fingerprint": "order", "returns": str, **deploys.pop(0)}
        receipt = client.once("inner", onceward.attempt().downstream_key, charge, **options)
        if len(deploys) == 2:
            raise ConnectionError
        return receipt

    post = serve(view, {ConnectionError: 503, **statuses}, **LONG_LEASE)
    assert await post() == 503
    assert await post() in ((422,) if statuses else (409, 500))
    assert (await post(), len(charges)) == (200, 1)


async def test_the_mismatch_of_an_inner_once_with_another_key_is_stored(serve, client, key):
    runs = []

    def view():
        runs.append(1)
        return client.once("inner", key, str, fingerprint="another")

    client.once("inner", key, str, fingerprint="order")
    post = serve(view, {onceward.NotRun: 422}, **LONG_LEASE)
    assert (await post(), await post(), len(runs)) == (422, 422, 1)


async def test_an_inner_mismatch_in_the_first_attempt_is_stored(serve, client):
    runs = []

    def view():
        runs.append(1)
        for line in ("one", "two"):
            client.once("inner", onceward.attempt().downstream_key, str, fingerprint=line)

    post = serve(view, {onceward.NotRun: 422}, **LONG_LEASE)
    assert (await post(), await post(), len(runs)) == (422, 422, 1)


async def test_fatal_ends_a_request_whose_inner_result_is_unavailable(serve, client):
    runs = []

    def view():
        runs.append(1)
        try:
            client.once("inner", onceward.attempt().downstream_key, str, fingerprint=len(runs) == 2)
        except onceward.NotRun as error:
            raise onceward.Fatal("refunded") from error
        raise ConnectionError

    post = serve(view, {ConnectionError: 503}, **LONG_LEASE)
    for _ in range(3):
        with contextlib.suppress(onceward.Fatal):
            await post()
    assert len(runs) == 2


def test_a_grpc_status_for_a_held_lease_is_not_stored(client, key):
    def pay(request, context):
        try:
            with client.lease(key, wait=0):
                return b""
        except onceward.NotRun:
            return context.abort(grpc.StatusCode.ALREADY_EXISTS, "busy")

    with client.lease(key), serving_grpc(client, grpc.unary_unary_rpc_method_handler(pay)) as charge:
        assert [charge(key).code().name for _ in range(2)] == ["ALREADY_EXISTS", "ABORTED"]


async def test_an_exception_in_in_tx_reaches_its_error_handler(serve, bank, key, rows):
    errors = [InsufficientFunds, KeyError, ConnectionError]

    def pay():
        ask(bank, insert(key))
        raise errors.pop()

    def view():
        return onceward.attempt().in_tx(bank, pay)

    post = serve(view, {InsufficientFunds: 402, KeyError: 503}, ambiguous="store", **LONG_LEASE)
    statuses = []
    for _ in range(4):
        statuses.append(await post())
        time.sleep(0.01)  # noqa: ASYNC251  # Outlasts the backoff of 1 ms.
    assert (statuses, rows()) == ([500, 503, 402, 402], 0)


def _raise_state(state):
    return f"DO $$ BEGIN RAISE USING ERRCODE = '{state}'; END $$"


DISCONNECT = "SELECT pg_terminate_backend(pg_backend_pid()), pg_sleep(60)"
POSTGRES_DRIVERS = ("psycopg", "psycopg2", "pg8000", "a connection of SQLAlchemy")


@pytest.mark.parametrize("serve", ["flask"], indirect=True)
@pytest.mark.parametrize(
    ("driver", "sql", "is_temporary"),
    [
        *((driver, sql, True) for driver in POSTGRES_DRIVERS for sql in (_raise_state("40P01"), DISCONNECT)),
        *((driver, _raise_state("23505"), False) for driver in POSTGRES_DRIVERS),
        ("a session of SQLAlchemy", "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1205", True),
        ("a session of SQLAlchemy", "SIGNAL SQLSTATE '45000'", False),
    ],
)
async def test_a_4xx_for_a_database_failure_is_not_stored(serve, places, *, driver, sql, is_temporary):
    statements = ["SELECT 1", sql]

    def view():
        connection = contextlib.ExitStack()
        tx = connection.enter_context(BLOCKING[driver](places))
        try:
            return {"value": onceward.attempt().in_tx(tx, ask, tx, statements.pop())}
        finally:
            with contextlib.suppress(Exception):  # It may be lost.
                connection.close()

    post = serve(view, {Exception: 409}, **LONG_LEASE)
    assert await post() == 409
    time.sleep(0.01)  # noqa: ASYNC251  # Outlasts the backoff of 1 ms.
    assert await post() == (200 if is_temporary else 409)


@pytest.mark.parametrize("serve", ["flask", "asgi"], indirect=True)
@pytest.mark.parametrize("way", ["caught", "inner", "once_in", "not repeatable"])
async def test_a_4xx_after_a_deadlock_is_not_stored_whoever_catches_it(serve, client, bank, key, way):
    statements = [_raise_state("40P01")]

    def pay():
        if way != "once_in":
            return onceward.attempt().in_tx(bank, ask, bank, statements.pop())
        with bank.transaction():
            return onceward.attempt().once_in(bank, ask, bank, statements.pop())

    def view():
        if not statements:
            return {}
        with pytest.raises(Exception, match="40P01"):
            client.once("inner", key, pay, repeatable=True) if way == "inner" else pay()
        raise InsufficientFunds

    post = serve(view, {InsufficientFunds: 423}, **({"wait": 0} if way == "not repeatable" else LONG_LEASE))
    assert [await post(), await post()] == [423, 409 if way == "not repeatable" else 200]


@pytest.mark.parametrize("serve", ["flask"], indirect=True)
async def test_an_error_after_a_retried_deadlock_is_stored(serve, bank):
    def decline():
        raise InsufficientFunds

    def view():
        with pytest.raises(Exception, match="40P01"):
            onceward.attempt().in_tx(bank, ask, bank, _raise_state("40P01"))
        onceward.attempt().in_tx(bank, decline)

    post = serve(view, {InsufficientFunds: 402}, wait=0)
    assert [await post(), await post()] == [402, 402]


@pytest.mark.parametrize("serve", ["flask"], indirect=True)
async def test_a_409_for_a_version_conflict_is_not_stored(serve, bank):
    errors = [StaleDataError("0 rows were matched")]

    def pay():
        if errors:
            raise errors.pop()
        return {}

    post = serve(lambda: onceward.attempt().in_tx(bank, pay), {Exception: 409}, **LONG_LEASE)
    assert [await post(), await post()] == [409, 200]


@pytest.mark.parametrize("driver", POSTGRES_DRIVERS)
def test_a_caught_sql_error_is_reported_as_an_aborted_transaction(client, places, key, driver):
    def swallow():
        with pytest.raises(Exception, match="division by zero"):
            ask(tx, "SELECT 1 / 0")

    with BLOCKING[driver](places) as tx, pytest.raises(onceward.Retryable, match="an earlier SQL error aborted"):
        client.once(key, key, lambda: onceward.attempt().in_tx(tx, swallow), repeatable=True)


def test_an_unavailable_inner_call_does_not_say_that_nothing_was_executed(client, key):
    def view():
        raise onceward.NotRun(onceward.Outcome.NO_ANSWER)

    app = flask.Flask(__name__)
    app.post("/")(onceward.flask.idempotent(client, lambda _: "alice")(view))
    response = app.test_client().post("/", headers={"idempotency-key": key})
    assert response.json["detail"] == "The idempotency check is unavailable. Retry with the same key."


def test_the_documented_flask_view_is_scoped_by_the_logged_in_user(client, bank, key, rows):
    app = flask.Flask(__name__)
    user = lambda name: name and type("User", (flask_login.UserMixin,), {"id": name})()  # noqa: E731
    flask_login.LoginManager(app).request_loader(lambda request: user(request.headers.get("user") or None))
    names = {**vars(flask_login), "app": app, "client": client, "onceward": onceward, "request": flask.request}
    names |= {
        "db": type("Db", (), {"session": bank}),
        "create_payment": lambda _: ask(bank, f"{insert(key)} RETURNING id"),
    }
    exec(example("flask"), names)

    def post(user, cents=1):
        return app.test_client().post("/payments", json=cents, headers={"idempotency-key": key, "user": user})

    first, replay = post("alice"), post("alice")
    assert (replay.json, replay.headers["idempotent-replayed"]) == (first.json, "true")
    assert ([post("").status_code, post("alice", 2).status_code, post("bob").status_code], rows()) == (
        [401, 422, 201],
        2,
    )


def test_the_flask_decorator_compares_a_form_that_was_already_parsed(client, key):
    app = flask.Flask(__name__)
    app.before_request(lambda: flask.request.form and None)
    app.post("/")(
        onceward.flask.idempotent(client, lambda _: 1)(lambda: flask.abort(404, flask.request.files["f"].read()))
    )

    def post(token, cents, content):
        form = {"csrf_token": token, "cents": cents, "f": (io.BytesIO(content), "f.txt")}
        return app.test_client().post("/", data=form, headers={"idempotency-key": key})

    assert "receipt" in post("a", "1", b"receipt").text
    assert [post("b", *other).status_code for other in (("1", b"receipt"), ("2", b"receipt"), ("1", b""))] == [
        404,
        422,
        422,
    ]
