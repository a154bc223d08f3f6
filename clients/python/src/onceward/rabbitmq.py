"""Consumes a RabbitMQ queue with aio-pika, so that no message is lost or applied twice."""

from __future__ import annotations

import asyncio
import inspect
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any, Unpack

from aio_pika.abc import AbstractIncomingMessage, AbstractQueue, AbstractRobustChannel
from aiormq import spec

from ._client import AsyncClient
from ._consumer import (
    HOLD_FOR,
    SHUTDOWN_WAIT,
    STOP,
    Consumer,
    ConsumerOptions,
    ConsumerStopped,
    DeadLetter,
    checked_duration,
    is_replaced,
    log,
)
from ._errors import NotStored
from ._handle import Action, Verdict, pause_unless
from ._options import Duration
from ._queues.amqp_copies import Copies
from ._queues.delivery import KEY_HEADER, OWN_HEADERS, Delivery, first_origin

DeadLetters = str | Callable[[AbstractIncomingMessage, DeadLetter], Any]

_GAP_HEADER = "onceward-gap-since"
"""When a republished message first had to wait for an earlier one of its stream (`GAP`), in Unix ms."""
_NOT_COPIED = frozenset({"CC", "BCC", "x-delivery-count", _GAP_HEADER, *OWN_HEADERS})
"""CC and BCC would route a copy to further queues."""
_PREFETCH_MAX = 65_535
_WAITING_MAX = 1000
_WAITING_BYTES_MAX = 64 * 1024 * 1024
"""While the waiting messages are over either limit, the consumer fetches no messages to replace them."""
_STARVATION_POLL = 0.1
"""How often to check whether waiting messages fill the prefetch window, in seconds."""
_still_running: set[asyncio.Task[None]] = set()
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

    `dead_letters` is the name of an existing queue, a function of the message and a `DeadLetter`, or "stop". Up to
    `concurrency` effects run at a time, and it becomes the prefetch count of the queue's channel. A message that waits
    for a retry does not count, and is republished to the tail of the queue after `hold_for` seconds, 20 minutes by
    default.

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
    consumer = Consumer(client, apply, options)
    run = _Run(consumer, queue, dead_letters, concurrency, checked_duration("hold_for", hold_for))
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
        concurrency: int,
        hold_for: float,
    ) -> None:
        self._consumer, self._queue, self._dead_letters, self._hold_for = consumer, queue, dead_letters, hold_for
        self._operation = ""
        self._stopping = asyncio.Event()
        self._pause = pause_unless(self._stopping, is_blocking=False)
        self._failure: Exception | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        self._unfinished: list[AbstractIncomingMessage] = []
        """The messages to requeue once the subscription is cancelled."""
        self._is_cancelled = False
        self._copies = Copies()
        self._concurrency, self._slots = concurrency, asyncio.Semaphore(concurrency)
        self._tag = ""
        """The consumer tag of the current subscription."""
        self._renewing = asyncio.Lock()
        self._held: dict[int, AbstractIncomingMessage] = {}
        """The messages that are being processed, by `id`."""
        self._waiting: dict[int, AbstractIncomingMessage] = {}
        """Those of them that are paused, and do not count towards `concurrency`."""

    async def until(self, stop: asyncio.Event) -> None:
        channel = self._queue.channel
        underlay = await channel.get_underlay_channel()
        self._operation = f"{underlay.connection.url.path.strip('/')}/{self._queue.name}"
        self._tag = await self._queue.consume(self._receive)

        def on_cancel(frame: spec.Basic.Cancel) -> None:
            if frame.consumer_tag == self._tag and not isinstance(channel, AbstractRobustChannel):
                self._fail(ConsumerStopped(f"the broker cancelled the consumer: was {self._queue.name} deleted?"))

        underlay.on_consumer_cancel_callbacks.add(on_cancel)
        ends = [asyncio.ensure_future(end) for end in (channel.closed(), stop.wait(), self._stopping.wait())]
        renewals = asyncio.create_task(self._renew_subscriptions())
        try:
            await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
            if ends[0].done() and not stop.is_set():
                self._fail(ConsumerStopped("the channel to RabbitMQ was closed"))
        finally:
            for end in ends:
                end.cancel()
            underlay.on_consumer_cancel_callbacks.discard(on_cancel)
            await self._shut_down(renewals)
        if self._failure is not None:
            raise self._failure

    async def _renew_subscriptions(self) -> None:
        """Replaces a subscription whose prefetch window is filled by waiting messages. They stay unacknowledged.

        A subscription's prefetch count cannot change, and a larger one would withhold messages from other consumers.
        """
        while await self._pause(Verdict(Action.LATER, _STARVATION_POLL)):
            if self._is_starved():
                async with self._renewing:
                    await _logged("fetch further messages", self._renew_subscription())

    def _is_starved(self) -> bool:
        """Whether a slot is free but the broker sends nothing, because the prefetch window is full."""
        waiting = self._waiting.values()
        return (
            len(self._held) - len(waiting) < self._concurrency
            and len(waiting) < _WAITING_MAX
            and sum(m.consumer_tag == self._tag and _is_channel_open(m) for m in self._held.values())
            >= self._concurrency
            and sum(len(message.body) for message in waiting) < _WAITING_BYTES_MAX
        )

    async def _renew_subscription(self) -> None:
        # In this order, because an auto-delete queue is deleted with its last consumer.
        full, self._tag = self._tag, await self._queue.consume(self._receive)
        await self._queue.cancel(full)

    async def _shut_down(self, renewals: asyncio.Task[None]) -> None:
        self._stopping.set()
        await _logged("renew the subscription", asyncio.wait_for(renewals, SHUTDOWN_WAIT))
        await _logged("cancel the consumer", asyncio.wait_for(self._queue.cancel(self._tag), SHUTDOWN_WAIT))
        self._is_cancelled = True
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=SHUTDOWN_WAIT)
        for task in self._tasks:
            _still_running.add(task)
            task.add_done_callback(_still_running.discard)
        await self._copies.close()
        await self._requeue()

    async def _requeue(self) -> None:
        """Requeues only after the cancellation. Before it, a message would come back and use up its delivery limit."""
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
        deadline = time.monotonic() + self._hold_for
        is_finished, self._held[id(message)] = False, message
        try:
            async with self._slots:
                is_finished = not self._stopping.is_set() and await self._finish(message, deadline)
        except Exception as error:
            self._fail(error)
        except asyncio.CancelledError:  # Such as from a task that the effect awaited. The message must not stay held.
            self._fail(ConsumerStopped("an effect was cancelled"))
            raise
        finally:
            del self._held[id(message)]
            if not is_finished and _is_channel_open(message):
                self._unfinished.append(message)
        # An acknowledgement during a renewal could cause a delivery to the cancelled subscription, which aiormq drops.
        async with self._renewing:
            await (_logged("acknowledge a message", message.ack()) if is_finished else self._requeue())

    @asynccontextmanager
    async def _without_slot(self, message: AbstractIncomingMessage) -> AsyncIterator[None]:
        self._waiting[id(message)] = message
        self._slots.release()
        try:
            yield
        finally:
            del self._waiting[id(message)]
            await self._slots.acquire()

    async def _finish(self, message: AbstractIncomingMessage, deadline: float) -> bool:
        """Returns whether the message may be acknowledged."""

        async def pause(verdict: Verdict) -> bool:
            async with self._without_slot(message):
                await self._pause(verdict)
            return not self._stopping.is_set() and _is_channel_open(message)

        async def pause_while_holding(verdict: Verdict) -> bool:
            if isinstance(verdict.error, NotStored):  # The effect has run, so keep retrying its Complete here.
                return await self._pause(verdict)
            if (delay := min(verdict.delay, deadline - time.monotonic())) <= 0:
                return False
            if verdict.error is None:  # The circuit breaker has paused the consumer, so keep the message.
                return await self._pause(verdict) and _is_channel_open(message)
            return await pause(replace(verdict, delay=delay))

        if not _is_channel_open(message):
            return False
        delivery = self._delivery_of(message)
        decision = await self._consumer.decide(delivery, pause_while_holding, self._hold_for)
        if decision.action == "ack":
            return True
        now = int(time.time() * 1000)
        since = message.headers.get(_GAP_HEADER)
        since = since if isinstance(since, int) else now
        if decision.action == "dead" or (decision.action == "gap" and now - since >= self._hold_for * 1000):
            if self._dead_letters == STOP:
                raise ConsumerStopped(f"the message {decision.key!r} cannot be processed: {decision.reason}")
            log.warning("dead-lettering the message %r: %s", decision.key, decision.reason)
            letter = self._consumer.dead_letter_of(delivery, decision)
            return await _retried(lambda: self._dead_letter(message, letter), pause)
        # Unlike a requeue, a copy does not count towards the queue's delivery limit.
        added = self._consumer.copy_headers(delivery, decision)
        # Version 0.1.0 may have stored this message under the broker's id, and that has not been checked yet. A copy
        # with this header would skip the check.
        if not decision.key:
            added.pop(KEY_HEADER, None)
        headers = _copied_headers(message) | added | ({_GAP_HEADER: since} if decision.action == "gap" else {})
        if not await pause(Verdict(Action.LATER, 1.0)):
            return False
        return await _retried(lambda: self._copy(message, self._queue.name, headers), pause)

    def _delivery_of(self, message: AbstractIncomingMessage) -> Delivery[AbstractIncomingMessage]:
        """Also gives a copy the exchange and routing key of its original."""
        origin = {
            "queue": self._queue.name,
            "exchange": message.exchange or "",
            "routingKey": message.routing_key or "",
        }
        if not message.exchange:  # Copies arrive through the default exchange.
            origin = first_origin(message.headers, origin, "queue")
            writable: Any = message  # Only the concrete class declares these attributes as writable.
            writable.exchange, writable.routing_key = origin["exchange"], origin["routingKey"]
        return Delivery(message, message.body, message.headers, self._operation, message.message_id, origin)

    async def _dead_letter(self, message: AbstractIncomingMessage, letter: DeadLetter) -> None:
        if isinstance(self._dead_letters, str):
            kept = {n: v for n, v in _copied_headers(message).items() if not is_replaced(n, letter)}
            await self._copy(message, self._dead_letters, {**kept, **letter.headers})
        elif inspect.isawaitable(result := self._dead_letters(message, letter)):
            await result

    async def _copy(self, message: AbstractIncomingMessage, queue: str, headers: dict[str, Any]) -> None:
        async with self._without_slot(message):
            await self._copies.publish(message, queue, headers, expires=queue == self._queue.name)


def _copied_headers(message: AbstractIncomingMessage) -> dict[str, Any]:
    return {name: value for name, value in message.headers.items() if name not in _NOT_COPIED}


def _is_channel_open(message: AbstractIncomingMessage) -> bool:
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
        delay *= 2  # Each pause is still limited, by `pause_unless`.


async def _logged(what: str, step: Awaitable[object]) -> None:
    """Runs a step and logs its error, for steps whose failure only leads to a redelivery."""
    try:
        await step
    except Exception as error:
        log.warning("could not %s: %r", what, error)
