"""Encodes results for storage, and checks that their replay will be the same value."""

from __future__ import annotations

import functools
import json
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple, Union, get_args, get_origin

from .._errors import NotRun, Outcome, ReplayDiffers, warn_once
from ..v1 import types_pb2
from .differences import Difference, difference_of
from .plain import plain
from .types import MISFITS, Choice, UnresolvedType, restorer_of, return_type_of
from .values import Result

REPLAY_DIFFERS, RESULT_TYPE = "replay-differs", "result-type"
"""Result metadata that all clients share: the field that cannot be replayed, and the member of a union."""
_PATH_BYTES_MAX = 256
_SCALARS = frozenset((str, int, bool, float, type(None)))
_to_json = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), allow_nan=False).encode


class Encoded(NamedTuple):
    """A result as JSON."""

    text: str
    metadata: dict[str, str]
    difference: Difference | None


class Codec:
    """Converts the results of one declared type."""

    def __init__(self, hint: Any) -> None:
        self.hint = hint
        self._restore = restorer_of(hint)
        self._is_json = _json_test(hint)

    def dumps(self, value: Any) -> Encoded:
        """Raises TypeError or ValueError if the value has no JSON form."""
        if self._is_json(value):
            return Encoded(_to_json(value), {}, None)
        text = _to_json(plain(value))
        members = self._restore.members if isinstance(self._restore, Choice) else {}
        candidates = [{RESULT_TYPE: name} for name in members] if len(members) > 1 else [{}]
        candidates.sort(key=lambda metadata: metadata.get(RESULT_TYPE) != type(value).__name__)
        inexact: list[tuple[Difference, dict[str, str]]] = []
        for metadata in candidates:
            difference = self._check(value, text, metadata)
            if difference is None:
                return Encoded(text, metadata, None)
            inexact.append((difference, metadata))
        difference, metadata = min(inexact, key=lambda pair: pair[0].fails)
        if difference.fails:
            path = difference.path.encode(errors="replace")[:_PATH_BYTES_MAX]
            metadata[REPLAY_DIFFERS] = path.decode(errors="ignore")
        return Encoded(text, metadata, difference)

    def _check(self, value: Any, text: str, metadata: Mapping[str, str]) -> Difference | None:
        try:
            return difference_of(self.hint, value, self.loads(text, metadata))
        except Exception:  # Constructors, validators and __eq__ are the application's code.
            return Difference("$", fails=True)

    def loads(self, text: str | bytes, metadata: Mapping[str, str]) -> Any:
        """Raises `NotRun` if the first result cannot be restored."""
        _check_replayable(metadata)
        try:
            if isinstance(self._restore, Choice):
                return self._restore(json.loads(text), metadata.get(RESULT_TYPE, ""))
            return self._restore(json.loads(text))
        except MISFITS as error:
            raise NotRun(Outcome.RESULT_GONE, reason=f"it does not match the return type: {error!r}") from error

    def encode(self, value: Any) -> tuple[types_pb2.Result, Difference | None]:
        """The result for a record, and how its replay will differ."""
        if isinstance(value, Result):
            result = types_pb2.Result(body=value.body, content_type=value.content_type, metadata=value.metadata)
            return result, None if self._restore is Result else Difference("$", fails=False)
        text, metadata, difference = self.dumps(value)
        result = types_pb2.Result(body=text.encode(), content_type="application/json", metadata=metadata or None)
        return result, difference

    def decode(self, record: types_pb2.Record) -> Any:
        """The value that a record replays. Raises `NotRun` if it was not stored or cannot be restored."""
        if record.result_omitted:
            raise NotRun(Outcome.RESULT_GONE)
        result = record.result
        if self._restore is not Result:
            return self.loads(result.body, result.metadata)
        _check_replayable(result.metadata)
        return Result(result.body, result.content_type, dict(result.metadata))


def _json_test(hint: Any) -> Callable[[Any], bool]:
    """A quick test for values that are their own JSON form and match the type, so that they need no round trip."""
    kind, args = get_origin(hint) or hint or type(None), get_args(hint)
    if kind is Any:
        return _is_json
    if (members := set(args) if kind is Union else {kind}) <= _SCALARS:
        return lambda value: type(value) in members
    if kind is list or (kind is dict and args[:1] in ((), (str,))):
        is_item = _json_test(args[-1] if args else Any)
        return lambda value: type(value) is kind and _has_only(is_item, value)
    return lambda value: False


def _is_json(value: Any) -> bool:
    return type(value) in _SCALARS or (type(value) in (list, dict) and _has_only(_is_json, value))


def _has_only(is_item: Callable[[Any], bool], container: Any) -> bool:
    if type(container) is list:
        return all(map(is_item, container))
    return set(map(type, container)) <= {str} and all(map(is_item, container.values()))


def _check_replayable(metadata: Mapping[str, str]) -> None:
    if REPLAY_DIFFERS in metadata:
        reason = f"the field {metadata[REPLAY_DIFFERS]} would differ from the first result"
        raise NotRun(Outcome.RESULT_GONE, reason=reason)


codec_for: Callable[[Any], Codec] = functools.lru_cache(maxsize=1024)(Codec)


def codec_of(effect: Callable[..., Any], returns: Any = None) -> Codec:
    """The codec for an effect's return type. Raises TypeError if that type cannot be restored from JSON."""
    try:
        return codec_for(returns if returns is not None else return_type_of(effect))
    except NameError as error:
        raise UnresolvedType(
            f"the return type of {getattr(effect, '__qualname__', effect)} cannot be resolved at runtime ({error}): "
            "import it outside TYPE_CHECKING and define it at module level, or pass returns=…"
        ) from None


def warn_of(operation: str, difference: Difference | None) -> None:
    """Issues `ReplayDiffers` if there is a difference."""
    if difference is None:
        return
    problem = (
        "cannot be restored from JSON, so replays fail with RESULT_GONE. Remove the field or change its type."
        if difference.fails
        else "has another type in a replay. Declare its exact type in the return annotation or with returns=…."
    )
    text = f"the field {difference.path} in the result of {operation!r} {problem}"
    warn_once((operation, problem), ReplayDiffers(text))
