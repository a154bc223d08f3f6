"""Detects a topic that was deleted and created again. librdkafka would continue at its offset in the old topic."""

from __future__ import annotations

from collections.abc import Mapping
from time import monotonic
from typing import Any

from confluent_kafka import KafkaError, KafkaException, TopicCollection
from confluent_kafka.admin import AdminClient

from .._consumer import log
from .settings import connection_settings

_TIMEOUT = 2.0
_PAUSE_AFTER_FAILURE = 10.0
"""Keeps a slow broker from stalling the poll loop, in seconds."""
_FORGET_AFTER = 300.0
"""A topic that was not assigned for this many seconds has had other owners, so its committed offsets are valid."""


class TopicIds:
    """Remembers the id that the brokers last reported for each topic."""

    def __init__(self, config: Mapping[str, Any]) -> None:
        self._admin = AdminClient(connection_settings(config))
        self._ids: dict[str, str] = {}
        self._assigned_at: dict[str, float] = {}
        self._paused_until = 0.0

    def recreated(self, topics: set[str]) -> set[str]:
        """Those of the assigned topics whose id has changed since an earlier call."""
        self._admin.poll(0)  # Runs callbacks, such as the one that refreshes an OAuth token.
        self._assigned_at |= dict.fromkeys(topics, monotonic())
        for topic in [topic for topic, at in self._assigned_at.items() if monotonic() - at > _FORGET_AFTER]:
            del self._assigned_at[topic]
            self._ids.pop(topic, None)
        if not topics or monotonic() < self._paused_until:
            return set()
        changed = set()
        for topic, future in self._admin.describe_topics(TopicCollection([*topics]), request_timeout=_TIMEOUT).items():
            try:
                current = str(future.result().topic_id)
            except KafkaException as error:
                if error.args[0].code() != KafkaError.UNKNOWN_TOPIC_OR_PART:
                    log.warning("could not check whether the topic %s was re-created: %s", topic, error)
                    self._paused_until = monotonic() + _PAUSE_AFTER_FAILURE
                continue
            if self._ids.setdefault(topic, current) != current:
                self._ids[topic] = current
                changed.add(topic)
        return changed
