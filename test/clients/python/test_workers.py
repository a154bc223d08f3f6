"""The client in real gunicorn and Celery worker processes."""

import contextlib
import os
import signal
import socket
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import celery
import dramatiq
import httpx
import pytest
import worker_celery
from celery.exceptions import Reject
from dramatiq.brokers.stub import StubBroker
from support import LONG_LEASE, running, until

import onceward
from onceward._transport import connection


@contextlib.contextmanager
def stacks_on_timeout(server):
    """Makes the processes of worker_flask.py print their stacks."""
    try:
        yield
    except TimeoutError, httpx.TimeoutException:
        os.killpg(server.pid, signal.SIGURG)
        time.sleep(2)
        raise


@pytest.mark.parametrize(
    "flags", ["--preload", "-k gevent", "--preload -k gevent", "--preload -k gevent -c worker_patch.py"]
)
def test_gunicorn_replays_after_an_incomplete_body(key, flags):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        fd, (host, port) = listener.fileno(), listener.getsockname()
        options = f"--no-control-socket -w 2 -t 300 -b fd://{fd} {flags}".split()
        with running("gunicorn", *options, "worker_flask:app", pass_fds=[fd]) as server, stacks_on_timeout(server):
            with socket.create_connection((host, port), timeout=120) as cut:
                cut.sendall(
                    f"POST /pay HTTP/1.1\r\nhost: x\r\nidempotency-key: {key}\r\ncontent-length: 2\r\n\r\n{{".encode()
                )
                cut.shutdown(socket.SHUT_WR)
                assert b" 400 " in cut.recv(1024)
            with httpx.Client(headers={"idempotency-key": key}, timeout=60) as http, ThreadPoolExecutor(8) as pool:
                ids = set(pool.map(lambda _: http.post(f"http://{host}:{port}/pay", json={}).json()["id"], range(8)))
    assert len(ids) == 1


FORKS = """
import multiprocessing, onceward, os, sys, threading, time
client, key = onceward.Client(wait=300), sys.argv[1]

def charge():
    return client.once("charge", key, os.getpid)

def in_child():
    with multiprocessing.get_context("fork").Pool(1) as pool:
        return pool.apply(charge)

for _ in range(3):
    assert charge() == in_child() == os.getpid()

client.handle("busy", key, lambda: 1 / 0, lease_time=300)
threading.Thread(target=client.once, args=("busy", key, print), daemon=True).start()
try:
    while in_child():
        time.sleep(0.1)
except RuntimeError as error:
    print(error, flush=True)
os._exit(0)
"""


def test_a_fork_works_between_calls_and_is_rejected_during_one(key):
    output = subprocess.check_output([sys.executable, "-c", FORKS, key], timeout=120, text=True)
    assert "make the first call after the fork" in output


GEVENT_FORKS = """
from gevent import get_hub, monkey
monkey.patch_all()
import os, sys
tasks = []
os.register_at_fork(before=lambda: tasks.append(len(get_hub().threadpool)))  # Runs after the client's hook.
import onceward
client = onceward.Client()
for _ in range(20):
    client.once("charge", sys.argv[1], os.getpid)
    if os.fork() == 0:  # Not waited for: gevent's waitpid can miss a child that exits this early.
        os._exit(0)
print(max(tasks), flush=True)
os._exit(0)
"""


def test_a_fork_under_gevent_waits_for_the_thread_that_takes_grpcs_lock(key):
    assert subprocess.check_output([sys.executable, "-c", GEVENT_FORKS, key], timeout=120, text=True) == "0\n"


REPEATED_FORKS = """
import onceward, os, signal, sys
client = onceward.Client()

def charge_and_fork(depth):
    client.once("charge", sys.argv[1], os.getpid)
    if depth == 0:
        return
    if (pid := os.fork()) == 0:
        signal.alarm(60)  # Ends a child that hangs.
        charge_and_fork(depth - 1)
        os._exit(0)
    assert os.waitpid(pid, 0)[1] == 0

for _ in range(10):
    charge_and_fork(2)
"""


@pytest.mark.parametrize("fork_support", [{}, {"GRPC_ENABLE_FORK_SUPPORT": "0"}, {"GRPC_ENABLE_FORK_SUPPORT": "1"}])
def test_children_and_grandchildren_work_after_a_fork_right_after_a_call(key, fork_support):
    subprocess.run([sys.executable, "-c", REPEATED_FORKS, key], env=os.environ | fork_support, timeout=240, check=True)


@pytest.fixture(scope="module")
def tasks():
    with running("celery", "-A", "worker_celery", "worker", "-c", "1", "--without-mingle", "--without-gossip"):
        yield worker_celery


def test_the_documented_task_survives_a_killed_worker_without_max_retries(tasks, key):
    assert [tasks.charge.delay(key, 100).get(timeout=120) for _ in range(2)] == ["receipt"] * 2
    keys = tasks.calls.lrange(key, 0, -1)
    assert keys == [keys[0]] * 3


@pytest.mark.parametrize(
    ("task", "options"), [("meets_busy_key", {}), ("meets_busy_key", {"wait": 60}), ("wraps_errors", {})]
)
def test_a_busy_key_does_not_fail_a_task(tasks, client, key, task, options):
    sent = []

    def outlast_the_first_try():
        sent.append(getattr(tasks, task).delay(key, **options))
        until(lambda: tasks.calls.llen(key) > 1)
        return "receipt"

    client.once("charge", key, outlast_the_first_try)
    assert sent[0].get(timeout=120) == "receipt"


def test_celery_backs_off_after_unclassified_errors(tasks, key):
    """A retry keeps the headers, except the one with which RabbitMQ 3 would drop it."""
    headers = {"tenant": "a", "x-death": [{"reason": "expired"}]}
    assert tasks.meets_outage.apply_async([key], headers=headers).get(timeout=120) == [0, "a", False]
    assert list(map(int, tasks.calls.lrange(f"delays {key}", 0, -1))) == [1, 2, 4, 8, 16, 32, 60, 60]


@pytest.mark.parametrize("bases", [(celery.Task,), (onceward.celery.Task,), (worker_celery.Combined,)])
def test_a_task_inherits_from_its_apps_class_when_called_directly_or_eagerly(bases):
    def in_context(self, *args):
        return ["in context", self.run(*args)]

    task_cls = type("InContext", bases, {"__call__": in_context, "max_retries": 7})
    app = celery.Celery(broker="memory://", task_cls=task_cls, set_as_current=False)

    @app.task(base=onceward.celery.Task, shared=False)
    def double(number):
        return 2 * number

    assert double(2) == double.apply([2]).get() == ["in context", 4]
    assert (double.max_retries, double.acks_late) == (7, True)
    with mock.patch.object(double.__class__, "run", return_value="mocked"):
        assert double(2) == ["in context", "mocked"]


def test_the_apps_task_class_is_initialized():
    def initialize(self):
        self.rate = 3

    app = celery.Celery(task_cls=type("Rated", (celery.Task,), {"__init__": initialize}), set_as_current=False)

    @app.task(base=onceward.celery.Task, bind=True, shared=False)
    def convert(self, cents):
        return self.rate * cents

    assert convert(2) == 6


def test_a_retry_that_cannot_be_sent_is_requeued_despite_autoretry_for(client, key):
    def charge():
        raise onceward.Retryable("busy")

    app = celery.Celery(broker="memory://", set_as_current=False)

    @app.task(base=onceward.celery.Task, shared=False, autoretry_for=(Exception,), dont_autoretry_for=(KeyError,))
    def pay():
        client.once("charge", key, charge)

    pay.push_request(id=key, called_directly=False, args=(), kwargs={})
    with mock.patch.object(pay, "apply_async", side_effect=OSError), pytest.raises(Reject) as raised:
        pay.run()
    assert raised.value.requeue


def test_celerys_own_retry_does_not_wait_for_the_lease(tasks, key):
    assert tasks.retries_itself.delay(key).get(timeout=120) == "receipt"


@pytest.mark.parametrize(("how", "runs"), [("fatal", 1), ("exhausted", 2), ("outside once", 1)])
def test_a_permanent_error_fails_the_task(tasks, key, how, runs):
    error = tasks.fails.delay(key, how).get(timeout=120, propagate=False)
    assert (str(error), tasks.calls.llen(key)) == (how, runs)


def test_a_thread_that_starts_during_the_scan_is_found(tmp_path, monkeypatch):
    (tmp_path / "new").write_text("grpc_shutdown")
    scans = iter([[tmp_path / "ended"], [tmp_path / "new"]])
    monkeypatch.setattr(connection.glob, "glob", lambda pattern: next(scans))
    assert connection._has_grpc_threads()


def test_dramatiq_retries_after_its_time_limit_without_waiting_for_the_lease(client, key):
    broker, receipts = StubBroker(), []
    broker.emit_after("process_boot")

    def charge():
        until(lambda: onceward.attempt().number > 1)
        return "receipt"

    @dramatiq.actor(broker=broker, max_retries=5, time_limit=1000, min_backoff=10, max_backoff=20)
    def pay():
        receipts.append(client.once("charge", key, charge, **LONG_LEASE))

    worker = dramatiq.Worker(broker, worker_threads=1, worker_timeout=50)
    worker.start()
    try:
        pay.send()
        broker.join(pay.queue_name, timeout=120_000)
    finally:
        worker.stop()
    assert receipts == ["receipt"]
