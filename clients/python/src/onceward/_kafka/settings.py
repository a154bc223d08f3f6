"""The librdkafka settings that the adapter derives from the application's."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

_DEFAULTS = {"isolation.level": "read_committed", "auto.offset.reset": "earliest", "auto.commit.interval.ms": 200}
_FORCED = {"enable.auto.offset.store": False, "enable.auto.commit": True, "enable.partition.eof": False}
"""librdkafka then commits only the offsets that are stored explicitly, in the background and at a rebalance."""
_CONSUMER_ONLY = re.compile(
    r"group\.|session\.|heartbeat\.|auto\.(commit|offset)|enable\.(auto|partition)|fetch\.|queued\.|partition\."
    r"|max\.(poll|partition)|isolation\.|check\.crcs|coordinator\.|on_commit|transactional\.id|stats_cb|statistics\."
)


def consumer_settings(config: Mapping[str, Any]) -> dict[str, Any]:
    return {**_DEFAULTS, **config, **_FORCED}


def connection_settings(config: Mapping[str, Any]) -> dict[str, Any]:
    """For the adapter's other clients, which share the consumer's brokers and credentials."""
    return {name: value for name, value in config.items() if not _CONSUMER_ONLY.match(name)}
