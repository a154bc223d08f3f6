"""Calls by themselves: long ones, those of a sampled trace, which a stream shared by many cannot tell, and leases."""

from __future__ import annotations

from typing import Any

import grpc
import grpc.aio

from ..v1 import lease_pb2, sequence_pb2
from ..v1.idempotency_pb2 import SessionRequest
from ..v1.idempotency_pb2_grpc import IdempotencyServiceStub
from .mailbox import BYTES_MAX

_Metadata = tuple[tuple[str, str], ...]
_SAMPLED = frozenset("13579bdf")


def goes_alone(size: int, traceparent: str) -> bool:
    """Whether a call of so many bytes is made by itself."""
    return size > BYTES_MAX or traceparent[-1:] in _SAMPLED


def call_alone(
    stub: IdempotencyServiceStub, request: SessionRequest, traceparent: str
) -> tuple[str, Any, Any, _Metadata]:
    """The name of the answer, the method, its message and its metadata."""
    name = request.WhichOneof("call")
    if name is None:
        raise ValueError("the request contains no call")
    return name, getattr(stub, name.title()), getattr(request, name), _metadata(traceparent)


def unary_method(channel: grpc.Channel | grpc.aio.Channel, method: str, traceparent: str) -> tuple[Any, _Metadata]:
    """A method such as `LeaseService/Acquire`, and its metadata."""
    service, name = method.split("/")
    messages: Any = lease_pb2 if service == "LeaseService" else sequence_pb2
    descriptor = messages.DESCRIPTOR.services_by_name[service].methods_by_name[name]
    call = channel.unary_unary(
        f"/onceward.v1.{method}",
        request_serializer=getattr(messages, descriptor.input_type.name).SerializeToString,
        response_deserializer=getattr(messages, descriptor.output_type.name).FromString,
    )
    return call, _metadata(traceparent)


def _metadata(traceparent: str) -> _Metadata:
    return (("traceparent", traceparent),) if traceparent else ()
