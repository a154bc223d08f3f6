"""Django and Django REST framework on PostgreSQL, under ATOMIC_REQUESTS."""

import base64
import contextlib
import io
import time
import unittest
from uuid import uuid4

import pytest
from django.contrib.auth import get_user_model
from django.core import checks
from django.core.asgi import get_asgi_application
from django.core.exceptions import ImproperlyConfigured
from django.db import DatabaseError, connection, connections, transaction
from django.http import Http404, JsonResponse
from django.middleware.csrf import get_token
from django.test import Client, RequestFactory, SimpleTestCase, override_settings
from django.urls import path
from django_project import Payment, documented_view, urlpatterns
from ninja import NinjaAPI
from ninja.security import HttpBearer, django_auth
from psycopg.sql import SQL
from rest_framework import serializers, viewsets
from rest_framework.decorators import api_view
from rest_framework.response import Response
from support import LONG_LEASE, example, insert, record_of, serving, until

import onceward.django
from onceward.v1.types_pb2 import Record

CSRF = "a" * 32
pytestmark = pytest.mark.usefixtures("places")


def create(ref: str) -> int:
    return Payment.objects.create(ref=ref).pk


charge = onceward.django.once("charge", key=lambda ref: ref, **LONG_LEASE)(create)


@pytest.fixture
def user(key):
    return get_user_model().objects.create_user(key, password="test")


@pytest.fixture
def browser(user):
    browser = Client(enforce_csrf_checks=True, raise_request_exception=False)
    browser.force_login(user)
    browser.cookies["csrftoken"] = CSRF
    return browser


@pytest.fixture
def serve(browser, key):
    """Adds a view, and returns a function that posts to it."""

    def post(**given):
        headers = {"idempotency_key": key, "x_csrftoken": CSRF, **given}
        headers = {name: value for name, value in headers.items() if value}
        return browser.post(f"/{key}", {"ref": key}, content_type="application/json", headers=headers)

    return lambda view: urlpatterns.append(path(key, view)) or post


def test_the_documented_view_is_scoped_by_user_and_runs_after_csrf(serve, browser, user, key, rows):
    post = serve(documented_view(lambda order: create(order["ref"])))
    assert [post(x_csrftoken=None).status_code, post(idempotency_key=None).status_code] == [403, 400]
    first = post()
    browser.session.delete()
    assert (first.status_code, post().status_code) == (201, 400)
    browser.force_login(user)
    replay = post()
    assert (replay.json(), replay["idempotent-replayed"], rows()) == (first.json(), "true", 1)
    browser.force_login(get_user_model().objects.create_user(f"other-{key}"))
    assert (post().status_code, rows()) == (201, 2)


def test_rest_framework_authenticates_before_the_replay(serve, browser, key, rows):
    post = serve(api_view(["POST"])(lambda request: Response({"id": create(request.data["ref"])})))
    assert post(x_csrftoken=None).status_code == 403
    browser.logout()
    right, wrong = ("Basic " + base64.b64encode(f"{key}:{word}".encode()).decode() for word in ("test", "wrong"))
    assert post(authorization=right).json() == post(authorization=right).json()
    assert (post(authorization=wrong).status_code, rows()) == (403, 1)


def test_options_are_found_under_api_view(serve, key, rows):
    @api_view(["POST"])
    @onceward.django.idempotent(required=True)
    def view(request):
        return Response({"id": create(key)})

    assert (serve(view)(idempotency_key=None).status_code, rows()) == (400, 0)


def test_a_system_check_reports_a_missing_middleware():
    documented_view(create)
    assert checks.run_checks(tags=["urls"]) == []
    with override_settings(MIDDLEWARE=[]):
        assert [found.id for found in checks.run_checks(tags=["urls"])] == ["onceward.W001"]


def test_a_form_is_compared_without_its_csrf_token(serve, browser, key, rows):
    serve(lambda request: JsonResponse({"id": create(key), "file": request.FILES["file"].read().decode()}))

    def post(cents, content):
        token = get_token(RequestFactory().get("/", CSRF_COOKIE=CSRF))
        form = {"cents": cents, "file": io.BytesIO(content), "csrfmiddlewaretoken": token}
        return browser.post(f"/{key}", form, headers={"idempotency-key": key})

    assert [post(1, b"a").json()["file"] for _ in range(2)] == ["a", "a"]
    assert (post(999, b"a").status_code, post(1, b"b").status_code, rows()) == (422, 422, 1)


def test_an_incomplete_body_does_not_use_the_key(serve, browser, key):
    post = serve(lambda request: JsonResponse({}))
    cut = {"wsgi.input": io.BytesIO(b"{"), "HTTP_IDEMPOTENCY_KEY": key, "HTTP_X_CSRFTOKEN": CSRF}
    assert browser.post(f"/{key}", "{}", content_type="application/json", **cut).status_code == 400
    assert post().status_code == 200


def test_a_retryable_view_runs_again_and_http404_passes_in_tx(serve):
    def missing():
        raise Http404

    def view(request):
        if onceward.attempt().number == 1:
            raise onceward.Retryable
        charge_missing = onceward.django.once("missing", key=lambda: request.path)(missing)
        return charge_missing()

    post = serve(view)
    assert post().status_code == 500
    time.sleep(0.01)  # Outlasts the backoff of 1 ms.
    assert [post().status_code for _ in range(2)] == [404, 404]


def test_the_409_of_an_inner_once_is_not_stored(serve, client, key, rows):
    def view(request):
        return JsonResponse({"id": client.once("inner", key, lambda: 1, wait=0)})

    post = serve(onceward.django.idempotent(**LONG_LEASE)(view))
    assert client.once("inner", key, lambda: post().status_code) == 409
    assert post().json() == {"id": 409}


def test_a_response_is_withheld_if_its_commit_silently_rolled_back(serve, key, rows):
    def view(request):
        payment = charge(key)
        if onceward.attempt().number == 1:
            with contextlib.suppress(DatabaseError):
                connection.cursor().execute("SELECT nonsense")
        return JsonResponse({"id": payment})

    post = serve(onceward.django.idempotent(**LONG_LEASE)(view))
    assert (post().status_code, rows()) == (500, 0)
    until(lambda: post().status_code != 409)  # The backoff after a Retryable.
    assert (post().status_code, rows()) == (200, 1)


def test_once_completes_after_the_outermost_commit(key, rows):
    with transaction.atomic():
        with contextlib.suppress(ConnectionError), transaction.atomic():
            undone = charge(key)
            raise ConnectionError
        payment = charge(key)
        assert undone != payment == charge(key)
        assert record_of("charge", key).state == Record.IN_PROGRESS
    assert (record_of("charge", key).state, charge(key), rows()) == (Record.SUCCEEDED, payment, 1)


def test_a_plain_once_depends_on_the_transaction_only_if_it_writes(client, key):
    with contextlib.suppress(ConnectionError), transaction.atomic():
        client.once("writes", key, create, key)
        client.once("reads", key, Payment.objects.count)
        raise ConnectionError
    assert [record_of(name, key).state for name in ("writes", "reads")] == [Record.IN_PROGRESS, Record.SUCCEEDED]


def test_requests_are_replayed_inside_the_transaction_of_a_test_case(serve, key):
    post = serve(documented_view(lambda order: create(key)))
    with override_settings(ONCEWARD={"CLIENT": onceward.testing.client()}), transaction.atomic():
        assert post().json()["id"] == post().json()["id"]


async def test_the_middleware_works_under_asgi(serve, browser, key, rows):
    serve(documented_view(lambda order: create(key)))
    cookie = f"csrftoken={CSRF}; sessionid={browser.cookies['sessionid'].value}"
    headers = {"idempotency-key": key, "x-csrftoken": CSRF, "cookie": cookie}
    async with serving(get_asgi_application()) as http:
        statuses = [(await http.post(f"/{key}", json={}, headers=headers)).status_code for _ in range(2)]
    assert (statuses, rows()) == ([201, 201], 1)


@pytest.mark.parametrize(
    "wrong",
    [
        {"ONCEWARD": {"scope": None}},
        {"MIDDLEWARE": ["onceward.django.IdempotencyKey", "django.middleware.csrf.CsrfViewMiddleware"]},
    ],
)
def test_wrong_settings_fail_at_startup(wrong):
    with override_settings(**wrong), pytest.raises(ImproperlyConfigured):
        get_asgi_application()


def test_a_write_to_another_database_is_rejected_before_it_runs(client, key, rows):
    def pay():
        return Payment.objects.using("billing").create(ref=key).pk

    def run(function, **options):
        return onceward.django.once(key, key=lambda: uuid4().hex, **options)(function)()

    def in_billing():
        return onceward.attempt().in_tx(connections["billing"], pay, part="billing")

    with pytest.raises(RuntimeError, match="using='billing'"):
        run(pay)
    assert rows() == 0
    run(pay, using="billing")
    run(Payment.objects.using("billing").count)
    run(in_billing)
    run(lambda: client.once("inner", key, pay))
    run(lambda: transaction.on_commit(pay))
    assert rows() == 4
    with pytest.raises(RuntimeError, match="using='billing'"):
        run(lambda: [in_billing(), pay()])
    assert rows() == 5


@pytest.mark.parametrize(
    "statement",
    ["CALL pay(1)", "/* it's */ DO 'BEGIN END'", "SET work_mem = 64; DELETE FROM t", b"TRUNCATE t", SQL("TRUNCATE t")],
)
def test_only_queries_run_on_another_database(key, statement):
    def run(sql):
        def execute():
            with connections["billing"].cursor() as cursor:
                cursor.execute(sql)
                return cursor.fetchone()[0]

        return onceward.django.once(key, key=lambda: uuid4().hex)(execute)()

    with pytest.raises(RuntimeError, match="using='billing'"):
        run(statement)
    assert run(b"WITH one AS (SELECT abs(-1), '(update x); call') SELECT * FROM one; -- done") == 1


def test_once_has_no_default_retry_window(key, rows):
    with onceward.testing.isolated():
        onceward.testing.crash_after_effect()
        with pytest.raises(onceward.NotStored):
            charge(key)
        onceward.testing.advance_time(30 * 86_400)
        charge(key)
    assert rows() == 1


class PaymentSerializer(serializers.ModelSerializer):
    class Meta:
        model = Payment
        fields = ("id", "ref")


@pytest.mark.filterwarnings("error::onceward.ReplayDiffers")
def test_the_documented_viewset(serve, rows):
    names = {**globals(), "viewsets": viewsets}
    exec(example("rest framework"), names)
    post = serve(names["Payments"].as_view({"post": "create"}))
    first = post()
    assert (first.status_code, post().json(), rows()) == (201, first.json(), 1)


def test_the_documented_function_books_each_payment_once(key, rows):
    names = {**globals()}
    exec(example("django once"), names)
    book = names["book"]
    assert book(key, 100) == book(key, 100) != book(f"{key} second", 100)
    with pytest.raises(onceward.NotRun, match="another request"):
        book(key, 200)
    assert rows() == 1


def test_a_model_as_the_result_of_in_tx_is_a_usage_error(client, key, rows):
    serializer = PaymentSerializer(data={"ref": key})
    serializer.is_valid()
    with pytest.raises(TypeError, match="Payment is not JSON"):
        client.once("save", key, lambda: onceward.attempt().in_tx(connection, serializer.save), repeatable=True)
    assert rows() == 0


class Bearer(HttpBearer):
    def authenticate(self, request, token):
        return token if token == "text" else get_user_model().objects.filter(username=token).first()


class AsyncBearer(HttpBearer):
    async def authenticate(self, request, token):
        return await get_user_model().objects.filter(username=token).afirst()


def serve_ninja(key, auth):
    api = NinjaAPI(auth=auth, urls_namespace=key)
    api.post(key)(onceward.django.idempotent(required=True)(lambda request: {"id": create(key)}))
    urlpatterns.append(path("", api.urls))


@pytest.mark.parametrize("auth", [Bearer, AsyncBearer])
def test_ninja_is_scoped_by_request_auth(serve, browser, key, rows, auth):
    serve_ninja(key, auth())
    post = serve(print)
    browser.logout()
    other = get_user_model().objects.create_user(f"other-{key}")
    first, replay, others = (post(authorization=f"Bearer {name}").json()["id"] for name in (key, key, other.username))
    assert first == replay != others
    statuses = [post(authorization="Bearer wrong"), post(authorization=f"Bearer {key}", idempotency_key=None)]
    assert ([response.status_code for response in statuses], rows()) == ([401, 400], 2)


def test_ninja_needs_a_scope_for_a_token_and_checks_csrf_for_a_session(serve, browser, key, rows):
    serve_ninja(key, [Bearer(), django_auth])
    post = serve(print)
    assert [post().status_code, post(x_csrftoken=None).status_code, post().status_code, rows()] == [200, 403, 200, 1]
    browser.logout()
    assert 'ONCEWARD["SCOPE"]' in str(post(authorization="Bearer text").exc_info[1])


def test_isolated_test_cases_share_no_records(serve, key, rows):
    post = serve(documented_view(lambda order: create(key)))

    class Tests(SimpleTestCase):
        databases = "__all__"

        def setUp(self):
            self.enterContext(onceward.testing.isolated())

        def test_a(self):
            with transaction.atomic():  # As in a TestCase.
                self.assertEqual(post().json(), post().json())
                self.assertEqual(Payment.objects.filter(ref=key).count(), 1)
                transaction.set_rollback(True)

        test_b = test_a

    with override_settings(ONCEWARD={"CLIENT": onceward.testing.client()}):
        result = unittest.defaultTestLoader.loadTestsFromTestCase(Tests).run(unittest.TestResult())
    assert (result.testsRun, result.errors + result.failures) == (2, [])


def test_an_old_effect_row_gives_another_request_422(serve, browser, key, rows):
    post = serve(documented_view(lambda order: create(key)))
    with onceward.testing.isolated():  # Its record is gone afterwards, as after the tombstone.
        first = post()
    headers = {"idempotency-key": key, "x-csrftoken": CSRF}
    other = browser.post(f"/{key}", {"cents": 999}, content_type="application/json", headers=headers)
    assert (other.status_code, post().json(), rows()) == (422, first.json(), 1)


@pytest.mark.parametrize("is_rolled_back", [False, True])
def test_try_once_raises_if_its_caller_would_commit_half_of_the_effect(client, key, rows, is_rolled_back):
    def half():
        with transaction.atomic() if is_rolled_back else contextlib.nullcontext():
            connection.cursor().execute(f"WITH paid AS ({insert(key)}) SELECT")
            raise onceward.Retryable

    with contextlib.nullcontext() if is_rolled_back else pytest.raises(onceward.Retryable), transaction.atomic():
        assert client.try_once(key, key, half).status is onceward.Status.LATER
    assert rows() == 0
