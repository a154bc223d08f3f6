"""The page's LangGraph tool. A case that expects two refunds is a control: it edits a protection out of the page."""

import asyncio
import os

import pytest
from lab import PATIENT, WITHOUT_ONCE, eventually, kill
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.checkpoint.sqlite.aio import AsyncSqliteSaver
from scripted import Chat

from onceward import Status
from onceward.v1.types_pb2 import Record

DONE = "Done: {'id': 're_1'}"
REPLAY = "Already done, and not repeated: {'id': 're_1'}"
LATER = (
    "This may have happened. Call again in a minute with the same arguments. "
    "After 5 calls, tell the user that a person must check."
)
REVIEW = (
    "This may have happened. Do not try again, with these or any other arguments, "
    "and tell the user that a person must check."
)
CALL_ID_AS_KEY = ("key_of(runtime.context.user, order, cents)", "runtime.tool_call_id")
INTERRUPT_AFTER = ('    return f"Already', '    interrupt("Send a mail too?")\n    return f"Already')
RETRY_MIDDLEWARE = (
    ("import create_agent", "import create_agent, middleware"),
    (
        "checkpointer=checkpointer",
        "checkpointer=checkpointer, middleware=[middleware.ToolRetryMiddleware(max_retries=0)]",
    ),
)


def chat_of(lab, *edits):
    return Chat(lab.load("agent", *edits), lab.user, InMemorySaver())


def key_of(lab):
    return f"{lab.user}/A-17/2000"


@pytest.mark.parametrize(("edits", "refunds"), [((), 1), (WITHOUT_ONCE, 2)])
async def test_an_interrupt_after_the_refund_runs_the_tool_again(lab, edits, refunds):
    chat = chat_of(lab, INTERRUPT_AFTER, *edits)
    assert (await chat.refund()).status == "success"
    assert (chat.interrupts, len(lab.provider.refunds)) == (2, refunds)


@pytest.mark.parametrize(("edits", "refunds"), [((), 1), (WITHOUT_ONCE, 2), ([CALL_ID_AS_KEY], 2)])
async def test_the_model_retries_with_a_new_call_id_and_reason(lab, edits, refunds):
    chat = chat_of(lab, *edits)
    first, second = await chat.refund(), await chat.refund()
    assert first.tool_call_id != second.tool_call_id
    assert (first.content, second.status) == (DONE, "success")
    assert len(lab.provider.refunds) == refunds


async def test_one_turn_has_several_calls(lab):
    await chat_of(lab).refund_each({}, {"order": "A-18"}, {})
    assert sorted(refund["order"] for refund in lab.provider.refunds) == ["A-17", "A-18"]


async def test_the_lookup_recovers_a_lost_response(lab):
    chat = chat_of(lab)
    lab.provider.next_fault = "lose response"
    assert (await chat.refund()).content == LATER
    lab.end_lease(key_of(lab))
    assert (await chat.refund()).content == REPLAY
    assert len(lab.provider.refunds) == 1


async def test_20_and_20_point_0_are_one_amount(lab):
    chat = chat_of(lab)
    assert [(await chat.refund(cents=cents)).content for cents in (20, 20.0, "20")] == [DONE, REPLAY, REPLAY]
    assert len(lab.provider.refunds) == 1


async def test_users_orders_and_amounts_stay_apart(lab):
    page = lab.load("agent")
    for user in (lab.user, f"{lab.user}-other"):
        for args in ({}, {"order": "A-18"}, {"cents": 2001}):
            await Chat(page, user, InMemorySaver()).refund(**args)
    assert len(lab.provider.refunds) == 6


async def test_with_the_amount_as_the_fingerprint_a_recomputed_amount_pays_nothing(lab):
    chat = chat_of(lab, ("user, order, cents)", "user, order)"), ("cents, ask=", "cents, fingerprint=cents, ask="))
    assert [(await chat.refund(cents=cents)).content for cents in (2000, 1999, 2000)] == [DONE, REVIEW, REPLAY]
    assert len(lab.provider.refunds) == 1


async def cancel_during_refund(lab, chat):
    """Cancels a run as `asyncio.timeout` does, but only once the provider has the request."""
    lab.provider.responds.clear()
    run = asyncio.create_task(chat.refund())
    await eventually(lambda: lab.provider.refunds)
    run.cancel()
    return run


async def test_a_timeout_does_not_cancel_the_refund(lab):
    chat = chat_of(lab, PATIENT)
    lab.provider.has_lookup = False
    run = await cancel_during_refund(lab, chat)
    await asyncio.wait([run], timeout=1)  # Lets the cancellation reach the tool.
    lab.provider.responds.set()
    with pytest.raises(asyncio.CancelledError):
        await run
    await eventually(lambda: lab.record(key_of(lab)).state == Record.SUCCEEDED)
    assert (await chat.refund()).content == REPLAY
    assert len(lab.provider.refunds) == 1


async def test_without_detached_a_timeout_holds_the_key(lab):
    chat = chat_of(lab, PATIENT, ("detached=True, ", ""))
    lab.provider.has_lookup = False
    await asyncio.wait([await cancel_during_refund(lab, chat)])
    await eventually(lambda: "CancelledError" in lab.record(key_of(lab)).checkpoint.name)
    lab.end_lease(key_of(lab))
    assert (await chat.refund()).content == REVIEW


@pytest.mark.parametrize(("edits", "refunds"), [((), 1), (WITHOUT_ONCE, 2)])
async def test_a_killed_agent_continues_from_its_checkpoint(lab, edits, refunds):
    page, database = lab.load("agent", PATIENT, *edits), str(lab.folder / "checkpoints.db")
    lab.provider.responds.clear()
    process = await lab.spawn("scripted.py", lab.user, database)
    await eventually(lambda: lab.provider.refunds)
    await kill(process)
    lab.provider.responds.set()
    lab.end_lease(key_of(lab))
    async with AsyncSqliteSaver.from_conn_string(database) as checkpointer:
        assert (await Chat(page, lab.user, checkpointer).run(None)).status == "success"
    assert len(lab.provider.refunds) == refunds


@pytest.mark.parametrize(
    ("edits", "advice"), [((), LATER), (RETRY_MIDDLEWARE, LATER), ([("cents, ask=find_refund", "cents")], REVIEW)]
)
async def test_an_unknown_outcome_forbids_retries_until_an_operator_resolves_it(lab, edits, advice):
    chat = chat_of(lab, *edits)
    lab.provider.next_fault, lab.provider.has_lookup = "lose response", False
    first = await chat.refund()
    lab.end_lease(key_of(lab))
    second = await chat.refund()
    assert [(one.status, one.content) for one in (first, second)] == [("error", advice), ("error", REVIEW)]
    await lab.resolve(key_of(lab))
    assert (await chat.refund()).content == REPLAY
    assert len(lab.provider.refunds) == 1


async def test_without_handle_tool_error_the_middleware_invites_a_retry(lab):
    chat = chat_of(lab, *RETRY_MIDDLEWARE, ("refund.handle_tool_error = True", ""))
    lab.provider.next_fault = "lose response"
    assert (await chat.refund()).content.endswith("Please try again.")


async def test_a_refusal_is_final_until_an_operator_forgets_it(lab):
    chat = chat_of(lab)
    lab.provider.refuses = True
    for message in (await chat.refund(), await chat.refund()):
        assert (message.status, message.content) == ("error", "This was refused. Do not try again. Tell the user.")
    assert lab.provider.refusals == 1
    lab.provider.refuses = False
    await lab.forget(key_of(lab))
    assert [(await chat.refund()).content for _ in range(2)] == [DONE, REPLAY]


async def test_nothing_runs_while_the_sidecar_is_unreachable(lab, monkeypatch):
    monkeypatch.setenv("ONCEWARD_ADDRESS", os.environ["TEST_CLOSED_ADDRESS"])
    message = await chat_of(lab).refund()
    assert message.status == "error"
    assert message.content == LATER
    assert lab.provider.refunds == []


@pytest.mark.parametrize("args", [{"order": "a-17"}, {"cents": 0}, {"cents": 20.5}])
async def test_invalid_arguments_reach_neither_the_approver_nor_the_provider(lab, args):
    chat = chat_of(lab)
    assert (await chat.refund(**args)).status == "error"
    assert (chat.interrupts, lab.provider.refunds) == (0, [])


async def test_a_call_that_is_not_approved_leaves_no_record(lab):
    chat = chat_of(lab)
    chat.reply = "reject"
    assert (await chat.refund()).content.startswith("This call was not approved")
    assert (lab.record(key_of(lab)), lab.provider.refunds) == (None, [])


async def test_each_status_has_a_text(lab):
    page = lab.load("agent")
    assert set(page.ADVICE) == set(Status) - {Status.DONE}
