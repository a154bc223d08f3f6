"""Leases, in both clients."""

import asyncio
import os

import grpc
import pytest

import onceward
from onceward.v1.lease_pb2 import ForceReleaseRequest
from onceward.v1.lease_pb2_grpc import LeaseServiceStub


def test_a_lease(client: onceward.Client, key: str) -> None:
    """One holder at a time, and the token rises."""
    with client.lease(key, ttl=5) as first, pytest.raises(onceward.NotRun, match="is held by"):
        client.lease(key, wait=0).__enter__()
    with client.lease(key, wait=0) as second:
        assert second.token > first.token


async def test_a_lease_that_is_lost(aclient: onceward.AsyncClient, key: str) -> None:
    """Its block is cancelled."""
    with pytest.raises(onceward.LeaseLost):
        async with aclient.lease(key, ttl=0.3) as lease:
            with grpc.insecure_channel(os.environ["ONCEWARD_ADDRESS"]) as channel:
                LeaseServiceStub(channel).ForceRelease(ForceReleaseRequest(resource=key, reason="test"), timeout=5)
            await asyncio.sleep(30)
    assert lease.lost
    await asyncio.sleep(0)  # The task is not cancelled any more.
