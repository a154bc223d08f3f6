"""Fixtures that pytest discovers automatically: clients that need no sidecar. See `onceward.testing`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:  # Tests that do not use the fixtures should not load gRPC.
    from . import AsyncClient, Client


@pytest.fixture
def onceward_client() -> Iterator[Client]:
    """A blocking client with no records yet. During the test, every other client uses the same records."""
    from .testing import client, isolated  # noqa: PLC0415

    with isolated():
        yield _shared(client())


@pytest.fixture
def onceward_async_client() -> Iterator[AsyncClient]:
    """Like `onceward_client`, for asyncio."""
    from .testing import async_client, isolated  # noqa: PLC0415

    with isolated():
        yield _shared(async_client())


def _shared(client: Any) -> Any:
    """Makes a test client use the records of `isolated` instead of its own."""
    del client._stand_in
    return client
