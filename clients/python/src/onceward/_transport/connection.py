"""Where the sidecar is, and how it is reached. TLS and credentials belong here."""

from __future__ import annotations

import os
from typing import Any

import grpc
import grpc.aio

DEFAULT_ADDRESS = "127.0.0.1:7600"
_OPTIONS: list[tuple[str, Any]] = [
    ("grpc.enable_http_proxy", 0),  # The sidecar stands beside the service: no proxy is on the way.
    ("grpc.use_local_subchannel_pool", 1),  # Two clients do not share a connection that one of them closes.
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 2000),
]


def address_of(given: str | None) -> str:
    """The address that a client is given, or ONCEWARD_ADDRESS, or the sidecar's default."""
    address = given or os.environ.get("ONCEWARD_ADDRESS") or DEFAULT_ADDRESS
    scheme, found, rest = address.partition("://")
    if found:
        raise ValueError(f"the sidecar speaks gRPC: the address is {address!r}, and has to be {rest.rstrip('/')!r}")
    if scheme != "unix" and not address.startswith("unix:") and not address.rpartition(":")[2].isdecimal():
        raise ValueError(f"the address of the sidecar is {address!r}, and has to be host:port or unix:/path")
    return address


_processes: set[int] = set()
"""The process that has opened a channel, and those that it was forked from."""


def _check_process() -> None:
    """gRPC's threads do not come along in a fork: the child hangs or aborts, but not always."""
    _processes.add(os.getpid())
    if len(_processes) > 1:
        raise RuntimeError(
            "onceward was called before this process was forked, and gRPC does not survive that: "
            "make the first call after the fork, or start processes by spawn"
        )


def open_channel(address: str) -> grpc.Channel:
    """A channel for threads."""
    _check_process()
    return grpc.insecure_channel(address, options=_OPTIONS)


def open_async_channel(address: str) -> grpc.aio.Channel:
    """A channel for the running event loop."""
    _check_process()
    return grpc.aio.insecure_channel(address, options=_OPTIONS)
