"""Runs a scenario of ../failure-paths.txt. Each method is one of its commands."""

from datetime import timedelta
from pathlib import Path
from typing import Any
from uuid import uuid4

import onceward
from onceward import testing

_PARAGRAPHS = (Path(__file__).parent.parent / "failure-paths.txt").read_text().split("\n\n")[1:]
SCENARIOS = {title: steps for title, *steps in map(str.splitlines, _PARAGRAPHS)}
OPTIONS: dict[str, tuple[str, Any]] = {
    "repeatable": ("repeatable", True),
    "window": ("retry_window", timedelta(hours=23)),
    "retention": ("retention", timedelta(days=90)),
    "brief": ("retention", timedelta(days=2)),
    "tombstone": ("tombstone", timedelta(days=20)),
    "twice": ("max_attempts", 2),
    "ask": ("ask", lambda: onceward.Happened("found")),
}


class Player:
    def __init__(self, client: onceward.Client) -> None:
        self.client = client
        self.keys: set[str] = set()

    def play(self, title: str) -> None:
        for step in SCENARIOS[title]:
            call, _, expected = step.partition(" -> ")
            found = self.run(*call.split())
            assert found == expected, f"{title}: {step}, but got {found}"

    def run(self, command: str, *words: str) -> str:
        try:
            return getattr(self, command)(*words) or ""
        except (onceward.NotRun, onceward.NotStored, onceward.NotEnqueued) as error:
            return error.outcome.value
        except TimeoutError, onceward.Retryable:
            return "thrown"

    def _charge(self, *flags: str) -> str:
        attempt = onceward.attempt()
        if "backoff" in flags:
            raise onceward.Retryable("busy", after=60)
        self.keys.add(attempt.downstream_key_of("charge") if "keyed" in flags else uuid4().hex)
        if "checkpoint" in flags:
            attempt.checkpoint("sent")
        if "throws" in flags:
            raise TimeoutError
        return attempt.reached.name if attempt.reached else "paid"

    def once(self, *flags: str) -> str:
        options = dict(OPTIONS[flag] for flag in flags if flag in OPTIONS)
        return self.client.once("charge", "1", lambda: self._charge(*flags), wait=0, **options)

    def nested(self, *flags: str) -> str:
        return self.client.once("pay", "1", lambda: self.run("once", *flags), repeatable=True)

    def inner(self) -> str:
        def pay() -> str:
            return self.client.once("charge", onceward.attempt().downstream_key_of("charge"), self._charge)

        return self.client.once("pay", "1", pay, repeatable=True, retry_window=0)

    def step(self, *flags: str) -> str:
        options = dict(OPTIONS[flag] for flag in flags if flag in OPTIONS)
        return self.client.workflow("checkout", "1", **options).step("charge", self._charge, *flags)

    def handle(self) -> str:
        return self.client.handle("charge", "1", self._charge, retry_for=3600).action.value

    def charges(self) -> str:
        return str(len(self.keys))

    def crash(self, operation: str | None = None) -> None:
        self.planned = testing.crash_after_effect(operation, client=self.client)

    def crashed(self) -> str:
        return str(self.planned.happened).lower()

    def advance(self, seconds: str) -> None:
        testing.advance_time(int(seconds), client=self.client)

    def enqueue(self, key: str, body: str, stream: str = "") -> str:
        options: Any = {"stream": stream, "sequence": 1} if stream else {}
        return "duplicate" if self.client.enqueue("orders", key, body, **options).duplicate else "accepted"

    def events(self) -> str:
        return ",".join(
            f"{e.namespace}|{e.topic}|{e.key}|{e.stream}|{e.sequence or 0}|{e.content_type}|{e.body.decode()}"
            for e in testing.enqueued(client=self.client)
        )
