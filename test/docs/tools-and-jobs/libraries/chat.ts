/**
 * One turn of a chat with the page's tool, through a UI stream that hides errors. It prints what the model would read
 * in the next turn. Argument: the order.
 */
import { convertToModelMessages, readUIMessageStream, simulateReadableStream, streamText } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { refundTool } from "./tool.ts";

const [order = ""] = process.argv.slice(2);
const input = JSON.stringify({ order, cents: 20, reason: "broken" });
const usage = {
  inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 1, text: 1, reasoning: 0 },
};
const chunks = [
  { type: "tool-call", toolCallId: "call-1", toolName: "refund", input } as const,
  { type: "finish", finishReason: { unified: "tool-calls", raw: undefined }, usage } as const,
];
const model = new MockLanguageModelV4({ doStream: { stream: simulateReadableStream({ chunks }) } });

const turn = streamText({ model, tools: { refund: refundTool("alice", [order]) }, prompt: "Refund it." });
const stream = turn.toUIMessageStream({ onError: () => "Something went wrong." });
const updates = await Array.fromAsync(readUIMessageStream({ stream }));
const history = await convertToModelMessages(updates.slice(-1));
console.log(`ended ${JSON.stringify(history.at(-1))}`);
