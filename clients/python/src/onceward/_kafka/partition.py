"""Processes the records of one Kafka partition in order, on a thread of its own."""

from __future__ import annotations

import math
import threading
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from itertools import islice
from time import monotonic

from confluent_kafka import Message

from .._consumer import Consumer, ConsumerStopped, DeadLetter, Decision, log
from .._errors import Outcome
from .._handle import Verdict
from .._queues.delivery import Delivery
from .._transport.runtime import run_blocking
from .batches import Batches

_QUEUED_RECORDS_MAX = 2000
_QUEUED_BYTES_MAX = 2 * 1024 * 1024
"""The partition is paused beyond either limit, and resumed at half, because a pause discards what is prefetched."""
_BATCH_RECORDS_MAX = 50
_BATCH_WAIT = 0.02
"""How long a batch waits for further records, in seconds."""
_PAUSE = 1.0
_PAUSE_MAX = 60.0


@dataclass(frozen=True)
class Processing:
    """What the partitions of one consumer share."""

    consumer: Consumer[Message]
    delivery_of: Callable[[Message], Delivery[Message]]
    dead_letter: Callable[[Message, DeadLetter], object]
    gap_timeout: float
    batches: Batches | None
    slots: threading.Semaphore
    """Held while a record is processed, but not while it waits for a retry."""
    failures: list[BaseException] = field(default_factory=list)
    """Any entry stops the consumer."""


class Partition:
    """The poll loop adds records and reads the progress."""

    def __init__(self, processing: Processing) -> None:
        self._processing = processing
        self._changed = threading.Condition()
        self._stopped = threading.Event()
        self._queue: deque[tuple[Message, int]] = deque()
        """The unfinished records, with their sizes."""
        self._queued_bytes = 0
        self._finished: Message | None = None
        self._thread = threading.Thread(target=self._work, name="onceward-kafka", daemon=False)
        self._thread.start()

    def add(self, message: Message) -> None:
        with self._changed:
            self._queue.append((message, len(message)))
            self._queued_bytes += len(message)
            if len(self._queue) in (1, _BATCH_RECORDS_MAX):
                self._changed.notify()

    def is_full(self, is_paused: bool) -> bool:
        share = max(len(self._queue) / _QUEUED_RECORDS_MAX, self._queued_bytes / _QUEUED_BYTES_MAX)
        return len(self._queue) > 1 and share >= (0.5 if is_paused else 1)

    def progress(self) -> tuple[Message | None, bool]:
        """The last finished record, and whether all records are finished."""
        with self._changed:
            return self._finished, not self._queue

    def stop(self) -> None:
        """Starts nothing new. A running effect continues."""
        with self._changed:
            self._stopped.set()
            self._changed.notify()

    def join(self, seconds: float) -> None:
        self._thread.join(seconds)

    def _work(self) -> None:
        try:
            while messages := self._peek():
                with self._processing.slots:
                    if self._stopped.is_set() or not self._process(messages):
                        return
        except BaseException as error:
            self._processing.failures.append(error)

    def _peek(self) -> list[Message]:
        """Waits for the next records. Empty after `stop`."""
        size = 1 if self._processing.batches is None else _BATCH_RECORDS_MAX
        with self._changed:
            self._changed.wait_for(lambda: self._queue or self._stopped.is_set())
            self._changed.wait_for(lambda: len(self._queue) >= size or self._stopped.is_set(), _BATCH_WAIT)
            return [] if self._stopped.is_set() else [message for message, _ in islice(self._queue, size)]

    def _process(self, messages: list[Message]) -> bool:
        """Finishes one or more of the first records. False only after `stop`."""
        processing = self._processing
        deliveries = [processing.delivery_of(message) for message in messages]
        applied = processing.batches.apply_many(processing.consumer, deliveries) if processing.batches else [False]
        for delivery, is_applied in zip(deliveries, applied, strict=False):
            if not is_applied and (self._stopped.is_set() or not self._finish(delivery)):
                return False
            with self._changed:
                self._finished, size = self._queue.popleft()
                self._queued_bytes -= size
        return True

    def _finish(self, delivery: Delivery[Message]) -> bool:
        """Returns whether the record may be committed. False only after `stop`."""
        gap_until = math.inf
        while (decision := self._decide(delivery)).action in ("gap", "later"):
            if decision.action == "gap":
                gap_until = min(gap_until, monotonic() + self._processing.gap_timeout)
                if monotonic() >= gap_until:
                    break
            if not self._wait(_PAUSE):
                return False
        if decision.action == "ack":
            return True
        return self._dead_letter(delivery.message, self._processing.consumer.dead_letter_of(delivery, decision))

    def _decide(self, delivery: Delivery[Message]) -> Decision:
        try:
            return run_blocking(self._processing.consumer.decide(delivery, self._pause))
        finally:
            delivery.message.set_value(delivery.body)

    def _dead_letter(self, message: Message, letter: DeadLetter) -> bool:
        delay = _PAUSE
        while True:
            try:
                self._processing.dead_letter(message, letter)
            except ConsumerStopped:
                raise
            except Exception as error:
                log.warning("NOT_DEAD_LETTERED: the message %r blocks its partition: %r", letter.key, error)
            else:
                log.warning("dead-lettered the message %r: %s", letter.key, letter.reason)
                return True
            if not self._wait(delay):
                return False
            delay = min(2 * delay, _PAUSE_MAX)

    async def _pause(self, verdict: Verdict) -> bool:
        # The delay of IN_PROGRESS is an upper bound: the other attempt may finish at any moment.
        return self._wait(_PAUSE if verdict.outcome is Outcome.IN_PROGRESS else min(verdict.delay, _PAUSE_MAX))

    def _wait(self, seconds: float) -> bool:
        """Returns False if the partition was stopped."""
        self._processing.slots.release()
        try:
            self._stopped.wait(seconds)
        finally:
            self._processing.slots.acquire()
        return not self._stopped.is_set()
