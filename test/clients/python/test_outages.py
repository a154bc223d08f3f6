"""An outage holds no key whose effect never started, and loses no known outcome.

The outages are longer than the lease and than every timeout, which are all scaled down.
"""

import asyncio
import contextlib
import os
import socket
import subprocess
import sys
import threading
import time

import grpc
import pytest
from support import record_of, until

import onceward
from onceward import _complete, testing
from onceward._transport import recovery, sidecar
from onceward._transport.status import CallError
from onceward.v1.types_pb2 import Record

LEASE = 0.2


class Relay:
    """A TCP proxy for the sidecar that can drop its responses."""

    def __init__(self):
        self._server = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self._server.getsockname()[1]}"
        self.state = "up"
        self._sockets = []
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        host, port = os.environ["ONCEWARD_ADDRESS"].rsplit(":", 1)
        with contextlib.suppress(OSError):
            while near := self._server.accept()[0]:
                if self.state == "down":
                    near.close()
                    continue
                far = socket.create_connection((host, int(port)))
                self._sockets += [near, far]
                for pair in ((near, far, False), (far, near, True)):
                    threading.Thread(target=self._copy, args=pair, daemon=True).start()

    def _copy(self, source, target, is_response):
        with source, contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if not (is_response and self.state == "mute"):
                    target.sendall(data)

    def cut(self, state="down"):
        self.state = state
        for end in list(self._sockets):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def cut_after_begin(self, key, seconds=None):
        """Lets the Begin through, loses its response, and is then down: for that long, or until told otherwise."""

        def cut():
            until(lambda: state_of(key) != Record.STATE_UNSPECIFIED)
            self.cut()
            if seconds is not None:
                time.sleep(seconds)
                self.state = "up"

        self.state = "mute"
        (cutting := threading.Thread(target=cut)).start()
        return cutting

    def close(self):
        self._server.shutdown(socket.SHUT_RDWR)
        self._server.close()
        self.cut()


def state_of(key):
    return record_of(key, key).state


@pytest.fixture
def relay():
    with contextlib.closing(Relay()) as relay:
        yield relay


@pytest.fixture(params=["threads", "asyncio"])
async def once(request, relay, key):
    """Calls `once` through the relay, on a connection that is already open."""
    is_async = request.param == "asyncio"
    client = (onceward.AsyncClient if is_async else onceward.Client)(relay.address, lease_time=LEASE)

    def call(function, *args):
        return function(*args) if is_async else asyncio.to_thread(function, *args)

    await call(client.once, "connect", key, str)
    yield lambda effect: call(client.once, key, key, effect)
    await call(client.close)


@pytest.fixture
def short_timeouts(monkeypatch):
    for module, name in ((sidecar, "CALL_TIMEOUT"), (sidecar, "_FIRST_TIMEOUT"), (_complete, "_COMPLETE_TIMEOUT")):
        monkeypatch.setattr(module, name, 0.5)
    return monkeypatch


async def test_a_lost_begin_is_released_after_the_outage(once, relay, key, short_timeouts):
    cutting = relay.cut_after_begin(key)
    with pytest.raises(onceward.NotRun, match="unavailable"):
        await once(lambda: 1 / 0)
    short_timeouts.undo()
    await asyncio.to_thread(cutting.join)
    await asyncio.sleep(LEASE)
    relay.state = "up"
    await asyncio.to_thread(until, lambda: state_of(key) == Record.RETRYABLE)
    assert await once(lambda: "receipt") == "receipt"


async def test_a_begin_that_outlasts_its_own_lease_starts_again(once, relay, key, monkeypatch):
    monkeypatch.setattr(sidecar, "CALL_TIMEOUT", 60)
    relay.cut_after_begin(key, seconds=2 * LEASE)
    assert await once(lambda: onceward.attempt().maybe_executed) is False


@pytest.mark.parametrize("error", [None, onceward.Retryable])
async def test_an_outcome_is_stored_after_the_outage(once, relay, key, monkeypatch, error):
    def effect():
        relay.cut()
        if error:
            raise error

    monkeypatch.setattr(_complete, "_COMPLETE_TIMEOUT", 2 * LEASE)
    with pytest.raises(error or onceward.NotStored):
        await once(effect)
    await asyncio.sleep(LEASE)
    relay.state = "up"
    await asyncio.to_thread(until, lambda: state_of(key) == (Record.RETRYABLE if error else Record.SUCCEEDED))


class FailingShard(testing.Memory):
    """Fails the Completes of keys that start with `down`."""

    down = ""

    async def ask(self, request, timeout, traceparent):
        if request.HasField("complete") and request.complete.address.key.startswith(self.down):
            raise CallError(grpc.StatusCode.UNAVAILABLE, "the shard is down")
        return await super().ask(request, timeout, traceparent)

    def stored(self):
        return sum(kept.state == Record.SUCCEEDED for kept in list(self._kept.values()))


@pytest.fixture
def shard(monkeypatch):
    monkeypatch.setattr(_complete, "_COMPLETE_TIMEOUT", 0)
    return FailingShard()


def fail_to_store(shard, keys):
    client = testing.client()
    client._connect = lambda endpoint: shard
    assert {client.handle("pay", key, str).outcome for key in keys} == {"NO_ANSWER"}
    return client


def test_one_failing_shard_does_not_block_the_others(shard, caplog):
    with fail_to_store(shard, [f"{name}{number}" for number in range(100) for name in "ab"]):
        shard.down = "b"
        until(lambda: shard.stored() == 100)
    assert "closed with 100 call(s)" in caplog.text


def test_close_makes_a_last_try(shard, caplog):
    with fail_to_store(shard, range(1, 101)):
        shard.down = "none"
    assert (shard.stored(), caplog.text) == (100, "")


def test_close_makes_a_last_try_during_a_failing_round(shard, caplog):
    client = fail_to_store(shard, ["1"])
    background, in_flight = client._sidecar().recovery, threading.Event()

    async def fail_after_close(*_):
        del shard.ask
        in_flight.set()
        until(lambda: background._is_closing)
        shard.down = "none"
        raise CallError(grpc.StatusCode.UNAVAILABLE, "the shard was down")

    with client:
        shard.ask = fail_after_close
        until(in_flight.is_set)
    assert (shard.stored(), caplog.text) == (1, "")


def test_close_makes_a_last_try_at_the_end_of_a_failed_round(shard, caplog):
    client = fail_to_store(shard, ["1"])
    background, has_failed = client._sidecar().recovery, threading.Event()

    def take_after_close():
        if not background._tries_left:
            del background._take
            has_failed.set()
            until(lambda: background._is_closing)
            shard.down = "none"
        return recovery.Recovery._take(background)

    with client:
        background._take = take_after_close
        until(has_failed.is_set)
    assert (shard.stored(), caplog.text) == (1, "")


@pytest.mark.parametrize(("bound", "kept"), [("ENTRIES_MAX", 3), ("BYTES_MAX", 0), ("AGE_MAX", 0)])
def test_the_background_work_is_bounded(shard, caplog, monkeypatch, bound, kept):
    monkeypatch.setattr(recovery, bound, kept)
    with fail_to_store(shard, range(1, 11)):
        shard.down = "none"
    assert (shard.stored(), caplog.text.count("stopped retrying")) == (kept, 1)


def test_a_begin_that_was_never_sent_is_not_kept(relay, short_timeouts, caplog):
    relay.cut()
    with onceward.Client(relay.address) as client:
        assert client.handle("pay", "1", str).outcome == "NO_ANSWER"
    assert caplog.text == ""


def test_a_finished_program_exits():
    program = """
import asyncio, onceward, test_outages as t
t._complete._COMPLETE_TIMEOUT = 0
t.fail_to_store(t.FailingShard(), ["1"])
client = onceward.testing.async_client()
client._connect = lambda endpoint: t.FailingShard()
print(asyncio.run(client.handle("pay", "1", str)).outcome)
"""
    ended = subprocess.run([sys.executable, "-c", program], capture_output=True, timeout=120, check=True, text=True)
    assert (ended.stdout, ended.stderr) == ("NO_ANSWER\n", "")
