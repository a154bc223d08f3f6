"""A scripted model, and a user who talks to the page's agent. As a program, it requests one refund."""

import asyncio
import importlib
import json
import sys
import uuid

from lab import exit_with_parent
from langchain_core.language_models import BaseChatModel
from langchain_core.messages import AIMessage, ToolMessage
from langchain_core.outputs import ChatGeneration, ChatResult
from langgraph.checkpoint.sqlite.aio import AsyncSqliteSaver
from langgraph.types import Command


class ScriptedModel(BaseChatModel):
    """Calls the tool with each set of arguments in the user's message. Each call has a new id and a new reason."""

    @property
    def _llm_type(self):
        return "scripted"

    def bind_tools(self, *_, **__):
        return self

    def _generate(self, messages, *_, **__):
        message = AIMessage("Finished.")
        if not isinstance(messages[-1], ToolMessage):
            message = AIMessage("", tool_calls=[call_with(args) for args in json.loads(messages[-1].content)])
        return ChatResult(generations=[ChatGeneration(message=message)])


def call_with(args):
    call_id = uuid.uuid4().hex
    defaults = {"order": "A-17", "cents": 2000, "reason": f"reason {call_id}"}
    return {"name": "refund", "id": call_id, "args": {**defaults, **args}}


class Chat:
    def __init__(self, page, user, checkpointer):
        self.reply = "approve"
        self.interrupts = 0
        self._agent = page.build_agent(ScriptedModel(), checkpointer)
        self._session = page.Session(user, ["A-17", "A-18"])

    async def refund(self, **args) -> ToolMessage:
        return await self.refund_each(args)

    async def refund_each(self, *calls) -> ToolMessage:
        return await self.run({"messages": [("user", json.dumps(calls))]})

    async def run(self, given) -> ToolMessage:
        """Replies to every interrupt, and returns what the model read last. None continues from the checkpoint."""
        config = {"configurable": {"thread_id": self._session.user}}
        while "__interrupt__" in (
            state := await self._agent.ainvoke(given, config, context=self._session, durability="sync")
        ):
            self.interrupts += 1
            given = Command(resume={interrupt.id: self.reply for interrupt in state["__interrupt__"]})
        return state["messages"][-2]


async def main(user, database):
    async with AsyncSqliteSaver.from_conn_string(database) as checkpointer:
        await Chat(importlib.import_module("agent"), user, checkpointer).refund()


if __name__ == "__main__":
    exit_with_parent()
    asyncio.run(main(*sys.argv[1:]))
