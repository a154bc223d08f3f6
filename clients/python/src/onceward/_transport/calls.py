"""Calls by themselves: long ones, those of a sampled trace, which a stream shared by many cannot tell, and leases."""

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
    """Whether a call of so many bytes is made by itself."""
    return size > BYTES_MAX or traceparent[-1:] in _SAMPLED


def call_alone(stub: IdempotencyServiceStub, request: SessionRequest) -> tuple[str, Any, Any]:
    """The name of the answer, the method and its message."""
    name = request.WhichOneof("call")
    if name is None:
        raise ValueError("the request contains no call")
    return name, getattr(stub, name.title()), getattr(request, name)


def unary_method(channel: grpc.Channel | grpc.aio.Channel, method: str) -> Any:
    """A method such as `LeaseService/Acquire`."""
    service, name = method.split("/")
    messages = _MESSAGES[service]
    descriptor = messages.DESCRIPTOR.services_by_name[service].methods_by_name[name]
    return channel.unary_unary(
        f"/onceward.v1.{method}",
        request_serializer=getattr(messages, descriptor.input_type.name).SerializeToString,
        response_deserializer=getattr(messages, descriptor.output_type.name).FromString,
    )


def metadata_of(token: str, traceparent: str = "") -> tuple[tuple[str, str], ...]:
    """The headers of a call or stream."""
    headers = (("authorization", token and f"Bearer {token}"), ("traceparent", traceparent))
    return tuple(header for header in headers if header[1])
