"""The logins and rate limiters of frameworks.md. A rejection needs no operator, and a provider's 429 holds the key."""

import time
from contextlib import ExitStack
from typing import Annotated

import django.test
import fastapi
import flask
import flask_limiter
import flask_login
import pytest
import slowapi
import stripe
from django.contrib.auth import decorators, get_user_model
from django.core.cache import cache
from django.http import JsonResponse
from django.urls import path
from django_project import urlpatterns
from django_ratelimit.decorators import ratelimit
from fastapi.testclient import TestClient
from ninja import NinjaAPI
from ninja.security import django_auth
from ninja.throttling import AuthRateThrottle
from provider import serving_stripe
from rest_framework import permissions, throttling, views
from rest_framework.response import Response
from support import example

import onceward

LIMIT = 10
pytestmark = pytest.mark.usefixtures("places")


def documented(name, **names):
    exec(example(name), names := {"onceward": onceward, "__name__": __name__, **names})
    return names


# Each function serves `check_out`, and copies the status of a provider's error, which is the worst case. It returns a
# function that posts with a key, and one that resets the limiter.
def in_flask(stack, client, user, check_out):
    app = flask.Flask(__name__)
    app.register_error_handler(stripe.StripeError, lambda error: ("", error.http_status))
    person = type("User", (flask_login.UserMixin,), {"id": user})()
    flask_login.LoginManager(app).request_loader(lambda request: person if request.headers["User"] else None)
    limiter = flask_limiter.Limiter(lambda: user, app=app, storage_uri="memory://")
    login = {"login_required": flask_login.login_required, "current_user": flask_login.current_user}
    documented("flask limit", app=app, client=client, limiter=limiter, check_out=check_out, **login)
    http = app.test_client()
    return lambda key, name: http.post("/orders", headers={"Idempotency-Key": key, "User": name}), limiter.reset


def in_fastapi(stack, client, user, check_out):
    def current_user_id(user: Annotated[str, fastapi.Header()]):
        if not user:
            raise fastapi.HTTPException(401)
        return user

    app, aclient, limiter = fastapi.FastAPI(), onceward.AsyncClient(), slowapi.Limiter(lambda: user)
    app.add_exception_handler(stripe.StripeError, lambda _, error: fastapi.Response(status_code=error.http_status))
    names = {"client": aclient, "limiter": limiter, "current_user_id": current_user_id, "check_out": check_out}
    names |= {name: getattr(fastapi, name) for name in ("APIRouter", "Depends", "Request")}
    app.include_router(documented("fastapi limit", Annotated=Annotated, **names)["router"])
    http = stack.enter_context(TestClient(app))
    stack.callback(http.portal.call, aclient.close)
    return lambda key, name: http.post("/orders", headers={"Idempotency-Key": key, "User": name}), limiter.reset


def serve_django(user, view):
    urlpatterns.append(path(user, view))
    browser = django.test.Client(raise_request_exception=False)
    browser.force_login(get_user_model().objects.create_user(user))

    def post(key, name):
        return (browser if name else django.test.Client()).post(f"/{user}", headers={"Idempotency-Key": key})

    return post, cache.clear


def in_django(stack, client, user, check_out):
    names = {"login_required": decorators.login_required, "ratelimit": ratelimit, "JsonResponse": JsonResponse}
    # Its windows are fixed, so one could end during the test.
    stack.enter_context(pytest.MonkeyPatch.context()).setattr("django_ratelimit.core._get_window", lambda *_: 2**40)
    return serve_django(user, documented("django limit", check_out=check_out, **names)["order"])


def in_rest_framework(stack, client, user, check_out):
    def copy_status(error, context):
        return views.exception_handler(error, context) or Response(status=error.http_status)

    throttle = type("Throttle", (throttling.UserRateThrottle,), {"rate": f"{LIMIT}/min"})
    names = {"APIView": views.APIView, "IsAuthenticated": permissions.IsAuthenticated, "Response": Response}
    orders = documented("rest framework limit", UserRateThrottle=throttle, check_out=check_out, **names)["Orders"]
    orders.get_exception_handler = lambda view: copy_status
    return serve_django(user, orders.as_view())


def in_ninja(stack, client, user, check_out):
    api = NinjaAPI(auth=django_auth, throttle=AuthRateThrottle(f"{LIMIT}/m"), urls_namespace=user)
    api.add_exception_handler(stripe.StripeError, lambda request, error: JsonResponse({}, status=error.http_status))
    guard = onceward.django.idempotent(required=True, retry_on=[429])
    api.post("")(guard(lambda request: JsonResponse({"id": check_out(request.user)}, status=201)))
    return serve_django(user, api.urls)


@pytest.fixture
def provider():
    with serving_stripe() as provider:
        yield provider


@pytest.fixture(params=[in_flask, in_fastapi, in_django, in_rest_framework, in_ninja])
def serve(request, client, key):
    with ExitStack() as stack:
        yield lambda check_out: request.param(stack, client, key, check_out)


def test_a_rejection_needs_no_operator(serve, key):
    orders = []
    post, reset = serve(orders.append)
    assert post("last", "").status_code in (400, 401, 403)
    assert [post(str(number), key).status_code for number in range(LIMIT)] == [201] * LIMIT
    assert post("last", key).status_code in (403, 429)
    reset()
    time.sleep(0.005)  # Past the shortest backoff.
    assert (post("last", key).status_code, len(orders)) == (201, LIMIT + 1)


def test_a_providers_429_after_a_charge_holds_the_key(serve, provider, key):
    def check_out(user):
        stripe.Charge.create(amount=100)
        stripe.Customer.retrieve("429")

    post, _ = serve(check_out)
    assert post("order", key).status_code in (429, 500)
    assert ("is unknown" in post("order", key).text, len(provider.payments)) == (True, 1)
