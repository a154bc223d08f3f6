"""The page's shared code: the status that each fault of its effect gets."""

import asyncio
import importlib
import os

from lab import PATIENT, eventually

from onceward import Status


async def refund(lab, **options):
    """Returns the result and whether it was replayed, or any other status than DONE."""
    effects = importlib.import_module("effects")
    tried = await effects.client.try_once("refund", lab.user, effects.send_refund, "A-17", 2000, **options)
    return (tried.result, tried.replayed) if tried.status is Status.DONE else tried.status


async def test_a_result_is_replayed_on_day_89(lab):
    lab.load("effects")
    assert await refund(lab) == ({"id": "re_1"}, False)
    lab.advance_days(89)
    assert await refund(lab) == ({"id": "re_1"}, True)


async def test_a_duplicate_of_a_running_call_must_wait(lab):
    lab.load("effects", PATIENT)
    lab.provider.responds.clear()
    first = asyncio.create_task(refund(lab))
    await eventually(lambda: lab.provider.refunds)
    assert await refund(lab, wait=0) == Status.LATER
    lab.provider.responds.set()
    assert await first == ({"id": "re_1"}, False)


async def test_an_unreachable_provider_does_not_hold_the_key(lab):
    http = lab.load("effects").http
    url, http.base_url = http.base_url, f"http://{os.environ['TEST_CLOSED_ADDRESS']}"
    assert await refund(lab) == Status.LATER
    http.base_url = url
    lab.advance_days(1)
    assert await refund(lab) == ({"id": "re_1"}, False)


async def test_a_lookup_that_finds_nothing_keeps_the_key_held(lab):
    find_refund = lab.load("effects").find_refund
    lab.provider.next_fault = "lose request"
    assert await refund(lab, ask=find_refund) == Status.LATER
    lab.end_lease(lab.user)
    assert await refund(lab, ask=find_refund) == Status.REVIEW
    assert lab.provider.refunds == []


async def test_a_success_without_a_stored_result_is_done(lab):
    lab.load("effects")
    lab.provider.next_fault = "lose response"
    assert await refund(lab) == Status.REVIEW
    lab.end_lease(lab.user)
    await lab.resolve(lab.user, "--succeeded --result-not-kept")
    assert await refund(lab) == (None, True)
    assert len(lab.provider.refunds) == 1


async def test_an_attempt_that_an_operator_wrongly_retried_needs_a_review(lab):
    lab.load("effects", PATIENT)
    lab.provider.responds.clear()
    first = asyncio.create_task(refund(lab))
    await eventually(lambda: lab.provider.refunds)
    lab.end_lease(lab.user)
    await lab.resolve(lab.user, "--retry")
    second = asyncio.create_task(refund(lab))
    await eventually(lambda: len(lab.provider.refunds) == 2)
    lab.provider.responds.set()
    assert [await first, await second] == [Status.REVIEW, ({"id": "re_2"}, False)]
