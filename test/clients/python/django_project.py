"""A Django project with ATOMIC_REQUESTS, configured as frameworks.md describes."""

import json
import os

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connection, models
from django.http import JsonResponse
from support import example

import onceward

DATABASE = {
    "ENGINE": "django.db.backends.postgresql",
    "ATOMIC_REQUESTS": True,
    **(
        {"HOST": os.environ["TEST_POSTGRES"], "USER": "test", "NAME": "postgres"}
        if "TEST_POSTGRES" in os.environ
        else {"NAME": os.environ["PGDATABASE"]}
    ),
}
documented = {
    "INSTALLED_APPS": ["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions"],
    "MIDDLEWARE": [
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.middleware.csrf.CsrfViewMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
    ],
}
exec(example("django settings"), {}, documented)
settings.configure(
    DATABASES={"default": DATABASE, "billing": {**DATABASE, "ATOMIC_REQUESTS": False}},
    ROOT_URLCONF=__name__,
    SECRET_KEY="test",
    ALLOWED_HOSTS=["*"],
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    **documented,
)
django.setup()
call_command("migrate", verbosity=0)
connection.close()
urlpatterns = []


class Payment(models.Model):
    ref = models.TextField()
    cents = models.IntegerField(default=100)

    class Meta:
        app_label = "shop"
        db_table = "payments"


def documented_view(create_payment):
    names = dict(
        __name__=__name__,
        onceward=onceward,
        json=json,
        connection=connection,
        JsonResponse=JsonResponse,
        create_payment=create_payment,
    )
    exec(example("django view"), names)
    return names["pay"]
