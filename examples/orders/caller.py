"""Handles one message with only generated gRPC stubs, and prints the outcome. Run it in the folder with proto/."""

import json
import os
import secrets
import signal
import sqlite3
import sys
import time
from typing import Any

import grpc

sys.path.insert(0, "proto")
pb, pb_grpc = grpc.protos_and_services("onceward/v1/idempotency.proto")
lease_pb, lease_grpc = grpc.protos_and_services("onceward/v1/lease.proto")
channel = grpc.insecure_channel(os.environ["ONCEWARD_ADDRESS"])
records = pb_grpc.IdempotencyServiceStub(channel)
leases = lease_grpc.LeaseServiceStub(channel)


def call(method: Any, request: Any) -> Any:
    """Sends the same request until it gets a response, for about a minute. Every call here is safe to repeat."""
    give_up = time.monotonic() + 60
    while True:
        try:
            return method(request, timeout=35, metadata=[("traceparent", os.environ["TRACEPARENT"])])
        except grpc.RpcError as error:
            transient = error.code().name in ("UNAVAILABLE", "DEADLINE_EXCEEDED", "RESOURCE_EXHAUSTED")
            if not transient or time.monotonic() > give_up:
                raise
            time.sleep(0.2)


def append(message: dict[str, Any], token: int) -> bool:
    """The effect. The ledger rejects the write if a later holder of the lease has already written."""
    with sqlite3.connect(os.environ["LEDGER"]) as ledger:
        sql = """INSERT INTO ledger SELECT :operation, :key, 'Python', :token
                 WHERE NOT EXISTS (SELECT 1 FROM ledger WHERE token > :token)"""
        return ledger.execute(sql, {**message, "token": token}).rowcount == 1


def handle(message: dict[str, Any], token: int) -> str:
    address = {"namespace": "shop", **{name: message[name] for name in ("operation", "stream", "key")}}
    begin = pb.BeginRequest(
        address=address,
        fingerprint={"json": json.dumps(message["body"])},
        attempt_id=secrets.token_hex(16),
        lapse_policy="HOLD",  # after a crash, do not run the effect again
        ordering={"mode": message["mode"], "sequence": message["sequence"]},
        wait_ms=30_000,  # for an attempt that is still running
    )
    begun = call(records.Begin, begin)
    if begun.outcome != pb.BeginResponse.STARTED:
        return str(pb.BeginResponse.Outcome.Name(begun.outcome))
    written = append(message, token)  # an effect that can outlast its lease must also call Renew
    if message.get("crash"):
        os.kill(os.getpid(), signal.SIGKILL)
    kind = "SUCCEEDED" if written else "FAILED"
    call(records.Complete, pb.CompleteRequest(address=address, fencing_token=begun.attempt.fencing_token, kind=kind))
    return "ran" if written else "FAILED"


resource = {"namespace": "shop", "resource": "ledger"}
lease = call(leases.Acquire, lease_pb.AcquireRequest(**resource, attempt_id=secrets.token_hex(16), wait_ms=30_000))
if lease.outcome != lease_pb.AcquireResponse.ACQUIRED:
    sys.exit("another caller still holds the ledger's lease")
try:
    print(handle(json.loads(sys.argv[1]), lease.fencing_token))
finally:
    held = {"lease_id": lease.lease_id, "fencing_token": lease.fencing_token}
    call(leases.Release, lease_pb.LeaseServiceReleaseRequest(**resource, **held))
