"""The page's shared code: keys, and the status of each error of `once`."""

import asyncio
import importlib
import os
from decimal import Decimal

import pytest
from lab import PATIENT, eventually

import onceward
from onceward import NotRun, NotStored, Outcome


async def refund(lab, **options):
    """Returns the result and whether the call ran, or the status."""
    effects, provider = importlib.import_module("effects"), importlib.import_module("provider")
    try:
        return await effects.run_once("refund", lab.user, provider.send_refund, "A-17", 2000, **options)
    except effects.NoResult as error:
        return error.status


async def test_a_key_is_readable_and_keeps_its_parts_apart(lab):
    key_of = lab.load("effects").key_of
    assert key_of("u-7", "A-17", 2000) == "u-7/A-17/2000"
    assert [key_of("a/b", "c"), key_of("a", "b/c"), key_of("a%2Fb", "c")] == ["a%2Fb/c", "a/b%2Fc", "a%252Fb/c"]


@pytest.mark.parametrize("part", [20.0, Decimal(20), None, "", ["A-17"]])
async def test_a_key_rejects_a_part_that_is_missing_or_has_several_spellings(lab, part):
    with pytest.raises(TypeError, match="each part of a key"):
        lab.load("effects").key_of("u-7", part)


async def test_a_result_is_replayed_on_day_89(lab):
    lab.load("effects")
    assert await refund(lab) == ({"id": "re_1"}, True)
    lab.advance_days(89)
    assert await refund(lab) == ({"id": "re_1"}, False)


async def test_a_duplicate_of_a_running_call_is_running(lab):
    lab.load("effects", PATIENT)
    lab.provider.responds.clear()
    first = asyncio.create_task(refund(lab))
    await eventually(lambda: lab.provider.refunds)
    assert await refund(lab, wait=0) == "RUNNING"
    lab.provider.responds.set()
    assert await first == ({"id": "re_1"}, True)


async def test_an_unreachable_provider_does_not_hold_the_key(lab):
    http = lab.load("provider").http
    url, http.base_url = http.base_url, f"http://{os.environ['TEST_CLOSED_ADDRESS']}"
    assert await refund(lab) == "UNAVAILABLE"
    http.base_url = url
    lab.advance_days(1)
    assert await refund(lab) == ({"id": "re_1"}, True)


async def test_a_lookup_that_finds_nothing_keeps_the_key_held(lab):
    find_refund = lab.load("provider").find_refund
    lab.provider.next_fault = "lose request"
    assert await refund(lab, ask=find_refund) == "UNKNOWN"
    lab.end_lease(lab.user)
    assert await refund(lab, ask=find_refund) == "UNKNOWN"
    assert lab.provider.refunds == []


async def test_a_success_without_a_stored_result_is_done(lab):
    lab.load("effects")
    lab.provider.next_fault = "lose response"
    assert await refund(lab) == "UNKNOWN"
    lab.end_lease(lab.user)
    await lab.resolve(lab.user, "--succeeded --result-not-kept")
    assert await refund(lab) == (None, False)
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
    assert [await first, await second] == ["NEEDS_REVIEW", ({"id": "re_2"}, True)]


async def test_an_inner_calls_refusal_is_not_the_effects_refusal(lab):
    effects = lab.load("effects")
    lab.provider.refuses = True
    send_refund = importlib.import_module("provider").send_refund
    with pytest.raises(effects.NoResult, match="UNKNOWN"):
        await effects.run_once(
            "outer", lab.user, lambda: effects.client.once("refund", lab.user, send_refund, "A-17", 1)
        )


STORED = ({"id": "re_1"}, True)


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (NotRun(Outcome.BACKING_OFF), "UNAVAILABLE"),
        (NotRun(Outcome.DENIED), "UNAVAILABLE"),
        (NotRun(Outcome.REFUSED), "NEEDS_REVIEW"),
        (NotRun(Outcome.UNKNOWN), "NEEDS_REVIEW"),
        (NotStored(Outcome.DIFFERS), "NEEDS_REVIEW"),
        *[
            (NotStored(outcome, result=STORED[0]), STORED)
            for outcome in (Outcome.NO_ANSWER, Outcome.NOT_FOUND, Outcome.REFUSED, Outcome.DENIED, Outcome.UNKNOWN)
        ],
        (onceward.LeaseLost(), "UNKNOWN"),
    ],
    ids=repr,
)
async def test_each_remaining_error_of_the_client_has_its_status(lab, error, expected):
    async def fail(*_, **__):
        raise error

    lab.load("effects").client.once = fail
    assert await refund(lab) == expected
