"""The cause of an unknown outcome names the application's error, and not a wrapper of this package."""

import grpc
import pytest
from support import record_of, serving_grpc

import onceward


def test_a_grpc_handler_saves_the_type_of_its_exception(client: onceward.Client, key: str) -> None:
    def charge(request: bytes, context: grpc.ServicerContext) -> bytes:
        raise TimeoutError("card 4242")

    with serving_grpc(client, grpc.unary_unary_rpc_method_handler(charge)) as call:
        assert call(key).code() is grpc.StatusCode.UNKNOWN
    record = record_of("Pay/Charge", f"2bd806c97f0e00af1a1fc3328fa763a9:{key}")
    assert record.checkpoint.name == "onceward:cause effect failed with TimeoutError"


def test_nested_calls_save_the_type_of_the_innermost_error(client: onceward.Client, key: str) -> None:
    def charge() -> None:
        raise onceward.Fatal("card 4242")

    with pytest.raises(onceward.EffectError):
        client.once("order", key, lambda: client.once("pay", key, lambda: client.once("charge", key, charge)))
    assert record_of("order", key).checkpoint.name == "onceward:cause effect failed with Fatal"
