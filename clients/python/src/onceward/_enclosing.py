"""Reports a call of `once` to the effect and the workflow that it is a part of.

The effect is found in two ways: as the running attempt of this context, and as the key issuer, whose downstream key is
this call's key. A queue loses the context, but keeps the key.
"""

from __future__ import annotations

from ._attempt import CURRENT, Attempt
from ._call_groups import OWNERS, GroupCall
from ._errors import NotRun, Outcome
from ._options import Settings


class Enclosing:
    """What encloses one call, which may be nothing. Inside `with`, the call counts as a running part of that effect."""

    __slots__ = ("_current", "_key_issuer", "_member", "_settings", "attempts")

    def __init__(self, settings: Settings) -> None:
        """Also sets the key issuer as the parent in the call's Begin, and removes an inherited `repeatable` from it."""
        address, group = settings.begin.address, settings.steps
        key_issuer: Attempt | None = OWNERS.get(address.key)
        if key_issuer is not None:
            settings.begin.parent.CopyFrom(key_issuer._settings.begin.address)
            if (inner_calls := key_issuer._inner_calls) is not None:
                group = inner_calls.group or group  # It also sees the steps of the attempt's other workflow objects.
        self._settings = settings
        self._key_issuer = key_issuer
        self._current = current = CURRENT.get()
        self.attempts: tuple[Attempt, ...] = () if current is None or current._ended else (current,)
        """The attempts that this call is a part of."""
        if key_issuer is not None and key_issuer not in self.attempts:
            self.attempts += (key_issuer,)
        if self.attempts and settings.inherits_repeatable:
            settings.hold()
        self._member = None if group is None else GroupCall(group, address)

    def __enter__(self) -> Enclosing:
        # The key comes first, because a queue's worker can inherit the context of another effect.
        if self._key_issuer is not None:
            self._key_issuer._parts.running.add(id(self._settings))
        elif self._current is not None and not self._current._parts.has_ended_call:
            self._current._parts.running.add(id(self._settings))
        return self

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        if error_type is not None and self._member is not None:
            self._member.failed()
        if (outer := self._key_issuer or self._current) is not None:
            outer._parts.running.discard(id(self._settings))
            for attempt in self.attempts:
                attempt._parts.has_ended_call = True

    def note_start(self, attempt: Attempt) -> None:
        self._clear_earlier_failure()
        for outer in self.attempts:
            attempt._parts.nest_in(outer._parts)
            if outer._parts.errors is not None:
                attempt._watch_failures()
                outer._transactions.inner.append(attempt._transactions)
        if self._member is not None:
            self._member.started()

    def note_replay(self) -> None:
        self._clear_earlier_failure()
        if self._member is not None:
            self._member.replayed()

    def note_rejection(self, error: NotRun) -> None:
        address, key_issuer = self._settings.begin.address, self._key_issuer
        if error.outcome in (Outcome.MISMATCH, Outcome.RESULT_GONE):
            # An earlier attempt of the enclosing effect may have made this call. A retry that cannot get its result is
            # half done, so its error must not be stored as final.
            if key_issuer is None and self._current is not None and address.key == self._current._id_of(""):
                key_issuer = self._current  # OWNERS has only the keys that an attempt has issued most recently.
            error._leaves_outer_unfinished = key_issuer is not None and key_issuer.number > 1
        for outer in self.attempts:
            outer._parts.note_call(address.SerializeToString(), error)

    def _clear_earlier_failure(self) -> None:
        for outer in self.attempts:
            parts = outer._parts
            if parts.blocked or parts.retryable or parts.errors:
                parts.note_call(self._settings.begin.address.SerializeToString(), None)
