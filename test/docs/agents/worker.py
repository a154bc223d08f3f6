"""A Temporal worker for the page's workflow. Arguments: the task queue, and optionally "no-activities"."""

import asyncio
import os
import sys

from lab import exit_with_parent
from refunds import Refund, refund
from temporalio.client import Client
from temporalio.worker import Worker


async def main(queue, *flags):
    client = await Client.connect(os.environ["TEST_TEMPORAL_ADDRESS"])
    activities = [] if "no-activities" in flags else [refund]
    # Without a cache, Temporal does not wait for a killed worker. The debug mode has no limit of 2 s per workflow task.
    options = {"max_cached_workflows": 0, "debug_mode": True}
    await Worker(client, task_queue=queue, workflows=[Refund], activities=activities, **options).run()


if __name__ == "__main__":
    exit_with_parent()
    asyncio.run(main(*sys.argv[1:]))
