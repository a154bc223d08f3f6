"""What the driver does for a `group`: the steps of one workflow object, or the inner calls of one attempt."""

import contextlib
import logging
from collections.abc import Iterator
from logging.handlers import BufferingHandler
from typing import Any

import onceward

Told = dict[str, Any]


def key_of(attempt: onceward.Attempt, call: Told) -> str:
    """The key of an inner call."""
    if "key" in call:
        return str(call["key"])
    return attempt.downstream_key_of(call["part"]) if "part" in call else attempt.downstream_key


def options_of(call: Told) -> onceward.Options:
    """The options of an inner call."""
    return {"repeatable": call["repeatable"]} if "repeatable" in call else {}


def end_of(call: Told) -> str:
    """How the effect of a call ends."""
    if "retryable" in call:
        raise onceward.Retryable(call["retryable"])
    return "done"


@contextlib.contextmanager
def result_of(group: Told) -> Iterator[Told]:
    """Yields the result, and adds the warnings that the block logs."""
    result: Told = {"effect_runs": 0}
    logger, handler = logging.getLogger("onceward"), BufferingHandler(1000)
    logger.addHandler(handler)
    yield result
    logger.removeHandler(handler)
    warnings = [text for record in handler.buffer if group["operation"] in (text := record.getMessage())]
    result.update(warnings=len(warnings), warning=" ".join(warnings))


async def group_aio(_: onceward.AsyncClient, group: Told) -> Told:
    """Makes the calls with a client that has the group's default."""

    async def make(call: Told, outer: onceward.Attempt | None) -> None:
        async def effect() -> str:
            result["effect_runs"] += 1
            if "meanwhile" in call:
                await make(call["meanwhile"], outer)
            return end_of(call)

        with contextlib.suppress(onceward.Retryable):
            if outer is None:
                await flow.step(call["name"], effect)
            elif "child" in call:
                await client.workflow(operation, key_of(outer, call)).step(call["name"], effect)
            else:
                await client.once(f"{operation}/{call['name']}", key_of(outer, call), effect, **options_of(call))

    async def make_all() -> None:
        for call in group["calls"]:
            await make(call, onceward.attempt() if group["within"] == "attempt" else None)

    operation = group["operation"]
    async with onceward.AsyncClient(repeatable=group.get("client_repeatable", False)) as client:
        flow = client.workflow(operation, "k")
        with result_of(group) as result:
            await (client.once(operation, "k", make_all) if group["within"] == "attempt" else make_all())
    return result


def group_threads(_: onceward.Client, group: Told) -> Told:
    """The same as `group_aio`."""

    def make(call: Told, outer: onceward.Attempt | None) -> None:
        def effect() -> str:
            result["effect_runs"] += 1
            if "meanwhile" in call:
                make(call["meanwhile"], outer)
            return end_of(call)

        with contextlib.suppress(onceward.Retryable):
            if outer is None:
                flow.step(call["name"], effect)
            elif "child" in call:
                client.workflow(operation, key_of(outer, call)).step(call["name"], effect)
            else:
                client.once(f"{operation}/{call['name']}", key_of(outer, call), effect, **options_of(call))

    def make_all() -> None:
        for call in group["calls"]:
            make(call, onceward.attempt() if group["within"] == "attempt" else None)

    operation = group["operation"]
    with onceward.Client(repeatable=group.get("client_repeatable", False)) as client, result_of(group) as result:
        flow = client.workflow(operation, "k")
        if group["within"] == "attempt":
            client.once(operation, "k", make_all)
        else:
            make_all()
    return result
