"""Decides whether a request runs, and what is stored of its response."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, NamedTuple
from urllib.parse import unquote, urljoin, urlsplit

from .._attempt import Attempt, attempt
from .._client import AsyncClient, Client
from .._errors import Fatal, NotRun, Outcome, Retryable, without_backoff
from .._once import run_attempt
from .._options import Settings, settings_of
from .._parts import FINAL_OUTCOMES
from .._pending import is_rolled_back
from .._results.codec import codec_for
from .._results.values import Result
from .._start import start
from .._transport.sidecar import Sidecar
from .._transport.status import CallError
from ..v1.idempotency_pb2 import GetRequest, SessionRequest
from .answers import Answer, Held, of_result, refusal, to_result
from .statuses import Ambiguity, meaning_of

GUARDED = "onceward.guarded"
"""Set in the WSGI environ or ASGI scope, so that a second middleware lets the request pass."""
_HOPS_MAX = 5
_PATH_MAX = 128


class KeyedRequest(NamedTuple):
    """What identifies a request."""

    method: str
    key: str
    target: str
    fingerprint: bytes


async def admit(client: Client | AsyncClient, request: KeyedRequest, options: Mapping[str, Any]) -> Attempt | Answer:
    """Starts an attempt, or returns the replay or rejection to send instead.

    A client follows a 307 or 308 with the same key, so each hop of a stored redirect has its own record.
    """
    sidecar, codec = client._sidecar(), codec_for(Result)
    layers = (client._defaults, {"detached": True, "fingerprint": request.fingerprint}, options)
    is_this_request = True
    try:
        for hop in range(_HOPS_MAX + 1):
            key = request.key.replace(":", f".{hop}:", 1) if hop else request.key
            settings = settings_of(request.method, key, *layers)
            try:
                if is_this_request:
                    started = await start(sidecar, settings, codec, ())
                    if not isinstance(started, Attempt):
                        return of_result(codec.decode(started))
                    started._transactions.is_request = True
                    started._cause_of = partial(_cause_of, request)
                    return started
            except NotRun as error:
                if error.outcome is not Outcome.MISMATCH:
                    raise
            if hop == _HOPS_MAX or not (location := await _stored_redirect(sidecar, settings)):
                break
            is_this_request = _leads_to(location, request.target)
    except NotRun as error:
        sidecar.warn_of_outage(error)
        return refusal(error)
    return refusal(NotRun(Outcome.MISMATCH))


def _cause_of(request: KeyedRequest, error: Exception) -> str:
    """The route and the failure, without what may hold a secret: the query, and the exception's message."""
    path = re.sub(r"(?is)^[a-z]+://[^/]*|[?#;].*", "", request.target)[:_PATH_MAX]
    failure = type(error).__name__
    if isinstance(error, Held):
        failure = f"{error}, {type(error.__cause__).__name__}" if error.__cause__ else str(error)
    return f"{request.method} {path}: {failure}"


async def _stored_redirect(sidecar: Sidecar, settings: Settings) -> str | None:
    request = SessionRequest(get=GetRequest(address=settings.begin.address))
    try:
        metadata = (await sidecar.ask(request, settings.traceparent)).get.record.result.metadata
    except CallError as error:
        raise NotRun(Outcome.NO_ANSWER, error.retry_delay) from None
    return metadata.get("header:location") if metadata.get("status") in ("307", "308") else None


def _leads_to(location: str, target: str) -> bool:
    try:
        url = urlsplit(urljoin(f"http://host{target}", location))
    except ValueError:
        return False
    path, _, query = target.partition("?")
    return (unquote(url.path or "/"), unquote(url.query)) == (unquote(path), unquote(query))


async def run_handler(started: Attempt, handler: Callable[[], Any]) -> Answer | None:
    """Runs the handler and stores its result. Raises, or returns a replacement, if its response must not be sent.

    The response is true whether or not it could be stored, unless its transaction was rolled back.
    """
    try:
        await run_attempt(started, handler)
    except Exception as error:
        if started._transactions.is_mismatch:
            return refusal(NotRun(Outcome.MISMATCH))
        if is_rolled_back(error):
            raise
    return None


def result_of(answer: Answer | None, error: BaseException | None, ambiguity: Ambiguity) -> Result:
    """What to store for a handler's response and the exception that led to it. Raises if nothing is stored."""
    current, status = attempt(), 500 if answer is None else answer.status
    if mark := current._parts.own_mark(error):
        current._parts.end_with(mark)
        if not isinstance(mark, Fatal) or answer is None or not 400 <= status < 500:
            raise without_backoff(mark)
        current._transactions.allow_rollback()
        return to_result(answer, "store")
    ambiguous = ambiguity.policy
    has_failed = 400 <= status < 500 and bool(current._transactions.failed_rows)
    is_blocked = has_failed or current._parts.may_change(status)
    meaning = None if answer is None else meaning_of(status, error, ambiguity)
    is_doubtful = meaning == "doubtful" or (answer is None and status in ambiguity.ambiguous_on)
    is_undone = (status >= 500 or is_blocked or is_doubtful) and current._transactions.is_undone_by(error)
    if meaning == "retry" or is_undone:
        raise Retryable(str(error or f"the application responded with {status}"), after=0) from error
    if error is not None and answer is None and ambiguous == "hold":
        raise error
    if status >= 400:
        current._transactions.allow_rollback()
    is_pending = isinstance(error, NotRun) and error.outcome not in FINAL_OUTCOMES and status < 500
    if is_blocked or is_doubtful or is_pending:
        # The 409 of an inner once, a database failure or a provider must not become this request's permanent response.
        answer = Answer(500)
        ambiguous = "retry" if ambiguous == "retry" else "hold"
    try:
        return to_result(answer or Answer(500), ambiguous)
    except Held:
        raise Held(f"status {status}") from error
