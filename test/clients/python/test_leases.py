"""Leases, in both clients."""

import asyncio
import os
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
from support import until

import onceward
from onceward import _lease
from onceward.v1 import lease_pb2 as pb
from onceward.v1.lease_pb2_grpc import LeaseServiceServicer, LeaseServiceStub, add_LeaseServiceServicer_to_server

HOUR_MS = 3_600_000


def test_a_lease(client: onceward.Client, key: str) -> None:
    """One holder at a time, and the token rises."""
    with client.lease(key, ttl=300) as first, pytest.raises(onceward.NotRun, match="is held by"):
        client.lease(key, wait=0).__enter__()
    with client.lease(key, wait=0) as second:
        assert second.token > first.token


async def test_a_lease_that_is_lost(aclient: onceward.AsyncClient, key: str) -> None:
    """Its block is cancelled."""
    with pytest.raises(onceward.LeaseLost):
        async with aclient.lease(key, ttl=0.3) as lease:
            with grpc.insecure_channel(os.environ["ONCEWARD_ADDRESS"]) as channel:
                LeaseServiceStub(channel).ForceRelease(pb.ForceReleaseRequest(resource=key, reason="test"), timeout=5)
            await asyncio.sleep(30)
    assert lease.lost
    await asyncio.sleep(0)  # The task is not cancelled any more.


class SlowLeases(LeaseServiceServicer):
    """Grants an hour in one RPC, and moves the client's clock by that hour before it responds."""

    def __init__(self, slow_rpc: str) -> None:
        self.slow_rpc = slow_rpc
        self.now = 0.0

    def validity_ms(self, rpc: str) -> int:
        if rpc != self.slow_rpc:
            return 300
        self.now += HOUR_MS / 1000
        return HOUR_MS

    def Acquire(self, request, context):
        return pb.AcquireResponse(outcome="ACQUIRED", validity_ms=self.validity_ms("Acquire"))

    def Renew(self, request, context):
        return pb.LeaseServiceRenewResponse(outcome="RENEWED", validity_ms=self.validity_ms("Renew"))

    def Release(self, request, context):
        return pb.LeaseServiceReleaseResponse()


@pytest.mark.parametrize("slow_rpc", ["Acquire", "Renew"])
def test_a_lease_that_expired_during_a_response_is_lost(slow_rpc: str, monkeypatch: pytest.MonkeyPatch) -> None:
    store = SlowLeases(slow_rpc)
    monkeypatch.setattr(_lease, "monotonic", lambda: store.now)
    server = grpc.server(ThreadPoolExecutor(1))
    add_LeaseServiceServicer_to_server(store, server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        with (
            onceward.Client(f"127.0.0.1:{port}") as client,
            pytest.raises(onceward.LeaseLost),
            client.lease("job", wait=0) as lease,
        ):
            until(lambda: lease.lost)
    finally:
        server.stop(None)
    assert store.now > 0
