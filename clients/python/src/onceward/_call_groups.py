"""Notices when two effects of one workflow or attempt share an address. To the sidecar, the second is a duplicate."""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, Any

from ._errors import log_once

if TYPE_CHECKING:
    from .v1.types_pb2 import RecordAddress

_REMEMBERED_MAX = 1000
"""The most addresses that a group remembers, and the most downstream keys that an attempt does."""
_SHARED_KEY = (
    "this call got the result of an earlier call in the same workflow or attempt, so its effect did not run. Give each "
    "effect its own step name, such as ship-1 and ship-2, or its own part in downstream_key_of(part). If the call is a "
    "retry of the same effect, keep its name and key, and create a new workflow object for each try."
)

OWNERS: dict[str, Any] = {}
"""The running `Attempt` of each downstream key. Unlike a context variable, this is visible in the effect's threads."""


class CallGroup:
    """The steps of one workflow object, or the inner calls of one attempt."""

    def __init__(self) -> None:
        self.ran: set[tuple[str, ...]] = set()


class GroupCall:
    """What one call reports to its group."""

    def __init__(self, group: CallGroup, address: RecordAddress) -> None:
        self._group, self._ran, self._operation = group, group.ran, address.operation
        self._id = (address.namespace or "default", address.operation, address.stream, address.key)

    def started(self) -> None:
        """Called before the effect runs, because a concurrent duplicate can return before this call does."""
        if len(self._ran) < _REMEMBERED_MAX:
            self._ran.add(self._id)

    def replayed(self) -> None:
        if self._ran is self._group.ran and self._id in self._ran:
            log_once(self._operation, _SHARED_KEY)

    def failed(self) -> None:
        """Forgets the group's calls, because the program may now run them all again, as a retry."""
        self._group.ran = set()


class InnerCalls:
    """The calls that are keyed by an attempt's downstream keys."""

    def __init__(self) -> None:
        self.group: CallGroup | None = CallGroup()
        """None if another running attempt has the same keys, because their calls cannot be told apart."""
        self._keys: deque[str] = deque()

    def add(self, attempt: object, key: str) -> None:
        """Remembers a downstream key that the effect has asked for."""
        if (owner := OWNERS.get(key)) is attempt:
            return
        if owner is not None:
            self.group = None
        OWNERS[key] = attempt
        self._keys.append(key)
        self.trim(attempt, _REMEMBERED_MAX)

    def trim(self, attempt: object, count: int) -> None:
        """Forgets all but the newest `count` keys."""
        while len(self._keys) > count:
            try:
                key = self._keys.popleft()
            except IndexError:  # Another thread was faster.
                return
            if OWNERS.get(key) is attempt:
                OWNERS.pop(key, None)
