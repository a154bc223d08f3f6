"""Helpers for unary gRPC calls.

Most idempotency calls share one Session stream. A call is sent as a unary RPC instead if it is too large for the
stream, or if it belongs to a sampled trace, because the stream cannot carry a `traceparent` header for each call.
Calls to the lease, sequence and inbox services are always unary.
"""

from __future__ import annotations

from typing import Any

import grpc
import grpc.aio

from ..v1 import inbox_pb2, lease_pb2, sequence_pb2
from ..v1.idempotency_pb2 import SessionRequest
from ..v1.idempotency_pb2_grpc import IdempotencyServiceStub
from .mailbox import BYTES_MAX

_MESSAGES: dict[str, Any] = {"InboxService": inbox_pb2, "LeaseService": lease_pb2, "SequenceService": sequence_pb2}
_SAMPLED = frozenset("13579bdf")


def goes_alone(size: int, traceparent: str) -> bool:
    """Whether a call must be unary: its `size` in bytes is too large for the stream, or its trace is sampled.

    The sampled flag is the lowest bit of `traceparent`, so it is set if the last hex digit is odd.
    """
    return size > BYTES_MAX or traceparent[-1:] in _SAMPLED


def call_alone(stub: IdempotencyServiceStub, request: SessionRequest) -> tuple[str, Any, Any]:
    """Converts a Session request to a unary call: returns the response's field name, the method and its request."""
    name = request.WhichOneof("call")
    if name is None:
        raise ValueError("the request contains no call")
    return name, getattr(stub, name.title()), getattr(request, name)


def unary_method(channel: grpc.Channel | grpc.aio.Channel, method: str) -> Any:
    """Returns a callable for a unary RPC, given a name such as `LeaseService/Acquire`."""
    service, name = method.split("/")
    messages = _MESSAGES[service]
    descriptor = messages.DESCRIPTOR.services_by_name[service].methods_by_name[name]
    return channel.unary_unary(
        f"/onceward.v1.{method}",
        request_serializer=getattr(messages, descriptor.input_type.name).SerializeToString,
        response_deserializer=getattr(messages, descriptor.output_type.name).FromString,
    )


def metadata_of(token: str, traceparent: str = "") -> tuple[tuple[str, str], ...]:
    """Returns the gRPC metadata for a call or stream, without the headers that would be empty."""
    headers = (("authorization", token and f"Bearer {token}"), ("traceparent", traceparent))
    return tuple(header for header in headers if header[1])
