"""What waits on a Session, and what leaves it together."""

from __future__ import annotations

from collections import deque
from itertools import chain
from time import monotonic
from typing import Protocol

import grpc

from ..v1.idempotency_pb2 import (
    BeginBatchRequest,
    CompleteBatchRequest,
    SessionRequest,
    SessionResponse,
)
from .status import CallError, error_of

ITEMS_MAX = 500
"""Calls in one message: the sidecar's limit."""
BYTES_MAX = 1 << 20
"""Length of one message, in bytes: room is left below the 4 MiB that gRPC takes by default."""
STREAM_AGE = 30.0
"""When the next call opens another stream, in seconds, since a proxy spreads streams over sidecars, not messages."""


class Future(Protocol):
    """As much of a future as the futures of asyncio and of threads have in common."""

    def done(self) -> bool: ...
    def set_result(self, result: SessionResponse, /) -> None: ...
    def set_exception(self, exception: CallError, /) -> None: ...


class Call:
    """A call without an answer."""

    __slots__ = ("answer", "kind", "request", "size")

    def __init__(self, request: SessionRequest, size: int, answer: Future) -> None:
        self.request = request
        self.size = size
        self.answer = answer
        kind = request.WhichOneof("call")
        # Whoever waits in the sidecar would keep the others of the same message waiting.
        alone = kind == "begin" and request.begin.wait_ms
        self.kind = kind if kind in ("begin", "complete") and not alone else ""


class Mailbox:
    """The calls on one Session: those that wait to leave, and those that wait for an answer.

    Begins and Completes leave together where several are waiting, everything else by itself. `under_way_max` is how
    many messages of a kind wait for their answers at once: what comes meanwhile leaves together in the next one.
    """

    def __init__(self, under_way_max: int) -> None:
        self._opened = monotonic()
        self._under_way_max = under_way_max
        self._under_way = {"begin": 0, "complete": 0}
        self._waiting: dict[str, deque[Call]] = {"": deque(), "complete": deque(), "begin": deque()}
        self._sent: dict[int, list[Call]] = {}
        self._last_id = 0
        self._retired = False

    @property
    def ended(self) -> bool:
        """Whether nobody waits for the stream, nor will."""
        if not self.retired:
            return False
        # Newest first, because the oldest calls time out first.
        groups = chain(self._waiting.values(), reversed(self._sent.values()))
        return all(call.answer.done() for calls in groups for call in reversed(calls))

    @property
    def is_idle(self) -> bool:
        """Whether nothing waits to leave, and the stream takes more."""
        return not self.retired and not any(self._waiting.values())

    @property
    def retired(self) -> bool:
        """Whether the stream takes no more calls. It ends with its last answer."""
        return self._retired or monotonic() - self._opened > STREAM_AGE

    def retire(self) -> None:
        """Lets the stream end. It may be dead while its connection lives, so the next call takes another one."""
        self._retired = True

    def add(self, call: Call) -> None:
        """Queues a call."""
        self._waiting[call.kind].append(call)

    def next(self) -> SessionRequest | None:
        """The message that may leave now, None where none may."""
        for kind, waiting in self._waiting.items():
            if kind and self._under_way[kind] >= self._under_way_max:
                continue
            if calls := _take(waiting, ITEMS_MAX if kind else 1):
                if kind:
                    self._under_way[kind] += 1
                self._last_id += 1
                self._sent[self._last_id] = calls
                return _message_of(calls, self._last_id)
        return None

    def deliver(self, response: SessionResponse) -> None:
        """Hands an answer to those who wait for it."""
        calls = self._sent.pop(response.correlation_id, None)
        if calls is None:
            return
        if kind := calls[0].kind:
            self._under_way[kind] -= 1
        for call, answer in zip(calls, _answers_of(response, calls), strict=True):
            _settle(call, answer)

    def fail(self, error: CallError) -> None:
        """Tells every caller that the stream has ended: what became of the calls is not known."""
        self._retired = True
        lost = [call for calls in (*self._waiting.values(), *self._sent.values()) for call in calls]
        self._sent.clear()
        for waiting in self._waiting.values():
            waiting.clear()
        for call in lost:
            _settle(call, error)


def _settle(call: Call, answer: SessionResponse | CallError) -> None:
    if call.answer.done():
        return
    if isinstance(answer, CallError):
        call.answer.set_exception(answer)
    else:
        call.answer.set_result(answer)


def _take(waiting: deque[Call], count_max: int) -> list[Call]:
    taken: list[Call] = []
    size = 0
    while waiting and len(taken) < count_max:
        if not waiting[0].answer.done():
            size += waiting[0].size
            if size > BYTES_MAX and taken:
                break
            taken.append(waiting[0])
        waiting.popleft()
    return taken


def _message_of(calls: list[Call], number: int) -> SessionRequest:
    if len(calls) == 1:
        message = SessionRequest(correlation_id=number)
        message.MergeFrom(calls[0].request)
        return message
    if calls[0].kind == "begin":
        begins = BeginBatchRequest(items=[call.request.begin for call in calls])
        return SessionRequest(correlation_id=number, begin_batch=begins)
    completes = CompleteBatchRequest(items=[call.request.complete for call in calls])
    return SessionRequest(correlation_id=number, complete_batch=completes)


def _answers_of(response: SessionResponse, calls: list[Call]) -> list[SessionResponse | CallError]:
    """Takes a message apart into the answers to its calls."""
    if response.HasField("error"):
        return [error_of(response.error)] * len(calls)
    if len(calls) == 1:
        return [response]
    if calls[0].kind == "begin":
        begins = response.begin_batch.items
        answers = [error_of(i.error) if i.HasField("error") else SessionResponse(begin=i.response) for i in begins]
    else:
        ends = response.complete_batch.items
        answers = [error_of(i.error) if i.HasField("error") else SessionResponse(complete=i.response) for i in ends]
    if len(answers) == len(calls):
        return answers
    unreadable = CallError(grpc.StatusCode.DATA_LOSS, "the sidecar returned the wrong number of items for a batch")
    return [unreadable] * len(calls)
