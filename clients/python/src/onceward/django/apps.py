"""The Django application, which exists for its migration."""

from django.apps import AppConfig


class OncewardConfig(AppConfig):  # type: ignore[misc]  # Django has no type annotations.
    name = "onceward.django"
    label = "onceward"
