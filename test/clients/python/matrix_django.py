"""The Django application of the fault matrix, under gunicorn."""

import functools
import json

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import transaction
from django.http import JsonResponse
from django.urls import path
from django.views.decorators.csrf import csrf_exempt
from django_project import Payment, documented_view, urlpatterns
from gunicorn.app.base import BaseApplication
from matrix_steps import charge_provider, find_charge, listen, step

import onceward.django

settings.ONCEWARD = {"SCOPE": lambda request: request.headers["X-User"]}


def write(order: dict) -> int:
    step("before-write", order["ref"])
    payment = Payment.objects.create(**order)
    step("after-write", order["ref"])
    return payment.pk


def serve(name, view):
    @functools.wraps(view)
    def with_step(request):
        response = view(request)
        step("after-once", json.loads(request.body)["ref"])
        return response

    urlpatterns.append(path(name, csrf_exempt(with_step)))


def view_of(pay):
    return lambda request: JsonResponse({"id": pay(json.loads(request.body))})


charge = onceward.django.client().once("provider", key=lambda ref: ref, ask=find_charge)(charge_provider)
serve("payments", documented_view(write))
serve("nested", view_of(onceward.django.once("nested", key=lambda order: order["ref"])(write)))
serve("provider", view_of(lambda order: charge(order["ref"])))
serve("control", transaction.non_atomic_requests(view_of(transaction.atomic(write))))


class Server(BaseApplication):
    def load_config(self):
        options = {
            "bind": f"fd://{listen().detach()}",
            "threads": 24,
            "timeout": 300,
            "keepalive": 0,
            "control_socket_disable": True,
        }
        for name, value in options.items():
            self.cfg.set(name, value)

    def load(self):
        return get_wsgi_application()


Server().run()
