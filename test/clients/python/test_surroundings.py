"""What becomes of an effect where its process, its loop or its value gets in the way."""

import asyncio
import gc
import os
import threading
from dataclasses import dataclass, field
from typing import Any

import grpc
import pytest
from google.protobuf.wrappers_pb2 import StringValue
from support import until

import onceward
import onceward.grpc
from onceward import testing


@pytest.mark.parametrize("kind", [KeyboardInterrupt, SystemExit, TimeoutError])
def test_a_signal_while_the_result_is_stored(monkeypatch: pytest.MonkeyPatch, kind: type[BaseException]) -> None:
    """The result is stored first, and the caller leaves then."""
    complete, signals = testing.Memory._complete, [kind()]

    def interrupted(*args: Any) -> Any:
        if signals:
            raise signals.pop()
        return complete(*args)

    monkeypatch.setattr(testing.Memory, "_complete", interrupted)
    with testing.client() as client:
        with pytest.raises(kind):
            client.once("charge", "1", lambda: "receipt")
        assert client.once("charge", "1", lambda: "again", wait=0) == "receipt"


def test_a_process_that_may_start_no_more_threads(monkeypatch: pytest.MonkeyPatch) -> None:
    """Attempts are kept alive all the same."""
    renew, start, renewals = testing.Memory._renew, threading.Thread.start, []

    def refused(thread: threading.Thread) -> None:
        if thread.name == "onceward":
            raise RuntimeError("can't start new thread")
        start(thread)

    def counted(*args: Any) -> Any:
        renewals.append(args)
        return renew(*args)

    monkeypatch.setattr(threading.Thread, "start", refused)
    monkeypatch.setattr(testing.Memory, "_renew", counted)
    with testing.client(lease_time=0.3) as client:
        client.once("charge", "1", lambda: until(lambda: len(renewals) > 1))


@dataclass
class Receipt:
    """A value that raises when it is read, as those of databases do behind their transaction."""

    number: int
    paid_at: str = field(init=False)


def test_a_result_that_cannot_be_read() -> None:
    """The effect has run, and nobody has to look into that."""
    with testing.client() as client:
        with pytest.raises(onceward.NotStored, match="paid_at") as stored:
            client.once("charge", "1", lambda: Receipt(17))
        assert stored.value.result.number == 17
        with pytest.raises(onceward.NotRun) as gone:
            client.once("charge", "1", lambda: Receipt(18))
        assert gone.value.outcome == "RESULT_GONE"


def test_a_client_that_is_closed_by_its_effect(key: str) -> None:
    """The result is not stored, and the caller has it all the same."""
    client = onceward.Client()

    def charge() -> str:
        client.close()
        return "receipt"

    with pytest.raises(onceward.NotStored, match="the client was closed") as ended:
        client.once("charge", key, charge)
    assert ended.value.result == "receipt"


async def test_a_client_of_asyncio_that_is_closed_by_its_effect(key: str) -> None:
    """It is the same there."""
    client = onceward.AsyncClient()

    async def charge() -> str:
        await client.close()
        return "receipt"

    with pytest.raises(onceward.NotStored, match="the client was closed") as ended:
        await client.once("charge", key, charge)
    assert ended.value.result == "receipt"


class Declined(onceward.Fatal):
    """An error whose text is not what it is made of."""

    def __init__(self, code: int) -> None:
        super().__init__(f"declined: {code}")
        self.code = code


@pytest.mark.parametrize("error", [onceward.Retryable("no connection", after=60), Declined(17)])
async def test_an_error_that_several_effects_raise(error: Exception) -> None:
    """It says of each what it says of the first, such as that of a token that all of them wait for."""

    async def connect() -> str:
        raise error

    connecting = asyncio.ensure_future(connect())

    async def charge() -> str:
        return await connecting

    client = testing.async_client(wait=0)
    calls = [client.once("charge", str(number), charge) for number in range(3)]
    for raised in await asyncio.gather(*calls, return_exceptions=True):
        assert type(raised) is type(error)
        assert str(raised) == str(error)
        assert vars(raised).get("code") == vars(error).get("code")
    for number in range(3):
        with pytest.raises(onceward.NotRun) as told:
            await client.once("charge", str(number), charge)
        assert told.value.outcome in ("BACKING_OFF", "FAILED")


def test_loops_that_have_ended_leave_no_connections(key: str) -> None:
    """Such as those of `asyncio.run` in each request of a service that blocks."""
    client = onceward.AsyncClient()

    async def charge() -> str:
        return "receipt"

    async def call(number: int) -> str:
        return await client.once("charge", f"{key} {number}", charge)

    def files() -> int:
        gc.collect()
        return len(os.listdir("/proc/self/fd"))

    asyncio.run(call(0))
    before = files()
    for number in range(1, 30):
        asyncio.run(call(number))
    until(lambda: files() < before + 15)


def test_a_handler_that_says_it_has_failed_for_good() -> None:
    """Later calls of gRPC are told so, and no operator has to look."""

    def declined(request: StringValue, context: grpc.ServicerContext) -> StringValue:
        raise onceward.Fatal("the card was declined")

    handler = grpc.unary_unary_rpc_method_handler(declined, StringValue.FromString, StringValue.SerializeToString)
    with testing.client(wait=0) as client:
        guard = onceward.grpc.Once(client, {"/Pay/Charge": lambda request: request.value}, lambda context: "alice")
        details: Any = type("Details", (), {"method": "/Pay/Charge"})
        guarded = guard.intercept_service(lambda details: handler, details)
        ended = []
        for _ in range(2):
            context = Context()
            with pytest.raises(grpc.RpcError):
                guarded.unary_unary(StringValue(value="1"), context)
            ended.append(context.ended)
    assert ended[0] == grpc.StatusCode.UNKNOWN
    assert ended[1] == grpc.StatusCode.FAILED_PRECONDITION


class Context:
    """As much of a call's context as an error needs."""

    ended: grpc.StatusCode | None = None

    def set_trailing_metadata(self, metadata: Any) -> None:
        """Takes what goes with the error."""

    def abort(self, code: grpc.StatusCode, text: str) -> None:
        """Ends the call."""
        self.ended = code
        raise grpc.RpcError(text)
