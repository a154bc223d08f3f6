"""Classifies SQL statements by their text."""

from __future__ import annotations

import re

_READ = re.compile(r"\s*(SELECT|SAVEPOINT|RELEASE|ROLLBACK)\b", re.IGNORECASE)
_CALL = re.compile(r"\b(?!(COUNT|SUM|MIN|MAX|AVG|EXISTS|COALESCE|UPPER|LOWER)\()\w+\(", re.IGNORECASE)
"""A SELECT that calls any other function may write."""
_TEXT = re.compile(r"""/\*.*?\*/|--[^\n]*|'[^']*'|"[^"]*"|`[^`]*`""", re.DOTALL)
"""Comments, strings and quoted names."""
_QUERY = re.compile(
    r"""\s*( \( | (SELECT|WITH|VALUES|TABLE|SHOW|EXPLAIN|DESCRIBE|PRAGMA|DECLARE|FETCH|CLOSE)\b
    | (SET|RESET|LOCK|BEGIN|START|COMMIT|SAVEPOINT|RELEASE|ROLLBACK)\b
    )""",
    re.IGNORECASE | re.VERBOSE,
)
_WRITE = re.compile(
    r"""(\s|/\*.*?\*/|--[^\n]*)*+
    ( (INSERT|UPDATE|DELETE|MERGE|REPLACE|TRUNCATE)\b
    | WITH\b.*[()]\s*(INSERT|UPDATE|DELETE|MERGE)\s
    )""",
    re.IGNORECASE | re.DOTALL | re.VERBOSE,
)


def may_write(sql: object) -> bool:
    """False only for a statement that certainly changes no data."""
    return not isinstance(sql, str) or not _READ.match(sql) or bool(_CALL.search(sql))


def is_write(sql: object) -> bool:
    """True only for a statement that is meant to change data."""
    return isinstance(sql, str) and bool(_WRITE.match(sql))


def is_query(sql: str) -> bool:
    """Whether every statement is meant only to read, or to control a transaction or a session."""
    statements = filter(str.strip, _TEXT.sub(" ", sql).split(";"))
    return all(_QUERY.match(statement) and not is_write(statement) for statement in statements)
