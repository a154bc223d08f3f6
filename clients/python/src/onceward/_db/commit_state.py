"""The state of a transaction that the application owns. Subclasses follow it for each driver."""

from __future__ import annotations

from collections.abc import Callable
from typing import Literal

State = Literal["open", "committed", "rolled back"]


class Commit:
    """The commit that an effect's writes depend on."""

    has_hook = True
    """Whether `listeners` are called when the transaction ends."""

    def __init__(self, row_id: str) -> None:
        self.row_id = row_id
        self.state: State = "open"
        self.listeners: list[Callable[[], None]] = []

    def _end(self, committed: bool) -> None:
        if self.state == "open":
            self.state = "committed" if committed else "rolled back"
            while self.listeners:
                self.listeners.pop(0)()

    async def refresh(self) -> None:
        """Updates `state` for a driver without a hook."""

    def of_transaction(self) -> Commit:
        """A commit for writes that may be undone by a savepoint without failing the rest of the transaction."""
        return self

    def is_current(self) -> bool:
        """Whether the caller is certain to be inside this transaction."""
        return False
