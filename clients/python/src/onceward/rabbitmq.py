"""Consumes a RabbitMQ queue with aio-pika, so that no message is lost or applied twice."""

from __future__ import annotations

import asyncio
import inspect
import math
import time
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from aio_pika.abc import AbstractIncomingMessage, AbstractQueue, AbstractRobustChannel, DeliveryMode
from aiormq import spec

from ._client import AsyncClient
from ._consumer import (
    HOLD_FOR,
    KEY_HEADER,
    REASON_HEADER,
    SHUTDOWN_WAIT,
    STOP,
    Consumer,
    ConsumerOptions,
    ConsumerStopped,
    DeadLetter,
    Decision,
    Delivery,
    checked_duration,
    log,
)
from ._handle import Action, Verdict, pause_unless
from ._options import Duration

if TYPE_CHECKING:
    from typing_extensions import Unpack

DeadLetters = str | Callable[[AbstractIncomingMessage, DeadLetter], Any]

_GAP_HEADER = "onceward-gap-since"
"""When a republished message first met a gap, in milliseconds since the epoch."""
_NOT_COPIED = frozenset({"CC", "BCC", "x-delivery-count", _GAP_HEADER})
"""CC and BCC would route a copy to further queues."""
_PREFETCH_MAX = 65_535
_outliving: set[asyncio.Task[None]] = set()
"""Keeps alive the effects that were still running when their consumer returned."""


async def consume(
    client: AsyncClient,
    queue: AbstractQueue,
    apply: Callable[[AbstractIncomingMessage], Awaitable[object]],
    *,
    dead_letters: DeadLetters,
    concurrency: int = 16,
    hold_for: Duration = HOLD_FOR,
    stop: asyncio.Event | None = None,
    **options: Unpack[ConsumerOptions],
) -> None:
    """Runs `apply(message)` once for each message and acknowledges it, until cancelled or `stop` is set.

    `dead_letters` is the name of an existing queue, a function of the message and a `DeadLetter`, or "stop".
    `concurrency` becomes the prefetch count of the queue's channel. A message that cannot be finished within
    `hold_for` is republished to the tail of the queue.

    Raises `ConsumerStopped` if the sidecar rejects an option or a channel that is not robust closes.
    """
    if not isinstance(client, AsyncClient):
        raise TypeError("the RabbitMQ consumer needs an AsyncClient")
    if not callable(dead_letters) and (not isinstance(dead_letters, str) or dead_letters in ("", queue.name)):
        raise ValueError('dead_letters must be the name of another queue, a function, or "stop"')
    if not isinstance(concurrency, int) or not 1 <= concurrency <= _PREFETCH_MAX:
        raise ValueError(f"concurrency is {concurrency!r}, but must be an integer from 1 to {_PREFETCH_MAX}")
    if not queue.channel.publisher_confirms:
        raise ValueError("the queue's channel needs publisher_confirms=True, or a dead letter could be lost")
    run = _Run(Consumer(client, apply, options), queue, dead_letters, checked_duration("hold_for", hold_for))
    if isinstance(dead_letters, str) and dead_letters != STOP:
        await queue.channel.get_queue(dead_letters, ensure=True)
    await queue.channel.set_qos(prefetch_count=concurrency)
    await run.until(stop or asyncio.Event())


class _Run:
    """One call of `consume`."""

    def __init__(
        self,
        consumer: Consumer[AbstractIncomingMessage],
        queue: AbstractQueue,
        dead_letters: DeadLetters,
        hold_for: float,
    ) -> None:
        self._consumer, self._queue, self._dead_letters, self._hold_for = consumer, queue, dead_letters, hold_for
        self._operation = ""
        self._stopping = asyncio.Event()
        self._pause = pause_unless(self._stopping, is_blocking=False)
        self._failure: Exception | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        self._unfinished: list[AbstractIncomingMessage] = []
        self._is_cancelled = False
        # aiormq matches a returned message to its publish by the message id, which duplicates share.
        self._publishing = asyncio.Lock()

    async def until(self, stop: asyncio.Event) -> None:
        channel = self._queue.channel
        underlay = await channel.get_underlay_channel()
        self._operation = f"{underlay.connection.url.path.strip('/')}/{self._queue.name}"
        tag = await self._queue.consume(self._receive)

        def on_cancel(frame: spec.Basic.Cancel) -> None:
            if frame.consumer_tag == tag and not isinstance(channel, AbstractRobustChannel):
                self._fail(ConsumerStopped(f"the broker cancelled the consumer: was {self._queue.name} deleted?"))

        underlay.on_consumer_cancel_callbacks.add(on_cancel)
        ends = [asyncio.ensure_future(end) for end in (channel.closed(), stop.wait(), self._stopping.wait())]
        try:
            await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
            if ends[0].done() and not stop.is_set():
                self._fail(ConsumerStopped("the channel to RabbitMQ was closed"))
        finally:
            for end in ends:
                end.cancel()
            underlay.on_consumer_cancel_callbacks.discard(on_cancel)
            await self._shut_down(tag)
        if self._failure is not None:
            raise self._failure

    async def _shut_down(self, tag: str) -> None:
        self._stopping.set()
        await _logged("cancel the consumer", asyncio.wait_for(self._queue.cancel(tag), SHUTDOWN_WAIT))
        self._is_cancelled = True
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=SHUTDOWN_WAIT)
        for task in self._tasks:
            _outliving.add(task)
            task.add_done_callback(_outliving.discard)
        await self._requeue()

    async def _requeue(self) -> None:
        """Only after the consumer is cancelled: until then each message would come back, and use up its deliveries."""
        while self._is_cancelled and self._unfinished:
            await _logged("requeue a message", self._unfinished.pop(0).nack(requeue=True))

    def _fail(self, error: Exception) -> None:
        self._failure = self._failure or error
        self._stopping.set()

    async def _receive(self, message: AbstractIncomingMessage) -> None:
        # aio-pika cancels this callback when the channel closes, and that must not interrupt an effect.
        task = asyncio.create_task(self._process(message))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _process(self, message: AbstractIncomingMessage) -> None:
        is_finished = False
        try:
            is_finished = not self._stopping.is_set() and await self._finish(message)
        except Exception as error:
            self._fail(error)
        except asyncio.CancelledError:  # Such as from a task that the effect awaited. The message must not stay held.
            self._fail(ConsumerStopped("an effect was cancelled"))
            raise
        finally:
            if not is_finished and _is_held(message):
                self._unfinished.append(message)
        await (_logged("acknowledge a message", message.ack()) if is_finished else self._requeue())

    async def _finish(self, message: AbstractIncomingMessage) -> bool:
        """Returns whether the message may be acknowledged."""

        async def pause(verdict: Verdict) -> bool:
            return await self._pause(verdict) and _is_held(message)

        async def pause_while_holding(verdict: Verdict) -> bool:
            delay = min(verdict.delay, deadline - time.monotonic())
            return delay > 0 and await pause(replace(verdict, delay=delay))

        deadline = time.monotonic() + self._hold_for
        delivery = Delivery(message, message.body, message.headers, self._operation, message.message_id)
        decision = await self._consumer.decide(delivery, retry_for=math.inf, pause=pause_while_holding)
        if decision.action == "ack":
            return True
        now = int(time.time() * 1000)
        since = message.headers.get(_GAP_HEADER)
        since = since if isinstance(since, int) else now
        if decision.action == "dead" or (decision.action == "gap" and now - since >= self._hold_for * 1000):
            if self._dead_letters == STOP:
                raise ConsumerStopped(f"the message {decision.key!r} cannot be processed: {decision.reason}")
            log.warning("dead-lettering the message %r: %s", decision.key, decision.reason)
            return await _retried(lambda: self._dead_letter(message, decision), pause)
        # Unlike a requeue, a copy does not count towards the queue's delivery limit.
        headers = {_GAP_HEADER: since} if decision.action == "gap" else {}
        if not await pause(Verdict(Action.LATER, 1.0)):
            return False
        return await _retried(lambda: self._copy(message, self._queue.name, decision, headers), pause)

    async def _dead_letter(self, message: AbstractIncomingMessage, decision: Decision) -> None:
        if isinstance(self._dead_letters, str):
            await self._copy(message, self._dead_letters, decision, {})
        elif inspect.isawaitable(result := self._dead_letters(message, DeadLetter(decision.key, decision.reason))):
            await result

    async def _copy(self, message: AbstractIncomingMessage, queue: str, why: Decision, headers: dict[str, Any]) -> None:
        properties = message.properties
        properties.headers = {name: value for name, value in message.headers.items() if name not in _NOT_COPIED}
        properties.headers |= headers | {REASON_HEADER: why.reason} | ({KEY_HEADER: why.key} if why.key else {})
        properties.delivery_mode = DeliveryMode.PERSISTENT.value
        properties.user_id = None  # The broker rejects any user but the publisher.
        if queue != self._queue.name:
            properties.expiration = None
        async with self._publishing:
            reply = await message.channel.basic_publish(
                message.body, routing_key=queue, properties=properties, mandatory=True
            )
        if not isinstance(reply, spec.Basic.Ack):
            raise LookupError(f"the queue {queue} does not exist")


def _is_held(message: AbstractIncomingMessage) -> bool:
    """False once its channel has closed: the broker then redelivers the message."""
    try:
        return not message.channel.is_closed
    except RuntimeError:
        return False


async def _retried(copy: Callable[[], Awaitable[None]], pause: Callable[[Verdict], Awaitable[bool]]) -> bool:
    """Repeats a copy until it succeeds. False if the consumer stops first."""
    delay = 1.0
    while True:
        try:
            await copy()
            return True
        except Exception as error:
            log.warning("could not copy a message, so it stays unacknowledged: %r", error)
        if not await pause(Verdict(Action.LATER, delay)):
            return False
        delay *= 2  # `pause` caps it.


async def _logged(what: str, step: Awaitable[object]) -> None:
    """For a step whose failure only leads to a redelivery."""
    try:
        await step
    except Exception as error:
        log.warning("could not %s: %r", what, error)
