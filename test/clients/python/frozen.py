"""Runs the test client under freezegun, with a date on each side of the real one."""

import asyncio
from datetime import timedelta

from failure_paths import SCENARIOS, Player
from freezegun import freeze_time

import onceward
from onceward import testing


async def crash_and_ask() -> str:
    async with testing.async_client() as client:
        testing.crash_after_effect(client=client)
        try:
            return await client.once("charge", "1", lambda: "first")
        except onceward.NotStored:
            return await client.once("charge", "1", lambda: "second", ask=lambda: False)


for date in ("2001-01-01", "2101-01-01"):
    for title in SCENARIOS:
        with freeze_time(date), testing.client() as client:
            Player(client).play(title)
    with freeze_time(date) as clock, testing.client() as client:
        client.once("charge", "1", lambda: "first")
        clock.tick(timedelta(days=100))
        assert client.once("charge", "1", lambda: "second") == "first"
    with freeze_time(date, real_asyncio=True):
        assert asyncio.run(crash_and_ask()) == "second"
print(f"{len(SCENARIOS)} passed")
