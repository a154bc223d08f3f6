"""The page's Temporal activity. A case that expects two refunds is a control: it edits a protection out of the page."""

import asyncio
import importlib
import os
from datetime import timedelta

import pytest
from lab import PATIENT, WAIT_SECONDS_MAX, WITHOUT_ONCE, eventually, execute, kill
from temporalio import exceptions
from temporalio.client import Client, WorkflowFailureError
from temporalio.exceptions import ActivityError

ADDRESS = os.environ["TEST_TEMPORAL_ADDRESS"]
FIRST = {"id": "re_1"}
SHORT_ATTEMPTS = ("timedelta(minutes=1)", "timedelta(seconds=3)")
"""An attempt that a slow machine does not finish in that time is only retried."""
SHORT_DEADLINE = ("timedelta(days=25)", "timedelta(seconds=4)")
RUN_ID_AS_KEY = ("key_of(user, refund_id)", "activity.info().workflow_run_id")
UUID_AS_ID = ("args=[user, refund_id,", "args=[user, str(workflow.uuid4()),")
FLOAT_IN_FINGERPRINT = ("fingerprint=request", "fingerprint=[order, cents / 100]")


class Shop:
    """Runs one workflow id, on a task queue of its own."""

    def __init__(self, lab, client):
        self.lab, self.client = lab, client
        self.key = f"{lab.user}/r-1"
        self.handle = client.get_workflow_handle(lab.user)

    async def start_worker(self, *flags):
        return await self.lab.spawn("worker.py", self.lab.user, *flags)

    async def start(self, cents=2000):
        user = self.lab.user
        await self.client.start_workflow("Refund", args=[user, "r-1", "A-17", cents], id=user, task_queue=user)

    async def reset(self):
        flags = ["--workflow-id", self.lab.user, "--type", "FirstWorkflowTask", "--reason", "test"]
        await execute(os.environ["TEST_TEMPORAL"], "workflow", "reset", "--address", ADDRESS, *flags)

    async def result(self):
        return await asyncio.wait_for(self.handle.result(), WAIT_SECONDS_MAX)

    async def failure(self) -> ActivityError:
        with pytest.raises(WorkflowFailureError) as raised:
            await self.result()
        assert isinstance(raised.value.cause, ActivityError)
        return raised.value.cause

    async def pending(self):
        return (await self.handle.describe()).raw_description.pending_activities

    async def until_retried(self):
        """Waits for an attempt that has failed with REVIEW and is retried, and returns its failure."""

        async def failures():
            last = [one.last_failure for one in await self.pending()]
            return [failure for failure in last if failure.application_failure_info.type == "REVIEW"]

        return (await eventually(failures))[0]

    async def hold(self, fault="lose response"):
        """Holds the key before a workflow starts, so that no deadline depends on the speed of a first attempt."""
        self.lab.provider.next_fault, self.lab.provider.has_lookup = fault, False
        with pytest.raises(Exception, match="LATER"):
            await importlib.import_module("refunds").refund(self.lab.user, "r-1", "A-17", 2000)
        self.lab.end_lease(self.key)


@pytest.fixture
async def shop(lab):
    return Shop(lab, await Client.connect(ADDRESS))


@pytest.mark.parametrize(("edits", "refunds"), [((), 1), (WITHOUT_ONCE, 2), ([RUN_ID_AS_KEY], 2), ([UUID_AS_ID], 2)])
async def test_a_reset_runs_the_activity_again(lab, shop, edits, refunds):
    lab.load("refunds", *edits)
    await shop.start_worker()
    await shop.start()
    assert await shop.result() == FIRST
    first_run = (await shop.handle.describe()).run_id
    await shop.reset()
    assert await shop.result() == {"id": f"re_{refunds}"}
    assert (await shop.handle.describe()).run_id != first_run
    assert len(lab.provider.refunds) == refunds


@pytest.mark.parametrize("edits", [(), WITHOUT_ONCE])
async def test_an_attempt_times_out_during_the_refund(lab, shop, edits):
    lab.load("refunds", SHORT_ATTEMPTS, PATIENT, *edits)
    lab.provider.has_lookup = False
    lab.provider.responds.clear()
    await shop.start_worker()
    await shop.start()
    await eventually(lambda: lab.provider.refunds)
    attempt = (await shop.pending())[0].attempt

    async def has_timed_out():
        return (await shop.pending())[0].attempt > attempt

    await eventually(has_timed_out)
    lab.provider.responds.set()
    await shop.result()
    assert len(lab.provider.refunds) > 1 if edits else len(lab.provider.refunds) == 1


@pytest.mark.parametrize("edits", [(), WITHOUT_ONCE])
async def test_a_worker_is_killed_during_the_refund(lab, shop, edits):
    lab.load("refunds", SHORT_ATTEMPTS, PATIENT, *edits)
    lab.provider.responds.clear()
    worker = await shop.start_worker()
    await shop.start()
    await eventually(lambda: lab.provider.refunds)
    await kill(worker)
    lab.provider.responds.set()
    lab.end_lease(shop.key)
    await shop.start_worker()
    await shop.result()
    assert len(lab.provider.refunds) > 1 if edits else len(lab.provider.refunds) == 1


@pytest.mark.parametrize("edits", [(), [(", ask=find_refund)\n    if tried.status", ")\n    if tried.status")]])
async def test_a_held_activity_continues_after_the_pages_commands(lab, shop, edits):
    lab.load("refunds", *edits)
    lab.provider.next_fault, lab.provider.has_lookup = "lose response", False
    await shop.start_worker()
    await shop.start()
    await eventually(lambda: (record := lab.record(shop.key)) and record.checkpoint.name)  # The effect has failed.
    lab.end_lease(shop.key)
    assert (await shop.until_retried()).message.startswith(f"refund {shop.key}: ")
    reference = await lab.resolve(shop.key)
    assert await shop.result() == FIRST
    assert [refund["reference"] for refund in lab.provider.refunds] == [reference]


async def test_a_held_activity_refunds_after_an_operator_allows_a_retry(lab, shop):
    lab.load("refunds")
    await shop.hold("lose request")
    await shop.start_worker()
    await shop.start()
    await shop.until_retried()
    assert lab.provider.refunds == []
    await lab.resolve(shop.key, "--retry")
    assert await shop.result() == FIRST
    assert len(lab.provider.refunds) == 1


async def test_a_held_activity_fails_after_an_operator_fails_its_key(lab, shop):
    lab.load("refunds")
    await shop.hold("lose request")
    await shop.start_worker()
    await shop.start()
    await shop.until_retried()
    await lab.resolve(shop.key, "--failed")
    assert (await shop.failure()).cause.type == "FAILED"
    assert lab.provider.refunds == []


async def test_a_refusal_is_not_retried(lab, shop):
    lab.load("refunds")
    lab.provider.refuses = True
    await shop.start_worker()
    await shop.start()
    assert (await shop.failure()).cause.type == "FAILED"
    assert lab.provider.refusals == 1


async def test_an_invalid_call_is_not_retried(lab, shop):
    lab.load("refunds", FLOAT_IN_FINGERPRINT)
    await shop.start_worker()
    await shop.start(2050)
    failure = await shop.failure()
    assert failure.retry_state is exceptions.RetryState.NON_RETRYABLE_FAILURE
    assert failure.cause.type == "NotRun"
    assert "fingerprint" in failure.cause.message
    assert lab.provider.refunds == []


async def test_a_reused_id_needs_a_review_only_if_its_amount_differs(lab, shop):
    lab.load("refunds")
    await shop.start_worker()
    for cents in (20, 20.0):
        await shop.start(cents)
        assert await shop.result() == FIRST
    await shop.start(21)
    assert (await shop.failure()).cause.type == "REVIEW"
    assert len(lab.provider.refunds) == 1


async def test_the_pages_deadline_ends_days_before_the_result_expires(lab, shop):
    lab.load("refunds")
    await shop.hold()
    await shop.start_worker("no-activities")
    await shop.start()
    [pending] = await eventually(shop.pending)
    deadline = pending.activity_options.schedule_to_close_timeout.ToTimedelta()
    assert timedelta(0) < deadline < timedelta(days=89)


@pytest.mark.parametrize("flags", [(), ["no-activities"]], ids=["retrying", "waiting for a worker"])
async def test_a_held_activity_stops_at_its_deadline(lab, shop, flags):
    lab.load("refunds", SHORT_DEADLINE)
    await shop.hold()
    await shop.start_worker(*flags)
    await shop.start()
    failure = await shop.failure()
    assert isinstance(failure.cause, exceptions.TimeoutError) or failure.cause.type == "REVIEW"
    assert not await shop.pending()
    assert len(lab.provider.refunds) == 1


async def test_after_the_deadline_a_resolved_key_and_a_reset_finish_the_workflow(lab, shop):
    lab.load("refunds", SHORT_DEADLINE)
    await shop.hold()
    worker = await shop.start_worker()
    await shop.start()
    await shop.failure()
    await kill(worker)
    lab.advance_days(26)
    await lab.resolve(shop.key)
    lab.advance_days(60)
    lab.load("refunds")
    await shop.start_worker()
    await shop.reset()
    assert await shop.result() == FIRST
    assert len(lab.provider.refunds) == 1


async def test_a_reset_after_the_key_has_expired_refunds_again_as_the_page_warns(lab, shop):
    lab.load("refunds", SHORT_DEADLINE)
    await shop.hold()
    worker = await shop.start_worker()
    await shop.start()
    await shop.failure()
    await kill(worker)
    await lab.resolve(shop.key)
    lab.advance_days(91)
    lab.load("refunds")
    await shop.start_worker()
    await shop.reset()
    assert await shop.result() == {"id": "re_2"}
