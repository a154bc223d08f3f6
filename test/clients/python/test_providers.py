"""The failures of real HTTP clients, raised in a handler or returned from an effect."""

import sqlite3
import time
import urllib.request
from contextlib import ExitStack, closing
from functools import partial
from types import SimpleNamespace
from unittest.mock import AsyncMock, MagicMock
from uuid import uuid4

import boto3
import django.test
import fastapi
import flask
import grpc
import httpx
import pytest
import requests
import stripe
import urllib3
from botocore.config import Config
from botocore.exceptions import ClientError
from django.http import HttpResponse
from django.urls import path
from django.utils.deprecation import MiddlewareMixin
from django_project import urlpatterns
from fastapi.testclient import TestClient
from provider import serving_stripe
from support import record_of, serving_grpc

import onceward
from onceward import _errors
from onceward._transport import sidecar
from onceward.v1.types_pb2 import Record


def get_object(url):
    endpoint, _, key = url.rpartition("/")
    credentials = {"aws_access_key_id": "dummy", "aws_secret_access_key": "dummy"}
    config = Config(region_name="local", retries={"max_attempts": 0}, proxies={})
    with closing(boto3.client("s3", endpoint_url=endpoint, config=config, **credentials)) as s3:
        s3.get_object(Bucket="receipts", Key=key)


HTTPX = httpx.Client(timeout=60, trust_env=False)
RETURNING = {"requests": requests.get, "httpx": HTTPX.get, "urllib3": partial(urllib3.request, "GET", retries=False)}
RAISING = {
    "stripe": lambda url: stripe.Customer.retrieve(url.rpartition("/")[2]),
    "requests": lambda url: requests.get(url).raise_for_status(),
    "httpx": lambda url: HTTPX.get(url).raise_for_status(),
    "urllib": urllib.request.urlopen,
    "boto3": get_object,
}


@pytest.fixture
def provider(monkeypatch):
    monkeypatch.setattr(_errors, "_warned", {})
    with serving_stripe() as provider:
        yield provider


class OwnError(Exception):
    def __init__(self, status):
        self.status_code, self.headers = status, {"Retry-After": "1"}


def status_of(error):
    """What an error handler copies."""
    if isinstance(error, ClientError):
        return error.response["ResponseMetadata"]["HTTPStatusCode"]
    holders = (getattr(error, "response", None), error)
    statuses = (getattr(holder, name, None) for holder in holders for name in ("status_code", "http_status", "code"))
    return next(filter(None, statuses), 500)


def in_flask(stack, client, handler, options):
    app = flask.Flask(__name__)
    app.register_error_handler(Exception, lambda error: ("", status_of(error)))
    app.post("/")(onceward.flask.idempotent(client, lambda request: "alice", **options)(lambda: ("", handler())))
    return partial(app.test_client().post, "/")


def in_fastapi(stack, client, handler, options):
    app, aclient = fastapi.FastAPI(), onceward.AsyncClient()
    for kind in (stripe.StripeError, ClientError, OSError, httpx.HTTPError, OwnError, onceward.OncewardError):
        app.add_exception_handler(kind, lambda request, error: fastapi.Response(status_code=status_of(error)))
    app.router.route_class = onceward.fastapi.route(aclient, lambda: "alice", **options)
    app.post("/")(lambda: fastapi.Response(status_code=handler()))
    http = stack.enter_context(TestClient(app))
    stack.callback(http.portal.call, aclient.close)
    return partial(http.post, "/")


class CopyStatus(MiddlewareMixin):
    def process_exception(self, request, error):
        return HttpResponse(status=status_of(error))


def in_django(stack, client, handler, options):
    middleware = [f"{__name__}.CopyStatus", "onceward.django.IdempotencyKey"]
    settings = {"CLIENT": client, "SCOPE": lambda request: "alice"}
    stack.enter_context(django.test.override_settings(MIDDLEWARE=middleware, ONCEWARD=settings))
    view = onceward.django.idempotent(**options)(lambda request: HttpResponse(status=handler()))
    urlpatterns.append(path(name := uuid4().hex, view))
    return partial(django.test.Client().post, f"/{name}")


@pytest.fixture(params=[in_flask, in_fastapi, in_django])
def check_out(request, client, provider):
    """Sends a request twice to a handler that charges, runs `fail` in its first attempt, and writes an order.

    Returns the first status, what the retry got, and the numbers of charges and orders.
    """

    def run(fail, sends_key=False, **options):
        def handler():
            attempt = onceward.attempt()
            stripe.Charge.create(amount=100, idempotency_key=attempt.downstream_key_of("charge") if sends_key else None)
            if attempt.number == 1:
                return fail()
            orders.append(attempt.number)
            return 201

        orders, headers = [], {"Idempotency-Key": uuid4().hex}
        provider.payments.clear()
        with ExitStack() as stack:
            post = request.param(stack, client, handler, {"wait": 60, **options})
            first = post(headers=headers)
            time.sleep(0.005)  # Past the shortest backoff.
            second = post(headers=headers)
        retry = "held" if "is unknown" in second.text else second.status_code
        retry = "replayed" if "idempotent-replayed" in second.headers else retry
        return first.status_code, retry, len(provider.payments), len(orders)

    return run


@pytest.mark.parametrize("library", RAISING)
def test_a_status_of_a_provider_holds_the_key_even_if_it_is_listed(check_out, provider, library):
    for status in (400, 401, 408, 409, 425, 429):
        fail = partial(RAISING[library], f"{provider.url}/{status}")
        assert check_out(fail, retry_on=[429]) == (status, "held", 1, 0)


@pytest.mark.parametrize(
    ("options", "outcome"),
    [
        ({}, ("held", 1, 0)),
        ({"ambiguous": "store"}, ("held", 1, 0)),
        ({"retry_on": [429], "ambiguous_on": [429]}, ("held", 1, 0)),
        ({"retry_on": [429]}, (201, 2, 1)),
        ({"repeatable": True}, (201, 2, 1)),
        ({"ambiguous": "retry"}, (201, 2, 1)),
    ],
)
def test_a_429_holds_the_key_by_default(check_out, options, outcome):
    assert check_out(MagicMock(side_effect=OwnError(429)), **options) == (429, *outcome)


def test_an_inner_calls_mark_does_not_free_the_key_by_a_listed_status(check_out, client):
    def mail():
        client.once("mail", uuid4(), partial(wrapping, 429, onceward.Retryable))

    assert check_out(mail, retry_on=[500]) == (500, "held", 1, 0)


def test_marks_win_over_a_listed_status(check_out):
    assert check_out(partial(wrapping, 429, onceward.Retryable), True, ambiguous_on=[500]) == (500, 201, 1, 1)
    assert check_out(partial(wrapping, 429, onceward.Fatal), True, ambiguous_on=[500]) == (500, 409, 1, 0)
    limited = onceward.Fatal("the daily limit is reached")
    limited.status_code = 429
    assert check_out(MagicMock(side_effect=limited), retry_on=[429]) == (429, "replayed", 1, 0)


@pytest.mark.parametrize("serve", [in_flask, in_fastapi, in_django])
@pytest.mark.parametrize("statuses", [429, "429", ["429"], [200]])
@pytest.mark.parametrize("name", ["ambiguous_on", "retry_on"])
def test_an_option_must_list_error_statuses(client, serve, statuses, name):
    with ExitStack() as stack, pytest.raises((TypeError, ValueError), match="statuses from 400 to 599, such as 409"):
        serve(stack, client, pytest.fail, {name: statuses})


@pytest.mark.parametrize(
    ("status", "options", "retry", "orders"),
    [
        (409, {"ambiguous": "store"}, "held", 0),
        (429, {"ambiguous": "store"}, "held", 0),
        (409, {"ambiguous": "retry"}, 201, 1),
        (409, {"repeatable": True}, 201, 1),
        (402, {}, "replayed", 0),
        (404, {}, "held", 0),
    ],
)
def test_the_status_and_the_options_decide_the_retry(check_out, *, status, options, retry, orders):
    assert check_out(partial(stripe.Customer.retrieve, str(status)), True, **options) == (status, retry, 1, orders)


def wrapping(status, error_of):
    try:
        stripe.Customer.retrieve(str(status))
    except stripe.StripeError as error:
        raise error_of(error) from error


@pytest.mark.parametrize("status", [400, 401, 404, 409, 429])
def test_a_handlers_own_status_keeps_its_meaning(check_out, status):
    expected = (status, 201, 1, 1) if status in (401, 429) else (status, "replayed", 1, 0)
    home_made = partial(wrapping, status, lambda error: OwnError(status))
    of_framework = partial(wrapping, status, lambda error: fastapi.HTTPException(status, headers=dict(error.headers)))
    assert check_out(lambda: status, True, retry_on=[401, 429]) == expected
    for fail in (home_made, of_framework):  # A cause with the same status keeps it from freeing the key.
        held = (status, "held", 1, 0)
        assert check_out(fail, True, retry_on=[401, 429]) == (held if status in (401, 429) else expected)


@pytest.mark.parametrize("status", [402, 503])
def test_a_copied_402_or_5xx_does_not_free_the_key(check_out, provider, status):
    fail = partial(RAISING["requests"], f"{provider.url}/{status}")
    assert check_out(fail, True, retry_on=[status]) == (status, "held", 1, 0)


def test_retryable_and_fatal_decide(check_out):
    assert check_out(partial(wrapping, 429, onceward.Retryable), True) == (500, 201, 1, 1)
    assert check_out(partial(wrapping, 429, onceward.Fatal), True) == (500, 409, 1, 0)


@pytest.mark.parametrize("library", RETURNING)
@pytest.mark.parametrize("status", [400, 401, 402, 403, 408, 425, 429, 500, 503])
def test_a_returned_failure_is_an_unknown_outcome(client, provider, key, library, status):
    def call():
        return RETURNING[library](f"{provider.url}/{status}")

    for run in (partial(client.once, "mail", key), partial(client.workflow("flow", key, retention=60).step, "mail")):
        with pytest.raises(RuntimeError, match=f"status {status}"):
            run(call)
    verdict = client.handle("message", key, call, retry_for=60)
    assert (verdict.action, verdict.outcome) == ("dead", "UNKNOWN")
    assert {record_of(operation, key).state for operation in ("mail", "flow/mail", "message")} == {Record.IN_PROGRESS}


async def test_the_asyncio_client_checks_a_returned_response(aclient, provider, key):
    async with httpx.AsyncClient(timeout=60, trust_env=False) as http:
        verdict = await aclient.handle("message", key, lambda: http.get(f"{provider.url}/503"))
    assert (verdict.outcome, "status 503" in str(verdict.error)) == ("UNKNOWN", True)


@pytest.mark.parametrize("method", ["in_tx", "once_in"])
def test_a_returned_failure_is_not_committed(client, provider, key, method):
    def write():
        db.execute("INSERT INTO orders VALUES (1)")
        return requests.get(f"{provider.url}/503")

    def effect():
        with db:
            getattr(onceward.attempt(), method)(db, write)

    with closing(sqlite3.connect(":memory:")) as db:
        db.executescript(f"{onceward.SCHEMA}; CREATE TABLE orders (id INT)")
        with pytest.raises(RuntimeError, match="status 503"):
            client.once("order", key, effect)
        assert db.execute("SELECT * FROM orders").fetchall() == []


class Document:
    """An application's own result, whose fields have the names of a response's."""

    status, version, headers = 500, 1, ("Title",)

    def close(self):
        pass


def test_other_values_stay_results(client, provider):
    fields = {"status_code": 503, "url": provider.url, "headers": {"Date": "today"}}
    home_made = requests.Response()
    home_made.status_code, home_made.url = 503, provider.url
    values = [
        *(fields, SimpleNamespace(**fields), MagicMock(**fields), MagicMock(requests.Response, **fields)),
        *(home_made, httpx.Response(503, request=httpx.Request("GET", provider.url)), urllib3.HTTPResponse(status=503)),
        *(flask.Response(status=503), HttpResponse(status=503), Document()),
        requests.get(f"{provider.url}/202"),
    ]
    for value in values:
        assert client.handle("message", uuid4(), lambda given: given, value).outcome == "DONE", value


def test_the_error_for_an_sdk_object_names_plain_data(client, provider, key):
    with pytest.raises(onceward.NotStored, match="not stored: it cannot be encoded, so return plain data"):
        client.once("refund", key, lambda: stripe.Refund.create(charge="ch_1"))


def test_the_error_for_a_missing_key_does_not_advise_str(client):
    with pytest.raises(onceward.NotRun, match="the key is None") as raised:
        client.once("refund", None, lambda: 1)
    assert "str(" not in str(raised.value)


class CallFailed(grpc.RpcError):
    """The error of a gRPC call that the handler has made."""

    def __init__(self, code):
        self.code, self.details = lambda: code, lambda: "the provider's text"


EXHAUSTED, NOT_FOUND = grpc.StatusCode.RESOURCE_EXHAUSTED, grpc.StatusCode.NOT_FOUND


@pytest.mark.parametrize("how", ["abort", "set_code"])
@pytest.mark.parametrize(
    ("received", "code", "text", "retry"),
    [
        (None, EXHAUSTED, "slow down", "OK"),
        (EXHAUSTED, EXHAUSTED, "slow down", "ABORTED"),
        (NOT_FOUND, NOT_FOUND, "the provider's text", "ABORTED"),
        (NOT_FOUND, NOT_FOUND, "no such card", "NOT_FOUND"),
    ],
)
def test_a_copied_grpc_status_holds_the_key_even_if_it_is_listed(client, key, *, how, received, code, text, retry):
    def pay(request, context):
        try:
            if onceward.attempt().number == 1:
                raise CallFailed(received) if received else OwnError(429)
        except grpc.RpcError, OwnError:
            context.abort(code, text) if how == "abort" else (context.set_code(code), context.set_details(text))
        return b"receipt"

    with serving_grpc(client, grpc.unary_unary_rpc_method_handler(pay), retry_on=[EXHAUSTED]) as charge:
        assert charge(key).code() is code
        time.sleep(0.005)  # Past the shortest backoff.
        assert charge(key).code().name == retry


@pytest.mark.parametrize("codes", [EXHAUSTED, "ABORTED", [8], [grpc.StatusCode.OK]])
def test_retry_on_must_list_grpc_error_codes(codes):
    with pytest.raises((TypeError, ValueError), match=r"retry_on must .* error codes"):
        onceward.grpc.Method(str, retry_on=codes)


def test_a_middleware_warns_once_while_the_sidecar_is_down(tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(sidecar, "_FIRST_TIMEOUT", 0.2)
    with onceward.Client(address := f"unix:{tmp_path}/s") as client:
        post = in_flask(None, client, pytest.fail, {})
        assert [post(headers={"Idempotency-Key": "k"}).status_code for _ in range(2)] == [503, 503]
    assert caplog.text.count(f"sidecar at {address} failed: the effect was not run: the sidecar is unavailable") == 1


def test_the_grpc_interceptor_warns_once_while_the_sidecar_is_down(tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(sidecar, "_FIRST_TIMEOUT", 0.2)
    handler = grpc.unary_unary_rpc_method_handler(MagicMock())
    with onceward.Client(address := f"unix:{tmp_path}/s") as client, serving_grpc(client, handler) as call:
        assert [call("k").code() for _ in range(2)] == [grpc.StatusCode.UNAVAILABLE] * 2
    assert (caplog.text.count(f"sidecar at {address} failed"), handler.unary_unary.called) == (1, False)


async def test_the_asyncio_interceptor_warns_once_while_the_sidecar_is_down(tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(sidecar, "_FIRST_TIMEOUT", 0.2)
    handler = grpc.unary_unary_rpc_method_handler(AsyncMock())
    service = grpc.method_handlers_generic_handler("Pay", {"Charge": handler})
    async with onceward.AsyncClient(address := f"unix:{tmp_path}/s") as client:
        guard = onceward.grpc.AsyncOnce(client, {"/Pay/Charge": bytes.decode}, lambda context: "alice", wait=0)
        server = grpc.aio.server(handlers=[service], interceptors=[guard])
        port = server.add_insecure_port("127.0.0.1:0")
        await server.start()
        async with grpc.aio.insecure_channel(f"127.0.0.1:{port}") as channel:
            codes = [await channel.unary_unary("/Pay/Charge")(b"k").code() for _ in range(2)]
        await server.stop(None)
    assert codes == [grpc.StatusCode.UNAVAILABLE] * 2
    assert (caplog.text.count(f"sidecar at {address} failed"), handler.unary_unary.called) == (1, False)
