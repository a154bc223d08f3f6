"""Consumes Kafka topics with confluent-kafka, so that no record is lost or applied twice."""

from __future__ import annotations

import inspect
import re
import signal
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial
from typing import Any, TypeVar, Unpack

from confluent_kafka import Message

from ._client import Client
from ._consumer import STOP, Consumer, ConsumerOptions, DeadLetter, checked_duration
from ._kafka.batches import Batches
from ._kafka.dead_letters import DeadLetterTopic
from ._kafka.partition import Processing
from ._kafka.poll_loop import PollLoop, own_dead_letters
from ._kafka.records import delivery_of
from ._options import Duration

DeadLetters = str | Callable[[Message, DeadLetter], object]
Connection = TypeVar("Connection")


def consume(
    client: Client,
    config: Mapping[str, Any],
    topics: Sequence[str],
    apply: Callable[[Message], object],
    *,
    dead_letters: DeadLetters,
    decode: Callable[[bytes], object] | None = None,
    concurrency: int = 16,
    gap_timeout: Duration = 60.0,
    stop: threading.Event | None = None,
    **options: Unpack[ConsumerOptions],
) -> None:
    """Runs `apply(message)` once for each record and commits it, until `stop` is set or, by default, until SIGTERM.

    Each partition has a thread and keeps its order; up to `concurrency` run at a time. `dead_letters` is a topic, a
    function of the raw message and a `DeadLetter`, or "stop". `decode`, such as `json.loads`, replaces the message's
    value; a record that it rejects is dead-lettered. So is one that waits `gap_timeout` seconds for an earlier `place`.

    Raises `ConsumerStopped` if the sidecar rejects an option, and `KafkaException` for a fatal error of the consumer.
    """
    run = partial(_consume, client, config, topics, dead_letters=dead_letters, decode=decode, concurrency=concurrency)
    run(apply, None, gap_timeout=gap_timeout, stop=stop, options=options)


def consume_in_tx(  # noqa: UP047  # `Connection` is a released name.
    client: Client,
    config: Mapping[str, Any],
    topics: Sequence[str],
    connect: Callable[[], AbstractContextManager[Connection]],
    apply: Callable[[Message, Connection], object],
    *,
    dead_letters: DeadLetters,
    decode: Callable[[bytes], object] | None = None,
    concurrency: int = 16,
    gap_timeout: Duration = 60.0,
    stop: threading.Event | None = None,
    **options: Unpack[ConsumerOptions],
) -> None:
    """Like `consume`, but runs `apply(message, connection)` for up to 50 records of a partition in one transaction.

    `connect`, such as `pool.connection`, returns a context manager with a blocking connection or session. `apply` must
    only write to that connection, and must not commit or roll back. After an error the batch is rolled back, and its
    records run again one at a time with `in_tx` and `repeatable`.
    """
    if not callable(connect) or not callable(apply) or inspect.iscoroutinefunction(apply):
        raise TypeError("connect and apply must be functions that are not async, such as pool.connection")
    if not options.setdefault("repeatable", True) or "ask" in options:
        raise ValueError("consume_in_tx is always repeatable, and has no ask: use consume for other effects")
    options.setdefault("retry_window", client._defaults.get("retry_window", 0))  # The effect row never expires.
    batches = Batches(connect, apply)
    run = partial(_consume, client, config, topics, dead_letters=dead_letters, decode=decode, concurrency=concurrency)
    run(batches.apply_one, batches, gap_timeout=gap_timeout, stop=stop, options=options)


def _consume(
    client: Client,
    config: Mapping[str, Any],
    topics: Sequence[str],
    apply: Callable[[Message], object],
    batches: Batches | None,
    *,
    dead_letters: DeadLetters,
    decode: Callable[[bytes], object] | None,
    concurrency: int,
    gap_timeout: Duration,
    stop: threading.Event | None,
    options: ConsumerOptions,
) -> None:
    if (
        not isinstance(client, Client)
        or inspect.iscoroutinefunction(apply)
        or inspect.iscoroutinefunction(dead_letters)
    ):
        raise TypeError("the Kafka consumer needs a blocking Client and functions that are not async")
    if isinstance(topics, str) or not topics:
        raise ValueError('topics must be a list of names, such as ["orders"]')
    if not callable(dead_letters) and (not isinstance(dead_letters, str) or not dead_letters):
        raise ValueError('dead_letters must be the name of another topic, a function, or "stop"')
    if not isinstance(concurrency, int) or concurrency < 1:
        raise ValueError(f"concurrency is {concurrency!r}, but must be a positive integer")
    if decode is not None and not callable(decode):
        raise TypeError("decode must be a function, such as json.loads")
    if not config.get("group.id"):
        raise ValueError("set group.id in the configuration")
    dead_letter_topic = dead_letters if isinstance(dead_letters, str) and dead_letters != STOP else None
    if dead_letter_topic is not None:
        _reject_own_dead_letters(dead_letter_topic, topics, config)
    consumer: Consumer[Message] = Consumer(client, apply, options)
    processing = Processing(
        consumer=consumer,
        delivery_of=partial(delivery_of, config["group.id"], decode),
        dead_letter=dead_letters if callable(dead_letters) else DeadLetterTopic.of(dead_letters, config),
        gap_timeout=checked_duration("gap_timeout", gap_timeout),
        batches=batches,
        slots=threading.Semaphore(concurrency),
    )
    if batches is not None:
        batches.check()
    loop = PollLoop(config, processing, dead_letter_topic)
    with _stopped_by_sigterm(stop) as event:
        loop.run(list(topics), event)


def _reject_own_dead_letters(dead_letters: str, topics: Sequence[str], config: Mapping[str, Any]) -> None:
    """Raises if the dead-letter topic is consumed. Kafka's regex syntax differs, so the poll loop checks too."""
    matches = re.fullmatch if str(config.get("group.protocol")).lower() == "consumer" else re.search
    for topic in topics:
        with suppress(re.error):
            if topic == dead_letters or (topic.startswith("^") and "[:" not in topic and matches(topic, dead_letters)):
                raise ValueError(own_dead_letters(dead_letters))


@contextmanager
def _stopped_by_sigterm(stop: threading.Event | None) -> Iterator[threading.Event]:
    """By default SIGTERM would end the process in the middle of its effects."""
    event = stop or threading.Event()
    is_main = threading.current_thread() is threading.main_thread()
    if stop is not None or not is_main or signal.getsignal(signal.SIGTERM) != signal.SIG_DFL:
        yield event
        return
    signal.signal(signal.SIGTERM, lambda *_: event.set())
    try:
        yield event
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
