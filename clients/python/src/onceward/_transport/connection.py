"""Opens gRPC channels, and detects forks that would break them."""

from __future__ import annotations

import functools
import importlib
import os
import sys
import time
import weakref
from typing import Any

import grpc
import grpc.aio

from .credentials import Tls, system_cas

_OPTIONS: list[tuple[str, Any]] = [
    ("grpc.enable_http_proxy", 0),  # The sidecar stands beside the service: no proxy is on the way.
    ("grpc.use_local_subchannel_pool", 1),  # Two clients do not share a connection that one of them closes.
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 2000),
]

_GEVENT_WAIT_SECONDS = 1.0
"""The pool may also have the application's own tasks, so the wait for it is bounded."""

_channels: dict[int, int] = {}
"""The ids of the open blocking channels, each with the process that opened it."""
_async_processes: set[int] = set()
"""The processes that have started gRPC's asyncio poller, which closing a channel does not stop."""


def check_process() -> None:
    """gRPC's threads do not come along in a fork: the child hangs or aborts, but not always."""
    if {*_channels.values(), *_async_processes} - {os.getpid()}:
        raise RuntimeError(
            "this process was forked during an onceward call or after AsyncClient was used, which breaks gRPC: "
            "make the first call after the fork, or use the spawn start method"
        )


@functools.cache
def _init_gevent() -> None:
    importlib.import_module("grpc.experimental.gevent").init_gevent()


def wait_for_gevent_threads() -> None:
    """Closing the last channel wakes a thread of gevent's pool, which takes a lock in gRPC.

    A fork at that moment would leave the lock held in the child, whose first call would then hang.
    """
    if _init_gevent.cache_info().currsize == 0:
        return
    pool = importlib.import_module("gevent").get_hub().threadpool
    end = time.monotonic() + _GEVENT_WAIT_SECONDS
    while len(pool) > 0 and time.monotonic() < end:
        time.sleep(0.001)


def open_channel(target: str, tls: Tls | None) -> grpc.Channel:
    """A channel for threads."""
    monkey = sys.modules.get("gevent.monkey")
    if monkey is not None and monkey.is_module_patched("threading"):
        _init_gevent()  # Otherwise gRPC blocks every greenlet of the process.
    check_process()
    channel = (
        grpc.secure_channel(target, _credentials_of(tls), _OPTIONS) if tls else grpc.insecure_channel(target, _OPTIONS)
    )
    _channels[id(channel)] = os.getpid()
    weakref.finalize(channel, _channels.pop, id(channel), None)
    return channel


def close_channel(channel: grpc.Channel) -> None:
    """Closes a channel from `open_channel`."""
    channel.close()
    _channels.pop(id(channel), None)


def open_async_channel(target: str, tls: Tls | None) -> grpc.aio.Channel:
    """A channel for the running event loop."""
    check_process()
    _async_processes.add(os.getpid())
    if tls is None:
        return grpc.aio.insecure_channel(target, _OPTIONS)
    return grpc.aio.secure_channel(target, _credentials_of(tls), _OPTIONS)


def _credentials_of(tls: Tls) -> grpc.ChannelCredentials:
    return grpc.ssl_channel_credentials(tls.ca or system_cas(), tls.private_key or None, tls.certificate or None)
