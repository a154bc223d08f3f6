"""Opens gRPC channels, and detects forks that would break them."""

from __future__ import annotations

import contextlib
import functools
import glob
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
    ("grpc.max_reconnect_backoff_ms", 500),
    # Pings detect a host that has vanished without closing the connection. TCP alone takes 16 minutes.
    ("grpc.keepalive_time_ms", 20_000),
    ("grpc.keepalive_timeout_ms", 5000),
    ("grpc.http2.ping_timeout_ms", 5000),  # Recent releases of grpcio use this one, which defaults to a minute.
    ("grpc.http2.max_pings_without_data", 0),
    ("grpc.dns_min_time_between_resolutions_ms", 500),  # By default, a name that has moved is followed after 30 s.
]

STOP_WAIT_SECONDS = 2.0
"""gRPC does not stop while the application has gRPC objects of its own, so the wait is bounded."""
_SCANS_MAX = 10
_GRPC_THREAD_NAMES = (b"grpc_", b"event_engine", b"lifeguard")

_closed_at = float("-inf")
"""When a blocking channel was last closed."""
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


def is_grpc_stopping() -> bool:
    """Whether gRPC is still shutting down, which it does in background threads after its last channel is closed.

    Its fork handlers do not wait for those threads. A child that is forked meanwhile inherits their locks, and hangs at
    its first call. Keeping gRPC initialized instead makes children hang or exit with several releases of grpcio.
    """
    return time.monotonic() < _closed_at + STOP_WAIT_SECONDS and (_has_gevent_tasks() or _has_grpc_threads())


def _has_gevent_tasks() -> bool:
    """Under gevent, gRPC also uses a thread of gevent's pool."""
    return _init_gevent.cache_info().currsize > 0 and len(importlib.import_module("gevent").get_hub().threadpool) > 0


def _has_grpc_threads() -> bool:
    """Always false on systems other than Linux.

    A thread can start another one and end while the names are read, so this scans until the list is unchanged.
    """
    scanned: set[str] = set()
    for _ in range(_SCANS_MAX):
        if (names := set(glob.glob("/proc/self/task/*/comm"))) == scanned:
            return False
        for name in (scanned := names):
            with contextlib.suppress(OSError), open(name, "rb") as file:  # The thread may have just ended.
                if file.read().startswith(_GRPC_THREAD_NAMES):
                    return True
    return True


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
    global _closed_at  # noqa: PLW0603
    channel.close()
    _closed_at = time.monotonic()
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
