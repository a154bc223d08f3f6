"""A user replaces the code of the 0.10.0 guide, which is in TEST_COPIED, with today's."""

import os
import sys

from lab import execute

REFUND = "import asyncio, sys, refunds; print(asyncio.run(refunds.refund(*sys.argv[1:], 'A-17', 2000)))"


async def test_todays_activity_replays_the_refund_of_the_copied_one(lab):
    ids = (lab.user, "r/1 (é)")
    path = os.pathsep.join([os.environ["TEST_COPIED"], os.environ["PYTHONPATH"]])
    assert "{'id': 're_1'}" in await execute(sys.executable, "-c", REFUND, *ids, env={"PYTHONPATH": path})
    assert await lab.load("refunds").refund(*ids, "A-17", 2000) == {"id": "re_1"}
    assert len(lab.provider.refunds) == 1
