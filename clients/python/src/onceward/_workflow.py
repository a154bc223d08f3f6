"""Workflows: several steps, each of which happens once."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, TypeVar

from ._errors import NotRun, Outcome

if TYPE_CHECKING:
    from typing_extensions import TypeVarTuple, Unpack

    from ._client import AsyncClient, Client
    from ._options import Key, Options

    Ts = TypeVarTuple("Ts")
T = TypeVar("T")


def operation_of(name: str, step: str) -> str:
    """What a step is known as."""
    if "/" in name:
        raise NotRun(Outcome.REFUSED, reason=f"the workflow name {name!r} must not contain a slash")
    return f"{name}/{step}"


class AsyncWorkflow:
    """One run of several steps, such as the checkout of one order."""

    def __init__(self, client: AsyncClient, name: str, instance: Key, options: Any) -> None:
        self._client = client
        self._name = name
        self._instance = instance
        self._options = options

    async def step(
        self,
        step: str,
        effect: Callable[[Unpack[Ts]], Awaitable[T]],
        *args: Unpack[Ts],
        **options: Unpack[Options],
    ) -> T:
        """Runs one step, or returns what it returned before. So a workflow that is started again goes on where it had
        got to. It is `once` with the operation `workflow/step` and the instance as its key.
        """
        every: Any = {**self._options, **options}
        return await self._client.once(operation_of(self._name, step), self._instance, effect, *args, **every)


class Workflow:
    """One run of several steps, such as the checkout of one order."""

    def __init__(self, client: Client, name: str, instance: Key, options: Any) -> None:
        self._client = client
        self._name = name
        self._instance = instance
        self._options = options

    def step(self, step: str, effect: Callable[[Unpack[Ts]], T], *args: Unpack[Ts], **options: Unpack[Options]) -> T:
        """Runs one step, or returns what it returned before. So a workflow that is started again goes on where it had
        got to. It is `once` with the operation `workflow/step` and the instance as its key.
        """
        every: Any = {**self._options, **options}
        return self._client.once(operation_of(self._name, step), self._instance, effect, *args, **every)
