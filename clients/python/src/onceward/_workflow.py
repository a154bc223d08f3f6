"""Workflows: several steps, each of which runs once."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, Protocol, TypeVar

from ._errors import NotRun, Outcome

if TYPE_CHECKING:
    from typing_extensions import TypeVarTuple, Unpack

    from ._options import Key, Options

    Ts = TypeVarTuple("Ts")
T = TypeVar("T")


class _Client(Protocol):
    """The part of `Client` and `AsyncClient` that a workflow uses."""

    def once(self, operation: str, key: Key, effect: Any, /, *args: Any, **options: Any) -> Any: ...


def operation_of(name: str, step: str) -> str:
    """Returns the operation name of a step."""
    if "/" in name:
        raise NotRun(Outcome.REFUSED, reason=f"the workflow name {name!r} must not contain a slash")
    return f"{name}/{step}"


class AsyncWorkflow:
    """One instance of a workflow, such as the checkout of an order. Each of its steps runs once."""

    def __init__(self, client: _Client, name: str, instance: Key, options: Any) -> None:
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
        """Runs a step, or returns its stored result, so a restarted workflow resumes where it stopped.

        It calls `once` with the operation `<workflow>/<step>` and the instance as the key.
        """
        merged: Any = {**self._options, **options}
        result: T = await self._client.once(operation_of(self._name, step), self._instance, effect, *args, **merged)
        return result


class Workflow:
    """One instance of a workflow, such as the checkout of an order. Each of its steps runs once."""

    def __init__(self, client: _Client, name: str, instance: Key, options: Any) -> None:
        self._client = client
        self._name = name
        self._instance = instance
        self._options = options

    def step(self, step: str, effect: Callable[[Unpack[Ts]], T], *args: Unpack[Ts], **options: Unpack[Options]) -> T:
        """Runs a step, or returns its stored result, so a restarted workflow resumes where it stopped.

        It calls `once` with the operation `<workflow>/<step>` and the instance as the key.
        """
        merged: Any = {**self._options, **options}
        result: T = self._client.once(operation_of(self._name, step), self._instance, effect, *args, **merged)
        return result
