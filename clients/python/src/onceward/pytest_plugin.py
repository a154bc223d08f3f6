"""Fixtures for pytest, which finds them by itself: clients that need no sidecar, see `onceward.testing`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:  # Whoever does not use the fixtures does not load gRPC with them.
    from . import AsyncClient, Client


@pytest.fixture
def _onceward_records() -> Iterator[None]:
    from .testing import isolated  # noqa: PLC0415

    with isolated():
        yield


@pytest.fixture
def onceward_client(_onceward_records: None) -> Client:
    """A blocking client with no records yet. During the test, every other client uses the same records."""
    from .testing import client  # noqa: PLC0415

    shared = client()
    del shared._stand_in
    return shared


@pytest.fixture
def onceward_async_client(_onceward_records: None) -> AsyncClient:
    """The same for asyncio."""
    from .testing import async_client  # noqa: PLC0415

    shared = async_client()
    del shared._stand_in
    return shared
