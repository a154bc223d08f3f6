"""A Celery task class that retries until its effect has an outcome."""

from __future__ import annotations

import inspect
import traceback
from collections.abc import Callable
from functools import partial, wraps
from typing import Any, Self

import celery
from celery.exceptions import Ignore, Reject, Retry, SoftTimeLimitExceeded, TaskPredicate

from ._current import IS_RETRIED
from ._errors import NotRun, OncewardError, Outcome, with_causes
from ._handle import Action, verdict_of
from ._once import run_attempt
from ._start import start

_FAILURES = "onceward_failures"
"""The message header that counts unclassified errors, because `request.retries` would count towards `max_retries`."""
_BACKOFF = (1, 2, 4, 8, 16, 32, 60)
"""Seconds before the retry after each such error. The sidecar has a backoff only for `Retryable`."""


class Task(celery.Task):  # type: ignore[misc]  # Celery has no type annotations.
    """Use as `@app.task(base=onceward.celery.Task)` on a task that calls `once`.

    Whatever `handle` would report as `later` is retried without counting towards `max_retries`. Limit the runs of the
    effect with `max_attempts`. In such a task, `once` has `wait=0` unless the call sets it, so a busy key frees the
    worker. The task also inherits from the app's own task class, such as Flask's or Django's.
    """

    acks_late = True
    reject_on_worker_lost = True

    def __new__(cls, *_: Any, **__: Any) -> Self:
        """Wraps `run` instead of overriding `__call__`, which another base class, such as Flask's, may bypass."""
        task: Self = super().__new__(_with_app_class(cls))

        @wraps(task.run)
        def run(*args: Any, **named: Any) -> Any:
            own = inspect.getattr_static(type(task), "run")  # `task_annotations` or a mock may have replaced it.
            bound = own.__get__(task, type(task)) if hasattr(own, "__get__") else own
            return _run_with_retries(task, partial(bound, *args, **named))

        task.run = run
        return task


class _Requeue(Reject, Ignore):  # type: ignore[misc]
    """As an `Ignore`, it passes `autoretry_for`, which would drop the task if the broker failed again."""


def _with_app_class(cls: type[Any]) -> type[Any]:
    """Makes a decorated function inherit from the app's task class too, which `base=` would otherwise replace."""
    app = vars(cls).get("app")
    if app is None or "run" not in vars(cls) or issubclass(cls, app.Task):
        return cls
    try:
        return type(cls.__name__, (cls, app.Task), {"__module__": cls.__module__, "__doc__": cls.__doc__})
    except TypeError as error:
        error.add_note(
            f"The base of {cls.name} conflicts with the app's task_cls: put its mixins before onceward's Task"
        )
        raise


def _run_with_retries(task: Task, run: Callable[[], Any]) -> Any:
    request: Any = task.request
    if request.called_directly:
        return run()
    outside = IS_RETRIED.set(not request.is_eager)
    try:
        return run()
    except Exception as raised:
        error = _busy_cause_of(raised) or raised
        verdict = verdict_of(error)
        if request.is_eager or verdict.action is not Action.LATER or not _may_retry(error):
            raise
        # These lack the `x-death` of `request.headers`, with which RabbitMQ 3 would drop a delayed retry as a cycle.
        delay, headers = verdict.delay, dict(request.as_execution_options()["headers"] or {})
        if verdict.outcome is Outcome.UNKNOWN and not isinstance(error, NotRun):
            failures = int(headers.get(_FAILURES, 0))
            delay, headers[_FAILURES] = _BACKOFF[min(failures, len(_BACKOFF) - 1)], failures + 1
        again: Any = task.signature_from_request(request, countdown=delay, retries=request.retries, headers=headers)
        try:
            again.apply_async()
        except Exception as failure:
            raise _Requeue(failure, requeue=True) from error
        raise Retry(exc=error, when=delay, sig=again) from error
    finally:
        IS_RETRIED.reset(outside)


def _busy_cause_of(error: Exception) -> NotRun | None:
    """Finds the rejection of a busy key in an error that the task has wrapped around it."""
    if isinstance(error, (OncewardError, TaskPredicate)) or _has_passed(error, celery.Task.retry):
        return None
    causes = (*with_causes(error), *with_causes(error.__context__))
    return next((each for each in causes if isinstance(each, NotRun) and each.outcome is Outcome.IN_PROGRESS), None)


def _may_retry(error: Exception) -> bool:
    """False for errors outside `once`, and for Celery's own retries, including exhausted ones."""
    if isinstance(error, OncewardError):
        return not (isinstance(error, NotRun) and error.outcome is Outcome.RESULT_GONE)
    if isinstance(error, SoftTimeLimitExceeded) and _has_passed(error, start):  # It was waiting for the sidecar.
        return True
    is_celerys = isinstance(error, TaskPredicate) or _has_passed(error, celery.Task.retry)
    return _has_passed(error, run_attempt) and not is_celerys


def _has_passed(error: Exception, function: Callable[..., object]) -> bool:
    return any(frame.f_code is function.__code__ for frame, _ in traceback.walk_tb(error.__traceback__))
