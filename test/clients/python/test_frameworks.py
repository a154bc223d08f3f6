"""FastAPI under uvicorn, and Flask."""

import asyncio
import time
from functools import partial
from typing import Annotated

import flask
import pytest
from connections import ASYNC, ask_async
from fastapi import APIRouter, BackgroundTasks, Depends, FastAPI, Header, HTTPException
from sqlalchemy.ext.asyncio import AsyncSession
from support import LONG_LEASE, example, insert, serving

import onceward

MIB = 1 << 20


def current_user_id(user: Annotated[str, Header()]) -> int:
    if user == "expired":
        raise HTTPException(403)
    return len(user)


@pytest.fixture
def database(places):
    async def session():
        async with ASYNC["a session of SQLAlchemy"](places) as opened:
            await ask_async(opened, "SELECT 1")  # Like loading the user, this begins a transaction.
            yield opened
            await opened.commit()

    return Annotated[AsyncSession, Depends(session)]


@pytest.fixture(params=["middleware", "route", "both"])
def guarded(request, aclient):
    """Builds an application around one endpoint."""

    def build(endpoint, **options):
        app = FastAPI()
        if request.param != "route":
            app.add_middleware(onceward.asgi.IdempotencyKey, client=aclient, scope=lambda scope: "alice", **options)
        if request.param != "middleware":
            app.router.route_class = onceward.fastapi.route(aclient, current_user_id, **options)
        app.post("/pay", status_code=201)(endpoint)
        return app

    return build


async def status(http, key, url="/pay", **options):
    return (await http.post(url, headers={"idempotency-key": key}, **options)).status_code


async def test_the_documented_endpoint(database, key, rows):
    async def create_payment(session, order) -> dict:
        payment = await ask_async(session, f"{insert(key)} RETURNING id")
        if "crash" in order:
            raise TimeoutError
        if order:
            raise HTTPException(402)
        return {"id": payment}

    names = {
        **globals(),
        "APIRouter": APIRouter,
        "Db": database,
        "Order": dict,
        "Receipt": dict,
        "create_payment": create_payment,
    }
    exec(example("fastapi"), names)
    app = FastAPI()
    app.include_router(names["router"], prefix="/v1")
    async with names["client"], serving(app) as http:

        def post(user, order):
            return http.post("/v1/payments", json=order, headers={"idempotency-key": key, "user": user})

        responses = await asyncio.gather(*(post("alice", {}) for _ in range(4)))
        assert len({response.json()["id"] for response in responses}) == 1
        others = [("expired", {}), ("alice", {"cents": 1}), ("bob", {"cents": 1}), ("bob", {"cents": 1})]
        assert [(await post(*other)).status_code for other in others] == [403, 422, 402, 402]
        assert (await http.post("/v1/payments", json={})).status_code == 400
        # It is repeatable, so it runs again after an exception.
        assert [await status(http, key + "p", "/v1/payments", json={"crash": True}) for _ in range(2)] == [500, 500]
    assert rows() == 1


async def test_a_route_that_is_added_to_the_documented_router_is_not_repeatable(key, monkeypatch):
    monkeypatch.setattr(onceward, "AsyncClient", partial(onceward.AsyncClient, wait=0))  # Saves 10 s per retry.
    names = {**globals(), "Db": str, "Order": dict, "Receipt": dict}
    exec(example("fastapi"), names)
    calls = []

    @names["router"].post("/refunds")
    async def refund():
        calls.append("provider")
        raise TimeoutError

    app = FastAPI()
    app.include_router(names["router"])
    async with names["client"], serving(app) as http:
        assert [await status(http, key, "/refunds") for _ in range(3)] == [500, 409, 409]
    assert calls == ["provider"]


async def test_a_commit_that_fails_after_the_response(guarded, database, key, rows, monkeypatch):
    monkeypatch.setattr("onceward._http.asgi_call._RETURN_WAIT", 60)  # The commit may be slow on a loaded machine.

    async def pay(session: database):
        await ask_async(session, insert(key))
        if onceward.attempt().number == 1:
            await ask_async(session, "CREATE TEMP TABLE t (n INT UNIQUE DEFERRABLE INITIALLY DEFERRED)")
            await ask_async(session, "INSERT INTO t VALUES (1), (1)")

    async with serving(guarded(pay, **LONG_LEASE)) as http:
        assert ([await status(http, key) for _ in range(3)], rows()) == ([500, 201, 201], 1)


@pytest.mark.parametrize(("complete", "retry"), [("return", 409), ("response", 201)])
async def test_a_retryable_background_task_does_not_free_the_key(guarded, key, complete, retry):
    runs = []

    async def mail():
        raise onceward.Retryable(after=0)

    async def pay(tasks: BackgroundTasks):
        runs.append(tasks.add_task(mail))

    async with serving(guarded(pay, complete=complete, wait=0)) as http:
        await status(http, key)
        assert (await status(http, key), len(runs)) == (retry, 1)


async def test_a_decorated_background_task_runs_once_after_a_redirect(guarded, aclient, key):
    mailed = []

    @aclient.once("mail", key=lambda order: order)
    async def mail(order):
        mailed.append(order)

    async def pay(tasks: BackgroundTasks):
        tasks.add_task(mail, key)

    async with serving(guarded(pay)) as http:
        assert [await status(http, key, "/pay/?a=é", follow_redirects=True) for _ in range(2)] == [201, 201]
        assert (await status(http, key, "/pay?a=2"), mailed) == (422, [key])


async def test_not_run_in_a_route_rolls_back_and_is_not_stored(aclient, database, key, rows):
    app = FastAPI()
    app.router.route_class = onceward.fastapi.route(aclient, current_user_id, **LONG_LEASE)

    @app.post("/pay")
    async def pay(session: database):
        await ask_async(session, insert(key))
        await aclient.once("inner", key, lambda: 1, wait=0)

    async with serving(app) as http:
        assert await aclient.once("inner", key, status, http, key) == 409
        assert (await status(http, key), rows()) == (200, 1)


async def stalled(http, key, size):
    """Sends all but the last byte of a body, and returns the head of the response."""
    reader, writer = await asyncio.open_connection("127.0.0.1", http.base_url.port)
    head = f"POST /pay HTTP/1.1\r\nhost: x\r\nuser: alice\r\nidempotency-key: {key}\r\ncontent-length: {size + 1}\r\n"
    writer.write(f"{head}\r\n".encode() + b"x" * size)
    try:
        return await reader.readuntil(b"\r\n\r\n")
    finally:
        writer.transport.abort()


async def test_a_stalled_body_times_out(guarded, key):
    async with serving(guarded(lambda: None, body_timeout=0.1)) as http:
        assert b" 408 " in await stalled(http, key, 1)


async def test_bodies_share_one_memory_limit(guarded, key):
    async with serving(guarded(lambda: None, body_memory=10 * MIB, body_timeout=300)) as http:
        uploads = [asyncio.create_task(stalled(http, key, 6 * MIB)) for _ in range(2)]
        (rejected,), (waiting,) = await asyncio.wait(uploads, return_when=asyncio.FIRST_COMPLETED)
        assert b" 503 " in rejected.result() and b"retry-after: 1" in rejected.result()
        assert await status(http, key, content=b"x" * 4 * MIB) == 201
        waiting.cancel()


@pytest.fixture
def app(client):
    app = flask.Flask(__name__)
    for _ in range(2):  # A request that is already guarded passes the inner middleware.
        app.wsgi_app = onceward.wsgi.IdempotencyKey(app.wsgi_app, client, lambda environ: "alice", body_memory=1)
    return app


def test_flask_runs_a_retryable_view_again_behind_a_redirect(app, key):
    @app.post("/pay/")
    def pay():
        if onceward.attempt().number == 1:
            raise onceward.Retryable
        return {"attempt": onceward.attempt().number}

    def post():
        return app.test_client().post("/pay", headers={"idempotency-key": key}, follow_redirects=True)

    assert post().status_code == 500
    time.sleep(0.01)  # Outlasts the backoff of 1 ms.
    assert [post().json, post().json] == [{"attempt": 2}, {"attempt": 2}]


def test_wsgi_bodies_share_one_memory_limit(app, key):
    def post(suffix, size=6 * MIB):
        return app.test_client().post("/pay", data=b"x" * size, headers={"idempotency-key": key + suffix})

    app.post("/pay")(lambda: {"concurrent": post("inner").status_code})
    assert [post("a").json, post("b").json] == [{"concurrent": 503}] * 2
    too_large = post("c", 11 * MIB)
    assert (too_large.status_code, too_large.json["title"]) == (413, "Request Entity Too Large")


FORM = "application/x-www-form-urlencoded"
MULTIPART = b'--b\r\nContent-Disposition: form-data; name="f"; filename="a"\r\n\r\npayload\r\n--b--\r\n'
READERS = {
    "stream": lambda request: request.stream.read(),
    "input_stream": lambda request: request.input_stream.read(request.content_length or 0),
    "get_data": lambda request: request.get_data(),
    "get_json": lambda request: request.get_json(silent=True),
    "form": lambda request: request.form.to_dict(),
    "files": lambda request: [file.read() for file in request.files.values()],
}


def flask_app(client, guard, view):
    app = flask.Flask(__name__)
    if guard == "decorator":
        view = onceward.flask.idempotent(client, lambda request: "alice")(view)
    else:
        app.wsgi_app = onceward.wsgi.IdempotencyKey(app.wsgi_app, client, lambda environ: "alice")
    app.post("/")(view)
    return app


@pytest.mark.parametrize("guard", ["decorator", "middleware"])
@pytest.mark.parametrize("reader", READERS)
def test_a_flask_view_reads_the_same_body_with_and_without_a_key(client, key, guard, reader):
    http = flask_app(client, guard, lambda: repr(READERS[reader](flask.request))).test_client()
    bodies = [
        ("application/octet-stream", bytes(range(100))),
        ("application/json", b'{"cents": 100}'),
        ("application/json", b""),
        (FORM, b"cents=100"),
        ("multipart/form-data; boundary=b", MULTIPART),
    ]
    for index, (content_type, body) in enumerate(bodies):
        keyed = {"idempotency-key": f"{key}-{index}"}
        plain, first, retry = (http.post(data=body, content_type=content_type, headers=h) for h in ({}, keyed, keyed))
        assert (plain.status_code, first.text, retry.text) == (200, plain.text, plain.text)
        assert retry.headers["idempotent-replayed"] == "true"


@pytest.mark.parametrize("guard", ["decorator", "middleware"])
def test_flask_compares_a_file_that_is_sent_as_a_form(client, key, guard):
    http = flask_app(client, guard, lambda: READERS["stream"](flask.request)).test_client()
    files = [b"\xff\xd8 one", b"\xff\xd8 one", b"\xff\xd8 two"]
    responses = [http.post(data=file, content_type=FORM, headers={"idempotency-key": key}) for file in files]
    assert [response.status_code for response in responses] == [200, 200, 422]
    assert responses[0].data == responses[1].data == files[0]


@pytest.mark.parametrize("guard", ["decorator", "middleware"])
def test_flask_on_a_server_that_terminates_the_input(client, key, guard):
    """Like gunicorn, which decodes chunks and does not report a body that ends early."""
    http = flask_app(client, guard, lambda: READERS["stream"](flask.request)).test_client()

    def post(body, length):
        environ = {"wsgi.input_terminated": True, "CONTENT_LENGTH": length}
        return http.post(data=body, headers={"idempotency-key": key}, environ_overrides=environ)

    assert post(b"upl", "6").status_code == 400
    assert post(b"upload", "").text == "upload"
    assert post(b"upload", "6").headers["idempotent-replayed"] == "true"


def test_flask_accepts_a_form_that_a_hook_has_parsed(client, key):
    app = flask_app(client, "decorator", lambda: flask.request.form["cents"])
    app.before_request(lambda: flask.request.form.get("csrf_token"))
    responses = [app.test_client().post(data={"cents": cents}, headers={"idempotency-key": key}) for cents in "112"]
    assert ([response.status_code for response in responses], responses[0].text) == ([200, 200, 422], "1")
