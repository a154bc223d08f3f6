/** A stand-in for an MCP host: starts a server, calls its tool once, and prints what the model would read. */
import { join } from "node:path";
import { Client } from "@modelcontextprotocol/client";
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio";

/** A server's first start installs its dependencies. */
const START_TIMEOUT_MS = 600_000;

const [language = "", order, cents, reason] = process.argv.slice(2);
const env = process.env as Record<string, string>; // it has no undefined values
const server = new StdioClientTransport({ command: join(import.meta.dirname, "start"), args: [language], env });
const client = new Client({ name: "call", version: "1.0.0" });

await client.connect(server, { timeout: START_TIMEOUT_MS });
const result = await client.callTool({ name: "refund", arguments: { order, cents: Number(cents), reason } });
for (const part of result.content) if (part.type === "text") console.log(part.text);
await client.close();
process.exitCode = result.isError ? 1 : 0;
