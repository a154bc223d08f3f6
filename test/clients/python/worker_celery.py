"""Celery tasks, and a provider that kills the worker process during its first call."""

import os
import signal
from types import SimpleNamespace

import redis
from celery import Celery, Task
from support import LONG_LEASE, example

import onceward

url = f"redis+socket://{os.environ['TEST_REDIS']}"
app = Celery("worker_celery", broker=url, backend=url)
app.conf.task_annotations = {"worker_celery.charge": {"max_retries": 0}}
calls = redis.Redis(unix_socket_path=os.environ["TEST_REDIS"])
client = onceward.Client(lease_time=3)


def unreliable(payment, cents, key):
    count = calls.rpush(payment, key)
    if count == 1:
        os.kill(os.getpid(), signal.SIGKILL)
    if count == 2:
        raise ConnectionError
    return "receipt"


provider = SimpleNamespace(charge=unreliable)
exec(example("celery"))


@app.task(bind=True, acks_late=True)
@client.once("charge", key=lambda self, order: order, **LONG_LEASE)
def retries_itself(self, order):
    if not self.request.retries:
        raise self.retry(countdown=0)
    return "receipt"


@app.task(bind=True, base=onceward.celery.Task, max_retries=1)
def fails(self, order, how):
    def effect():
        calls.rpush(order, self.request.retries)
        if how == "fatal":
            raise onceward.Fatal(how)
        if how == "exhausted":
            raise self.retry(exc=ConnectionError(how), countdown=0)

    client.once("charge", order, effect, **LONG_LEASE)
    raise ValueError(how)


@app.task(base=onceward.celery.Task, soft_time_limit=2)
def meets_busy_key(order, **options):
    calls.rpush(order, "try")
    return client.once("charge", order, lambda: "again", **options)


@app.task(base=onceward.celery.Task)
def wraps_errors(order):
    try:
        return meets_busy_key(order)
    except Exception as error:
        raise RuntimeError("the payment failed") from error


class Impatient(onceward.celery.Task):
    """Records each retry's delay instead of waiting for it."""

    def signature_from_request(self, request, countdown, **options):
        calls.rpush(f"delays {request.args[0]}", int(countdown))
        return super().signature_from_request(request, **options)


class CallsRun(Task):
    """Like the class in Flask's guide, it skips the next `__call__`."""

    def __call__(self, *args, **named):
        return self.run(*args, **named)


class Combined(CallsRun, Impatient):
    pass


@app.task(bind=True, base=Combined, max_retries=0, autoretry_for=(Exception,))
@client.once("charge", key=lambda self, order: order, **LONG_LEASE)
def meets_outage(self, order):
    if onceward.attempt().number <= 8:
        raise ConnectionError
    return [self.request.retries, self.request.headers["tenant"], "x-death" in self.request.headers]
