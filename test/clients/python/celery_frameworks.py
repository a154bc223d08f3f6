"""Celery tasks of a Flask or Django app, on a quorum queue of RabbitMQ. As a program, it sends the named tasks.

Each task's provider is unavailable twice. The worker prints every run of an effect, and how each task ended.
"""

import os
import sys
from typing import Any

import celery
import flask
from django.db import transaction
from kombu import Exchange, Queue

import onceward
import onceward.celery

FRAMEWORK = os.environ["FRAMEWORK"]
flask_app = flask.Flask("shop")
client = onceward.Client(namespace="shop")


class FlaskTask(celery.Task):
    """Like the class in Flask's guide, it calls `run` and not the next `__call__`."""

    def __call__(self, *args: Any, **named: Any) -> Any:
        with flask_app.app_context():
            return self.run(*args, **named)


app = celery.Celery("shop", broker=os.environ["AMQP_URL"], **({"task_cls": FlaskTask} if FRAMEWORK == "flask" else {}))
app.conf.update(
    task_queues=[Queue(FRAMEWORK, Exchange(FRAMEWORK, "topic"), FRAMEWORK, queue_arguments={"x-queue-type": "quorum"})],
    task_default_queue=FRAMEWORK,
    task_default_exchange=FRAMEWORK,
    task_default_exchange_type="topic",
    task_default_routing_key=FRAMEWORK,
    broker_transport_options={"confirm_publish": True},
    worker_enable_remote_control=False,
)


def report(line: str) -> None:
    os.write(1, f"{line}\n".encode())  # Celery redirects sys.stdout.


@celery.signals.worker_ready.connect
def report_ready(**_: object) -> None:
    report("ready")


@celery.signals.task_postrun.connect
def report_end(task: celery.Task, state: str, **_: object) -> None:
    if state != "RETRY":
        report(f"{task.name} ended {state}")


def charge(task: celery.Task, order: str) -> None:
    def effect() -> None:
        if FRAMEWORK == "flask":
            assert flask.current_app.name == "shop"
        if onceward.attempt().number <= 2:
            report(f"{task.name} unavailable")
            raise onceward.Retryable("the provider is unavailable", after=3)
        report(f"{task.name} charged")

    client.once("charge", order, effect)


class FlaskFirst(FlaskTask, onceward.celery.Task):
    pass


class FlaskLast(onceward.celery.Task, FlaskTask):
    pass


OPTIONS: dict[str, dict[str, Any]] = {
    "plain": {"base": onceward.celery.Task},
    "flask-first": {"base": FlaskFirst},
    "flask-last": {"base": FlaskLast},
    "autoretry": {"base": onceward.celery.Task, "autoretry_for": (Exception,)},
}
for name, options in OPTIONS.items():
    app.task(name=name, bind=True, max_retries=0, **options)(charge)


def main(order: str, *names: str) -> None:
    for name in names:
        if FRAMEWORK == "flask":
            app.tasks[name].delay(f"{order}/{name}")
        else:
            with transaction.atomic():
                app.tasks[name].delay_on_commit(f"{order}/{name}")


if __name__ == "__main__":
    main(*sys.argv[1:])
