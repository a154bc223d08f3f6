"""Processes the records of one Kafka partition in order, on a thread of its own."""

from __future__ import annotations

import math
import threading
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from time import monotonic
from typing import Any

from confluent_kafka import Message

from .._consumer import KEY_HEADER, Consumer, ConsumerStopped, DeadLetter, Decision, Delivery, log, reason_of
from .._errors import Outcome
from .._handle import Verdict
from .._transport.runtime import run_blocking
from .dead_letters import headers_of

_QUEUED_RECORDS_MAX = 2000
_QUEUED_BYTES_MAX = 2 * 1024 * 1024
"""The partition is paused beyond either limit, and resumed at half, because a pause discards what is prefetched."""
_PAUSE = 1.0
_PAUSE_MAX = 60.0


@dataclass(frozen=True)
class Processing:
    """What the partitions of one consumer share."""

    consumer: Consumer[Message]
    group: str
    decode: Callable[[bytes], Any] | None
    dead_letter: Callable[[Message, DeadLetter], object]
    gap_timeout: float
    slots: threading.Semaphore
    """Held while a record is processed, but not while it waits for a retry."""
    failures: list[BaseException] = field(default_factory=list)
    """Any entry stops the consumer."""


class Partition:
    """The poll loop adds records and takes the last finished one."""

    def __init__(self, processing: Processing) -> None:
        self._processing = processing
        self._changed = threading.Condition()
        self._stopped = threading.Event()
        self._queue: deque[Message] = deque()
        self._queued_bytes = 0
        self._finished: Message | None = None
        self._thread = threading.Thread(target=self._work, name="onceward-kafka", daemon=False)
        self._thread.start()

    def add(self, message: Message) -> None:
        with self._changed:
            self._queue.append(message)
            self._queued_bytes += len(message)
            self._changed.notify()

    def is_full(self, is_paused: bool) -> bool:
        share = max(len(self._queue) / _QUEUED_RECORDS_MAX, self._queued_bytes / _QUEUED_BYTES_MAX)
        return share >= (0.5 if is_paused else 1)

    def take_finished(self) -> Message | None:
        with self._changed:
            finished, self._finished = self._finished, None
            return finished

    def stop(self) -> None:
        """Starts nothing new. A running effect continues."""
        with self._changed:
            self._stopped.set()
            self._changed.notify()

    def join(self, seconds: float) -> None:
        self._thread.join(seconds)

    def _work(self) -> None:
        try:
            while (message := self._next()) is not None:
                with self._processing.slots:
                    if self._stopped.is_set() or not self._finish(message):
                        return
                with self._changed:
                    self._finished = message
        except BaseException as error:
            self._processing.failures.append(error)

    def _next(self) -> Message | None:
        with self._changed:
            self._changed.wait_for(lambda: self._queue or self._stopped.is_set())
            if self._stopped.is_set():
                return None
            self._queued_bytes -= len(self._queue[0])
            return self._queue.popleft()

    def _finish(self, message: Message) -> bool:
        """Returns whether the record may be committed. False only after `stop`."""
        gap_until = math.inf
        while (decision := self._decide(message)).action in ("gap", "later"):
            if decision.action == "gap":
                gap_until = min(gap_until, monotonic() + self._processing.gap_timeout)
                if monotonic() >= gap_until:
                    break
            if not self._wait(_PAUSE):
                return False
        return decision.action == "ack" or self._dead_letter(message, DeadLetter(decision.key, decision.reason))

    def _decide(self, message: Message) -> Decision:
        processing, raw, headers = self._processing, message.value(), dict(headers_of(message))
        key = ""
        try:
            key = _default_key(message, headers)
            if processing.decode is not None and raw is not None:
                message.set_value(processing.decode(raw))
        except (ConnectionError, TimeoutError) as error:  # Such as from a schema registry.
            log.warning("could not decode the message %r, and will retry: %r", key, error)
            return Decision("later", key)
        except Exception as error:
            return Decision("dead", key if headers.get(KEY_HEADER) is None else "", reason_of("BAD_MESSAGE", error))
        try:
            delivery = Delivery(message, raw, headers, f"{processing.group}/{message.topic()}", key)
            return run_blocking(processing.consumer.decide(delivery, retry_for=math.inf, pause=self._pause))
        finally:
            message.set_value(raw)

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


def _default_key(message: Message, headers: dict[str, Any]) -> str:
    """The CloudEvents source and ID, or else the position. Its timestamp keeps a re-created topic's records apart."""
    if headers.get(KEY_HEADER) is not None or headers.get("ce_source") is None or headers.get("ce_id") is None:
        return f"{message.topic()}/{message.partition()}/{message.offset()}/{message.timestamp()[1]}"
    if not headers["ce_source"] or not headers["ce_id"]:
        raise ValueError("the header ce_source or ce_id is empty")
    return f"{headers['ce_source'].decode()} {headers['ce_id'].decode()}"
