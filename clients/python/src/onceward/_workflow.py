"""Workflows: several steps, each of which runs once."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from datetime import timedelta
from typing import TYPE_CHECKING, Any, Protocol, TypeVar, TypeVarTuple, Unpack

from ._call_groups import CallGroup
from ._errors import NotRun, Outcome
from ._options import STEPS

if TYPE_CHECKING:
    from ._options import Key, Options

Ts = TypeVarTuple("Ts")
T = TypeVar("T")

_STEP_RETENTION = timedelta(days=90)
"""The default for a step. A workflow can resume only while the results of its earlier steps exist."""


class _Client(Protocol):
    """The part of `Client` and `AsyncClient` that a workflow uses."""

    @property
    def _defaults(self) -> Mapping[str, Any]: ...

    def once(self, operation: str, key: Key, effect: Any, /, *args: Any, **options: Any) -> Any: ...


def operation_of(name: str, step: str) -> str:
    """Returns the operation name of a step."""
    if "/" in name:
        raise NotRun(Outcome.REFUSED, reason=f"the workflow name {name!r} must not contain a slash")
    return f"{name}/{step}"


def _options_of_steps(client: _Client, options: Any) -> dict[Any, Any]:
    """Returns the options that all steps of a workflow share."""
    return {"retention": client._defaults.get("retention", _STEP_RETENTION), **options, STEPS: CallGroup()}


class AsyncWorkflow:
    """One instance of a workflow, such as the checkout of an order. Each step runs once within its `retention`."""

    def __init__(self, client: _Client, name: str, instance: Key, options: Any) -> None:
        self._client = client
        self._name = name
        self._instance = instance
        self._options = _options_of_steps(client, options)

    async def step(
        self,
        step: str,
        effect: Callable[[*Ts], Awaitable[T]],
        *args: *Ts,
        **options: Unpack[Options],
    ) -> T:
        """Runs a step, or returns its stored result, so a restarted workflow resumes where it stopped.

        It calls `once` with the operation `<workflow>/<step>` and the instance as the key, so each effect needs its
        own step name.
        """
        merged = {**self._options, **options}
        result: T = await self._client.once(operation_of(self._name, step), self._instance, effect, *args, **merged)
        return result


class Workflow:
    """One instance of a workflow, such as the checkout of an order. Each step runs once within its `retention`."""

    def __init__(self, client: _Client, name: str, instance: Key, options: Any) -> None:
        self._client = client
        self._name = name
        self._instance = instance
        self._options = _options_of_steps(client, options)

    def step(self, step: str, effect: Callable[[*Ts], T], *args: *Ts, **options: Unpack[Options]) -> T:
        """Runs a step, or returns its stored result, so a restarted workflow resumes where it stopped.

        It calls `once` with the operation `<workflow>/<step>` and the instance as the key, so each effect needs its
        own step name.
        """
        merged = {**self._options, **options}
        result: T = self._client.once(operation_of(self._name, step), self._instance, effect, *args, **merged)
        return result
