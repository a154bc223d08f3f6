"""Distinguishes a failure of the database, which a retry may not meet, from an error in the request."""

from __future__ import annotations

_CAUSES_MAX = 20
_TEMPORARY_STATES = ("08", "25006", "40", "53", "55P03", "57")
"""A lost connection, a primary that became a replica, a conflict, a lack of resources, a lock, a cancellation."""
_REQUEST_STATES = ("22", "23", "45", "P0")
"""Invalid data, a constraint, and errors that a trigger raises. MySQL's drivers may call these operational."""
_TEMPORARY_CLASSES = {"OperationalError", "InterfaceError", "StaleDataError"}
"""DB-API's names for errors outside the program's control, which ORMs use too, and SQLAlchemy's version conflict."""


def is_temporary_failure(error: BaseException) -> bool:
    """Whether the error, or one of its causes, is a deadlock, a timeout, a lost connection or the like."""
    causes = [error]
    while len(causes) < _CAUSES_MAX and (cause := causes[-1].__cause__ or causes[-1].__context__) is not None:
        causes.append(cause)
    state = next(filter(None, map(_sqlstate_of, causes)), "")
    if state.startswith(_TEMPORARY_STATES + _REQUEST_STATES):
        return state.startswith(_TEMPORARY_STATES)
    return any(kind.__name__ in _TEMPORARY_CLASSES for cause in causes for kind in type(cause).__mro__)


def _sqlstate_of(error: BaseException) -> str:
    fields = error.args[0] if error.args and isinstance(error.args[0], dict) else {}  # pg8000
    state = getattr(error, "sqlstate", None) or getattr(error, "pgcode", None) or fields.get("C")
    return state if isinstance(state, str) else ""
