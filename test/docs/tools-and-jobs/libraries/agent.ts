/**
 * An agent with the page's tool. Its scripted model calls again, with a new id and reason, while the tool says so.
 * Arguments: the order, the number of concurrent conversations, and optionally a timeout for the tool in ms.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { generateText } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { refundTool } from "./tool.ts";

const [order = "", count, timeoutMs] = process.argv.slice(2);
const usage = {
  inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 1, text: 1, reasoning: 0 },
};

const model = new MockLanguageModelV4({
  async doGenerate({ prompt }) {
    const last = prompt.at(-1);
    const read = last?.role === "tool" ? last.content.find((part) => part.type === "tool-result")?.output : undefined;
    if (read !== undefined && !JSON.stringify(read).includes("Call again")) {
      const content = [{ type: "text" as const, text: JSON.stringify(read) }];
      return { content, finishReason: { unified: "stop", raw: undefined }, usage, warnings: [] };
    }
    if (read !== undefined) await sleep(1000);
    console.log(`try ${process.pid}`);
    const input = JSON.stringify({ order, cents: 20, reason: randomUUID() });
    const content = [{ type: "tool-call" as const, toolCallId: randomUUID(), toolName: "refund", input }];
    return { content, finishReason: { unified: "tool-calls", raw: undefined }, usage, warnings: [] };
  },
});

async function converse(): Promise<void> {
  const tools = { refund: refundTool("alice", order.endsWith("foreign") ? ["A-17"] : [order]) };
  const timeout = timeoutMs === undefined ? {} : { toolMs: Number(timeoutMs) };
  const { text } = await generateText({ model, tools, timeout, prompt: "Refund it.", stopWhen: () => false });
  const { type, value } = JSON.parse(text);
  const ending = value.status === "done" ? { id: value.refund.id } : { error: type === "json" ? value.advice : value };
  console.log(`ended ${JSON.stringify(ending)}`);
}

await Promise.all(Array.from({ length: Number(count) }, converse));
